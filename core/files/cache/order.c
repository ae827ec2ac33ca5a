#include "core/files/cache/order.h"

#include "core/base/mem.h"

#include <stdlib.h>

/* Sorting more would stall the mount noticeably. */
#define SORTED_NAMES_MAX 131072
/* Limits sorting to a small share of the time, also when programs jump between many large directories. */
#define SORT_NAME_NS 5000
#define SORT_CREDIT_NS DFS_SECONDS

/* By inode --------------------------------------------------------------------------------------------------------- */

void dfs_files_sorted_clear(struct files_sorted *sorted)
{
    for (size_t i = 0; i < FILES_SORTED_FOLDERS; i++)
        dfs_free(sorted->folders[i].entries);
    *sorted = (struct files_sorted){.uses = 0};
}

static int by_value(const void *left, const void *right)
{
    const uint64_t a = *(const uint64_t *)left;
    const uint64_t b = *(const uint64_t *)right;

    return (a > b) - (a < b);
}

static void sort(const struct files_nodes *nodes, const struct files_node *folder, struct files_sorted_folder *slot)
{
    const struct files_node *node = NULL;
    uint32_t room = 0;

    slot->number = folder->number;
    slot->complete_at = folder->lease.complete_at;
    slot->count = 0;
    while (slot->count < SORTED_NAMES_MAX && (node = dfs_files_node_child(nodes, folder, node)) != NULL) {
        if (slot->count == room) {
            room = room == 0 ? 32 : 2 * room;
            slot->entries = dfs_realloc_array(slot->entries, room, sizeof *slot->entries);
        }
        slot->entries[slot->count++] = node->entry;
    }
    if (slot->count > 0)
        qsort(slot->entries, slot->count, sizeof *slot->entries, by_value);
}

/* NULL: too much was sorted lately. */
static const struct files_sorted_folder *sorted_of(const struct files_cursor *cursor, const struct files_node *folder)
{
    struct files_sorted *sorted = cursor->sorted;
    struct files_sorted_folder *slot = &sorted->folders[0];

    for (size_t i = 1; i < FILES_SORTED_FOLDERS && slot->number != folder->number; i++) {
        if (sorted->folders[i].number == folder->number || sorted->folders[i].used < slot->used)
            slot = &sorted->folders[i];
    }
    if (slot->number != folder->number || slot->complete_at != folder->lease.complete_at) {
        if (sorted->paid_at > sorted->now + SORT_CREDIT_NS)
            return NULL;
        sort(cursor->nodes, folder, slot);
        sorted->paid_at = dfs_time_max(sorted->paid_at, sorted->now) + (uint64_t)slot->count * SORT_NAME_NS;
    }
    slot->used = ++sorted->uses;
    return slot;
}

static bool may_look(struct files_cursor *cursor)
{
    if (cursor->looks == 0)
        return false;
    cursor->looks--;
    return true;
}

static struct files_node *next_by_inode(struct files_cursor *cursor, const struct files_node *folder,
                                        const struct files_node *after)
{
    const struct files_sorted_folder *sorted = sorted_of(cursor, folder);
    uint32_t low = 0;

    if (sorted == NULL) {
        cursor->looks = 0;
        return NULL;
    }
    for (uint32_t high = sorted->count; after != NULL && low < high;) {
        const uint32_t middle = low + (high - low) / 2;

        if (sorted->entries[middle] <= after->entry)
            low = middle + 1;
        else
            high = middle;
    }
    for (; low < sorted->count && may_look(cursor); low++) {
        struct files_node *node = dfs_files_node_primary(cursor->nodes, sorted->entries[low]);

        if (node != NULL && node->is_named && node->parent == folder)
            return node;
    }
    return NULL;
}

/* The walk --------------------------------------------------------------------------------------------------------- */

static struct files_node *next_of_kind(struct files_cursor *cursor, const struct files_node *folder,
                                       const struct files_node *after, bool is_folder)
{
    while (may_look(cursor)) {
        struct files_node *node = dfs_files_node_child(cursor->nodes, folder, after);

        if (node == NULL || (node->kind == DFS_KIND_FOLDER) == is_folder)
            return node;
        after = node;
    }
    return NULL;
}

static struct files_node *next_in(struct files_cursor *cursor, const struct files_node *folder,
                                  const struct files_node *after)
{
    if (cursor->order == FILES_BY_INODE)
        return next_by_inode(cursor, folder, after);
    if (cursor->order == FILES_BY_NAME)
        return may_look(cursor) ? dfs_files_node_child(cursor->nodes, folder, after) : NULL;
    const bool is_folder = after != NULL && after->kind == DFS_KIND_FOLDER;
    struct files_node *node = next_of_kind(cursor, folder, after, is_folder);

    return node != NULL || is_folder ? node : next_of_kind(cursor, folder, NULL, true);
}

struct files_node *dfs_files_cursor_next(struct files_cursor *cursor)
{
    const struct files_node *at = cursor->node;
    struct files_node *next = cursor->is_recursive && at->kind == DFS_KIND_FOLDER ? next_in(cursor, at, NULL) : NULL;

    if (next == NULL && at->is_named)
        next = next_in(cursor, at->parent, at);
    while (next == NULL && cursor->is_recursive && cursor->looks > 0 && at->is_named) {
        at = at->parent;
        /* Where programs have been, but have not listed the parent, is the top of their walk. */
        if (!at->is_named || (at->lease.listed_at != 0 && at->parent->lease.listed_at == 0))
            break;
        next = next_in(cursor, at->parent, at);
    }
    if (next != NULL)
        cursor->node = next;
    return next;
}
