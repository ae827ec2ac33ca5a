/*
 * verify.h - orders to read a whole copy and say whether its checksum is right.
 *
 * Every order ends with exactly one call of its function: by the answer, by its timeout, or because the data server can no longer answer.
 */
#ifndef DFS_CORE_META_COPIES_VERIFY_H
#define DFS_CORE_META_COPIES_VERIFY_H

#include "core/meta/copies/copymap.h"

struct meta_verify;

/* OK: the copy was read and is right. TIMEOUT, UNREACHABLE: no answer. Otherwise what the data server says of the copy. */
typedef void (*meta_verify_fn)(struct dfs_meta *meta, const struct meta_verify *verify, enum dfs_status status);

/* Each includes the one before. */
enum meta_verify_depth { META_VERIFY_CHECKSUM, META_VERIFY_DIGEST, META_VERIFY_UNCACHED };

struct meta_verify {
    uint32_t slot;
    uint32_t generation;
    uint16_t node;
    bool running;
    struct dfs_block_id block;
    meta_verify_fn ended;
    uint8_t numbers; /* the shards from which the block is decoded; 0: a copy is read */
    uint32_t note;   /* the caller's own */
    bool has_digest; /* if it ends with OK */
    uint8_t digest[DFS_DIGEST_BYTES];
    struct dfs_list of_node;
    struct dfs_list free;
    struct dfs_heap_item timer;
};

/* Part of struct meta_node. */
struct meta_node_verifies {
    struct dfs_list all; /* meta_verify.of_node */
    uint32_t count;
    uint32_t timeouts;        /* in a row */
    dfs_time_ns timed_out_at; /* fair: the last of them */
};

struct meta_verifies {
    struct meta_verify **at; /* by slot */
    uint32_t used;
    uint32_t running;
    struct dfs_list free;
    struct dfs_heap timers; /* meta_verify.timer, fair time */
    bool is_full;           /* meta_verify_has_room said no, and none has ended since */
};

void meta_node_verifies_init(struct meta_node *node);
void meta_node_verifies_close(struct meta_node *node);

/* Can all these copies be read now? */
bool meta_verify_has_room(struct dfs_meta *meta, const meta_copy_no *copies, uint32_t count);
/* Sends the order. false: the data server, or all, have too many to read, or it is not connected; `ended` is not called. The block is in the map. */
bool meta_verify_ask(struct dfs_meta *meta, struct meta_node *node, meta_block_no number, enum meta_verify_depth depth,
                     meta_verify_fn ended, uint32_t note);
/* The same, with a digest, for the block that four of its shards yield. The grant names the servers of all six. */
bool meta_verify_decode(struct dfs_meta *meta, struct meta_node *node, meta_block_no number,
                        const struct dfs_w_grant *grant, uint8_t numbers, meta_verify_fn ended, uint32_t note);
/* The answer to the order with this slot and generation; one that ended before is ignored. */
void meta_verify_answered(struct dfs_meta *meta, const struct meta_node *node, uint32_t slot, uint32_t generation,
                          const struct dfs_m_verify_done *done);
/* The data server cannot answer any more: all its orders end, UNREACHABLE. */
void meta_verify_node_lost(struct dfs_meta *meta, struct meta_node *node);

#endif
