/* Which snapshots a mirror copies, verifies and removes. */
#include "apps/cli/snapshot/mirror.h"

#include "apps/cli/snapshot/earlier.h"
#include "core/base/mem.h"
#include "net_real/real.h"

#include <unistd.h>

static uint64_t now_ms(void)
{
    return (uint64_t)(dfs_real_wall() / DFS_MILLISECONDS);
}

/* The state -------------------------------------------------------------------------------------------------------- */

/* A directory keeps its number when it is renamed. */
static bool is_same_directory(const struct mirror *mirror, const char *path)
{
    for (size_t i = 0; i < mirror->copies.count; i++)
        if (dfs_id_equal(&mirror->copies.at[i].cluster, &mirror->snapshots.cluster) &&
            mirror->copies.at[i].folder == mirror->snapshots.at[mirror->snapshots.count - 1].folder)
            return true;
    return strcmp(path, mirror->directory) == 0;
}

static enum dfs_status load_copies(struct mirror *mirror)
{
    json_auto_t *state = NULL;
    enum dfs_status status = mirror->store.ops->load(&mirror->store, &state);
    const char *source = json_string_value(json_object_get(state, "directory"));
    char room[DFS_TREE_PATH_BYTES];
    struct dfs_sync_tree tree;

    if (status == DFS_OK && state != NULL && !copies_decode(state, &mirror->copies))
        status = fault_set(DFS_BAD_USAGE, STORE_DAMAGED_WORDS);
    if (status == DFS_OK && source != NULL && !is_same_directory(mirror, source))
        status =
            fault_set(DFS_BAD_USAGE, "the target is a mirror of \"/%s\"; give each directory its own target", source);
    if (status == DFS_OK && state == NULL && mirror->must_exist)
        status =
            fault_set(DFS_NOT_FOUND, "the target is no mirror yet; mount its disk, or start one without --existing");
    for (size_t i = mirror->copies.count; (status == DFS_OK || status == DFS_NOT_FOUND) && i-- > 0;)
        if ((status = mirror->store.ops->find(&mirror->store, mirror->copies.at[i].name, &tree, room)) ==
            DFS_NOT_FOUND) {
            copies_drop(&mirror->copies, i);
            status = DFS_OK;
        }
    return status;
}

/* Choosing --------------------------------------------------------------------------------------------------------- */

/* An ancestor's snapshot of a work area is no copy, though it may have the name of one. */
enum dfs_status mirror_snapshots(struct mirror *mirror)
{
    json_auto_t *state = NULL;

    tree_snapshots_close(&mirror->snapshots);
    enum dfs_status status = tree_snapshots(&mirror->how.remote, mirror->directory, &mirror->snapshots);

    if (status == DFS_OK)
        status = store_state_of(&mirror->how.remote, mirror->directory, &state);
    mirror->is_of_copies = state != NULL;
    if (state != NULL)
        tree_snapshots_keep_own(&mirror->snapshots, mirror->directory);
    return status;
}

static bool begins_with(const char *name, const char *prefix)
{
    return strncmp(name, prefix, strlen(prefix)) == 0;
}

bool mirror_is_numbered(const char *name, const char *stem)
{
    if (!begins_with(name, stem))
        return false;
    const char *rest = name + strlen(stem);

    return rest[0] == '-' && rest[1] != '\0' && rest[1 + strspn(rest + 1, "0123456789")] == '\0';
}

/* What --adopt has replaced has a later time than what it has brought, and would pass for the newest copy. */
static bool is_chosen(const struct mirror *mirror, const char *name)
{
    if (mirror_is_numbered(name, ADOPT_UNDO_NAME) && !begins_with(mirror->only, ADOPT_UNDO_NAME))
        return false;
    return mirror->is_of_copies && tree_is_incomplete(name) ? strcmp(name, mirror->only) == 0
                                                            : begins_with(name, mirror->only);
}

/* The undo snapshot of a restore is copied, as it may have work that nothing else has. But it has the state that the
 * user has rejected, so it does not take the place of older snapshots. */
static bool is_rejected(const struct mirror *mirror, const char *name)
{
    return mirror_is_numbered(name, RESTORE_UNDO_NAME) && !begins_with(mirror->only, RESTORE_UNDO_NAME);
}

/* Copies are not made in the order of their snapshots. */
static const struct tree_snapshot *find_newest(const struct mirror *mirror, bool skips_rejected)
{
    const struct tree_snapshot *newest = NULL;

    for (size_t i = 0; i < mirror->snapshots.count; i++) {
        const struct tree_snapshot *at = &mirror->snapshots.at[i];
        const bool is_later = newest == NULL || !mirror->is_of_copies || at->created_ms >= newest->created_ms;

        if (is_later && is_chosen(mirror, at->name) && !(skips_rejected && is_rejected(mirror, at->name)))
            newest = at;
    }
    return newest;
}

