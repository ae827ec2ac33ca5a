#include "sim/run/audit.h"

#include "core/base/mem.h"
#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "core/data/data.h"
#include "sim/run/audit_files.h"
#include "sim/run/audit_folders.h"
#include "sim/run/audit_fsck.h"
#include "sim/run/audit_trash.h"
#include "sim/replicas/copies.h"
#include "sim/nemesis/loss.h"
#include "sim/nemesis/nemesis.h"
#include "sim/workload/workload.h"

#include <stdio.h>
#include <string.h>

#define SLICE_NS (100 * DFS_MILLISECONDS)

/* How many reads run at a time. */
#define AUDIT_READS_MAX 32

/* The audit ends when no read was answered for this time. It is longer than a client tries, and no fault begins during
 * the audit. */
#define AUDIT_LIMIT_NS (300 * DFS_SECONDS)

/* How long metadata may take to answer when it runs. */
#define ANSWER_LIMIT_NS (30 * DFS_SECONDS)

/* How many clients with a fault read at the end, if all have one. */
#define TOUCHED_READERS_MAX 4

static bool run_on(struct sim_run *run, dfs_duration_ns time)
{
    return sim_world_run(run->world, sim_world_now(run->world) + time) != SIM_END_BUDGET;
}

/* Clients that read at the end. */
struct readers {
    uint32_t clients[SIM_CLIENTS_MAX];
    uint32_t count;
    bool untouched; /* they and metadata have no fault, so no fault excuses a read that fails */
};

static void on_reached(void *arg, const struct dfs_client_result *result)
{
    bool *reached = arg;

    *reached = result != NULL && result->status != DFS_UNREACHABLE && result->status != DFS_TIMEOUT &&
               result->status != DFS_UNAVAILABLE;
}

/* Whether metadata answers this client. */
static bool reaches_metadata(struct sim_run *run, uint32_t client)
{
    static const struct dfs_m_list ask = {.limit = DFS_LIST_PAGE_MAX};
    const dfs_duration_ns patience =
        ANSWER_LIMIT_NS + 2 * (dfs_duration_ns)run->cluster->options.settings.request_timeout_ns;
    bool reached = false;

    if (!sim_workload_question(run->workload, client, DFS_CLIENT_LIST, &ask, sizeof ask, on_reached, &reached))
        return false;
    for (dfs_time_ns waited = 0; !reached && waited < patience && run_on(run, SLICE_NS);)
        waited += SLICE_NS;
    sim_workload_question_drop(run->workload);
    return reached;
}

/* Chooses clients without a fault. If there are none, it takes those that metadata still answers, for example over a
 * slow or lossy link. */
static void readers_choose(struct sim_run *run, struct readers *readers)
{
    const uint32_t first = 2 + run->cluster->options.data;

    *readers = (struct readers){.untouched = true};
    for (uint32_t i = 0; i < run->cluster->options.clients && !sim_nemesis_touches_metadata(run->nemesis, 0); i++) {
        if (!sim_nemesis_touches(run->nemesis, first + i, 0))
            readers->clients[readers->count++] = i;
    }
    if (readers->count > 0)
        return;
    readers->untouched = false;
    for (uint32_t i = 0; i < run->cluster->options.clients && readers->count < TOUCHED_READERS_MAX; i++) {
        if (reaches_metadata(run, i))
            readers->clients[readers->count++] = i;
    }
}

/* Older releases cannot read sliced files. */
static bool needs_upgrade(const struct sim_run *run, const struct sim_operation *get)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);

    if (meta == NULL || !dfs_meta_is_ready(meta))
        return false;
    const struct sim_node *leader = sim_host_user(sim_cluster_meta_host(run->cluster));
    const struct meta_version *version = meta_namespace_current(meta->ns, get->path->name, strlen(get->path->name));

    return (leader->protocol != 0 || run->cluster->clients[get->client].protocol != 0) && version != NULL &&
           meta_version_is_sliced(version);
}

static enum sim_loss loss_of_file(struct sim_run *run, const struct dfs_id *file)
{
    const struct sim_version *version = sim_copies_version_of(run->copies, file);

    return version == NULL ? SIM_LOSS_NONE : sim_loss_of(run, version, 0);
}

