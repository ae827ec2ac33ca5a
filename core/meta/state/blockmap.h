/*
 * blockmap.h - file -> blocks -> copies, and data server -> copies. The truth about where data is; the ring only proposes.
 *
 * Pure: no env, no clock, no policy. Blocks live in a pool and are named by 32-bit numbers (never reused while held, 0 is none); their addresses are stable
 * while they live. A block has room for three copies; further ones are in a pool of their own, and META_EXTRA_BYTES each. A block with up to three copies
 * takes META_BLOCK_BYTES, and 4 in its file's list when the file has more than one; with its share of the namespace under 260 bytes (`ci/bench meta` measures
 * it). Losing a server costs O(its copies).
 *
 * Only blocks of committed files are here. Copies of an open upload are in uploads.h.
 *
 * `queued`, `queue` and `mark` of a block and the META_COPY_SEEN and EXCESS flags of a copy are repair's: the block map never reads them. Before a block is
 * dropped, meta_block_forget takes it out of repair (copies/copymap.h).
 */
#ifndef DFS_CORE_META_STATE_BLOCKMAP_H
#define DFS_CORE_META_STATE_BLOCKMAP_H

#include "core/base/id.h"
#include "core/base/limits.h"
#include "core/base/shards.h"
#include "core/base/seal.h"
#include "core/base/time.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/pool.h"
#include "core/base/map.h"

#include <stddef.h>
#include <stdint.h>

typedef uint32_t meta_block_no; /* 0: none */
typedef uint32_t meta_copy_no;  /* 0: none */

#define META_NODE_NONE UINT16_MAX

/* Flags of a copy. */
#define META_COPY_DURABLE 1u  /* its server said that it is on stable storage */
#define META_COPY_VERIFIED 2u /* read and found right since its server joined */
#define META_COPY_DOUBTED 4u  /* a reader complained; not yet verified: used last, never as a source */
#define META_COPY_BAD 8u      /* its server found it bad: never used, replaced, then removed */
#define META_COPY_SEEN 16u    /* met in the inventory that is under way */
#define META_COPY_EXCESS 32u  /* its removal is under way */
#define META_COPY_ASKED 64u   /* beside DOUBTED: its data server is being asked */
#define META_COPY_UNREAD 128u /* beside BAD: its server cannot read it, but saw no wrong checksum. It may be good */

/* Of a replica on a drained server (copies/drains.h). */
enum meta_drained {
    META_DRAINED_UNCOMPARED,
    META_DRAINED_COMPARED,     /* or there is no need; if it differs, the block is disputed */
    META_DRAINED_INCOMPARABLE, /* it cannot be read */
    META_DRAINED_UNIQUE        /* no replica that stays has its content, so repair copies it */
};

struct meta_copy {
    meta_copy_no node_next;
    meta_copy_no node_prev;
    uint16_t node;
    uint8_t flags; /* change with meta_blockmap_flags() only: the block counts the bad ones */
    bool here : 1; /* false: this place is free */
    /* A reader could not decrypt this sealed copy (copies/rejected.h). It is read last, is no source while another copy
     * can be, and is the first surplus one. Change it with meta_blockmap_closed() only. */
    bool stays_closed : 1;
    bool is_confirmed : 1; /* beside stays_closed: its data server has stored the report */
    bool is_set_aside : 1; /* beside stays_closed: it is BAD and UNREAD for that reason alone */
    bool in_review : 1;    /* beside stays_closed: a review of its block is scheduled */
    bool is_disputed : 1;  /* the replicas of its block differ (copies/disputes.h) */
    uint8_t drained : 2;   /* enum meta_drained */
};

/* As many as most blocks have. */
#define META_COPIES_INLINE 3

struct meta_block {
    struct meta_file *file; /* NULL: this slot of the pool is free */
    uint32_t index;
    uint32_t generation;
    uint32_t length_bytes; /* as data servers have it; meta_block_bytes(): of the file's bytes */
    uint32_t crc32c;
    uint32_t extra;       /* further copies: struct meta_extra */
    uint32_t queued;      /* repair: what it knows of a block that is in a queue */
    uint8_t copies_count; /* all of them */
    uint8_t copies_bad;   /* of these, with META_COPY_BAD or META_COPY_DOUBTED */
    uint8_t queue;        /* repair: which queue; 0: none */
    uint8_t mark;         /* repair: bits */
    struct meta_copy copies[META_COPIES_INLINE];
};

/* A copy for which its block has no room. */
struct meta_extra {
    meta_block_no block;
    uint32_t next; /* of the same block */
    struct meta_copy copy;
};

/* How many bytes of its file are in the block. */
static inline uint32_t meta_block_bytes(const struct meta_block *block)
{
    return (block->file->flags & META_FILE_SEALED) != 0 ? dfs_seal_plain_bytes(block->length_bytes)
                                                        : block->length_bytes;
}

