/*
 * risk.h - the policy of repair, placement and space. Pure.
 *
 * A *piece* is a replica or a shard. Servers that share a file system are one *disk*. The *members* are the servers
 * that are meant to stay, present or not, so a failure changes no limit below.
 *
 * A block's *regular* pieces are its largest set that is spread as widely as the members allow. Replicas use as many
 * disks, zones and hosts as possible. Of six shards, each disk, zone and host has at most an equal share. A block with
 * all regular pieces is *complete*. Its *risk* at a level is the sum, over the losses of one such domain, of the shards
 * that a reader would then lack; that is four without any replica.
 *
 *   1. A complete block gets no copy.
 *   2. A copy is *needed* if it adds a regular piece, or lowers the risk of one disk.
 *   3. Any other copy is *spare*. It must add a missing piece, or lower a risk, or spread replicas more widely.
 *   4. Each use may fill a disk only to its budget (nodes/room.h). Only the second replica may use all of it.
 *   5. A piece is *surplus* if the block has more than it wants, and is complete or no worse without it.
 *   6. A piece *yields* its space if it only replaces one on an absent member, and its disk is filling up.
 *
 * Copies raise the block's grade, and trims of surplus pieces keep it, so repair comes to rest. A piece yields only on
 * a disk that is too full to get a spare one.
 */
#ifndef DFS_CORE_META_COPIES_RISK_H
#define DFS_CORE_META_COPIES_RISK_H

#include "core/meta/copies/repair.h"

struct meta_piece {
    uint16_t node;
    uint16_t domains[META_LEVELS];
    uint8_t shards; /* as a set; a replica has all */
};

/* The pieces of one form of a block. Those beyond the array are left out. */
struct meta_pieces {
    const struct meta_repair *repair;
    uint32_t wanted;
    bool are_shards;
    uint32_t count;
    struct meta_piece at[META_COPIES_EXAMINED_MAX];
};

void meta_pieces_init_replicas(struct meta_pieces *pieces, const struct meta_repair *repair, uint32_t wanted);
void meta_pieces_init_shards(struct meta_pieces *pieces, const struct meta_repair *repair);
void meta_pieces_add(struct meta_pieces *pieces, uint16_t node, uint32_t shards);

/* The fewest domains of a level whose loss destroys the block; for shards, three at most. Surplus replicas add none. */
uint32_t meta_pieces_fatal(const struct meta_pieces *pieces, enum meta_level level);
uint32_t meta_pieces_regular(const struct meta_pieces *pieces);

static inline bool meta_pieces_are_complete(const struct meta_pieces *pieces)
{
    return meta_pieces_regular(pieces) == pieces->wanted;
}

/* Adds a replica only if it is regular. */
bool meta_pieces_add_regular(struct meta_pieces *pieces, uint16_t node);

/* Rules 1 to 3, for a further piece on this server. */
enum meta_use meta_pieces_use(const struct meta_pieces *pieces, uint16_t node, uint32_t shards);
/* Rules 5 and 6, for the piece at this index. The caller makes sure that the block has more than it wants. */
bool meta_piece_is_surplus(const struct meta_pieces *pieces, uint32_t index);
bool meta_piece_yields(const struct meta_pieces *pieces, uint32_t index);

/* How many neighbors a piece on this server has, weighed by their closeness; lower is better. The piece at `except` is
 * no neighbor. */
uint32_t meta_pieces_crowding(const struct meta_pieces *pieces, uint16_t node, uint32_t except);

/* Whether a further shard keeps the tolerance that coding promises: one on a disk, and two in a host or zone, unless
 * the cluster has only one. Conversions and drains obey this, since they can wait. */
bool meta_pieces_allow_shard(const struct meta_pieces *pieces, uint16_t node);

/* The server's disk, zone or host. In a cluster with a single disk, each server counts as one. */
static inline uint16_t meta_domain_of(const struct meta_repair *repair, uint16_t node, enum meta_level level)
{
    const struct dfs_domain domain = dfs_keyring_domain(repair->ring, node);

    if (level == META_DISKS)
        return repair->has_one_disk ? node : domain.disk;
    return level == META_ZONES ? domain.zone : domain.host;
}

#endif