/* The file is lost, and no fault of the reader or the metadata server excuses a wrong error. */
static void judge_error(struct sim_run *run, const struct sim_operation *get, enum sim_loss loss)
{
    const struct sim_host *host = run->cluster->clients[get->client].host;

    /* If all copies are lost, the client must get an answer. If they are only out of reach, it may still be waiting. */
    if (get->answered_at == DFS_NEVER)
        sim_run_violation(run, "acked_data", host, "%s could not be read back within %.0f s at the end of the run",
                          get->path->name, (double)AUDIT_LIMIT_NS / 1e9);
    else if (get->status == DFS_NOT_FOUND || get->status == DFS_DATA_LOST)
        return; /* a wrong claim of loss was reported when the answer came */
    else if (loss == SIM_LOSS_NONE)
        sim_run_violation(run, "acked_data", host, "%s cannot be read back at the end of the run: %s", get->path->name,
                          dfs_status_name(get->status));
    else if (loss == SIM_LOSS_GONE)
        sim_run_violation(run, "acked_data", host, "%s has a block with no intact replica, but reading it returned %s",
                          get->path->name, dfs_status_name(get->status));
}

static void judge_failure(struct sim_run *run, const struct readers *readers, const struct sim_operation *get)
{
    const bool answered = get->answered_at != DFS_NEVER;
    const enum dfs_status status = answered ? get->status : DFS_TIMEOUT;
    const bool has_restored = sim_nemesis_has_restored(run->nemesis);
    const enum sim_loss loss = dfs_id_is_zero(&get->listed) ? sim_loss_of_path(run, get->path->name, get->asked_at, 0)
                                                            : loss_of_file(run, &get->listed);

    if (status == DFS_IO && needs_upgrade(run, get)) {
        if (loss == SIM_LOSS_GONE)
            sim_audit_note(run, get->path, SIM_FINDING_LOST, DFS_DATA_LOST);
        return;
    }
    /* Metadata runs on a backup for good, and does not know what is newer (on_answer in workload.c turns its NOT_FOUND into
     * UNAVAILABLE). */
    if (status == DFS_UNAVAILABLE && has_restored) {
        sim_audit_note(run, get->path, SIM_FINDING_LOST, DFS_NOT_FOUND);
        return;
    }
    /* A backup can name an older version, whose blocks were deleted since. */
    if (!readers->untouched && loss == SIM_LOSS_NONE && !(status == DFS_DATA_LOST && has_restored)) {
        sim_audit_note(run, get->path, SIM_FINDING_CUT_OFF, DFS_OK);
        return;
    }
    sim_audit_note(run, get->path, SIM_FINDING_LOST, answered ? sim_operation_status(get) : status);
    if (readers->untouched)
        judge_error(run, get, loss);
}

static void judge_read(struct sim_run *run, const struct readers *readers, const struct sim_operation *get)
{
    struct sim_path *path = get->path;
    const enum dfs_status status = get->answered_at != DFS_NEVER ? get->status : DFS_TIMEOUT;
    const bool is_older = status == DFS_OK && get->version < path->revoked_version;

    if (sim_path_is_revoked(path) && (is_older || status == DFS_NOT_FOUND))
        sim_audit_note(run, path, SIM_FINDING_LOST, DFS_NOT_FOUND);
    else if (status == DFS_OK)
        sim_audit_note(run, path, SIM_FINDING_READ, DFS_OK);
    else
        judge_failure(run, readers, get);
}

/* Reports acknowledged files that no client could read. They prove nothing, so the run is vacuous. */
static void say_cut_off(struct sim_run *run)
{
    const char *example = NULL;
    uint64_t cut_off = 0;

    for (size_t i = 0; i < run->ledger.paths_count; i++) {
        if (run->ledger.paths[i]->finding == SIM_FINDING_CUT_OFF && cut_off++ == 0)
            example = run->ledger.paths[i]->name;
    }
    if (cut_off > 0)
        sim_run_verdict(run, SIM_VACUOUS, "%llu stored files (such as %s) could not be verified at the end, because %s",
                        (unsigned long long)cut_off, example,
                        sim_cluster_any_meta_is_up(run->cluster) ? "permanent faults cut off all clients"
                                                                 : "no metadata server was running");
}

static void read_begin(struct sim_run *run, const struct readers *readers, struct sim_audit_file *file)
{
    file->get = sim_workload_get(run->workload, readers->clients[file->turn % readers->count], file->path->name, 0);
    if (file->get != NULL)
        file->get->listed = file->listed;
}

