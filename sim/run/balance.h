/* balance.h - measures how evenly the disks are filled. */
#ifndef DFS_SIM_RUN_BALANCE_H
#define DFS_SIM_RUN_BALANCE_H

#include "sim/world/state.h"

/* The serving data server whose disk usage, as a fraction of its capacity, is furthest from that of all together. */
struct sim_imbalance {
    uint32_t data;    /* 0 is d1 */
    double deviation; /* relative: -0.5 means that it stores half of its share */
    bool is_measured; /* false: fewer than two servers can serve, or they store no block */
};

/* Reads the simulated disks, so the result does not depend on the metadata server's own accounting. */
struct sim_imbalance sim_balance_measure(struct sim_run *run);

#endif
