/* Decides for each file of the audit's list whether it is verified, lost or unchecked. */
#include "sim/run/audit_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/past.h"
#include "sim/nemesis/heal.h"
#include "sim/nemesis/lasting.h"
#include "sim/nemesis/loss.h"
#include "sim/nemesis/nemesis.h"
#include "sim/nemesis/serving.h"
#include "sim/operator/console.h"
#include "sim/world/exemptions.h"
#include "sim/replicas/shards.h"

#include <stdio.h>
#include <string.h>

/* Files that are neither verified nor lost. */
struct gap {
    uint64_t count;
    const char *example;
};

struct judging {
    struct sim_run *run;
    const struct sim_audit_readers *readers;
    struct sim_host_set serving; /* only if files were preloaded */
    struct gap cut_off;
    struct gap unsampled;
};

static void gap_add(struct gap *gap, const struct sim_audit_file *file)
{
    if (file->trashed == 0 && (file->path->is_rolled_back || file->path->finding == SIM_FINDING_LOST))
        return; /* it counts as lost */
    if (gap->count++ == 0)
        gap->example = file->path->name;
}

/* The leader's record of the file; NULL: there is none. */
static const struct meta_version *stored_of(const struct sim_run *run, const struct sim_audit_file *file)
{
    const struct meta_namespace *ns = sim_audit_namespace(run);

    if (ns == NULL)
        return NULL;
    if (file->path == NULL || !dfs_id_is_zero(&file->listed))
        return meta_namespace_file(ns, &file->listed);
    return meta_namespace_current(ns, file->path->name, strlen(file->path->name));
}

/* The model's record; NULL: there is none. */
static const struct sim_version *version_of(const struct sim_run *run, const struct sim_audit_file *file)
{
    const struct meta_version *stored = stored_of(run, file);

    return sim_copies_version_of(run->copies, stored != NULL ? &stored->file.id : &file->listed);
}

static enum sim_loss loss_of(struct sim_run *run, const struct sim_audit_file *file)
{
    if (dfs_id_is_zero(&file->listed))
        return sim_loss_of_path(run, file->path->name,
                                file->get != NULL ? file->get->asked_at : sim_world_now(run->world), 0);
    const struct sim_version *version = sim_copies_version_of(run->copies, &file->listed);

    return version == NULL ? SIM_LOSS_NONE : sim_loss_of(run, version, 0);
}

/* Findings --------------------------------------------------------------------------------------------------------- */

static void verify(struct sim_run *run, const struct sim_audit_file *file)
{
    if (file->trashed != 0) {
        run->audited_trash++;
    } else if (file->path->finding == SIM_FINDING_NONE) {
        file->path->finding = SIM_FINDING_READ;
        run->audited++;
    }
}

static bool has_other_content(const struct sim_run *run, const struct sim_audit_file *file)
{
    const struct meta_namespace *ns = sim_audit_namespace(run);

    return file->trashed == 0 && ns != NULL &&
           meta_version_is_public(meta_namespace_current(ns, file->path->name, strlen(file->path->name)));
}

/* Each name counts once. Its current version is reported rather than one in the trash. */
static void lose(struct sim_run *run, const struct sim_audit_file *file, enum dfs_status status)
{
    struct sim_path *path = file->path;

    DFS_ASSERT(status != DFS_OK);
    if (path->unread != 0 && (file->trashed != 0 || path->finding == SIM_FINDING_LOST))
        return;
    if (file->trashed == 0) {
        run->audited -= path->finding == SIM_FINDING_READ;
        path->finding = SIM_FINDING_LOST;
    }
    if (run->unread_count == run->unread_room) {
        run->unread_room = 2 * run->unread_room + 16;
        run->unread = dfs_realloc_array(run->unread, run->unread_room, sizeof *run->unread);
    }
    if (path->unread == 0)
        path->unread = (uint32_t)++run->unread_count;
    struct sim_unread *unread = &run->unread[path->unread - 1];

    *unread = (struct sim_unread){.path = path->name, .trashed = file->trashed, .status = status};
    if (status == DFS_NOT_FOUND && has_other_content(run, file))
        unread->status = DFS_DATA_LOST;
    if (path->unread <= SIM_UNREAD_SHOWN_MAX)
        sim_audit_cause(run, version_of(run, file), status == DFS_NOT_FOUND, unread->cause, sizeof unread->cause);
}

