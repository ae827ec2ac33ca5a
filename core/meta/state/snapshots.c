#include "core/meta/state/snapshots.h"

#include "core/base/assert.h"
#include "core/base/list.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <stdio.h>
#include <string.h>

#define SNAPSHOT_OF(node, member) ((node) == NULL ? NULL : dfs_container_of(node, struct meta_snapshot, member))

static int compare_pairs(uint64_t a, uint64_t b, uint64_t then_a, uint64_t then_b)
{
    return a != b ? (a > b) - (a < b) : (then_a > then_b) - (then_a < then_b);
}

static int compare_ticks(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    return compare_pairs(dfs_container_of_const(a, struct meta_snapshot, by_tick)->tick,
                         dfs_container_of_const(b, struct meta_snapshot, by_tick)->tick, 0, 0);
}

static int compare_folders(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const struct meta_snapshot *left = dfs_container_of_const(a, struct meta_snapshot, by_folder);
    const struct meta_snapshot *right = dfs_container_of_const(b, struct meta_snapshot, by_folder);

    return compare_pairs(left->folder, right->folder, left->tick, right->tick);
}

static int compare_names(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const struct meta_snapshot *left = dfs_container_of_const(a, struct meta_snapshot, by_name);
    const struct meta_snapshot *right = dfs_container_of_const(b, struct meta_snapshot, by_name);
    const int order = meta_slot_compare(meta_snapshot_slot(left), meta_snapshot_slot(right));

    return order != 0 ? order : compare_pairs(left->tick, right->tick, 0, 0);
}

static int compare_dues(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const struct meta_snapshot *left = dfs_container_of_const(a, struct meta_snapshot, by_due);
    const struct meta_snapshot *right = dfs_container_of_const(b, struct meta_snapshot, by_due);

    return compare_pairs(left->next_ms, right->next_ms, left->tick, right->tick);
}

static int compare_to_schedule(const struct dfs_avl_node *node, uint64_t folder, const char *name)
{
    const struct meta_schedule *schedule = dfs_container_of_const(node, struct meta_schedule, node);

    return schedule->folder != folder ? compare_pairs(schedule->folder, folder, 0, 0) : strcmp(schedule->name, name);
}

static int compare_schedules(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const struct meta_schedule *other = dfs_container_of_const(b, struct meta_schedule, node);

    return compare_to_schedule(a, other->folder, other->name);
}

void meta_snapshots_init(struct meta_snapshots *snapshots)
{
    *snapshots = (struct meta_snapshots){.due = NULL};
    dfs_avl_init(&snapshots->by_tick, compare_ticks);
    dfs_avl_init(&snapshots->by_folder, compare_folders);
    dfs_avl_init(&snapshots->by_name, compare_names);
    dfs_avl_init(&snapshots->by_due, compare_dues);
    dfs_avl_init(&snapshots->schedules, compare_schedules);
}

void meta_snapshots_close(struct meta_snapshots *snapshots)
{
    while (snapshots->by_tick.root != NULL)
        meta_snapshots_remove(snapshots, dfs_container_of(snapshots->by_tick.root, struct meta_snapshot, by_tick));
    while (snapshots->schedules.root != NULL)
        meta_schedules_remove(snapshots, dfs_container_of(snapshots->schedules.root, struct meta_schedule, node));
}

uint64_t meta_snapshots_bytes(const struct meta_snapshots *snapshots)
{
    return snapshots->by_tick.count * sizeof(struct meta_snapshot) +
           snapshots->holds * sizeof(struct meta_snapshot_hold) +
           snapshots->schedules.count * sizeof(struct meta_schedule);
}

/* Snapshots ---------------------------------------------------------------------------------------------- */

enum meta_snapshot_class meta_snapshot_class_of(const struct meta_snapshot *snapshot)
{
    if (snapshot->is_expired)
        return META_CLASS_EXPIRED;
    if (snapshot->is_temporary)
        return META_CLASS_TEMPORARY;
    if (snapshot->is_undo)
        return META_CLASS_UNDO;
    if (snapshot->is_protected)
        return META_CLASS_PROTECTED;
    return snapshot->shown_ms != 0 ? META_CLASS_COPY : META_CLASS_UNPROTECTED;
}

static void tally(struct meta_snapshots *snapshots, const struct meta_snapshot *snapshot, int sign)
{
    snapshots->counts[meta_snapshot_class_of(snapshot)] += (uint32_t)sign;
    snapshot->account->snapshots[meta_snapshot_class_of(snapshot)] += (uint32_t)sign;
    snapshots->listed += snapshot->is_temporary ? 0 : (uint32_t)sign;
    snapshots->holds += (uint32_t)sign * snapshot->holds_count;
    for (uint32_t i = 0; i < snapshot->holds_count; i++)
        snapshot->holds[i].account->snapshot_holds += (uint32_t)sign;
}

