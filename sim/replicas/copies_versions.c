/*
 * Tracks the path of each version, and whether it is committed, removed or uncertain.
 */
#include "sim/replicas/copies_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/meta/tree/item.h"
#include "sim/world/gateway.h"

#include <stdio.h>
#include <string.h>

/* The versions that exist or existed at one path. */
struct place {
    struct sim_path_key key;
    struct dfs_list versions; /* linked by of_path; removed ones are not in it */
    bool is_purged;           /* a client asked to delete removed versions of it */
    uint32_t interrupted;     /* changes of it that were under way at a crash of the metadata server */
    char path[];
};

void sim_versions_init(struct sim_copies *copies)
{
    dfs_map_init(&copies->places_by_path, offsetof(struct place, key), sizeof(struct sim_path_key), 0);
}

void sim_versions_close(struct sim_copies *copies)
{
    for (size_t i = 0; i < copies->places_count; i++)
        dfs_free(copies->places[i]);
    dfs_free(copies->places);
    dfs_map_close(&copies->places_by_path);
}

static struct place *place_find(const struct sim_copies *copies, const char *path)
{
    const struct sim_path_key key = sim_path_key(path);

    return dfs_map_find(&copies->places_by_path, &key);
}

static struct place *place_of(struct sim_copies *copies, const char *path)
{
    struct place *place = place_find(copies, path);

    if (place == NULL) {
        const size_t bytes = strlen(path);

        DFS_ASSERT(bytes <= DFS_PATH_BYTES_MAX);
        place = dfs_alloc_zero(sizeof *place + bytes + 1);
        place->key = sim_path_key(path);
        memcpy(place->path, path, bytes);
        dfs_list_init(&place->versions);
        dfs_map_insert(&copies->places_by_path, place);
        if (copies->places_count == copies->places_room) {
            copies->places_room = copies->places_room == 0 ? 64 : copies->places_room * 2;
            copies->places = dfs_realloc_array(copies->places, copies->places_room, sizeof(struct place *));
        }
        copies->places[copies->places_count++] = place;
    }
    return place;
}

const char *sim_versions_keep_path(struct sim_copies *copies, const char *path)
{
    return place_of(copies, path)->path;
}

void sim_version_leave(const struct sim_copies *copies, struct sim_version *version, const char *kept_path)
{
    struct sim_stay *stay = dfs_alloc(sizeof *stay);

    *stay = (struct sim_stay){.path = kept_path, .until = sim_world_now(copies->run->world), .before = version->stays};
    version->stays = stay;
}

void sim_version_set_path(struct sim_copies *copies, struct sim_version *version, const char *path)
{
    struct place *place = place_of(copies, path);

    if (version->path != place->path && version->path != NULL && version->path[0] != '\0')
        sim_version_leave(copies, version, version->path);
    version->path = place->path;
    dfs_list_remove(&version->of_path);
    dfs_list_push(&place->versions, &version->of_path);
}

/* From now on the blocks of this version are wanted, or no longer. */
void sim_version_count(const struct sim_copies *copies, const struct sim_version *version, bool live)
{
    for (uint32_t i = 0; i < version->blocks_count; i++) {
        struct sim_block *block = version->blocks[i];

        if (block == NULL)
            continue;
        block->live = live ? block->live + 1 : block->live - 1;
        if (live && block->live == 1)
            sim_commits_note_wanted(copies, block);
        if (block->live == (live ? 1 : 0)) /* the first one that wants it, or none any more */
            sim_risk_live(copies->risks, block, live, sim_world_now(copies->run->world));
    }
}

static void removed_set(struct sim_copies *copies, struct sim_version *version)
{
    if (!version->removed)
        version->removed_at = sim_world_now(copies->run->world);
    if (version->committed && !version->removed)
        sim_version_count(copies, version, false);
    version->removed = true;
    dfs_list_remove(&version->of_live);
    dfs_list_remove(&version->of_path);
}

static void committed_set(struct sim_copies *copies, struct sim_version *version)
{
    if (!version->committed || version->removed)
        sim_version_count(copies, version, true);
    for (uint32_t i = 0; i < version->blocks_count && !version->committed && version->own != NULL &&
                         !version->is_edit && !version->is_sliced;
         i++) {
        if (version->blocks[i] != NULL && !dfs_id_equal(&version->blocks[i]->id.file, &version->file))
            sim_block_share(version->blocks[i], version);
    }
    version->committed = true;
    version->removed = false;
    if (!dfs_list_linked(&version->of_live))
        dfs_list_push(&copies->live, &version->of_live);
}

