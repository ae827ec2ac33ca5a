/*
 * repair_inside.h - what the files of repair share. repair.c evaluates blocks and decides whose turn it is; it stands on all others.
 */
#ifndef DFS_CORE_META_COPIES_REPAIR_INSIDE_H
#define DFS_CORE_META_COPIES_REPAIR_INSIDE_H

#include "core/meta/copies/margin.h"
#include "core/meta/copies/repair.h"

/* block->mark: copies under way in the low bits, the level that was counted above them. */
#define META_MARK_RUNNING 0x0fu
#define META_MARK_LEVEL_SHIFT 4

/* What was learned from the failed copies of one block. */
struct meta_trouble {
    struct dfs_list all;
    uint32_t attempts;
    meta_block_no block; /* the key */
    uint16_t avoid[META_SIDES];
};

/* What there is ------------------------------------------------------------------------------------------- */

static inline struct meta_repair_node *meta_repair_node(const struct meta_repair *repair, uint16_t index)
{
    return index < repair->nodes_room ? repair->nodes[index] : NULL;
}

static inline struct meta_block *meta_repair_block(const struct meta_repair *repair, meta_block_no number)
{
    return meta_blockmap_block(repair->map, number);
}

/* Of a block that is in a queue. */
static inline struct meta_queued *meta_repair_queued(const struct meta_repair *repair, meta_block_no number)
{
    return meta_pool_at(&repair->queued, meta_repair_block(repair, number)->queued);
}

static inline uint8_t meta_repair_rights_on(const struct meta_repair *repair, const struct meta_copy *copy)
{
    return meta_room_rights(repair->rooms, copy->node);
}

/* What a data server needs on this side of a copy. */
static inline uint8_t meta_side_right(enum meta_side side)
{
    return side == META_SOURCE ? META_RIGHT_SOURCE : META_RIGHT_TARGET;
}

/* repair_nodes.c ----------------------------------------------------------------------------------------- */

/* What repair knows of a data server, made if need be. */
struct meta_repair_node *meta_repair_node_need(struct meta_repair *repair, uint16_t index);
/* Can the server take one more copy on this side? One that has lost the right says yes, so that no block waits for it. */
bool meta_repair_side_is_free(const struct meta_repair *repair, const struct meta_repair_node *node,
                              enum meta_side side, dfs_time_ns now);
/* Wakes the blocks that wait for a server if it has room, or sets the timer for the moment when its bandwidth allows another copy. */
void meta_repair_node_wake(struct meta_repair *repair, struct meta_repair_node *node, dfs_time_ns now);
/* The first block that waits for a server with room; 0: there is none, and the server leaves the list. */
meta_block_no meta_repair_node_waiter(struct meta_repair *repair, struct meta_repair_node *node, dfs_time_ns now,
                                      uint32_t *ret_level);
/* Blocks without a target try again, but not all of them at every heartbeat that reports a little more room. */
void meta_repair_room_came_back(struct meta_repair *repair, dfs_time_ns now);

bool meta_repair_may_be_source(const struct meta_repair *repair, const struct meta_copy *copy);
/* The copies that a source is sending, or that wait for it. */
uint64_t meta_repair_backlog(const struct meta_repair_node *node);

/* repair_copyings.c -------------------------------------------------------------------------------------- */

/* Begins a copy; source and target are free, and the target has room. */
struct meta_copying *meta_copying_begin(struct meta_repair *repair, meta_block_no number, uint16_t source,
                                        uint16_t target, dfs_time_ns now);
/* The one end of every copy. The block is not evaluated. */
void meta_copying_end(struct meta_repair *repair, struct meta_copying *copying, enum dfs_status status,
                      dfs_time_ns now);
/* The newest copy of a block that has one: the one that has got least far. */
struct meta_copying *meta_copying_newest(const struct meta_repair *repair, meta_block_no block);

/* repair_queues.c ----------------------------------------------------------------------------------------- */

static inline bool meta_queue_is_ready(uint8_t queue)
{
    return queue >= META_QUEUE_READY_1 && queue <= META_QUEUE_READY_8;
}

/* The queue of blocks that may be copied and have so many live copies: not 0. */
enum meta_queue_name meta_queue_ready(uint32_t live);
/* Which of a server's lists a block with so many live copies waits in. */
uint32_t meta_queue_level(uint32_t live);

