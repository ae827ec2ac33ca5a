/*
 * repair.h - which block is copied next, from where to where; which copies are too many.
 *
 * Pure: it reads the block map and the KeyRing, reads what each server may be used for, and answers with actions; the machine carries them out and says how
 * they ended. No env, no clock: `now` is fair time.
 *
 *   evaluate  something about a block has changed: it enters, changes or leaves a queue. O(its copies).
 *   next      the next action, by the policy of risk.h. Blocks wait in queues by their urgency. A block that has no
 *             free source or target is parked at that server, and comes back when the server has room. One that has no
 *             target at all rests until the membership changes, or a disk has the space that it lacked. So no block
 *             ever holds up another, and no queue is searched.
 *   finish    a copy ended. Every copy has a deadline, and ends early with its source, its target or its
 *             block, so that no counter leaks.
 *
 * A block that is in a queue has a record with its links; most blocks are in none and need none. The fields queue, queued and mark of a block belong to repair
 *.
 */
#ifndef DFS_CORE_META_COPIES_REPAIR_H
#define DFS_CORE_META_COPIES_REPAIR_H

#include "core/base/heap.h"
#include "core/base/list.h"
#include "core/base/map.h"
#include "core/base/status.h"
#include "core/meta/state/blockmap.h"
#include "core/meta/nodes/keyring.h"
#include "core/meta/nodes/placement.h"
#include "core/meta/nodes/room.h"

/* A copy is given so much time beside the policy's timeout: a server that moves less than this does not help. */
#define META_COPY_SLOWEST_BYTES_PER_S 1000000

/* A failed block waits backoff_ns, 2, 4, ... times as long; then 32 times as long for ever, so the wait is
 * bounded. One whose source or target was busy (UNAVAILABLE) waits backoff_ns. */
#define META_BACKOFF_STEPS 6

/* Failures after which another target is taken even if it is in a worse failure domain. */
#define META_TARGET_TRIES 2

/* Copies of one block that are considered. More than this is a fault somewhere else; the rest is left alone. */
#define META_COPIES_EXAMINED_MAX 32

/* The priority of a repair. Only the highest continues in safe mode, and ignores repair_grace. */
enum meta_urgency {
    META_URGENCY_DISK,  /* the loss of one disk would destroy the block */
    META_URGENCY_HOST,  /* that of one host or zone */
    META_URGENCY_DISKS, /* that of two disks */
    META_URGENCY_OTHER,
    META_URGENCY_SPARE, /* only a spare copy is permitted */
    META_URGENCY_IDLE,  /* a move or a conversion, which yields to clients */
    META_URGENCIES
};

/* Queues: X(name, words for people). There is one READY queue for each urgency. */
#define META_QUEUE_MAP(X) \
    X(NONE, "whole") \
    X(LOST, "no live replica: waiting for a data server to return") \
    X(READY_DISK, "queued for repair with top priority: the loss of one disk would destroy it") \
    X(READY_HOST, "queued for repair: the loss of one host or zone would destroy it") \
    X(READY_DISKS, "queued for repair: the loss of two disks would destroy it") \
    X(READY_OTHER, "queued for repair") \
    X(READY_SPARE, "queued for a spare copy, after all other repairs") \
    X(READY_IDLE, "queued to be moved or converted when the disks are idle") \
    X(GRACE, "repair delayed (repair_grace): the failed data server may return") \
    X(AWAY, "repair delayed: a data server was shut down cleanly and may return") \
    X(BACKOFF_0, "repair failed: retrying soon") \
    X(BACKOFF_1, "repair failed repeatedly: retrying") \
    X(BACKOFF_2, "repair failed repeatedly: retrying later") \
    X(BACKOFF_3, "repair failed repeatedly: retrying later") \
    X(BACKOFF_4, "repair failed repeatedly: retrying much later") \
    X(BACKOFF_5, "repair failed repeatedly: retrying much later") \
    X(UNPLACED, "no data server can accept a replica: add one, or free some space") \
    X(PARKED, "repair is waiting for a data server that is busy with other transfers") \
    X(RUNNING, "being replicated") \
    X(CROWDED, "misplaced: some replicas share a disk, host or zone, and no better place is available") \
    X(CLEAR, "fully replicated: a corrupt replica will be removed") \
    X(EXCESS, "over-replicated") \
    X(MOVED, "moved to another data server: the old replica will be removed next") \
    X(DISPUTED, "its replicas differ, so all are kept: see dfs fsck") \
    X(TRIMMING, "over-replicated: verifying replicas before one is removed")

