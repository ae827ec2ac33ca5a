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

/* One attempt to begin a copy for a block that is in a queue. */
struct meta_turn {
    const struct meta_repair *repair;
    meta_block_no number;
    const struct meta_trouble *trouble; /* may be NULL */
    enum meta_urgency urgency;
    bool lacks_copy; /* otherwise its pieces are only irregular */
    dfs_time_ns now;
};

/* Ranks are lists of figures. The first that differs decides, and the lower one comes first. */
static inline bool meta_ranks_before(const uint64_t *a, const uint64_t *b, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (a[i] != b[i])
            return a[i] < b[i];
    }
    return false;
}

/* Replaces `best` if the rank comes before it. */
static inline bool meta_rank_take(uint64_t *best, const uint64_t *rank, uint32_t count)
{
    const bool is_better = meta_ranks_before(rank, best, count);

    for (uint32_t i = 0; i < count && is_better; i++)
        best[i] = rank[i];
    return is_better;
}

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
bool meta_turn_may_use(const struct meta_turn *turn, uint16_t index, enum meta_side side);
/* Wakes the blocks that wait for a server if it has room, or sets the timer for the moment when its bandwidth allows another copy. */
void meta_repair_node_wake(struct meta_repair *repair, struct meta_repair_node *node, dfs_time_ns now);
/* The first block that waits for a server with room; 0: there is none, and the server leaves the list. */
meta_block_no meta_repair_node_waiter(struct meta_repair *repair, struct meta_repair_node *node, dfs_time_ns now,
                                      enum meta_urgency *ret_urgency);
/* The server has more space, or less of it is reserved. Asks for a round if a block has lacked that space. */
void meta_repair_room_came_back(struct meta_repair *repair, uint16_t index, dfs_time_ns now);

bool meta_repair_may_be_source(const struct meta_repair *repair, const struct meta_copy *copy);
/* The copies that a source is sending, or that wait for it. */
uint64_t meta_repair_backlog(const struct meta_repair_node *node);

/* repair_copyings.c -------------------------------------------------------------------------------------- */

/* Begins a copy; source and target are free, and the target has room. */
struct meta_copying *meta_copying_begin(struct meta_repair *repair, meta_block_no number, uint16_t source,
                                        uint16_t target, bool is_idle, dfs_time_ns now);
/* The one end of every copy. The block is not evaluated. */
void meta_copying_end(struct meta_repair *repair, struct meta_copying *copying, enum dfs_status status,
                      dfs_time_ns now);
/* The newest copy of a block that has one: the one that has got least far. */
struct meta_copying *meta_copying_newest(const struct meta_repair *repair, meta_block_no block);

/* repair_queues.c ----------------------------------------------------------------------------------------- */

static inline bool meta_queue_is_ready(uint8_t queue)
{
    return queue >= META_QUEUE_READY_DISK && queue <= META_QUEUE_READY_IDLE;
}

static inline enum meta_queue_name meta_queue_ready(enum meta_urgency urgency)
{
    return (enum meta_queue_name)(META_QUEUE_READY_DISK + (int)urgency);
}

/* Begins a round at once. */
void meta_round_begin(struct meta_repair *repair);
/* Asks for one after a pause that grows with its length. */
void meta_round_ask(struct meta_repair *repair, dfs_time_ns now);
void meta_round_tick(struct meta_repair *repair, dfs_time_ns now);
/* The next block of the round, which the caller puts into another queue; 0: none. */
meta_block_no meta_round_next(struct meta_repair *repair);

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

/* The servers whose copies stay have changed. O(data servers). */
void meta_census_servers_changed(struct meta_repair *repair);
/* As of the block's last count. */
enum meta_urgency meta_census_urgency(const struct meta_repair *repair, meta_block_no block);
bool meta_census_is_irregular(const struct meta_repair *repair, meta_block_no block);

/* repair_targets.c, repair_sources.c and repair_surplus.c. A chosen server may be busy; then the block waits for it. -- */

struct meta_target {
    meta_block_no made; /* the turn's block or shard, or a shard that its block needs a duplicate of */
    uint16_t node;      /* META_NODE_NONE: none is permitted */
    enum meta_use use;
};
struct meta_target meta_repair_choose_target(const struct meta_turn *turn);
/* The source with least to do; the one that failed only if there is no other. A move takes the server that it leaves. */
uint16_t meta_repair_choose_source(const struct meta_turn *turn, meta_block_no number);
/* The server that computes a shard or a replica for `target` from the block's other copies. */
uint16_t meta_repair_choose_maker(const struct meta_turn *turn, meta_block_no number, uint16_t target);
/* A bad copy (its removal not yet ordered) on a server with these rights; 0: none. `unread`: also one that may be good. */
meta_copy_no meta_repair_bad_copy(const struct meta_repair *repair, meta_block_no number, uint8_t rights, bool unread);
/* Whether a copy may be trimmed once all its servers take orders. */
bool meta_repair_has_surplus(const struct meta_repair *repair, meta_block_no number);
/* Whether a server that an operator is emptying has a copy. */
bool meta_repair_is_drained(const struct meta_repair *repair, meta_block_no number);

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
