#include "sim/run/audit_fsck.h"

#include "core/base/assert.h"
#include "sim/nemesis/loss.h"
#include "sim/replicas/copies.h"
#include "sim/replicas/forged.h"
#include "sim/run/audit_internal.h"
#include "sim/workload/workload.h"

#include <string.h>

#define SLICE_NS (100 * DFS_MILLISECONDS)

/* With more paths, the comparison is skipped: its cost grows with the square of their number. */
#define PATHS_MAX 900

struct sim_fsck {
    uint32_t client;
    dfs_time_ns asked_at; /* for the first page, in the world's time */
    bool answered;
    bool is_judged;
    enum dfs_status status;
    bool more;
    char after[DFS_PATH_BYTES_MAX + 1]; /* the last path of the pages that the client has received */
};

/* Whether metadata may still count copies of a server that has just gone silent. It does until it evicts the server. */
static bool is_in_doubt(struct sim_run *run)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    struct dfs_meta_node_view view;

    for (size_t i = 0; meta != NULL && dfs_meta_node_at(meta, i, &view); i++) {
        if (view.state != DFS_NODE_ACTIVE && view.state != DFS_NODE_EVICTED)
            return true;
    }
    return false;
}

/* Whether a fault has destroyed a copy of this version. Metadata learns of it only when the copy is read. */
static bool may_be_unknown(struct sim_run *run, const struct sim_version *version)
{
    for (uint32_t i = 0; i < version->blocks_count; i++) {
        if (version->blocks[i] != NULL && sim_copies_was_taken(run, version->blocks[i]))
            return true;
    }
    return false;
}

/* Whether a member has a replica of this version that a reader had reported as undecryptable before `at`. */
static bool has_rejected(struct sim_run *run, const struct sim_version *version, dfs_time_ns at)
{
    for (uint32_t i = 0; i < version->blocks_count; i++) {
        const struct sim_block *block = version->blocks[i];

        for (uint32_t k = 0; block != NULL && k < block->holders_count; k++) {
            if (sim_forged_state(run, block, block->holders[k].data) == SIM_FORGED_KNOWN &&
                !SIM_MARK(run, REPORT_AFTER_FSCK,
                          sim_forged_was_reported_since(run, block, block->holders[k].data, at)) &&
                sim_copies_active_since(run, block->holders[k].data) != DFS_NEVER)
                return true;
        }
    }
    return false;
}

static void judge(struct sim_run *run, const struct sim_version *version, enum dfs_status said)
{
    struct sim_copies_count count;

    if (said == DFS_OK && has_rejected(run, version, run->fsck->asked_at))
        sim_run_violation(
            run, "acked_data", sim_cluster_meta_host(run->cluster),
            "fsck reports \"%s\" as healthy, although a client has reported that it cannot decrypt one of the replicas",
            version->path);
    if (may_be_unknown(run, version))
        return;
    const enum sim_loss loss = sim_loss_of(run, version, 0);

    if (said == DFS_DATA_LOST && loss == SIM_LOSS_NONE)
        sim_run_violation(run, "acked_data", sim_cluster_meta_host(run->cluster),
                          "fsck reports \"%s\" as lost, but all of its blocks have reachable intact replicas",
                          version->path);
    if (said != DFS_DATA_LOST && loss == SIM_LOSS_GONE)
        sim_run_violation(run, "acked_data", sim_cluster_meta_host(run->cluster),
                          "fsck reports \"%s\" as %s, but one of its blocks has no intact replica", version->path,
                          said == DFS_OK ? "healthy" : dfs_status_name(said));
    if (said != DFS_OK || loss != SIM_LOSS_NONE || is_in_doubt(run))
        return;
    sim_copies_look(run, version->path, &count);
    if (count.under > count.unread)
        sim_run_violation(run, "accounting", sim_cluster_meta_host(run->cluster),
                          "fsck reports \"%s\" as healthy, but %llu of its %llu blocks are under-replicated",
                          version->path, (unsigned long long)count.under, (unsigned long long)count.blocks);
}