enum meta_queue_name {
#define X(name, words) META_QUEUE_##name,
    META_QUEUE_MAP(X)
#undef X
        META_QUEUE_COUNT
};
const char *meta_queue_words(enum meta_queue_name queue);

/* Whether such a block has all its copies, and repair has nothing to do for it now. */
static inline bool meta_queue_is_at_rest(uint8_t queue)
{
    return queue == META_QUEUE_NONE || queue == META_QUEUE_CROWDED;
}

struct meta_repair_policy {
    dfs_duration_ns grace_ns;
    dfs_duration_ns backoff_ns;
    dfs_duration_ns trim_ns;    /* a surplus copy is kept at least so long: its server may be evicted again */
    dfs_duration_ns timeout_ns; /* of a copy, beside its transfer */
    uint32_t per_source;
    uint32_t per_target;
    uint32_t total;
    uint32_t graces;                /* blocks whose grace, or back-off, ends in one tick */
    uint64_t bandwidth_bytes_per_s; /* of one server; 0: no limit */
};

/* What a block waits for at a busy data server, or what a copy uses of it. */
enum meta_side { META_SOURCE, META_TARGET, META_SIDES };

/* Where a parked block waits. */
struct meta_park {
    uint16_t node;
    uint8_t side; /* enum meta_side */
    uint8_t urgency;
};

/* What is known of a block while it is in a queue. */
struct meta_queued {
    union {
        dfs_time_ns due;       /* not before */
        struct meta_park park; /* of META_QUEUE_PARKED */
    };
    meta_block_no next;
    meta_block_no prev;
};

struct meta_queue {
    meta_block_no first;
    meta_block_no last;
    uint32_t count;
};

/* Copies of small blocks between servers with packs share syncs, so this many count as one in the limits. */
#define META_SMALL_COPIES 16

/* A data server as a source, or as a target. */
struct meta_repair_side {
    uint32_t running;
    uint32_t small;         /* those of them that are small */
    dfs_time_ns free_at;    /* by the bandwidth */
    struct dfs_list copies; /* struct meta_copying_end.of_node */
    struct meta_queue parked[META_URGENCIES];
};

#define META_ACTIVITY_FULL 256

struct meta_repair_node {
    bool has_packs;
    uint16_t index;
    uint32_t flaps;      /* its recent evictions; after several, its replicas are the first to be trimmed */
    uint32_t vital;      /* blocks for which it is meta_margin.vital */
    uint32_t activity;   /* of META_ACTIVITY_FULL: how often its recent heartbeats found it serving clients */
    dfs_time_ns idle_at; /* by that, its next idle copy may begin */
    struct meta_repair_side sides[META_SIDES];
    struct dfs_list wake;
    struct dfs_heap_item timer;
};

struct meta_copying_end {
    uint16_t node;
    struct dfs_list of_node;
};

/* A copy under way. Named by slot and generation in orders. */
struct meta_copying {
    uint32_t slot;
    uint32_t generation;
    meta_block_no block; /* 0: free */
    uint32_t length_bytes;
    bool is_small;
    bool is_idle;
    bool is_computed; /* the source makes it from another form of the block */
    struct meta_copying_end source;
    struct meta_copying_end target;
    struct dfs_list all; /* or in `free` */
    struct dfs_heap_item timer;
};

/* A block that goes from one data server to another (repair_moves.c). */
struct meta_move {
    meta_block_no block; /* the key */
    uint16_t from;
    uint16_t to;
    uint32_t length_bytes;
    dfs_time_ns begun_at;
    struct dfs_list all; /* oldest first */
};

enum meta_move_state {
    META_MOVE_COPIES, /* the target has no copy yet */
    META_MOVE_TRIMS,  /* it has one, and that of the source is one too many */
    META_MOVE_ENDED   /* the source has none any more, or its removal is ordered */
};

/* The three digits of a block's kind say on how many disks, zones and hosts it has replicas. */
#define META_KINDS 1000

/* UNKNOWN: no survey has seen the block yet (labels.h), so it stays in the class that it is in. */
enum meta_class { META_CLASS_UNKNOWN, META_CLASS_STANDARD, META_CLASS_FAST };

