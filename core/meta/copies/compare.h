/*
 * compare.h - has data servers read replicas of a block, and compares their digests.
 *
 * A comparison acts on what it learns: corrupt and missing replicas are replaced, and a difference begins a dispute
 * (disputes.h).
 *
 * A *proof* also has two servers decode the block, from shards 0 to 3 and from 2 to 5. Each checks that the other two
 * shards follow from its four. If the results agree with each other and with the replicas, any four yield the block.
 * If a shard cannot be read, one server decodes the block from the others. That only vouches for the replicas.
 */
#ifndef DFS_CORE_META_COPIES_COMPARE_H
#define DFS_CORE_META_COPIES_COMPARE_H

#include "core/meta/copies/disputes.h"
#include "core/meta/copies/deletion.h"

/* All but the first run in the background: they leave most of a disk's time to others, and retry failed reads. */
enum meta_compare_purpose {
    META_COMPARE_TRIM,
    META_COMPARE_DRAIN,
    META_COMPARE_DISPUTE,
    META_COMPARE_DEEP,
    META_COMPARE_CONVERSION
};

struct meta_reading {
    struct meta_claim claim;
    uint64_t incarnation;   /* of the server when it was asked */
    enum dfs_status status; /* as for meta_verify_fn. ABORTED: the replica was deleted on purpose meanwhile */
    uint32_t generation;    /* of the replica or shard that is read */
    uint8_t numbers;        /* the shards from which the block is decoded instead; all: any four; 0: none */
    bool has_digest;
    bool is_waiting; /* to be asked */
    uint8_t tries;
};

struct meta_comparison;

/* Called once, and never from meta_compare. `block` is 0 if it has left the map. */
typedef void meta_compared_fn(struct dfs_meta *meta, const struct meta_comparison *comparison, meta_block_no block);

struct meta_comparison {
    uint32_t serial;
    struct dfs_list link;
    struct dfs_block_id block;
    enum meta_compare_purpose purpose;
    meta_compared_fn *done;
    uint32_t note;           /* the caller's own */
    struct meta_kept shards; /* of a proof: their servers when it began; its form is CODED if it has all six */
    bool is_proved;
    uint32_t pending;
    uint32_t count;
    struct meta_reading readings[]; /* in the order of the replicas given */
};

static inline bool meta_reading_is_of_block(const struct meta_comparison *comparison,
                                            const struct meta_reading *reading)
{
    return reading->numbers == 0 && reading->generation == comparison->block.generation;
}

struct meta_replica_list {
    uint32_t count;
    meta_copy_no at[DFS_HOLDERS_MAX]; /* of the block, or of its shards */
    bool proves;                      /* it is a proof too, if enough shards can be read */
};

/* Adds the block's comparable replicas whose servers have all of these META_RIGHT_... */
void meta_replica_list_add(const struct dfs_meta *meta, meta_block_no block, uint8_t rights,
                           struct meta_replica_list *list);

/* The caller limits the number of its comparisons. */
void meta_compare(struct dfs_meta *meta, meta_block_no block, const struct meta_replica_list *list,
                  enum meta_compare_purpose purpose, meta_compared_fn *done, uint32_t note);

#endif