/* Reads and judges the files, and frees their list. */
static void read_all(struct sim_run *run, const struct readers *readers, struct sim_audit_files files)
{
    /* Files that were there from the start may be so large that many at a time would take too long each. */
    const size_t reads_max = run->files_held > 0 ? readers->count : AUDIT_READS_MAX;
    dfs_time_ns limit = sim_run_time(run) + AUDIT_LIMIT_NS;
    size_t running = 0;
    size_t begun = 0;
    size_t next = 0;

    while (readers->count > 0 && files.count > 0) {
        while (next < files.count && sim_workload_running(run->workload) < reads_max)
            read_begin(run, readers, &files.at[next++]);
        /* Was a read answered? With little bandwidth the others may take as long. */
        if (sim_workload_running(run->workload) != running || next != begun)
            limit = sim_run_time(run) + AUDIT_LIMIT_NS;
        running = sim_workload_running(run->workload);
        begun = next;
        if ((next == files.count && running == 0) || sim_run_time(run) >= limit)
            break;
        if (!run_on(run, SLICE_NS))
            break;
    }
    for (size_t i = 0; i < files.count; i++) {
        if (files.at[i].get != NULL)
            judge_read(run, readers, files.at[i].get);
        else
            sim_audit_note(run, files.at[i].path, SIM_FINDING_CUT_OFF, DFS_OK);
    }
    dfs_free(files.at);
}

/* Logs in clients whose token has expired, and leaves out those that cannot. Reads without a token prove nothing about
 * files. */
static void log_in(struct sim_run *run, struct readers *readers)
{
    uint32_t able = 0;

    for (dfs_time_ns waited = 0; waited < ANSWER_LIMIT_NS; waited += SLICE_NS) {
        bool waits = false;

        for (uint32_t i = 0; i < readers->count; i++)
            waits |= sim_workload_login(run->workload, readers->clients[i]);
        if (!waits || !run_on(run, SLICE_NS))
            break;
    }
    for (uint32_t i = 0; i < readers->count; i++) {
        if (!sim_workload_login(run->workload, readers->clients[i]))
            readers->clients[able++] = readers->clients[i];
    }
    if (able == 0 && readers->count > 0)
        sim_run_verdict(run, SIM_VACUOUS,
                        "no client could log in to read the files back: the auth server is not responding");
    readers->count = able;
}

/* What programs have closed is read by programs. The model of what they may see judges it (sim/model/closes.h). */
static void read_closed(struct sim_run *run, uint32_t client)
{
    dfs_time_ns limit = sim_run_time(run) + AUDIT_LIMIT_NS;

    sim_workload_read_closed(run->workload, client);
    for (size_t running; (running = sim_workload_running(run->workload)) > 0 && sim_run_time(run) < limit;) {
        if (!run_on(run, SLICE_NS))
            return;
        if (sim_workload_running(run->workload) < running)
            limit = sim_run_time(run) + AUDIT_LIMIT_NS;
    }
}

/* A file is also lost if a GET can read it, but a mount without a fault cannot. */
static void judge_mount_failure(struct sim_run *run, uint32_t client, struct sim_path *path)
{
    const struct dfs_id *file = path->finding == SIM_FINDING_READ ? sim_audit_file_at(run, path) : NULL;
    const enum dfs_status status = path->mount_status;

    /* The checkers of names judge the last three: in a mount, a directory hides a file of the same name. */
    if (file == NULL || status == DFS_OK || status == DFS_NOT_FOUND || status == DFS_IS_A_FOLDER ||
        status == DFS_NOT_A_FOLDER)
        return;
    sim_audit_note(run, path, SIM_FINDING_LOST, status);
    if (loss_of_file(run, file) == SIM_LOSS_NONE)
        sim_run_violation(run, "acked_data", run->cluster->clients[client].host,
                          "%s cannot be read back through a mount at the end of the run: %s", path->name,
                          dfs_status_name(status));
}

static void judge_mount_reads(struct sim_run *run, const struct readers *readers)
{
    const bool is_untouched =
        readers->count > 0 && readers->untouched && readers->clients[0] < sim_scenario_mounts(run->scenario);

    for (size_t i = 0; i < run->ledger.paths_count; i++) {
        struct sim_path *path = run->ledger.paths[i];

        if (path->is_misread)
            sim_audit_note(run, path, SIM_FINDING_LOST, DFS_NOT_FOUND);
        else if (is_untouched)
            judge_mount_failure(run, readers->clients[0], path);
    }
}

void sim_audit(struct sim_run *run)
{
    struct readers readers;

    readers_choose(run, &readers);
    log_in(run, &readers);
    if (readers.count > 0 && readers.untouched && sim_copies_has_forged(run))
        sim_audit_fsck(run,
                       readers.clients[0]); /* before the reads remind metadata of what it should have remembered */
    read_all(run, &readers, sim_audit_files_required(run));
    if (readers.count > 0 && readers.untouched)
        sim_audit_fsck(run, readers.clients[0]);
    if (readers.count > 0 && run->ledger.has_folders)
        sim_audit_folders(run, readers.clients[0]);
    if (readers.count > 0 && sim_scenario_mounts(run->scenario) > 0)
        read_closed(run, readers.clients[0]);
    /* Also the files that a mount has just read, because it may have had them in its cache. */
    read_all(run, &readers, sim_audit_files_remaining(run));
    sim_audit_files_missing(run);
    judge_mount_reads(run, &readers);
    say_cut_off(run);
}