/* How a block was last counted (margin.h). */
struct meta_counted {
    uint32_t kind : 10;  /* 0: it has no replica that stays */
    uint32_t vital : 13; /* the server's index plus one; 0: none */
    uint32_t is_irregular : 1;
    uint32_t is_degraded : 1;
    uint32_t is_unreadable : 1;
    uint32_t is_unstored : 1;
    uint32_t storage_class : 2; /* enum meta_class */
    uint32_t is_misclassed : 1; /* more of its replicas could be in that class */
};

/* How the blocks are spread over failure domains (repair_domains.c). */
struct meta_census {
    struct meta_counted *counted; /* by block number */
    uint32_t counted_room;
    uint64_t blocks[META_KINDS]; /* of each kind */
    struct dfs_domains domains;  /* of the servers whose replicas stay */
    uint32_t disks;
    uint64_t misplaced; /* blocks whose replicas could be in more of these domains */
    uint64_t misclassed;
    uint32_t class_room[2]; /* the replicas of a block that standard and fast servers can hold, spread over the hosts */
    uint64_t degraded;      /* blocks that are not lost, but have unavailable replicas */
    uint64_t unreadable;    /* of these, those that only stopped or unfit servers have */
    uint64_t unstored;      /* blocks that are lost, or have only replicas with read errors */
};

enum meta_level { META_DISKS, META_ZONES, META_HOSTS, META_LEVELS };

/* Blocks without a target rest in UNPLACED and CROWDED. In a round, each of them goes in line once more. */
struct meta_round {
    uint32_t left[2];
    bool is_wanted;
    dfs_time_ns at; /* it does not begin earlier, unless the servers have changed */
};

struct meta_trouble;

struct meta_repair {
    struct meta_repair_policy policy;
    struct meta_blockmap *map;
    const struct dfs_keyring *ring;
    struct meta_rooms *rooms;
    struct meta_repair_node **nodes; /* by index; NULL: not known */
    uint32_t nodes_room;
    struct meta_pool queued; /* struct meta_queued, by meta_block.queued */
    struct meta_queue queues[META_QUEUE_COUNT];
    struct meta_round round;
    uint32_t openings;             /* how often a server has become a source or a target */
    uint32_t members[META_LEVELS]; /* the domains of the members (risk.h); more than a block can use count as so many */
    bool has_one_disk;
    bool settled;           /* start-up safe mode is over: missing copies are missing */
    bool held;              /* safe mode: only blocks with one copy, and one copy at a time for each server */
    dfs_time_ns away_until; /* maintenance of a server that metadata has not met since its start; 0: none */

    struct meta_copying **copyings; /* by slot */
    uint32_t copyings_room;
    uint32_t copyings_used;
    uint32_t running;
    uint32_t small;      /* those of them that are small */
    struct dfs_list all; /* running, oldest first */
    struct dfs_list free;
    struct dfs_heap deadlines; /* struct meta_copying.timer */
    struct dfs_heap frees;     /* struct meta_repair_node.timer */
    struct dfs_list wakes;     /* servers with room for a block that is parked there */
    /* A queue, a copy or a server's room has changed since the owner cleared this: meta_repair_next may have something. */
    bool stirred;
    bool has_leftovers; /* a block has had two forms without a conversion since the owner cleared this */

    struct dfs_map moves;      /* struct meta_move, by block */
    struct dfs_list moves_all; /* the same */

    struct meta_census census;

    struct dfs_map trouble; /* blocks whose copies failed */
    struct dfs_list troubles;

    /* Called for every copy that ends, whichever way. The copying is void afterwards. */
    void (*ended)(void *ctx, const struct meta_copying *copying, enum dfs_status status);
    /* Called by tick before `ended` for a copy that is overdue: its source has said nothing. */
    void (*overdue)(void *ctx, const struct meta_copying *copying);
    void *ctx;

    uint64_t under;    /* blocks with fewer live copies than wanted, lost ones included */
    uint64_t one_copy; /* of these, with a single one though more are wanted */
    uint64_t lost;
    uint64_t failures;
};

void meta_repair_init(struct meta_repair *repair, const struct meta_repair_policy *policy, struct meta_blockmap *map,
                      const struct dfs_keyring *ring, struct meta_rooms *rooms);
void meta_repair_close(struct meta_repair *repair);

