/*
 * policy.h - the model's view of which copies repair may make, and how full they may make a disk.
 *
 * It follows the manual by trying all subsets and failures, and shares no code with core/meta/copies. Only the
 * operator's decisions, such as drains, are read from the leader.
 */
#ifndef DFS_SIM_REPLICAS_POLICY_H
#define DFS_SIM_REPLICAS_POLICY_H

#include "sim/replicas/copies.h"

#define SIM_PIECES_MAX 12

/* The replicas of a block, or its shards. */
struct sim_pieces {
    const struct sim_run *run;
    uint32_t members[3]; /* the disks, zones and hosts of the cluster */
    uint32_t wanted;
    bool are_shards;
    uint32_t count;
    uint32_t servers[SIM_PIECES_MAX];
    uint32_t shards[SIM_PIECES_MAX]; /* as sets */
};

enum sim_use { SIM_USE_NONE, SIM_USE_SPARE, SIM_USE_NEEDED, SIM_USE_VITAL };

/* A set without pieces. There must be a leader. */
struct sim_pieces sim_pieces_none(const struct sim_run *run, uint32_t wanted, bool are_shards);
void sim_pieces_add(struct sim_pieces *pieces, uint32_t data, uint32_t shards);

uint32_t sim_pieces_regular(const struct sim_pieces *pieces);
enum sim_use sim_pieces_use(const struct sim_pieces *pieces, uint32_t data, uint32_t shards);

/* What such copies must leave free on a disk. */
uint64_t sim_use_leaves(const struct sim_run *run, enum sim_use use, uint64_t capacity_bytes);

/* false: every disk has room for a spare copy of the largest block. */
bool sim_budgets_are_tight(const struct sim_run *run);

/* What repair could do for a block whose good pieces on `holders` stay, with a copy to one of `targets` (both by host
 * number). */
struct sim_prospect {
    enum sim_use permitted; /* a copy that is clearly within its budget */
    uint32_t target;        /* of that copy */
    bool is_over_budget;    /* if there is none: a spare or needed one would help */
};
struct sim_prospect sim_block_prospect(struct sim_run *run, const struct sim_block *block,
                                       const struct sim_host_set *holders, const struct sim_host_set *targets);

#endif