void meta_queue_leave(struct meta_repair *repair, meta_block_no number);
/* A block that is in no queue. */
void meta_queue_append(struct meta_repair *repair, meta_block_no number, enum meta_queue_name name, dfs_time_ns due);
/* A block that is in no queue waits for a busy data server. */
void meta_queue_park(struct meta_repair *repair, meta_block_no number, struct meta_park park);
/* To the end of a queue; nothing when it is in that one already. */
void meta_queue_move(struct meta_repair *repair, meta_block_no number, enum meta_queue_name to, dfs_time_ns due);

/* The queues whose blocks wait for a time: in each the first is due first. */
bool meta_queue_is_timed(uint32_t queue);
/* When the first of a queue is due; DFS_NEVER: it is empty. */
dfs_time_ns meta_queue_due(const struct meta_repair *repair, uint32_t queue);

/* For tests: links and counts of a queue agree with its blocks. */
bool meta_queue_is_sound(const struct meta_repair *repair, const struct meta_queue *queue, uint32_t name);

/* repair_moves.c ------------------------------------------------------------------------------------------ */

void meta_moves_init(struct meta_repair *repair);
void meta_moves_close(struct meta_repair *repair);

/* repair_domains.c ---------------------------------------------------------------------------------------- */

/* Counts the block by its replicas as they are now; or not at all, because it leaves the map. */
void meta_census_count(struct meta_repair *repair, meta_block_no number, const struct meta_margin *margin);
void meta_census_forget(struct meta_repair *repair, meta_block_no number);

/* repair_choice.c ----------------------------------------------------------------------------------------- */

/* The target, or META_NODE_NONE and *ret_park: the server to wait for (META_NODE_NONE: there is no target at all). `trouble` may be NULL. */
uint16_t meta_repair_choose_target(const struct meta_repair *repair, meta_block_no number,
                                   const struct meta_trouble *trouble, dfs_time_ns now, uint16_t *ret_park);
/* The source with least to do; the one that failed only if there is no other. A move takes the server that it leaves.
 * META_NODE_NONE and *ret_park as above. */
uint16_t meta_repair_choose_source(const struct meta_repair *repair, meta_block_no number,
                                   const struct meta_trouble *trouble, dfs_time_ns now, uint16_t *ret_park);
/* A bad copy (its removal not yet ordered) on a server with these rights; 0: none. `unread`: also one that may be good. */
meta_copy_no meta_repair_bad_copy(const struct meta_repair *repair, meta_block_no number, uint8_t rights, bool unread);

/* repair_shards.c ---------------------------------------------------------------------------------------- */

/* As meta_repair_choose_target, which calls it. */
uint16_t meta_repair_choose_shard_target(const struct meta_repair *repair, meta_block_no shard,
                                         const struct meta_trouble *trouble, dfs_time_ns now, uint16_t *ret_park);
/* The server that computes a shard or a replica for `target` from the block's other copies. Otherwise as for a source. */
uint16_t meta_repair_choose_maker(const struct meta_repair *repair, meta_block_no number,
                                  const struct meta_trouble *trouble, uint16_t target, dfs_time_ns now,
                                  uint16_t *ret_park);
/* Keeps one of several copies of a shard. */
void meta_repair_choose_duplicate(const struct meta_repair *repair, meta_block_no shard, const meta_copy_no *copies,
                                  uint32_t count, struct meta_trim_plan *ret_plan);

/* What running copies count in the limits. */
static inline uint32_t meta_repair_load(uint32_t running, uint32_t small)
{
    return running - small + small / META_SMALL_COPIES;
}

/* Whether this replica must be copied, however many others the block has (drains.h). */
static inline bool meta_repair_is_unique(const struct meta_repair *repair, const struct meta_copy *copy)
{
    return copy->drained == META_DRAINED_UNIQUE && copy->is_disputed && !copy->stays_closed &&
           (copy->flags & (META_COPY_BAD | META_COPY_DOUBTED | META_COPY_EXCESS)) == 0 &&
           (meta_repair_rights_on(repair, copy) & (META_RIGHT_SOURCE | META_RIGHT_STAYS)) == META_RIGHT_SOURCE;
}

#endif