/* Failed reads ----------------------------------------------------------------------------------------------------- */

/* Its time in the trash has ended during the read, or had ended before a backup listed it again. */
static bool has_left_trash(const struct sim_run *run, const struct sim_audit_file *file)
{
    return file->trashed != 0 && !sim_copies_are_kept(run, version_of(run, file)) &&
           (file->status == DFS_NOT_FOUND || stored_of(run, file) == NULL || sim_nemesis_was_outdated(run->nemesis, 0));
}

/* Even a scenario that expects the loss fails if the error does not match the disks. */
static void judge_error(const struct judging *judging, const struct sim_audit_file *file, enum sim_loss loss)
{
    struct sim_run *run = judging->run;

    DFS_ASSERT(file->get != NULL || run->auditor != NULL);
    const struct sim_host *host =
        file->get != NULL ? run->cluster->clients[file->get->client].host : run->auditor->node.host;
    const bool claims_loss = file->status == DFS_NOT_FOUND || file->status == DFS_DATA_LOST;
    char name[DFS_PATH_BYTES_MAX + 64];

    if (!file->is_answered && loss == SIM_LOSS_REACH && run->scenario->cluster.mount.hard)
        return; /* a hard mount waits for the server to return */
    if (file->trashed != 0)
        (void)snprintf(name, sizeof name, "version %llu in the trash of %s", (unsigned long long)file->trashed,
                       file->path->name);
    else
        (void)snprintf(name, sizeof name, "%s", file->path->name);
    if (!file->is_answered)
        sim_run_violation(run, "acked_data", host, "%s could not be read back within %.0f s at the end of the run",
                          name, (double)SIM_AUDIT_PATIENCE_NS / 1e9);
    else if (claims_loss && file->get != NULL && file->trashed == 0)
        return; /* the ledger has judged the claim */
    else if (loss == SIM_LOSS_NONE)
        sim_run_violation(run, "acked_data", host, "%s cannot be read back at the end of the run: %s", name,
                          dfs_status_name(file->status));
    else if (loss == SIM_LOSS_GONE && !claims_loss)
        sim_run_violation(run, "acked_data", host, "%s has a block with no intact replica, but reading it returned %s",
                          name, dfs_status_name(file->status));
}

static void judge_failure(struct judging *judging, const struct sim_audit_file *file)
{
    struct sim_run *run = judging->run;
    const enum sim_loss loss = loss_of(run, file);

    if (!file->is_asked) {
        if (loss == SIM_LOSS_GONE)
            lose(run, file, DFS_DATA_LOST);
        else if (sim_audit_namespace(run) == NULL && run->cluster->log == NULL && sim_lasting_is_wiped(run, 1))
            lose(run, file, DFS_NOT_FOUND);
        else
            gap_add(&judging->cut_off, file);
        return;
    }
    const bool is_reader_at_fault = loss == SIM_LOSS_NONE;
    /* A script ends with its last assertion, and need not start its servers again. */
    const bool is_left_down = loss == SIM_LOSS_REACH && file->get == NULL;

    if (!judging->readers->untouched && (is_reader_at_fault || is_left_down)) {
        gap_add(&judging->cut_off, file);
        return;
    }
    lose(run, file, file->status);
    if (judging->readers->untouched)
        judge_error(judging, file, loss);
}

/* Successful reads ------------------------------------------------------------------------------------------------- */