/* What a data server may be used for, or its space: noted in the rooms, with what follows for copies and queues. What it may no longer
 * do ends: copies from it without SOURCE, copies to it without TARGET. Blocks are not evaluated: the caller scans them when COUNTS or STAYS changed. */
void meta_repair_rights(struct meta_repair *repair, uint16_t index, uint8_t rights, dfs_time_ns now);
void meta_repair_fitness(struct meta_repair *repair, uint16_t index, enum meta_verdict fitness, dfs_time_ns now);
void meta_repair_room(struct meta_repair *repair, uint16_t index, struct meta_room_report space, dfs_time_ns now);
/* A heartbeat has reported so many block operations in progress. */
void meta_repair_activity(struct meta_repair *repair, uint16_t index, uint32_t operations);
void meta_repair_flaps(struct meta_repair *repair, uint16_t index, uint32_t flaps);
/* Ends all copies from a server: its control connection broke, so orders and answers may be lost. */
void meta_repair_end_from(struct meta_repair *repair, uint16_t index, dfs_time_ns now);

/* The new limits apply at once: a wait that another bandwidth has caused ends. */
void meta_repair_configure(struct meta_repair *repair, const struct meta_repair_policy *policy, dfs_time_ns now);

/* Safe mode begins or ends. */
void meta_repair_hold(struct meta_repair *repair, bool held, dfs_time_ns now);
/* Start-up safe mode is over; the caller has all blocks evaluated with META_REPAIR_ABSENT. */
void meta_repair_settle(struct meta_repair *repair);
/* Until when blocks found ABSENT wait: 0, or fair time. */
void meta_repair_away(struct meta_repair *repair, dfs_time_ns until);

enum meta_repair_cause {
    /* A server vanished, or has not stored its copy of a new block yet: the grace period holds. */
    META_REPAIR_LOSS,
    /* A server has not come since metadata's start: the grace period holds, and its maintenance time if it has left. */
    META_REPAIR_ABSENT,
    /* Anything else: at once. */
    META_REPAIR_NEWS
};
/* A block's copies, or the rights of their servers, have changed. A block and its shards are evaluated together. Nothing
 * happens before `settled`. */
void meta_repair_evaluate(struct meta_repair *repair, meta_block_no number, enum meta_repair_cause cause,
                          dfs_time_ns now);
/* The block leaves the map. */
void meta_repair_forget(struct meta_repair *repair, meta_block_no number, dfs_time_ns now);

enum meta_repair_verb {
    /* `copying` has begun: send the order. */
    META_REPAIR_COPY,
    /* `copy` is bad and is replaced, or takes the room of its replacement: set META_COPY_EXCESS, order its removal and have the block evaluated. */
    META_REPAIR_CLEAR
};
struct meta_repair_action {
    enum meta_repair_verb verb;
    meta_block_no block;
    const struct meta_copying *copying;
    meta_copy_no copy;
};

/* The next action; false: none now. `*looks` is how many blocks may still be examined in this step (begin with the limit of a step). 0 afterwards: there may
 * be more, so call again at once. */
bool meta_repair_next(struct meta_repair *repair, dfs_time_ns now, uint32_t *looks,
                      struct meta_repair_action *ret_action);

/* The copy of that name, or NULL: it has ended. */
const struct meta_copying *meta_repair_find(const struct meta_repair *repair, uint32_t slot, uint32_t generation);
/* The copy of a block to a server, or NULL. */
const struct meta_copying *meta_repair_find_to(const struct meta_repair *repair, meta_block_no block, uint16_t target);

/* It ended with `status`. OK: the copy is in the map already. Otherwise the block waits a while and avoids
 * the two. */
void meta_repair_finish(struct meta_repair *repair, const struct meta_copying *ended, enum dfs_status status,
                        dfs_time_ns now);

/* Ends what is overdue, wakes what has waited. Before `next`. */
void meta_repair_tick(struct meta_repair *repair, dfs_time_ns now);
/* When meta_repair_tick and meta_repair_next have something to do by the passing of time alone. */
dfs_time_ns meta_repair_deadline(const struct meta_repair *repair);

/* Failure domains ---------------------------------------------------------------------------------------- */

/* The members or their domains have changed. true: so have the limits of risk.h, and the caller has all blocks
 * evaluated. O(data servers). */
bool meta_repair_members_changed(struct meta_repair *repair, bool has_one_disk);