static void note_due(struct meta_snapshots *snapshots)
{
    struct dfs_avl_node *node = dfs_avl_first(&snapshots->by_due);
    struct meta_snapshot *first = SNAPSHOT_OF(node, by_due);

    snapshots->due = first != NULL && first->next_ms != META_FOREVER ? first : NULL;
}

static void enter(struct meta_snapshots *snapshots, struct meta_snapshot *snapshot)
{
    snapshot->next_ms = snapshot->due_ms;
    if (snapshot->is_expired) /* even if a crash has set the service time back */
        snapshot->next_ms = snapshot->holds_count > 0 ? META_FOREVER : 0;
    for (uint32_t i = 0; i < snapshot->holds_count; i++)
        snapshot->next_ms = dfs_min(snapshot->next_ms, snapshot->holds[i].until_ms);
    (void)dfs_avl_insert(&snapshots->by_due, &snapshot->by_due);
    tally(snapshots, snapshot, 1);
    note_due(snapshots);
}

static void leave(struct meta_snapshots *snapshots, struct meta_snapshot *snapshot)
{
    dfs_avl_remove(&snapshots->by_due, &snapshot->by_due);
    tally(snapshots, snapshot, -1);
    dfs_free(snapshot->holds);
    note_due(snapshots);
}

struct meta_snapshot *meta_snapshots_add(struct meta_snapshots *snapshots, const struct meta_snapshot *snapshot)
{
    struct meta_snapshot *copy = dfs_alloc(sizeof *copy);

    *copy = *snapshot;
    const struct dfs_avl_node *other = dfs_avl_insert(&snapshots->by_tick, &copy->by_tick);

    DFS_ASSERT(other == NULL && snapshot->holds == NULL);
    (void)dfs_avl_insert(&snapshots->by_folder, &copy->by_folder);
    (void)dfs_avl_insert(&snapshots->by_name, &copy->by_name);
    enter(snapshots, copy);
    return copy;
}

void meta_snapshots_retain(struct meta_snapshots *snapshots, struct meta_snapshot *snapshot, uint64_t due_ms,
                           bool is_expired, const struct meta_snapshot_hold *holds, uint32_t holds_count)
{
    const size_t bytes = holds_count * sizeof *holds;

    leave(snapshots, snapshot);
    snapshot->due_ms = due_ms;
    snapshot->is_expired = is_expired;
    snapshot->holds = holds_count == 0 ? NULL : memcpy(dfs_alloc(bytes), holds, bytes);
    snapshot->holds_count = holds_count;
    enter(snapshots, snapshot);
}

void meta_snapshots_remove(struct meta_snapshots *snapshots, struct meta_snapshot *snapshot)
{
    dfs_avl_remove(&snapshots->by_tick, &snapshot->by_tick);
    dfs_avl_remove(&snapshots->by_folder, &snapshot->by_folder);
    dfs_avl_remove(&snapshots->by_name, &snapshot->by_name);
    leave(snapshots, snapshot);
    dfs_free(snapshot);
}

struct meta_snapshot *meta_snapshots_from(const struct meta_snapshots *snapshots, uint64_t tick)
{
    struct meta_snapshot probe;

    probe.tick = tick;
    struct dfs_avl_node *node = dfs_avl_at_least(&snapshots->by_tick, &probe.by_tick);

    return SNAPSHOT_OF(node, by_tick);
}

struct meta_snapshot *meta_snapshots_find(const struct meta_snapshots *snapshots, uint64_t tick)
{
    struct meta_snapshot *snapshot = meta_snapshots_from(snapshots, tick);

    return snapshot != NULL && snapshot->tick == tick ? snapshot : NULL;
}

struct meta_snapshot *meta_snapshots_of_folder(const struct meta_snapshots *snapshots, uint64_t folder, uint64_t tick)
{
    struct meta_snapshot probe;

    probe.folder = folder;
    probe.tick = tick;
    struct dfs_avl_node *node = dfs_avl_at_least(&snapshots->by_folder, &probe.by_folder);
    struct meta_snapshot *snapshot = SNAPSHOT_OF(node, by_folder);

    return snapshot != NULL && snapshot->folder == folder ? snapshot : NULL;
}

struct meta_snapshot *meta_snapshots_after(const struct meta_snapshots *snapshots, struct meta_slot slot, bool or_equal)
{
    struct meta_snapshot *found = NULL;