#define META_BLOCK_BYTES sizeof(struct meta_block) /* 72 */
#define META_EXTRA_BYTES sizeof(struct meta_extra) /* 20 */

/* A copy's number is the block's times four and its place there, or this bit and the number of the extra one. */
#define META_COPY_EXTRA (UINT32_C(1) << 31)

/* 536 million blocks: 39 GB of this map. */
#define META_BLOCKS_MAX ((META_COPY_EXTRA >> 2) - 1)

enum meta_goal { META_GOAL_NONE, META_GOAL_CODED, META_GOAL_REPLICATED };

/*
 * The shards of a block. Each is a block of the map too, which no file lists. A stripe is not journaled: it appears when
 * a data server reports a shard, or a conversion begins.
 */
struct meta_stripe {
    meta_block_no block; /* the key */
    meta_block_no shards[DFS_SHARDS];

    /* Of copies/conversions.h. */
    uint16_t targets[DFS_SHARDS]; /* by shard, or of the new replicas; META_NODE_NONE: repair chooses */
    uint8_t goal;                 /* enum meta_goal */
    uint8_t refutations;          /* proofs in a row that have found a wrong shard */
    bool is_doubted;              /* a proof is running for a reader, or before a reversal */
    bool is_disputed;             /* a proof has failed, and no shard is known to be the cause */

    /* Of copies/stripe.h, as of the block's last evaluation. */
    bool can_be_made : 1;  /* a replica or four shards are left */
    bool has_replicas : 1; /* as many as its file wants */
    bool has_shards : 1;   /* all six */
    bool wants_replicas : 1;
    bool wants_shards : 1;
};

struct meta_node_copies {
    meta_copy_no first;
    uint32_t count;
    uint64_t bytes; /* sum of the blocks' lengths */
};

struct meta_blockmap {
    struct meta_pool blocks;
    struct meta_pool extras;
    struct dfs_map stripes; /* by block */
    uint64_t striped_bytes; /* the lengths of their blocks */
    uint64_t disputed_stripes;
    struct meta_node_copies *nodes; /* by index of the data server */
    uint32_t nodes_room;
    uint64_t copies_count;
    uint64_t closed_count;   /* of these, with `stays_closed` */
    uint64_t list_bytes;     /* of the files' block lists */
    uint64_t distinct_bytes; /* the size of one replica of every block */
};

void meta_blockmap_init(struct meta_blockmap *map);
void meta_blockmap_close(struct meta_blockmap *map);
uint64_t meta_blockmap_bytes(const struct meta_blockmap *map); /* allocated, the files' block lists included */

/* What has been read of a block before it is in the map. */
struct meta_extent {
    uint32_t generation;
    uint32_t length_bytes;
    uint32_t crc32c;
};

/* Gives `file` (which has none) its `count` blocks, without copies. count 0 is fine. */
void meta_blockmap_add(struct meta_blockmap *map, struct meta_file *file, const struct meta_extent *extents,
                       uint32_t count);
/* Takes a file's blocks and all their copies out. */
void meta_blockmap_drop(struct meta_blockmap *map, struct meta_file *file);

/* Takes one block and its copies out. The file keeps the others; the place is 0. */
void meta_blockmap_drop_one(struct meta_blockmap *map, meta_block_no number);
/* A file that has only some of `count` blocks: first all places are 0, then they are filled. */
void meta_blockmap_add_none(struct meta_blockmap *map, struct meta_file *file, uint32_t count);
void meta_blockmap_add_one(struct meta_blockmap *map, struct meta_file *file, uint32_t index,
                           const struct meta_extent *extent);

/* The number must be one of the map's (not 0). */
static inline struct meta_block *meta_blockmap_block(const struct meta_blockmap *map, meta_block_no number)
{
    return meta_pool_at(&map->blocks, number);
}

static inline struct meta_extra *meta_blockmap_extra(const struct meta_blockmap *map, uint32_t number)
{
    return meta_pool_at(&map->extras, number & ~META_COPY_EXTRA);
}

static inline struct meta_copy *meta_blockmap_copy(const struct meta_blockmap *map, meta_copy_no number)
{
    if ((number & META_COPY_EXTRA) != 0)
        return &meta_blockmap_extra(map, number)->copy;
    return &meta_blockmap_block(map, number >> 2)->copies[number & 3];
}

/* Whose copy it is. */
static inline meta_block_no meta_copy_block(const struct meta_blockmap *map, meta_copy_no number)
{
    return (number & META_COPY_EXTRA) != 0 ? meta_blockmap_extra(map, number)->block : number >> 2;
}

/* The copies of a block: this one and then the next until 0, in an order that stays as long as they do. Take the next number before
 * removing. */
meta_copy_no meta_blockmap_first(const struct meta_blockmap *map, meta_block_no block);
meta_copy_no meta_blockmap_next(const struct meta_blockmap *map, meta_copy_no number);

