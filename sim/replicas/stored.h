/* stored.h - reads a file straight from the simulated disks, without a client. */
#ifndef DFS_SIM_REPLICAS_STORED_H
#define DFS_SIM_REPLICAS_STORED_H

#include "core/meta/state/namespace.h"
#include "sim/world/state.h"

/* `ret_bytes` has the version's size, and is zeroed. false: a block has no intact replica. */
bool sim_read_from_disks(struct sim_run *run, const struct dfs_meta *meta, const struct meta_version *version,
                         uint8_t *ret_bytes);

#endif
