/*
 * Follows the history: the names of each version, and whether it is committed, removed or purged.
 */
#include "core/meta/reclaim/reclaim.h"
#include "sim/replicas/copies_internal.h"

#include "core/base/mem.h"

#include <string.h>

bool sim_version_is_live(const struct sim_version *version)
{
    return version->committed && !version->removed;
}

bool sim_version_has_name(const struct sim_version *version, const char *path)
{
    for (uint32_t i = 0; i < version->links_count; i++) {
        if (strcmp(version->links[i], path) == 0)
            return true;
    }
    return strcmp(version->path, path) == 0;
}

bool sim_copies_knows(const struct sim_run *run, const char *path)
{
    return sim_history_file(run->history, path) != NULL;
}

static bool is_only_kept(const struct sim_run *run, const struct sim_version *version)
{
    return version->committed && version->removed && sim_copies_are_kept(run, version) &&
           (version->snapshots > 0 || (!version->is_purged && !version->is_hidden));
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
        /* The trash or a snapshot may still keep it. Then its time at risk ends when a replica is deleted. */
        if (live ? block->live == 1 : block->live == 0 && !is_only_kept(copies->run, version))
            sim_risk_live(copies->risks, block, live, sim_world_now(copies->run->world));
    }
}

static void recount(struct sim_copies *copies, struct sim_version *version)
{
    const bool is_live = sim_version_is_live(version);

    if (is_live == dfs_list_linked(&version->of_live))
        return;
    sim_version_count(copies, version, is_live);
    dfs_list_remove(&version->of_live);
    if (is_live)
        dfs_list_push(&copies->live, &version->of_live);
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

static void add_name(const struct sim_run *run, struct sim_version *version, const struct sim_change *change,
                     const char *path)
{
    if (sim_version_is_live(version)) {
        version->links = dfs_grow_array(version->links, version->links_count, sizeof *version->links);
        version->links[version->links_count++] = path;
        return;
    }
    if (!version->committed || change->request.verb == SIM_TREE_RESTORE)
        version->committed_at = change->at > run->zero ? change->at - run->zero : 0;
    version->committed = true;
    version->removed = version->is_hidden = version->is_stranded = false;
    version->links_count = 0;
    version->path = path;
}

static void remove_name(struct sim_version *version, const struct sim_change *change, const char *path)
{
    const char **place = &version->path;

    for (uint32_t i = 0; *place != path && i < version->links_count; i++)
        place = &version->links[i];
    if (version->links_count > 0) {
        *place = version->links[--version->links_count];
        return;
    }
    version->removed = true;
    version->removed_at = change->at;
    version->is_purged |= change->request.discards || path == change->request.consumed.at;
}

static void purge(struct sim_copies *copies, const struct sim_change *change)
{
    const uint64_t number = change->request.number != 0 ? change->request.number : change->version;

    dfs_list_each(at, &copies->versions)
    {
        struct sim_version *version = dfs_container_of(at, struct sim_version, of_all);

        if (version->committed && version->removed && version->number == number) {
            version->is_purged = true;
            version->changed_by = change;
        }
    }
}

static void apply(struct sim_copies *copies, const struct sim_change *change)
{
    const struct sim_tree_request *request = &change->request;
    const bool hides = request->verb == SIM_TREE_EDIT && sim_version_of(copies, &request->operation)->supersedes;

    for (const struct sim_effect *effect = change->effects; effect != NULL; effect = effect->next) {
        struct sim_version *version = sim_version_of(copies, &effect->file);

        if (effect->has_name)
            add_name(copies->run, version, change, effect->path);
        else
            remove_name(version, change, effect->path);
        version->is_hidden =
            version->removed && (request->verb == SIM_TREE_TRASH ? request->is_unnamed : hides && version->is_edit);
        version->number = effect->version;
        version->size_bytes = effect->size_bytes;
        version->changed_by = change;
    }
    if (request->verb == SIM_TREE_PURGE)
        purge(copies, change);
}

/* No commit describes the blocks of a version that the server has cloned. */
static void take_blocks(struct sim_copies *copies, struct sim_version *version, enum sim_tree_verb verb)
{
    if (version->is_edit || verb == SIM_TREE_TRASH || verb == SIM_TREE_LINK)
        sim_edits_take(copies, version);
    for (uint32_t i = 0; i < version->blocks_count && !version->is_edit && !version->is_sliced; i++) {
        if (version->blocks[i] != NULL && !dfs_id_equal(&version->blocks[i]->id.file, &version->file))
            sim_block_share(version->blocks[i], version);
    }
}

/* A reader continues with what it has found at a path. */
static void note_stay(const struct sim_run *run, const struct sim_effect *effect)
{
    struct sim_version *version = sim_version_of(run->copies, &effect->file);
    struct sim_stay *stay = dfs_alloc(sizeof *stay);

    *stay = (struct sim_stay){.path = effect->path, .until = sim_world_now(run->world), .before = version->stays};
    version->stays = stay;
}

void sim_versions_on_changed(struct sim_run *run, void *state, const struct sim_change *change)
{
    struct sim_copies *copies = *(struct sim_copies **)state;
    const struct sim_effect *added = change->effects;

    while (added != NULL && sim_version_of(copies, &added->file)->committed)
        added = added->next;
    if (added != NULL)
        take_blocks(copies, sim_version_of(copies, &added->file), change->request.verb);
    apply(copies, change);
    for (const struct sim_effect *effect = change->effects; effect != NULL; effect = effect->next) {
        if (!effect->has_name)
            note_stay(run, effect);
        recount(copies, sim_version_of(copies, &effect->file));
        copies->changed_at = sim_run_time(run);
    }
}

void sim_versions_on_rolled_back(struct sim_run *run, void *state, const struct sim_rollback *rollback)
{
    struct sim_copies *copies = *(struct sim_copies **)state;
    size_t count;
    struct sim_change *const *changes = sim_history_changes(run->history, &count);

    for (size_t i = 0; i < rollback->lost_count; i++) {
        for (const struct sim_effect *effect = rollback->lost[i]->effects; effect != NULL; effect = effect->next) {
            sim_version_of(copies, &effect->file)->is_stranded |= rollback->lost[i]->is_durable;
            note_stay(run, effect);
        }
    }
    dfs_list_each(at, &copies->versions) dfs_container_of(at, struct sim_version, of_all)->committed = false;
    for (size_t i = 0; i < count; i++)
        apply(copies, changes[i]);
    dfs_list_each(at, &copies->versions) recount(copies, dfs_container_of(at, struct sim_version, of_all));
    copies->changed_at = sim_run_time(run);
}

/* The checker `trash` judges whether the leader may do that. */
void sim_versions_on_expiring(struct sim_run *run, void *state, const struct meta_early_expiry *expiry)
{
    (void)state;
    sim_version_of(run->copies, &expiry->version->file.id)->is_purged = true;
}

void sim_versions_on_answered(struct sim_run *run, void *state, const struct sim_operation *operation,
                              const struct dfs_client_result *result)
{
    const enum sim_operation_kind kind = operation->kind;
    const bool reads = kind == SIM_OP_GET || kind == SIM_OP_RANGE_GET || kind == SIM_OP_STAT;

    (void)state;
    if (result == NULL || operation->status != DFS_OK || !(reads || sim_operation_puts(operation)))
        return;
    struct sim_version *version = sim_version_of(run->copies, &operation->file);

    version->is_seen |= reads;
    if (version->changed_by == NULL)
        sim_run_violation(run, "acked_data", NULL, "%s of %s succeeded with a file that no leader has committed",
                          sim_operation_name(kind), operation->path->name);
}
