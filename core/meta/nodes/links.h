/*
 * links.h - which data servers cannot connect to which, and which of them are to blame.
 *
 * A link leads in one direction, since a firewall may allow the other. Each server keeps those of its links that are
 * being tested or have failed; all others are assumed to work.
 */
#ifndef DFS_CORE_META_NODES_LINKS_H
#define DFS_CORE_META_NODES_LINKS_H

#include "core/base/time.h"

#include <stdint.h>

/* A link is broken after so many failed probes in a row. */
#define META_LINK_FAILURES 3
#define META_LINKS_MAX 64

struct meta_nodes;

/* Times are fair. */
struct meta_link {
    dfs_time_ns due;     /* of the next probe */
    dfs_time_ns sent_at; /* the serial number of the probe in progress; 0: there is none */
    uint16_t to;
    uint8_t failures;
    uint8_t cause; /* enum dfs_status of the last failure */
};

/* Part of struct meta_node. All zeros is the initial state. */
struct meta_links {
    struct meta_link at[META_LINKS_MAX];
    uint32_t count;
};

/* NULL: it is assumed to work. */
struct meta_link *meta_links_find(struct meta_links *links, uint16_t to);
/* Finds the link, or adds one that is due at once. NULL: the table is full. */
struct meta_link *meta_links_add(struct meta_links *links, uint16_t to);
/* Invalidates the pointers into this table. Returns whether the link had failed. */
bool meta_links_remove(struct meta_links *links, uint16_t to);

/* NULL: it is not known to be broken. */
const struct meta_link *meta_link_broken(const struct meta_nodes *nodes, uint16_t from, uint16_t to);

/*
 * Chooses few servers so that no link between the others is broken, always the one with the most failures next. Of two
 * groups that are cut off from each other, this is the one with fewer hosts that take blocks. If only one server is
 * left and nobody reaches it, it is chosen too. `ret_blamed` has an entry for each server, and includes those that are
 * down. O(blamed servers * links).
 */
void meta_links_blame(const struct meta_nodes *nodes, bool *ret_blamed);

/* The server is blamed, and none of the others can pass a block on to it. */
bool meta_links_exclude(const struct meta_nodes *nodes, uint16_t to);

/* Rotates or reverses a chain of servers if that avoids its broken links. */
void meta_links_order(const struct meta_nodes *nodes, uint16_t *chain, uint32_t count);

#endif
