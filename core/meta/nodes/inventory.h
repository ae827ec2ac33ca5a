/*
 * inventory.h - what a data server has reported: the state of its change stream, and the inventory that is under way.
 *
 * Data only. members/inventory.c and members/inventory_end.c take the messages; copies/scan.c goes through the blocks that no file has.
 */
#ifndef DFS_CORE_META_NODES_INVENTORY_H
#define DFS_CORE_META_NODES_INVENTORY_H

#include "core/env/env.h"
#include "core/wire/schema.h"

/* Part of struct meta_node. */
struct meta_report {
    uint64_t listed;  /* the incarnation of the newest complete inventory; 0: none since this start */
    uint64_t applied; /* number of the newest change */
    uint64_t digest;  /* of its blocks, by its own messages */
    uint64_t blocks;
};

/* A block that no file had when the inventory named it. */
struct meta_stray {
    struct dfs_block_id block;
    uint32_t length_bytes;
};

#define META_SOUGHT_MAX 4096

/* The last blocks that readers needed during start-up (members/locate.h). */
struct meta_sought {
    uint64_t count;                   /* ever added */
    uint32_t blocks[META_SOUGHT_MAX]; /* a ring of meta_block_no */
};

/* What a joining server has listed so far. */
struct meta_inventory {
    uint32_t pages;
    uint64_t count;
    uint64_t digest;
    uint64_t change; /* as of which change number; set by the end */
    struct meta_stray *strays;
    uint32_t strays_count;
    uint32_t strays_room;
    uint32_t strays_placed;     /* of them, replicas that an open upload needs */
    uint32_t strays_done;       /* examined after the end */
    bool strays_left;           /* there were more of them than are kept */
    struct dfs_w_change *early; /* changes that came before the end */
    uint32_t early_count;
    uint32_t early_room;
    uint64_t early_first; /* number of the first of them */
    uint32_t end_request;
    bool ended;
    bool is_locating; /* a LOCATE is outstanding */
    uint64_t sought;  /* how far the server was asked, as meta_sought.count */
};

/* Frees it; NULL is fine. */
void meta_inventory_free(struct meta_inventory *inventory);

/* Keeps a block for later, or notes that there were more than `most`. */
void meta_stray_add(struct meta_inventory *inventory, const struct dfs_block_id *block, uint32_t length_bytes,
                    uint32_t most);

#endif