/* Marks all versions of the path that are older than `number` as replaced. */
static void replace(struct sim_copies *copies, const char *path, uint64_t number, const struct sim_version *by)
{
    struct place *place = place_find(copies, path);

    if (place == NULL)
        return;
    dfs_list_each(at, &place->versions)
    {
        struct sim_version *version = dfs_container_of(at, struct sim_version, of_path);

        if (version != by && version->committed && !version->removed && version->number < number)
            removed_set(copies, version);
    }
}

/* A folder has moved, and all versions in it. */
static void folder_moved(struct sim_copies *copies, const char *from, const char *to)
{
    const size_t from_bytes = strlen(from);
    const size_t places = copies->places_count; /* new ones are not in the folder */
    char path[2 * DFS_PATH_BYTES_MAX + 1];

    for (size_t i = 0; i < places; i++) {
        struct place *place = copies->places[i];

        if (strncmp(place->path, from, from_bytes) != 0 || place->path[from_bytes] != '/')
            continue;
        (void)snprintf(path, sizeof path, "%s%s", to, place->path + from_bytes);
        for (struct dfs_list *at;
             (at = dfs_list_first(&place->versions)) != NULL && strlen(path) <= DFS_PATH_BYTES_MAX;)
            sim_version_set_path(copies, dfs_container_of(at, struct sim_version, of_path), path);
    }
}

/* The removal of the previous version is traced just before the commit. */
static void supersede(struct sim_copies *copies, struct sim_version *version)
{
    struct sim_version *previous = copies->removed_last;

    if (version->supersedes && previous != NULL && previous->is_edit && previous->removed &&
        previous->removed_at == sim_world_now(copies->run->world))
        previous->is_hidden = true;
    version->supersedes = false; /* not if it is restored */
    copies->removed_last = NULL;
}

static bool is_current(const struct dfs_meta *meta, const struct dfs_id *file)
{
    const struct meta_version *version = meta_namespace_file(meta->ns, file);

    return version != NULL && version->path != 0 && version->trash == 0;
}

bool sim_versions_is_current(const struct sim_run *run, const struct dfs_id *file)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);

    return meta != NULL && dfs_meta_is_ready(meta) && is_current(meta, file);
}

/* A spill and an edit of a removed file have no trace. Neither has a commit whose sync a crash has interrupted. */
void sim_versions_on_done(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    struct sim_copies *copies = *(struct sim_copies **)state;
    const struct dfs_m_put_done *done = seen->body;

    (void)when;
    if (done == NULL || done->status != DFS_OK)
        return;
    struct sim_version *version = sim_version_of(copies, &done->file);

    if (version->committed)
        return;
    if (done->state.is_removed == 0) {
        const struct dfs_meta *meta = sim_cluster_meta(run->cluster);

        version->was_replaced = meta != NULL && dfs_meta_is_ready(meta) && !is_current(meta, &done->file);
        return;
    }
    committed_set(copies, version);
    removed_set(copies, version);
    version->uncertain = false;
    version->is_hidden = true;
}

void sim_versions_on_trace(struct sim_copies *copies, const struct dfs_trace *trace)
{
    struct sim_version *version;

    switch ((int)trace->kind) {
    case DFS_TRACE_COMMITTED:
        version = sim_version_of(copies, &trace->block.file);
        committed_set(copies, version);
        version->uncertain = false;
        version->is_hidden = false;
        version->number = trace->b;
        version->size_bytes = trace->a;
        version->committed_at = sim_run_time(copies->run);
        sim_version_set_path(copies, version, trace->text);
        sim_links_inherit(copies, version, copies->removed_last);
        supersede(copies, version);
        return;
    case DFS_TRACE_REMOVED:
        copies->removed_last = sim_version_of(copies, &trace->block.file);
        copies->removed_last->number = trace->b; /* an exchange renumbers a version without a trace */
        removed_set(copies, copies->removed_last);
        return;
    case DFS_TRACE_MOVED:
        if (dfs_id_is_zero(&trace->block.file)) {
            folder_moved(copies, trace->text, trace->text2);
            sim_links_move_all(copies, trace);
            return;
        }
        version = sim_version_of(copies, &trace->block.file);
        version->number = trace->b;
        sim_links_rename(copies, version, trace->text, trace->text2);
        return;
    default:
        return;
    }
}