const struct tree_snapshot *mirror_newest(const struct mirror *mirror)
{
    return find_newest(mirror, false);
}

const struct tree_snapshot *mirror_to_adopt(const struct mirror *mirror)
{
    const struct tree_snapshot *named = tree_snapshot_named(&mirror->snapshots, mirror->only);

    return named != NULL ? named : find_newest(mirror, true);
}

/* Only the newest snapshot is tried again after an incomplete copy. One that --keep has removed must not come back. */
static bool is_missing(const struct mirror *mirror, const struct tree_snapshot *snapshot)
{
    const bool is_old = mirror->keep_ms > 0 && snapshot->created_ms + mirror->keep_ms < now_ms();
    const struct copy *copy = copies_of(&mirror->copies, &mirror->snapshots, snapshot);

    if (copy != NULL)
        return copy->is_incomplete && copy->is_loaded && snapshot == mirror_newest(mirror);
    for (size_t i = 0; is_old && i < mirror->copies.count; i++) {
        copy = &mirror->copies.at[i];
        if (dfs_id_equal(&copy->cluster, &mirror->snapshots.cluster) && is_chosen(mirror, copy->name) &&
            copy->tick > snapshot->tick && copy->created_ms >= snapshot->created_ms)
            return false;
    }
    return is_chosen(mirror, snapshot->name);
}

/*
 * An interrupted copy comes first. Then come the snapshots after the newest shared one, and last those before it, going
 * backward. So a first copy begins with the newest, since the oldest is about to expire.
 */
static const struct tree_snapshot *next_missing(const struct mirror *mirror, uint64_t last_tick, uint64_t failed_tick)
{
    const struct copy *base = copies_nearest(&mirror->copies, &mirror->snapshots, UINT64_MAX);
    const struct tree_snapshot *next = NULL;

    for (size_t i = 0; i < mirror->snapshots.count && mirror->snapshots.at[i].tick <= last_tick; i++) {
        const struct tree_snapshot *snapshot = &mirror->snapshots.at[i];

        if (snapshot->tick == failed_tick || !is_missing(mirror, snapshot))
            continue;
        if (snapshot->tick == mirror->copies.working)
            return snapshot;
        if (next == NULL || base == NULL || next->tick < base->tick || failed_tick != 0)
            next = snapshot;
    }
    return next;
}

/* The run ---------------------------------------------------------------------------------------------------------- */

/* The newest copy that --only chooses, and the one whose whole name it is. After a failure, the next run reads all. */
static enum dfs_status verify(struct mirror *mirror)
{
    char room[DFS_TREE_PATH_BYTES];
    struct dfs_sync_tree tree;
    enum dfs_status status = DFS_OK;
    bool has_verified = false;

    for (size_t i = mirror->copies.count; status == DFS_OK && i-- > 0;) {
        struct copy *copy = &mirror->copies.at[i];
        const struct tree_snapshot *snapshot = copy->is_incomplete ? NULL : copy_original(copy, &mirror->snapshots);

        if (snapshot != NULL &&
            (has_verified ? strcmp(snapshot->name, mirror->only) == 0 : is_chosen(mirror, snapshot->name)) &&
            mirror->store.ops->find(&mirror->store, copy->name, &tree, room) == DFS_OK) {
            status = mirror_verify(mirror, snapshot, tree, copy->name);
            has_verified = true;
        }
        copy->is_confirmed &= status == DFS_OK;
    }
    if (!has_verified)
        return cli_fail("VERIFY", DFS_NOT_FOUND, "the source no longer has any snapshot that was copied; create one");
    if (status != DFS_OK)
        (void)mirror_save(mirror);
    return status;
}

/* Both this host's clock and the source's must say so, because either may be wrong. */
static bool has_expired(const struct mirror *mirror, const struct copy *copy)
{
    bool has_successor = false;

    for (size_t i = 0; i < mirror->snapshots.count; i++)
        has_successor |= mirror->snapshots.at[i].created_ms > copy->created_ms + mirror->keep_ms &&
                         !is_rejected(mirror, mirror->snapshots.at[i].name);
    return has_successor && copy->copied_ms + mirror->keep_ms < now_ms();
}

/* Of the copies that --only chooses, it spares the newest and the base of the next, and while the newest is
 * incomplete, all complete ones. */
static enum dfs_status expire(struct mirror *mirror)
{
    struct copies *copies = &mirror->copies;
    size_t end = copies->count;
    enum dfs_status status = DFS_OK;