/* The stripe of a block or of one of its shards, or NULL. */
static inline struct meta_stripe *meta_stripe_of(const struct meta_blockmap *map, meta_block_no number)
{
    if (map->stripes.count == 0)
        return NULL;
    const struct meta_block *block = meta_blockmap_block(map, number);
    const meta_block_no whole = meta_file_at(block->file, block->index);

    return dfs_map_find(&map->stripes, &whole);
}

static inline bool meta_block_is_shard(const struct meta_blockmap *map, meta_block_no number)
{
    const struct meta_block *block = meta_blockmap_block(map, number);

    return dfs_generation_is_shard(block->generation) && meta_file_at(block->file, block->index) != number;
}

/* The block itself, or that of a shard. */
static inline meta_block_no meta_block_whole(const struct meta_blockmap *map, meta_block_no number)
{
    return meta_block_is_shard(map, number) ? meta_stripe_of(map, number)->block : number;
}

/* The blocks of files, without shards. */
static inline uint64_t meta_blockmap_count(const struct meta_blockmap *map)
{
    return map->blocks.count - DFS_SHARDS * map->stripes.count;
}

static inline bool meta_stripe_is_empty(const struct meta_blockmap *map, const struct meta_stripe *stripe)
{
    for (uint32_t i = 0; i < DFS_SHARDS; i++) {
        if (meta_blockmap_block(map, stripe->shards[i])->copies_count > 0)
            return false;
    }
    return true;
}

/* Adds a stripe without copies to a block that has none. NULL: the block cannot have one, or the map is full. */
struct meta_stripe *meta_stripe_add(struct meta_blockmap *map, meta_block_no number);
/* Takes the shards and their copies out. */
void meta_stripe_drop(struct meta_blockmap *map, struct meta_stripe *stripe);
void meta_stripe_dispute(struct meta_blockmap *map, struct meta_stripe *stripe, bool is_disputed);

/* The replicas of a block and then the copies of its shards: the first for 0, and 0 after the last. */
meta_copy_no meta_blockmap_stored_next(const struct meta_blockmap *map, meta_block_no block, meta_copy_no after);

/* The number of block `index` of a file or of one of its shards. 0: there is none of that index and generation. */
static inline meta_block_no meta_file_block(const struct meta_blockmap *map, const struct meta_file *file,
                                            uint32_t index, uint32_t generation)
{
    const meta_block_no number = index < file->blocks_count ? meta_file_at(file, index) : 0;

    if (number == 0 || meta_blockmap_block(map, number)->generation == generation)
        return number;
    const struct meta_stripe *stripe = dfs_generation_is_shard(generation) ? meta_stripe_of(map, number) : NULL;
    const meta_block_no shard = stripe != NULL ? stripe->shards[dfs_shard_number(generation)] : 0;

    return shard != 0 && meta_blockmap_block(map, shard)->generation == generation ? shard : 0;
}

/* The copy on data server `node`, or 0. O(copies of the block). */
meta_copy_no meta_blockmap_find(const struct meta_blockmap *map, meta_block_no block, uint16_t node);

/* A copy, new or known: flags are set. Returns its number. */
meta_copy_no meta_blockmap_put(struct meta_blockmap *map, meta_block_no block, uint16_t node, uint8_t flags);

/* false: the block has so many replicas that another server's report must be ignored. Transfers still fit. */
bool meta_blockmap_has_room(const struct meta_blockmap *map, meta_block_no block, uint16_t node);
void meta_blockmap_flags(struct meta_blockmap *map, meta_copy_no number, uint8_t set, uint8_t clear);
/* Sets `stays_closed`, or clears it and the bits beside it. */
void meta_blockmap_closed(struct meta_blockmap *map, meta_copy_no number, bool stays_closed);
void meta_blockmap_remove(struct meta_blockmap *map, meta_copy_no number);

/* Copies of a block that count as good: neither bad nor doubted. Whether their servers are members is not known here. */
static inline uint32_t meta_block_good(const struct meta_block *block)
{
    return (uint32_t)block->copies_count - block->copies_bad;
}

/* The copies of a data server: from here by node_next, newest first. Take the next number before removing. */
static inline meta_copy_no meta_blockmap_node_first(const struct meta_blockmap *map, uint16_t node)
{
    return node < map->nodes_room ? map->nodes[node].first : 0;
}

static inline struct meta_node_copies meta_blockmap_node(const struct meta_blockmap *map, uint16_t node)
{
    return node < map->nodes_room ? map->nodes[node] : (struct meta_node_copies){0};
}

/* Bytes of all copies. O(data servers). */
uint64_t meta_blockmap_stored(const struct meta_blockmap *map);

/* For tests: lists, counts and pools agree. O(n). */
bool meta_blockmap_is_sound(const struct meta_blockmap *map);

#endif
