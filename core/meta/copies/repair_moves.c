/*
 * repair_moves.c - blocks that are moved from one data server to another, by one copy more for a time.
 *
 * While the source has a copy and the target has none, the block wants one copy more than usual, and repair makes it at the target. Then the block has one copy
 * too many: trimming reads the others, and removes that of the source. So the block never has fewer copies than wanted, whatever fails meanwhile.
 */
#include "core/meta/copies/repair_inside.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

void meta_moves_init(struct meta_repair *repair)
{
    dfs_map_init(&repair->moves, offsetof(struct meta_move, block), sizeof(meta_block_no), 0);
    dfs_list_init(&repair->moves_all);
}

void meta_moves_close(struct meta_repair *repair)
{
    dfs_list_each(at, &repair->moves_all) dfs_free(dfs_container_of(at, struct meta_move, all));
    dfs_map_close(&repair->moves);
}

const struct meta_move *meta_repair_move_of(const struct meta_repair *repair, meta_block_no block)
{
    return repair->moves.count == 0 ? NULL : dfs_map_find(&repair->moves, &block);
}

static const struct meta_copy *copy_on(const struct meta_repair *repair, meta_block_no block, uint16_t node)
{
    const meta_copy_no no = meta_blockmap_find(repair->map, block, node);

    return no == 0 ? NULL : meta_blockmap_copy(repair->map, no);
}

enum meta_move_state meta_repair_move_state(const struct meta_repair *repair, const struct meta_move *move)
{
    const struct meta_copy *from = copy_on(repair, move->block, move->from);

    if (from == NULL || (from->flags & META_COPY_EXCESS) != 0)
        return META_MOVE_ENDED;
    return copy_on(repair, move->block, move->to) == NULL ? META_MOVE_COPIES : META_MOVE_TRIMS;
}

void meta_repair_move(struct meta_repair *repair, meta_block_no block, uint16_t from, uint16_t to, dfs_time_ns now)
{
    struct meta_move *move = dfs_alloc_zero(sizeof *move);

    DFS_ASSERT(from != to && meta_queue_is_at_rest(meta_repair_block(repair, block)->queue) &&
               meta_repair_move_of(repair, block) == NULL);
    *move = (struct meta_move){.block = block,
                               .from = from,
                               .to = to,
                               .length_bytes = meta_repair_block(repair, block)->length_bytes,
                               .begun_at = now};
    dfs_list_init(&move->all);
    dfs_list_push(&repair->moves_all, &move->all);
    dfs_map_insert(&repair->moves, move);
}

void meta_repair_move_forget(struct meta_repair *repair, meta_block_no block)
{
    struct meta_move *move = repair->moves.count == 0 ? NULL : dfs_map_remove(&repair->moves, &block);

    if (move == NULL)
        return;
    dfs_list_remove(&move->all);
    dfs_free(move);
}
