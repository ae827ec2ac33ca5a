/*
 * risk.h - measures for how long blocks that dfs must keep had too few copies, or only one. These are statistics,
 * not a verdict.
 *
 * A copy counts while it is intact, and its server runs and is a member.
 * A change of a copy costs O(1); a server that comes or goes costs
 * O(its blocks). A block must not move in memory while a server has it.
 */
#ifndef DFS_SIM_REPLICAS_RISK_H
#define DFS_SIM_REPLICAS_RISK_H

#include "core/base/time.h"

#include <stdint.h>

struct sim_block;
struct sim_risks;
struct sim_run;

/* The state of one block. Zeroed, it has no copies and belongs to no live file. */
struct sim_risk {
    uint32_t copies;       /* on servers that run */
    bool live;             /* a file, the trash or a snapshot needs it */
    bool is_under, is_one; /* too few copies, or only one; since when, see below */
    uint8_t wanted;        /* its own replication; 0: that of sim_risks_new */
    uint64_t damaged;      /* copies with wrong data, as bits like those of block->holding */
    dfs_time_ns under_since;
    dfs_time_ns one_since;
    bool is_over;           /* more copies than it needs */
    dfs_time_ns over_since; /* since when, or when that last began */
};

struct sim_risk_figures {
    uint64_t under_ns; /* summed over blocks */
    uint64_t under_longest_ns;
    uint64_t one_ns;
    uint64_t one_longest_ns;
};

struct sim_risks *sim_risks_new(uint32_t servers, uint32_t copies_wanted);
void sim_risks_free(struct sim_risks *risks);

/* The server, one of the block's holders, has a new copy, or has it no longer. */
void sim_risk_copy(struct sim_risks *risks, struct sim_block *block, uint32_t server, dfs_time_ns now);
void sim_risk_copy_gone(struct sim_risks *risks, struct sim_block *block, uint32_t server, dfs_time_ns now);

/* The block's file became visible, or was removed. */
void sim_risk_live(struct sim_risks *risks, struct sim_block *block, bool live, dfs_time_ns now);

/* The block needs this many copies from now on. */
void sim_risk_wanted(struct sim_risks *risks, struct sim_block *block, uint32_t wanted, dfs_time_ns now);

/* The server runs and is a member, or is not any more. A loss may be reported late, with a `now` in the past. */
void sim_risk_server(struct sim_risks *risks, uint32_t server, bool up, dfs_time_ns now);

/* Calls `each` for every block that the server has. `each` may call sim_risk_copy_gone for it. */
void sim_risk_each(const struct sim_risks *risks, uint32_t server, void (*each)(void *arg, struct sim_block *block),
                   void *arg);

/* The statistics of all times that are over. */
struct sim_risk_figures sim_risk_figures(const struct sim_risks *risks);

/* Adds the time since a block lacks copies, if it still does. */
void sim_risk_add_open(const struct sim_block *block, dfs_time_ns now, struct sim_risk_figures *figures);

/* Finds the damaged copies on the server's disk: among all, or only among those that were stored without a sync. */
void sim_risk_inspect(struct sim_risks *risks, struct sim_run *run, uint32_t server, bool only_async);

/* The blocks that have fewer intact replicas on active servers than their replication, and the worst of them. */
struct sim_shortfall {
    uint64_t blocks;
    uint32_t intact;
    uint32_t wanted;
    bool is_coded; /* those two count shards */
};
struct sim_shortfall sim_risk_shortfall(struct sim_run *run);

#endif