/* Moves the versions at the operation's path to the new path. Mostly a trace has done so already. */
static void moved(struct sim_copies *copies, const struct sim_operation *operation)
{
    struct place *place = place_find(copies, operation->path->name);

    if (place == NULL)
        return;
    dfs_list_each(at, &place->versions)
    {
        struct sim_version *version = dfs_container_of(at, struct sim_version, of_path);

        if (!sim_version_is_live(version) || version->number >= operation->version)
            continue;
        replace(copies, operation->to_path->name, operation->version, version);
        sim_version_set_path(copies, version, operation->to_path->name);
    }
}

/* From now on, removed versions of the path may go at any time. */
void sim_versions_on_asked(struct sim_run *run, void *state, const struct sim_operation *operation)
{
    struct place *place =
        operation->kind == SIM_OP_PURGE ? place_find(*(struct sim_copies **)state, operation->path->name) : NULL;

    (void)run;
    if (place != NULL)
        place->is_purged = true;
}

/* Programs purge too, and their directory may have moved since the version was removed. */
void sim_versions_on_purge(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    const struct dfs_m_purge *purge = seen->body;

    (void)when;
    if (purge == NULL || meta == NULL || !dfs_meta_is_ready(meta) ||
        seen->message->to != sim_cluster_meta_host(run->cluster))
        return;
    const struct meta_version *purged = meta_version_removed(meta, purge->path, purge->version);
    struct sim_copies *copies = *(struct sim_copies **)state;
    const size_t slot = copies->purges_count++ % SIM_PURGES_KEPT;

    copies->purges[slot].conn = seen->message->conn;
    copies->purges[slot].request = seen->request;
    if (purged == NULL || purged->trash == 0)
        return;
    struct sim_version *version = sim_version_of(copies, &purged->file.id);

    version->is_purged = true;
    if (version->committed && !version->removed) /* a crash has swallowed the trace of its replacement */
        removed_set(copies, version);
}

/* A purge that was parked takes the version that is the newest in the trash by then. */
void sim_versions_on_changed(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    struct sim_copies *copies = *(struct sim_copies **)state;
    const struct dfs_m_changed *changed = NULL;

    (void)when;
    for (size_t i = 0; i < SIM_PURGES_KEPT && i < copies->purges_count; i++) {
        if (copies->purges[i].conn == seen->message->conn && copies->purges[i].request == seen->request)
            changed = sim_seen_body(run, seen);
    }
    if (changed == NULL || changed->status != DFS_OK)
        return;
    for (const struct sim_version *at = NULL; (at = sim_copies_version_next(copies, at)) != NULL;) {
        if (at->removed && at->number == changed->version)
            sim_version_of(copies, &at->file)->is_purged = true;
    }
}

/* Whether another change may have replaced the version of this PUT in a crash that left no trace of either. */
static bool has_rival(struct sim_copies *copies, const struct sim_operation *put)
{
    return copies->run->ledger.has_folders || put->path->changed_maybe ||
           place_of(copies, put->path->name)->interrupted > 1;
}

/* An acknowledged change is certain, even if metadata crashed before it could be traced. */
void sim_versions_on_answered(struct sim_run *run, void *state, const struct sim_operation *operation,
                              const struct dfs_client_result *result)
{
    struct sim_copies *copies = *(struct sim_copies **)state;
    struct sim_version *version;
    bool is_told;

    (void)result;
    if (operation->answered_at == DFS_NEVER || operation->status != DFS_OK)
        return;
    if (sim_operation_changes(operation))
        copies->changed_at = sim_run_time(run);
    switch (operation->kind) {
    case SIM_OP_PUT:
    case SIM_OP_ABORT_PUT:
    case SIM_OP_APPEND:
        version = sim_version_of(copies, &operation->file);
        is_told = version->committed || version->removed; /* by another change, before this answer came */
        if (!is_told) {
            committed_set(copies, version);
            version->number = operation->version;
            version->committed_at = sim_run_time(run);
            sim_version_set_path(copies, version, operation->path->name);
        }
        /* With its folder, the file may have moved since. */
        if (!is_told || !run->ledger.has_folders)
            replace(copies, operation->path->name, operation->version, version);
        if (operation->path->revoked_version == operation->version && !is_told)
            version->uncertain = true;
        if (!is_told && version->was_replaced && has_rival(copies, operation))
            version->uncertain = true;
        return;
    case SIM_OP_REMOVE:
        if (!run->ledger.has_folders)
            replace(copies, operation->path->name, operation->version, NULL);
        return;
    case SIM_OP_MOVE:
        if (!run->ledger.has_folders)
            moved(copies, operation);
        return;
    case SIM_OP_GET:
    case SIM_OP_RANGE_GET:
    case SIM_OP_STAT:
        if (sim_copies_version_of(copies, &operation->file) != NULL)
            sim_version_of(copies, &operation->file)->is_seen = true;
        return;
    case SIM_OP_LIST:
    case SIM_OP_RESTORE:
    case SIM_OP_LOGIN:
    case SIM_OP_PURGE:
    case SIM_OP_MKDIR:
    case SIM_OP_RMDIR:
    case SIM_OP_RENAME: /* a trace tells it */
    case SIM_OP_LINK:
    case SIM_OP_ATTRIBUTES:
    case SIM_OP_READ_FOLDER:
    case SIM_OP_HARD_LINK:
    case SIM_OP_EXCHANGE:
    case SIM_OP_XATTR:
    case SIM_OP_COPY:
    case SIM_OP_SNAPSHOT:
    case SIM_OP_DELETE_SNAPSHOT:
    case SIM_OP_READ:
    case SIM_OP_EDIT:
    case SIM_OP_LOG:
    case SIM_OP_UNTAR:
    case SIM_OP_RSYNC:
    case SIM_OP_DATABASE:
    case SIM_OP_CALLS:
    case SIM_OP_COUNT:
        return;
    }
}

