/*
 * scan.h - goes through all copies of a data server, or through all blocks, some of them in each step.
 *
 * A server has one scan at a time. What a scan finds is handled by copymap.h and orphans.h.
 */
#ifndef DFS_CORE_META_COPIES_SCAN_H
#define DFS_CORE_META_COPIES_SCAN_H

#include "core/meta/copies/copymap.h"

enum meta_scan_kind {
    META_SCAN_NONE,
    META_SCAN_DROP,    /* evicted: its copies leave the map */
    META_SCAN_MISSING, /* its inventory is complete: copies that this did not name leave the map */
    META_SCAN_STRAYS,  /* then: blocks that the map did not know */
    META_SCAN_EVALUATE /* its copies count otherwise than before: repair evaluates their blocks */
};

/* Part of struct meta_node. */
struct meta_node_scan {
    struct meta_node *node;
    struct dfs_list link; /* in scans->nodes, while there is a scan */
    enum meta_scan_kind kind;
    enum meta_repair_cause cause;
    struct meta_copy_cursor cursor;
    bool again; /* EVALUATE once more from the beginning */
    struct meta_copy_cursor recount;
    struct dfs_list recount_link;
};

struct meta_scans {
    struct dfs_list nodes;    /* meta_node_scan.link: in turn */
    struct dfs_list recounts; /* meta_node_scan.recount_link */
    meta_block_no block;      /* blocks from here on are yet to be evaluated after the start; 0: done */
};

void meta_node_scan_init(struct meta_node *node);
void meta_node_scan_close(struct meta_node *node);

/* DROP ends any other scan; EVALUATE waits for the end of MISSING and STRAYS. */
void meta_scan_begin(struct dfs_meta *meta, struct meta_node *node, enum meta_scan_kind kind,
                     enum meta_repair_cause cause);
/* The inventory was broken off: its scan ends. */
void meta_scan_break_off(struct meta_node *node);

/* Goes through up to `count` more copies of a server that has a scan. Returns the kind of scan that has come to its end, or META_SCAN_NONE. After
 * META_SCAN_STRAYS the caller completes the inventory (members/inventory_end.c). */
enum meta_scan_kind meta_scan_step(struct dfs_meta *meta, struct meta_node *node, uint32_t count);

/* The server whose scan goes on in this step; NULL: none has one. Each call names the next one: the loss of one large server must not hold up the joining of
 * another. */
struct meta_node *meta_scan_turn(struct dfs_meta *meta);

/* A server has joined, or was drained or forgotten, or startup has ended. Tells repair who the members are. */
void meta_scan_members(struct dfs_meta *meta);

/* Begins to evaluate every block. */
void meta_scan_blocks_begin(struct dfs_meta *meta);

/* The server can be read again, or no longer. Its blocks are counted anew, beside any other scan, and without an effect
 * on repair. The step returns true while there is more. */
void meta_recount_begin(struct dfs_meta *meta, struct meta_node *node);

/* The census may be out of date. */
bool meta_scans_are_running(const struct dfs_meta *meta);

#endif