/* A file is also lost if a GET can read it, but a mount without a fault cannot. */
static void judge_mount_read(const struct judging *judging, const struct sim_audit_file *file)
{
    struct sim_run *run = judging->run;
    const struct sim_audit_readers *readers = judging->readers;
    const enum dfs_status status = file->path->mount_status;

    if (file->get == NULL || file->trashed != 0 || !readers->untouched ||
        readers->clients[0] >= sim_scenario_mounts(run->scenario))
        return;
    /* The checkers of names judge the last three: in a mount, a directory hides a file of the same name. */
    if (status == DFS_OK || status == DFS_NOT_FOUND || status == DFS_IS_A_FOLDER || status == DFS_NOT_A_FOLDER)
        return;
    lose(run, file, status);
    if (loss_of(run, file) == SIM_LOSS_NONE)
        sim_run_violation(run, "acked_data", run->cluster->clients[readers->clients[0]].host,
                          "%s cannot be read back through a mount at the end of the run: %s", file->path->name,
                          dfs_status_name(status));
}

/* The list --------------------------------------------------------------------------------------------------------- */

static bool is_served(const struct judging *judging, const struct sim_block *block)
{
    for (uint32_t i = 0; i < block->holders_count; i++) {
        const uint32_t data = block->holders[i].data;

        if (sim_host_set_has(&judging->serving, 2 + data) && sim_copies_has(judging->run, data, block))
            return true;
    }
    return sim_shards_on(judging->run, block, &judging->serving) >= DFS_SHARDS_NEEDED;
}

/* Reading all preloaded files would take too long, so the disks decide. */
static void judge_unsampled(struct judging *judging, const struct sim_audit_file *file)
{
    const struct sim_version *version = sim_copies_version_of(judging->run->copies, &file->listed);

    DFS_ASSERT(version != NULL);
    for (uint32_t i = 0; i < version->blocks_count; i++) {
        if (version->blocks[i] == NULL || is_served(judging, version->blocks[i]))
            continue;
        /* As for a failed read: the servers are sound, and the clients are at fault. */
        if (!judging->readers->untouched && loss_of(judging->run, file) == SIM_LOSS_NONE)
            gap_add(&judging->cut_off, file);
        else
            lose(judging->run, file, DFS_DATA_LOST);
        return;
    }
    gap_add(&judging->unsampled, file);
}

static void judge_file(struct judging *judging, const struct sim_audit_file *file)
{
    if (file->is_forgotten) {
        lose(judging->run, file, DFS_NOT_FOUND);
    } else if (file->is_unsampled) {
        judge_unsampled(judging, file);
    } else if (file->status != DFS_OK) {
        if (!SIM_EXEMPT(judging->run, AUDIT_TRASH_ENDED, has_left_trash(judging->run, file)))
            judge_failure(judging, file);
    } else if (file->get != NULL && file->get->has_wrong_bytes) {
        lose(judging->run, file, DFS_DATA_LOST);
    } else {
        verify(judging->run, file);
        judge_mount_read(judging, file);
    }
}

static void report_gaps(const struct judging *judging, enum sim_audit_pass pass)
{
    static const char *const names[] = {
        [SIM_AUDIT_CURRENT] = "files", [SIM_AUDIT_TRASH] = "trash", [SIM_AUDIT_LAST] = "last_files"};
    static const char *const subjects[] = {[SIM_AUDIT_CURRENT] = "stored files",
                                           [SIM_AUDIT_TRASH] = "versions in the trash",
                                           [SIM_AUDIT_LAST] = "versions that the final steps have left"};
    struct sim_run *run = judging->run;
    const struct gap *cut_off = &judging->cut_off;
    const char *why = !sim_cluster_any_meta_is_up(run->cluster) ? "no metadata server was running"
                      : pass == SIM_AUDIT_LAST                  ? "a new client could not reach them"
                      : !run->settled                           ? "the cluster was stuck"
                                                                : "permanent faults cut off all clients";

    if (sim_unless_healed(run, cut_off->count > 0))
        SIM_UNCHECKED(run, names[pass], "%llu %s (such as %s) were not read back, because %s",
                      (unsigned long long)cut_off->count, subjects[pass], cut_off->example, why);
    if (cut_off->count > 0 && pass == SIM_AUDIT_CURRENT && run->settled)
        SIM_NOTHING(run, SIM_OF_AUDIT, "files",
                    "%llu stored files (such as %s) could not be verified at the end, because %s",
                    (unsigned long long)cut_off->count, cut_off->example, why);
    if (SIM_EXEMPT(run, AUDIT_SAMPLE, judging->unsampled.count > 0))
        SIM_UNCHECKED(run, "sample", "%llu of the %llu preloaded files were checked on the disks, but not read back",
                      (unsigned long long)judging->unsampled.count, (unsigned long long)run->files_held);
}