/* Whether blocks that are at risk are waiting for their turn. */
bool meta_repair_has_backlog(const struct meta_repair *repair);

/* As of its last evaluation: could the block's replicas be in more zones, or on more hosts, of the cluster? */
bool meta_repair_is_misplaced(const struct meta_repair *repair, meta_block_no number);
/* Storage classes. Setting a block's class counts it again. */
void meta_repair_class_set(struct meta_repair *repair, meta_block_no number, enum meta_class storage_class);
bool meta_repair_wants_fast(const struct meta_repair *repair, meta_block_no number);
bool meta_repair_is_misclassed(const struct meta_repair *repair, meta_block_no number);
/* The misplaced blocks that would be lost with a single host. */
uint64_t meta_repair_on_one_host(const struct meta_repair *repair);

/* A server of the block can be read again, or no longer. Only the census changes. */
void meta_repair_recount(struct meta_repair *repair, meta_block_no number);
/* Summed over a host, the blocks that can be read only there. */
uint32_t meta_repair_vital_blocks(const struct meta_repair *repair, uint16_t index);

/* The fewest disks, hosts and zones that the replicas of a block are on. */
struct meta_least {
    uint32_t disks;
    struct dfs_domains domains;
};
/* Of the blocks that have a replica that stays, and of a new block with `wanted` replicas. */
struct meta_least meta_repair_least(const struct meta_repair *repair, uint32_t wanted);

/* Moves -------------------------------------------------------------------------------------------------- */

/* Moves a block that is at rest: `from` has a good copy, `to` has none and may take one. It begins with the next meta_repair_evaluate of the block, as
 * the end of a move counts from there on. */
void meta_repair_move(struct meta_repair *repair, meta_block_no block, uint16_t from, uint16_t to, dfs_time_ns now);
enum meta_move_state meta_repair_move_state(const struct meta_repair *repair, const struct meta_move *move);
/* NULL: the block is not moved. */
const struct meta_move *meta_repair_move_of(const struct meta_repair *repair, meta_block_no block);
/* The block is an ordinary one again: the move has ended, or is given up. Harmless when it is not moved. */
void meta_repair_move_forget(struct meta_repair *repair, meta_block_no block);

/* Trimming ----------------------------------------------------------------------------------------------- */

/*
 * Which copies of a block or shard would be kept, and which may go (risk.h). Only those on servers that take orders are
 * named: others can be neither verified nor removed. With `kept`, all copies that fail this test must go. false: nothing
 * is to be trimmed now.
 */
struct meta_trim_plan {
    uint32_t keep_count;
    uint32_t victims_count;
    meta_copy_no keep[DFS_REPLICAS_MAX];
    meta_copy_no victims[META_COPIES_EXAMINED_MAX];
};
struct meta_kept_test {
    bool (*holds)(const void *ctx, meta_copy_no copy);
    const void *ctx;
};
bool meta_repair_trim_plan(const struct meta_repair *repair, meta_block_no number, const struct meta_kept_test *kept,
                           struct meta_trim_plan *ret_plan);
/* A copy on this server has been trimmed, or soon will be. Writes may wait for more of that. */
void meta_repair_frees(struct meta_repair *repair, uint16_t index, dfs_time_ns now);

/* The oldest block of EXCESS whose time has come, or else of MOVED, moved to TRIMMING; 0: none. */
meta_block_no meta_repair_trim_next(struct meta_repair *repair, dfs_time_ns now);
dfs_time_ns meta_repair_trim_deadline(const struct meta_repair *repair);
/* The servers are too busy to begin: back to the front of the queue. */
void meta_repair_trim_back(struct meta_repair *repair, meta_block_no number);
/* The trimming of a block is over, or given up for now: back to where it belongs. */
void meta_repair_trim_end(struct meta_repair *repair, meta_block_no number, dfs_time_ns now);

/* For EXPLAIN: the place of a block in its queue, counted from 1, or 0. Examines `at_most` blocks. */
uint64_t meta_repair_position(const struct meta_repair *repair, meta_block_no number, uint64_t at_most);

/* For tests: queues, counters and copies agree with the blocks. O(n). */
bool meta_repair_is_sound(const struct meta_repair *repair);

/* Whether the server stores small blocks in packs. */
void meta_repair_packs(struct meta_repair *repair, uint16_t index, bool has_packs);

#endif