    for (struct dfs_avl_node *at = snapshots->by_name.root; at != NULL;) {
        struct meta_snapshot *snapshot = dfs_container_of(at, struct meta_snapshot, by_name);
        const bool is_after = meta_slot_compare(meta_snapshot_slot(snapshot), slot) >= (or_equal ? 0 : 1);

        found = is_after ? snapshot : found;
        at = is_after ? at->left : at->right;
    }
    return found != NULL && found->folder == slot.parent ? found : NULL;
}

struct meta_snapshot *meta_snapshots_named(const struct meta_snapshots *snapshots, uint64_t folder, const char *name,
                                           size_t name_bytes)
{
    char key[DFS_SNAPSHOT_NAME_BYTES_MAX + 1];
    const struct meta_slot slot = {folder, key, name_bytes + 1};

    if (name_bytes == 0 || name_bytes > DFS_SNAPSHOT_NAME_BYTES_MAX)
        return NULL;
    memcpy(key, name, name_bytes);
    key[name_bytes] = '/';
    struct meta_snapshot *snapshot = meta_snapshots_after(snapshots, slot, true);

    return snapshot != NULL && meta_slot_compare(meta_snapshot_slot(snapshot), slot) == 0 ? snapshot : NULL;
}

/* Recursion is bounded by the height of the tree. */
static struct meta_snapshot *newest_below(struct dfs_avl_node *node)
{
    for (; node != NULL; node = node->left) {
        struct meta_snapshot *newer = newest_below(node->right);
        struct meta_snapshot *own = dfs_container_of(node, struct meta_snapshot, by_tick);

        if (newer != NULL || !own->is_temporary)
            return newer != NULL ? newer : own;
    }
    return NULL;
}

struct meta_snapshot *meta_snapshots_newest(const struct meta_snapshots *snapshots)
{
    return newest_below(snapshots->by_tick.root);
}

uint32_t meta_snapshots_count(const struct meta_snapshots *snapshots, uint64_t folder, enum meta_snapshot_class wanted)
{
    uint32_t count = 0;

    for (const struct meta_snapshot *at = meta_snapshots_of_folder(snapshots, folder, 0);
         at != NULL && at->folder == folder;) {
        struct dfs_avl_node *next = dfs_avl_next(&at->by_folder);

        count += meta_snapshot_class_of(at) == wanted;
        at = SNAPSHOT_OF(next, by_folder);
    }
    return count;
}

bool meta_snapshots_has_ordinary(const struct meta_snapshots *snapshots, uint64_t folder)
{
    return meta_snapshots_count(snapshots, folder, META_CLASS_PROTECTED) > 0 ||
           meta_snapshots_count(snapshots, folder, META_CLASS_UNPROTECTED) > 0 ||
           meta_snapshots_count(snapshots, folder, META_CLASS_COPY) > 0;
}

/* Schedules ---------------------------------------------------------------------------------------------- */

static struct meta_schedule *first_schedule(const struct meta_snapshots *snapshots, uint64_t folder, const char *name,
                                            bool or_equal)
{
    struct dfs_avl_node *found = NULL;

    for (struct dfs_avl_node *at = snapshots->schedules.root; at != NULL;) {
        const bool is_after = compare_to_schedule(at, folder, name) >= (or_equal ? 0 : 1);

        found = is_after ? at : found;
        at = is_after ? at->left : at->right;
    }
    return found == NULL ? NULL : dfs_container_of(found, struct meta_schedule, node);
}

struct meta_schedule *meta_schedules_after(const struct meta_snapshots *snapshots, uint64_t folder, const char *name)
{
    return first_schedule(snapshots, folder, name, false);
}

struct meta_schedule *meta_schedules_find(const struct meta_snapshots *snapshots, uint64_t folder, const char *name)
{
    struct meta_schedule *schedule = first_schedule(snapshots, folder, name, true);

    return schedule != NULL && compare_to_schedule(&schedule->node, folder, name) == 0 ? schedule : NULL;
}

struct meta_schedule *meta_schedules_take(struct meta_snapshots *snapshots, uint64_t folder, const char *name)
{
    struct meta_schedule *schedule = meta_schedules_find(snapshots, folder, name);

    DFS_ASSERT(strlen(name) <= DFS_SCHEDULE_NAME_BYTES_MAX);
    snapshots->schedule_changes++;
    if (schedule != NULL)
        return schedule;
    schedule = dfs_alloc_zero(sizeof *schedule);
    schedule->folder = folder;
    (void)snprintf(schedule->name, sizeof schedule->name, "%s", name);
    (void)dfs_avl_insert(&snapshots->schedules, &schedule->node);
    return schedule;
}

void meta_schedules_remove(struct meta_snapshots *snapshots, struct meta_schedule *schedule)
{
    dfs_avl_remove(&snapshots->schedules, &schedule->node);
    dfs_free(schedule);
    snapshots->schedule_changes++;
}