/* Metadata has crashed. Changes that were under way may have happened, so their files are uncertain. */
static void mark_uncertain(const struct sim_copies *copies, const struct sim_path *path)
{
    struct place *place = path != NULL ? place_find(copies, path->name) : NULL;

    if (place == NULL)
        return;
    dfs_list_each(at, &place->versions) dfs_container_of(at, struct sim_version, of_path)->uncertain = true;
}

static void count_interrupted(struct sim_copies *copies, const struct sim_path *path)
{
    if (path != NULL)
        place_of(copies, path->name)->interrupted++;
}

/* A directory may have changed without a trace. Then any file may have another path, or replace another file. */
static bool is_tree_uncertain(const struct sim_ledger *ledger)
{
    for (const struct dfs_list *at = ledger->running.next; ledger->has_folders && at != &ledger->running;
         at = at->next) {
        if (sim_operation_changes(dfs_container_of_const(at, struct sim_operation, of_running)))
            return true;
    }
    return ledger->has_gateways;
}

void sim_versions_mark_uncertain(struct sim_copies *copies, const struct sim_ledger *ledger)
{
    const size_t places = is_tree_uncertain(ledger) ? copies->places_count : 0;

    for (size_t i = 0; i < places; i++) {
        dfs_list_each(at, &copies->places[i]->versions) dfs_container_of(at, struct sim_version, of_path)->uncertain =
            true;
    }
    for (const struct dfs_list *at = ledger->running.next; at != &ledger->running; at = at->next) {
        const struct sim_operation *operation = dfs_container_of_const(at, struct sim_operation, of_running);

        if (sim_operation_changes(operation)) {
            mark_uncertain(copies, operation->path);
            mark_uncertain(copies, operation->to_path);
            count_interrupted(copies, operation->path);
            count_interrupted(copies, operation->to_path);
        }
    }
    for (size_t i = 0; i < ledger->paths_count; i++) {
        if (ledger->paths[i]->changed_maybe || ledger->paths[i]->revoked_version > ledger->paths[i]->floor_version)
            mark_uncertain(copies, ledger->paths[i]);
    }
}

void sim_copies_doubt(struct sim_run *run, const char *prefix)
{
    dfs_list_each(at, &run->copies->versions)
    {
        struct sim_version *version = dfs_container_of(at, struct sim_version, of_all);

        version->uncertain |= strncmp(version->path, prefix, strlen(prefix)) == 0;
    }
}

bool sim_version_is_live(const struct sim_version *version)
{
    return version->committed && !version->removed && !version->uncertain;
}

bool sim_copies_is_purged(const struct sim_copies *copies, const struct sim_version *version)
{
    const struct place *place = version->removed ? place_find(copies, version->path) : NULL;

    if (version->removed && strncmp(version->path, SIM_GATEWAY_UPLOADS, strlen(SIM_GATEWAY_UPLOADS)) == 0)
        return true; /* parts bypass the trash */
    return (place != NULL && place->is_purged) || (version->removed && version->is_purged);
}

bool sim_copies_knows(const struct sim_run *run, const char *path)
{
    const struct place *place = place_find(run->copies, path);

    if (place == NULL)
        return false;
    for (const struct dfs_list *at = place->versions.next; at != &place->versions; at = at->next) {
        if (sim_version_is_live(dfs_container_of_const(at, struct sim_version, of_path)))
            return true;
    }
    return false;
}
