#include "sim/run/audit_files.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/meta/server/server.h"
#include "core/meta/state/walk.h"
#include "sim/nemesis/nemesis.h"
#include "sim/nemesis/serving.h"
#include "sim/replicas/copies.h"
#include "sim/run/holds.h"

#include <string.h>

void sim_audit_note(struct sim_run *run, struct sim_path *path, enum sim_finding finding, enum dfs_status status)
{
    DFS_ASSERT((finding == SIM_FINDING_LOST) == (status != DFS_OK));
    if (finding <= path->finding)
        return;
    run->audited -= path->finding == SIM_FINDING_READ;
    run->audited += finding == SIM_FINDING_READ;
    path->finding = finding;
    if (finding != SIM_FINDING_LOST)
        return;
    if (run->unread_count == run->unread_room) {
        run->unread_room = run->unread_room == 0 ? 16 : 2 * run->unread_room;
        run->unread = dfs_realloc_array(run->unread, run->unread_room, sizeof *run->unread);
    }
    run->unread[run->unread_count++] = (struct sim_unread){.path = path->name, .status = status};
}

static void add(struct sim_audit_files *files, struct sim_path *path, const struct dfs_id *listed)
{
    if (files->count == files->room) {
        files->room = 2 * files->room + 16;
        files->at = dfs_realloc_array(files->at, files->room, sizeof *files->at);
    }
    files->at[files->count++] = (struct sim_audit_file){.path = path, .listed = *listed, .turn = path->number - 1};
}

static bool is_sampled(const struct sim_run *run, const struct sim_path *path)
{
    return sim_world_draw(run->world, "held-read", path->number) % run->files_held < SIM_HELD_READ;
}

struct sim_audit_files sim_audit_files_required(struct sim_run *run)
{
    struct sim_audit_files files = {.count = 0};

    for (size_t i = 0; i < run->ledger.paths_count; i++) {
        struct sim_path *path = run->ledger.paths[i];

        if ((sim_path_must_exist(path) || sim_path_is_revoked(path)) &&
            (!sim_holds_has(run, path) || is_sampled(run, path)))
            add(&files, path, &(struct dfs_id){{0}});
    }
    return files;
}

/* Files in the namespace ------------------------------------------------------------------------------------------- */

static const struct meta_namespace *namespace_of(const struct sim_run *run)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);

    return meta != NULL && dfs_meta_is_ready(meta) ? meta->ns : NULL;
}

static const struct meta_version *regular_at(const struct meta_namespace *ns, const char *name)
{
    const struct meta_path *path = meta_namespace_path(ns, name, strlen(name));
    const struct meta_version *version = path == NULL ? NULL : meta_path_current(ns, path);

    return meta_version_is_public(version) && meta_version_is_regular(version) ? version : NULL;
}

const struct dfs_id *sim_audit_file_at(const struct sim_run *run, const struct sim_path *path)
{
    const struct meta_namespace *ns = namespace_of(run);
    const struct meta_version *version = ns == NULL ? NULL : regular_at(ns, path->name);

    return version == NULL ? NULL : &version->file.id;
}

static bool is_served(struct sim_run *run, const struct sim_block *block, const struct sim_host_set *serving)
{
    for (uint32_t i = 0; i < block->holders_count; i++) {
        if (sim_host_set_has(serving, 2 + block->holders[i].data) && sim_copies_has(run, block->holders[i].data, block))
            return true;
    }
    return false;
}

/* Reading all preloaded files would take too long, so the disks decide. */
static void judge_unsampled(struct sim_run *run, struct sim_path *path, const struct dfs_id *file,
                            const struct sim_host_set *serving)
{
    const struct sim_version *version = sim_copies_version_of(run->copies, file);

    DFS_ASSERT(version != NULL);
    for (uint32_t i = 0; i < version->blocks_count; i++) {
        if (version->blocks[i] != NULL && !is_served(run, version->blocks[i], serving))
            sim_audit_note(run, path, SIM_FINDING_LOST, DFS_DATA_LOST);
    }
}

/* In runs with directories or programs, the ledger cannot tell, so each committed file counts. */
static bool is_acknowledged(const struct sim_run *run, const struct sim_path *path, const struct dfs_id *file)
{
    return run->ledger.has_folders || path->floor_present || sim_ledger_has_stored(&run->ledger, file);
}

struct sim_audit_files sim_audit_files_remaining(struct sim_run *run)
{
    const struct meta_namespace *ns = namespace_of(run);
    struct sim_audit_files files = {.count = 0};
    struct sim_host_set serving = {{0}};
    char name[DFS_PATH_BYTES_MAX + 1];
    struct meta_walk walk;

    if (ns == NULL)
        return files;
    if (run->files_held > 0)
        sim_serving_servers(run, &serving);
    for (meta_walk_seek(&walk, ns, "", 0, false); walk.path != NULL; meta_walk_next(&walk)) {
        memcpy(name, walk.text, walk.text_bytes);
        name[walk.text_bytes] = '\0';
        const struct meta_version *version = regular_at(ns, name);
        struct sim_path *path = version == NULL ? NULL : sim_ledger_path(&run->ledger, name);

        if (path == NULL || path->finding != SIM_FINDING_NONE || !is_acknowledged(run, path, &version->file.id))
            continue;
        if (version->serial > 0 && version->serial <= run->files_held && !is_sampled(run, path))
            judge_unsampled(run, path, &version->file.id, &serving);
        else
            add(&files, path, &version->file.id);
    }
    return files;
}

/* Files that the namespace has lost -------------------------------------------------------------------------------- */

/* A crash can hide a removal from the model. So unless changes may have been lost, only a certain version with blocks
 * is required, as it is by the checker acked_data. */
static bool must_be_known(const struct sim_run *run, const struct sim_version *version)
{
    return sim_nemesis_may_have_lost_changes(run->nemesis) || (!version->uncertain && version->blocks_count > 0);
}

/* Whether a file that was written later has taken its path. */
static bool is_overwritten(const struct sim_run *run, const struct meta_namespace *ns, const struct sim_version *lost)
{
    const struct meta_version *current = regular_at(ns, lost->path);
    const struct sim_version *other = current == NULL ? NULL : sim_copies_version_of(run->copies, &current->file.id);

    return current != NULL && (other == NULL || !other->committed || other->committed_at > lost->committed_at);
}

void sim_audit_files_missing(struct sim_run *run)
{
    const struct meta_namespace *ns = namespace_of(run);

    for (size_t i = 0; i < run->ledger.paths_count; i++) {
        if (run->ledger.paths[i]->is_rolled_back)
            sim_audit_note(run, run->ledger.paths[i], SIM_FINDING_LOST, DFS_NOT_FOUND);
    }
    for (const struct sim_version *version = NULL; (version = sim_copies_version_next(run->copies, version)) != NULL;) {
        if (!version->committed || version->removed || version->path[0] == '\0')
            continue;
        struct sim_path *path = sim_ledger_path(&run->ledger, version->path);

        /* The ledger knows better which of its own files may have been removed. */
        if (!run->ledger.has_folders && (!sim_path_must_exist(path) || path->finding != SIM_FINDING_NONE))
            continue;
        if (ns == NULL)
            sim_audit_note(run, path, SIM_FINDING_CUT_OFF, DFS_OK);
        else if (meta_namespace_file(ns, &version->file) == NULL && must_be_known(run, version) &&
                 !is_overwritten(run, ns, version))
            sim_audit_note(run, path, SIM_FINDING_LOST, DFS_NOT_FOUND);
    }
}
