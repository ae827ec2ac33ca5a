#include "core/files/dirty/room.h"

#include "core/base/minmax.h"

/* This bounds the cost of each commit when thousands of files are open. */
#define EXAMINED_MAX (4 * DFS_GROWTHS_MAX)

uint32_t dfs_files_room_growths(const struct dfs_files *files, const struct files_node *but,
                                struct dfs_w_growth ret_growths[DFS_GROWTHS_MAX])
{
    const struct dfs_list *at = files->dirty_files.prev;
    uint32_t count = 0;

    for (uint32_t i = 0; i < EXAMINED_MAX && count < DFS_GROWTHS_MAX && at != &files->dirty_files; i++, at = at->prev) {
        const struct files_dirty *dirty = dfs_container_of_const(at, struct files_dirty, link);
        const struct files_node *node = dirty->node;

        if (node != but && dfs_files_has_changes(node) && dirty->size_bytes > node->size_bytes)
            ret_growths[count++] = (struct dfs_w_growth){
                node->entry, dirty->size_bytes, dirty->size_bytes - node->size_bytes, dirty->edits.written.bytes};
    }
    return count;
}

/* The mount cannot tell which files share a quota, so it assumes that all do. */
void dfs_files_room_note(struct dfs_files *files, struct files_node *node, uint64_t quota_size)
{
    struct dfs_w_growth growths[DFS_GROWTHS_MAX];

    node->quota.known_at = files->clock.now;
    node->quota.fits_until = UINT64_MAX;
    if (quota_size == 0)
        return;
    uint64_t room_bytes = quota_size - 1 - dfs_min(quota_size - 1, node->size_bytes);

    for (uint32_t i = dfs_files_room_growths(files, NULL, growths); i > 0; i--)
        room_bytes -= dfs_min(room_bytes, growths[i - 1].growth_bytes);
    files->has_quotas = true;
    node->quota.fits_until = files->grown_bytes + dfs_min(room_bytes, UINT64_MAX - files->grown_bytes);
}