    while (end > 0 && !begins_with(copies->at[end - 1].name, mirror->only))
        end--;
    for (size_t i = 0;
         mirror->keep_ms > 0 && status == DFS_OK && i + 1 < end && !remote_is_stopped(&mirror->how.remote);) {
        const struct copy copy = copies->at[i];

        if (!begins_with(copy.name, mirror->only) || !has_expired(mirror, &copy) ||
            (copies->at[end - 1].is_incomplete && !copy.is_incomplete) ||
            copies_nearest(copies, &mirror->snapshots, UINT64_MAX) == &copies->at[i]) {
            i++;
        } else if ((status = mirror_drop(mirror, &copies->at[i])) == DFS_OK) {
            mirror_print(mirror, mirror->is_dry ? "would_remove" : "removed", copy.name);
            end--;
        }
    }
    return status;
}

/* Whether anything has changed in a cluster's work area since the last run finished. */
static bool may_be_refused(struct mirror *mirror)
{
    const struct tree_snapshot *last = tree_snapshot_named(&mirror->store.copies, mirror->copies.tree);

    return last != NULL && mirror->copies.working == 0 && tree_snapshot_is_outdated(&mirror->store.remote, last);
}

/* If work in the work area was moved back, only the snapshot that equals it overwrites none of it. */
static const struct tree_snapshot *first_missing(struct mirror *mirror, uint64_t last_tick)
{
    for (size_t i = mirror->snapshots.count; i-- > 0;)
        if (mirror_is_numbered(mirror->snapshots.at[i].name, ADOPT_COMMON_NAME) &&
            is_missing(mirror, &mirror->snapshots.at[i]) && may_be_refused(mirror))
            return &mirror->snapshots.at[i];
    return next_missing(mirror, last_tick, 0);
}

/* Snapshots expire during a long run, so they are listed again after each copy. One bad snapshot must not block all
 * later ones, so the run continues until a second failure. */
static enum dfs_status copy_missing(struct mirror *mirror)
{
    const uint64_t last_tick = mirror->snapshots.at[mirror->snapshots.count - 1].tick;
    const struct tree_snapshot *next = first_missing(mirror, last_tick);
    uint64_t failed_tick = 0;

    if (next == NULL && !mirror->how.json)
        (void)printf("no new snapshots\n");
    for (; next != NULL; next = next_missing(mirror, last_tick, failed_tick)) {
        const struct copy tried = {
            .cluster = mirror->snapshots.cluster, .tick = next->tick, .created_ms = next->created_ms};
        const enum dfs_status status = mirror_copy(mirror, next);

        if (status != DFS_OK && (!mirror->may_skip || failed_tick != 0))
            return status;
        if (mirror_snapshots(mirror) != DFS_OK)
            return fault_report("MIRROR", mirror->directory);
        if (status != DFS_OK && copy_original(&tried, &mirror->snapshots) == NULL && mirror_newest(mirror) != NULL &&
            (next_missing(mirror, last_tick, 0) != NULL || mirror->copies.count > 0))
            (void)fprintf(stderr, "dfs: mirror: warning: that snapshot was deleted or has expired, and is skipped\n");
        else if (status != DFS_OK && next_missing(mirror, last_tick, failed_tick = tried.tick) != mirror_newest(mirror))
            break;
    }
    if (failed_tick != 0 || mirror->copies.count == 0)
        return DFS_IO;
    return mirror_reset(mirror, &mirror->copies.at[mirror->copies.count - 1]);
}

/* Copies also expire first, so that a shorter --keep helps a target that is full. */
enum dfs_status mirror_run(struct mirror *mirror)
{
    struct store *store = &mirror->store;
    json_auto_t *empty = copies_encode(&mirror->copies, mirror->directory);
    const bool is_locked =
        load_copies(mirror) == DFS_OK &&
        (mirror->is_dry || (store->ops->lock(store, empty) == DFS_OK && load_copies(mirror) == DFS_OK));
    enum dfs_status status = is_locked ? DFS_OK : fault_report("MIRROR", store->path);

    earlier_take_over_work(&mirror->copies, store->lease.value);
    if (status == DFS_OK && !may_be_refused(mirror))
        status = expire(mirror);
    if (status == DFS_OK)
        status = copy_missing(mirror);
    for (size_t i = 0; status == DFS_OK && i < mirror->copies.count; i++) {
        if (mirror->copies.at[i].is_incomplete && !mirror->copies.at[i].is_loaded)
            status = DFS_IO;
    }
    if (status == DFS_OK && mirror->verifies)
        status = verify(mirror);
    if (status == DFS_OK)
        status = expire(mirror);
    if (lease_release(&store->lease) != DFS_OK && status == DFS_OK)
        status = fault_report("MIRROR", store->path);
    if (store->fd >= 0)
        (void)close(store->fd);
    tree_snapshots_close(&store->copies);
    dfs_free(mirror->copies.at);
    return status;
}
