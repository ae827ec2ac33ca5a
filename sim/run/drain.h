/* drain.h - measures how far the drain of a data server has come, on the simulated disks. */
#ifndef DFS_SIM_RUN_DRAIN_H
#define DFS_SIM_RUN_DRAIN_H

#include "sim/world/state.h"

struct sim_drain {
    bool is_ordered;  /* there is a leader, and it has accepted the drain */
    uint64_t blocks;  /* that the server has ever stored, and that must still be kept */
    uint64_t pending; /* of these: not fully replicated on servers that stay and can serve */
};

/* `data` 0 is d1. Unless `counts_all`, it stops at the first pending block. */
struct sim_drain sim_drain_measure(struct sim_run *run, uint32_t data, bool counts_all);

/* Lists a drain that a scenario file has ordered as unchecked, if it has not ended. */
void sim_drain_evidence(struct sim_run *run);

#endif