void sim_audit_trash(struct sim_run *run)
{
    struct readers readers;

    if (sim_nemesis_touches_metadata(run->nemesis, 0))
        return;
    readers_choose(run, &readers);
    if (readers.untouched)
        log_in(run, &readers);
    if (readers.untouched && readers.count > 0)
        sim_audit_trash_read(run, readers.clients[0]);
}

/* Why it does not come to rest ----------------------------------------------------------------------------------------------- */

struct explained {
    uint32_t index; /* the index of the block that lacks copies */
    bool answered;
    bool is_whole; /* metadata misses no copy */
    char words[256];
};

static void on_explain(void *arg, const struct dfs_client_result *result)
{
    struct explained *explained = arg;

    explained->answered = true;
    if (result == NULL || result->status != DFS_OK || result->number != DFS_MSG_EXPLAIN_PAGE) {
        (void)snprintf(explained->words, sizeof explained->words, "%s",
                       result != NULL ? dfs_status_name(result->status) : "the client went down");
        return;
    }
    const struct dfs_m_explain_page *page = result->message;

    for (uint32_t i = 0; i < page->blocks_count; i++) {
        const struct dfs_w_explain_block *block = &page->blocks[i];

        if (block->index != explained->index)
            continue;
        explained->is_whole = block->copies >= block->wanted;
        (void)snprintf(explained->words, sizeof explained->words,
                       "%u of %u replicas; %.*s; repair queue: %.*s, position %llu", block->copies, block->wanted,
                       (int)block->why.count, block->why.at, (int)block->queue.count, block->queue.at,
                       (unsigned long long)block->position);
    }
}

static void say_explained(struct sim_run *run, const struct sim_copies_count *count)
{
    const struct dfs_m_explain path = {.path = dfs_text_of(count->first_of->path), .first_block = count->first.index};
    struct explained explained = {.index = count->first.index};
    struct readers readers;

    readers_choose(run, &readers);
    if (readers.count == 0 || !sim_workload_question(run->workload, readers.clients[0], DFS_CLIENT_EXPLAIN, &path,
                                                     sizeof path, on_explain, &explained))
        return;
    for (dfs_time_ns waited = 0; !explained.answered && waited < ANSWER_LIMIT_NS && run_on(run, SLICE_NS);)
        waited += SLICE_NS;
    sim_workload_question_drop(run->workload);
    sim_run_verdict(run, SIM_STUCK, "the metadata server reports for block %u of %s: %s", count->first.index,
                    count->first_of->path, explained.answered ? explained.words : "nothing");
    if (explained.is_whole)
        sim_run_verdict(run, SIM_STUCK,
                        "a replica is corrupt, but nothing has read it yet; the periodic checksum scan will find it "
                        "within \"scrub_interval\" (%s)",
                        dfs_duration_text(run->cluster->options.settings.scrub_interval_ns).text);
}

static const char *state_of(struct sim_run *run, const struct sim_node *node)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    struct dfs_meta_node_view view;

    for (size_t i = 0; meta != NULL && dfs_meta_is_ready(meta) && dfs_meta_node_at(meta, i, &view); i++) {
        if (dfs_id_equal(&view.node, &node->id))
            return dfs_node_state_name(view.state);
    }
    return "unknown to the metadata server";
}

void sim_audit_stuck(struct sim_run *run)
{
    struct sim_copies_count count;

    sim_copies_look(run, NULL, &count);
    const struct sim_block *block = count.missing > 0 ? sim_copies_block(run->copies, &count.first) : NULL;

    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        const struct sim_node *node = &run->cluster->data[i];
        const bool up = sim_host_is_up(node->host);
        const bool touched = sim_nemesis_touches(run->nemesis, 2 + i, 0);
        const bool has = block != NULL && sim_copies_has(run, i, block);

        if (up && !touched && !has && strcmp(state_of(run, node), "ACTIVE") == 0)
            continue;
        sim_run_verdict(run, SIM_STUCK, "%s is %s, %s%s%s", sim_host_name(node->host), state_of(run, node),
                        up ? "is running" : "is down", up && touched ? " with an active fault" : "",
                        has ? ", and has an intact replica of that block" : "");
    }
    if (block != NULL)
        say_explained(run, &count);
}
