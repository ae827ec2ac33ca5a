/*
 * real.h - runs a scenario against real daemons (`run --real`), with the ledger of the simulator as judge.
 *
 * `dfs local up --faults` makes the cluster in a directory of its own. Each operation is a process: `dfs put`,
 * `dfs get` and so on. The programs must be in the directory of dfs-sim. Operations such as `edit` and `log` run on
 * FUSE mounts (mounts.h).
 *
 * crash is SIGKILL, pause is SIGSTOP, leave is SIGTERM, and restart starts the daemon again. start_on moves the data
 * directory away and starts the daemon on an empty one. drain is `dfs node drain`. partition and drop use the daemons' fault
 * sockets; events come from their event logs.
 *
 * A scenario with a fault, trigger or step that real daemons cannot do ends with exit code 2, before anything is
 * started. "network", "disk", "zones", "servers_per_host", "sites", "uplink" and "capacity" have no effect: the run uses loopback and the disk of the machine.
 */
#ifndef DFS_SIM_REAL_H
#define DFS_SIM_REAL_H

#include "sim/scenario/scenario.h"

/* Runs the scenario and returns the object of `run --json` as a new reference. Its trace_hash is "", because real time
 * cannot be repeated. NULL: nothing was run, and *ret_why says why. *ret_code is then 2 if real daemons cannot run this
 * scenario, or 7 if a program, port, directory or mount failed. */
json_t *sim_real_run(const struct sim_scenario *scenario, uint64_t seed, const char *program, struct dfs_why *ret_why,
                     int *ret_code);

#endif