void sim_audit_judge(struct sim_run *run, enum sim_audit_pass pass, const struct sim_audit_readers *readers,
                     const struct sim_audit_list *list)
{
    struct judging judging = {.run = run, .readers = readers};

    if (run->files_held > 0)
        sim_serving_servers(run, &judging.serving);
    if (readers->console != NULL)
        run->audited_trash = 0; /* it has read them again */
    for (size_t i = 0; i < list->count; i++)
        judge_file(&judging, &list->at[i]);
    for (size_t i = 0; i < run->ledger.paths_count && pass == SIM_AUDIT_CURRENT; i++) {
        if (run->ledger.paths[i]->is_misread)
            lose(run, &(struct sim_audit_file){.path = run->ledger.paths[i]}, DFS_NOT_FOUND);
    }
    if (list->count > 0 && sim_lasting_metadata_is_damaged(run))
        SIM_UNCHECKED(run, "metadata",
                      "the disk of the only metadata server is damaged, so files may not survive its restart");
    report_gaps(&judging, pass);
}

/* Snapshots -------------------------------------------------------------------------------------------------------- */

static bool lacks_server(struct sim_run *run, const struct sim_version *version)
{
    struct judging judging = {.run = run};

    sim_serving_servers(run, &judging.serving);
    for (uint32_t i = 0; i < version->blocks_count; i++) {
        if (version->blocks[i] != NULL && !is_served(&judging, version->blocks[i]))
            return true;
    }
    return false;
}

bool sim_audit_is_of_snapshot(const struct sim_run *run, const struct sim_unread *unread)
{
    for (const struct sim_version *version = NULL;
         unread->trashed != 0 && (version = sim_copies_version_next(run->copies, version)) != NULL;) {
        if (version->number == unread->trashed)
            return version->snapshots > 0 || (version->unpinned_at != 0 && (version->is_purged || version->is_hidden));
    }
    return false;
}

/* A backup may bring back a snapshot whose blocks were rightly deleted. */
void sim_audit_snapshots(struct sim_run *run, bool needs_server)
{
    const struct meta_namespace *ns = sim_audit_namespace(run);
    char name[DFS_PATH_BYTES_MAX + 1];
    const struct meta_version *stored;

    if (ns == NULL || ns->retained == 0 || run->options.no_audit || sim_nemesis_was_outdated(run->nemesis, 0))
        return;
    for (meta_version_no next = 1; (stored = meta_namespace_each(ns, &next)) != NULL;) {
        struct sim_audit_file file = {.trashed = stored->version, .listed = stored->file.id};

        if (stored->path == 0 || !meta_version_is_retained(ns, stored) || !meta_version_is_regular(stored) ||
            !meta_past_has_version(ns, stored, NULL, NULL))
            continue;
        name[meta_path_write(ns, meta_version_path(ns, stored), name)] = '\0';
        const enum sim_loss loss = loss_of(run, &file);

        if (loss == SIM_LOSS_NONE ||
            (loss == SIM_LOSS_REACH && !(needs_server && lacks_server(run, version_of(run, &file)))))
            continue;
        file.path = sim_ledger_path(&run->ledger, name);
        lose(run, &file, DFS_DATA_LOST);
    }
}
