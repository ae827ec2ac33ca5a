/*
 * restarts.h - compares a metadata server with a second one that starts from its checkpoint or from its backup.
 *
 * Violations are those of `power_cut`. The checker `standbys` calls these functions, because it samples the state.
 */
#ifndef DFS_SIM_CHECKERS_CONTROL_RESTARTS_H
#define DFS_SIM_CHECKERS_CONTROL_RESTARTS_H

#include "sim/checkers/durability/dry_start.h"
#include "sim/world/state.h"

/* Has the product's code write a checkpoint of the server's present state into memory, and starts from that. So state
 * that lasts only a moment is tried too. `live` are the digests of that state. The server notices nothing. */
void sim_restart_from_trial_checkpoint(struct sim_run *run, struct sim_host *host, const struct sim_digests *live);

/* Starts from the files that the server offers as a backup, as a restore does. Returns false if there is nothing to
 * compare: a fault has damaged the disk, the offer has lapsed, or a violation was reported. */
bool sim_restart_from_backup(struct sim_run *run, struct sim_host *host, const struct dfs_m_backup_files *offer,
                             struct sim_dry_start *ret_start);

#endif
