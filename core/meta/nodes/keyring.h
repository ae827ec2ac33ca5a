/*
 * keyring.h - the KeyRing: a balanced binary search tree of positions on a hash ring (consistent hashing,
 * Karger et al. 1997).
 *
 * A node holds positions in proportion to its capacity: `unit` of them for the first capacity that was known
 * in the empty ring, at least DFS_KEYRING_POSITIONS_MIN, at most DFS_KEYRING_POSITIONS_MAX. A
 * position is the hash of (node id, number), so a node that returns takes its old places and only blocks near
 * them move. Placement reaches nodes only by walking this tree; the block map stays the truth, the ring only
 * proposes.
 *
 * Pure: the ring depends on nothing but the order of calls; equal members give equal walks, whatever the
 * order they joined in (but for the share of the first). Losing one node spreads its load over all others,
 * since its positions lie between those of everybody.
 */
#ifndef DFS_CORE_META_NODES_KEYRING_H
#define DFS_CORE_META_NODES_KEYRING_H

#include "core/base/avl.h"
#include "core/base/id.h"
#include "core/base/limits.h"

#include <stddef.h>
#include <stdint.h>

/* Fewer than this and one node's neighbours would take all of its load. */
#define DFS_KEYRING_POSITIONS_MIN 4
/* A node 16 times the first one's size, at the default unit of 64; more positions only cost memory. */
#define DFS_KEYRING_POSITIONS_MAX 1024

struct dfs_keyring_position {
    struct dfs_avl_node tree;
    uint64_t hash;
    struct dfs_id node;
    uint32_t number;
    uint16_t index; /* the node's, in the caller's table */
};

/* The failure domains of a server, by their numbers. */
struct dfs_domain {
    uint16_t zone; /* < DFS_ZONES_MAX */
    uint16_t host; /* < DFS_NODES_MAX */
    uint16_t disk; /* < DFS_NODES_MAX */
};

/* How many different failure domains some servers are in. */
struct dfs_domains {
    uint32_t zones;
    uint32_t hosts;
};

struct dfs_keyring_member {
    struct dfs_keyring_position *positions; /* owned; NULL: not a member */
    uint32_t positions_count;
    struct dfs_domain domain; /* also while it is not a member */
};

struct dfs_keyring {
    struct dfs_avl tree;
    struct dfs_keyring_member *members; /* by node index */
    uint32_t members_room;
    uint32_t members_count;
    uint16_t zone_members[DFS_ZONES_MAX];
    uint16_t host_members[DFS_NODES_MAX];
    struct dfs_domains domains; /* with at least one member */
    uint32_t unit;
    uint64_t share_bytes; /* capacity that gets `unit` positions; 0: none is known yet */
};

void dfs_keyring_init(struct dfs_keyring *ring, uint32_t unit);
void dfs_keyring_close(struct dfs_keyring *ring);

/* Sets the failure domains of the node under `index` (< DFS_NODES_MAX). Asserts that it is no member. */
void dfs_keyring_locate(struct dfs_keyring *ring, uint16_t index, struct dfs_domain domain);

/* As they were set last; zeros if they never were. */
static inline struct dfs_domain dfs_keyring_domain(const struct dfs_keyring *ring, uint16_t index)
{
    return index < ring->members_room ? ring->members[index].domain : (struct dfs_domain){};
}

/* Adds the node under `index` (< DFS_NODES_MAX). Asserts that it is no member. O(p log n). */
void dfs_keyring_add(struct dfs_keyring *ring, uint16_t index, const struct dfs_id *node, uint64_t capacity_bytes);

/* Changes the member's number of positions with its capacity; those that it keeps stay where they are. A change of less than a sixteenth is ignored, and so
 * is a capacity of 0: that store cannot be read now. O(p log n). */
void dfs_keyring_weigh(struct dfs_keyring *ring, uint16_t index, uint64_t capacity_bytes);

/* Takes all of its positions out. Asserts that it is a member. O(p log n). */
void dfs_keyring_remove(struct dfs_keyring *ring, uint16_t index);

bool dfs_keyring_has(const struct dfs_keyring *ring, uint16_t index);

/* The first position at or after `hash`, wrapping at the end; NULL when the ring is empty. */
const struct dfs_keyring_position *dfs_keyring_at(const struct dfs_keyring *ring, uint64_t hash);

/* The next one clockwise (wraps). */
const struct dfs_keyring_position *dfs_keyring_next(const struct dfs_keyring *ring,
                                                    const struct dfs_keyring_position *position);

/* For checkers and tests: the tree is ordered and balanced, and holds exactly the members' positions.
 * O(n). */
bool dfs_keyring_is_sound(const struct dfs_keyring *ring);

#endif