static enum dfs_status status_in(const struct dfs_m_fsck_page *page, const char *path)
{
    for (uint32_t i = 0; i < page->paths_count; i++) {
        if (dfs_text_equal(page->paths[i].path, dfs_text_of(path)))
            return (enum dfs_status)page->paths[i].status;
    }
    return DFS_OK;
}

/* Returns whether another page follows, and if so the path after which it begins. */
static bool continues_after(const struct dfs_m_fsck_page *page, char ret_path[DFS_PATH_BYTES_MAX + 1])
{
    if (page->more == 0 || page->paths_count == 0)
        return false;
    const struct dfs_text last = page->paths[page->paths_count - 1].path;

    DFS_ASSERT(last.count <= DFS_PATH_BYTES_MAX);
    memcpy(ret_path, last.at, last.count);
    ret_path[last.count] = '\0';
    return true;
}

/* Judges the files that the page covers. Pages are in the byte order of paths. */
static void on_page_sent(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    struct sim_fsck *fsck = run->fsck;
    char last[DFS_PATH_BYTES_MAX + 1];

    (void)state, (void)when;
    if (fsck == NULL || seen->message->to != run->cluster->clients[fsck->client].host)
        return;
    const struct dfs_m_fsck_page *page = sim_seen_body(run, seen);

    if (page == NULL)
        return;
    const bool more = continues_after(page, last);

    fsck->is_judged = true;
    for (const struct sim_version *version = NULL; (version = sim_copies_version_next(run->copies, version)) != NULL;) {
        if (sim_version_is_live(version) && strcmp(version->path, fsck->after) > 0 &&
            (!more || strcmp(version->path, last) <= 0))
            judge(run, version, status_in(page, version->path));
    }
}

void sim_audit_fsck_listen(struct sim_run *run)
{
    static const struct sim_message_hook messages[] = {{DFS_MSG_FSCK_PAGE, SIM_SENT | SIM_BLIND, on_page_sent}};
    static const struct sim_hooks hooks = {.messages = messages, .messages_count = 1};

    sim_run_listen(run, "fsck", &hooks, NULL);
}

static void on_answer(void *arg, const struct dfs_client_result *result)
{
    struct sim_fsck *fsck = arg;

    fsck->answered = true;
    fsck->status = result == NULL ? DFS_UNREACHABLE : result->status;
    if (fsck->status != DFS_OK || result->number != DFS_MSG_FSCK_PAGE)
        return;
    DFS_ASSERT(fsck->is_judged);
    fsck->more = continues_after(result->message, fsck->after);
}

/* Requests one page. Returns false if the client cannot send the request. */
static bool request_page(struct sim_run *run, struct sim_fsck *fsck)
{
    char after[DFS_PATH_BYTES_MAX + 1];
    bool continues = true;

    memcpy(after, fsck->after, sizeof after);
    fsck->answered = fsck->is_judged = fsck->more = false;
    const struct dfs_m_fsck ask = {.after = dfs_text_of(after)};

    if (!sim_workload_question(run->workload, fsck->client, DFS_CLIENT_FSCK, &ask, sizeof ask, on_answer, fsck))
        return false;
    for (dfs_time_ns waited = 0; !fsck->answered && waited < sim_audit_page_limit(run) && continues; waited += SLICE_NS)
        continues = sim_world_run(run->world, sim_world_now(run->world) + SLICE_NS) != SIM_END_BUDGET;
    sim_workload_question_drop(run->workload);
    return true;
}

void sim_audit_fsck(struct sim_run *run, uint32_t client)
{
    struct sim_fsck fsck = {.client = client, .asked_at = sim_world_now(run->world)};

    if (run->ledger.paths_count > PATHS_MAX)
        return;
    run->fsck = &fsck;
    const bool was_sent = request_page(run, &fsck);

    while (fsck.more && request_page(run, &fsck))
        ;
    run->fsck = NULL;
    if (was_sent && (!fsck.answered || fsck.status != DFS_OK))
        sim_run_violation(run, "acked_data", sim_cluster_meta_host(run->cluster),
                          "fsck failed at the end of the run: %s",
                          fsck.answered ? dfs_status_name(fsck.status) : "no answer");
}
