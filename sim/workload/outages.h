/*
 * outages.h - what a mount's system calls must do during two kinds of fault, after which errors are otherwise excused.
 *
 * A hard mount that is only paused or cut off loses nothing by itself. A mount that has found the cluster full accepts
 * no write while it stays full.
 */
#ifndef DFS_SIM_WORKLOAD_OUTAGES_H
#define DFS_SIM_WORKLOAD_OUTAGES_H

#include "sim/world/state.h"

struct sim_outages;

/* Adds a listener, which owns the result. */
struct sim_outages *sim_outages_watch(struct sim_run *run);

/* Whether this client is a hard mount, all faults so far have only silenced clients, and the workload has nothing but
 * the operation `calls`. Nor has a lapsed session given way, as to a snapshot that needs its write lease. Only a
 * process on another host can then take something from it. */
bool sim_outages_only_paused(const struct sim_run *run, const struct sim_outages *outages, uint32_t client);

/* Whether the cluster had refused an upload of this mount before `began`, in the scenario's time, and all data servers
 * have been full since before that refusal, and the mount knows of no later deletion that could make room. */
bool sim_outages_must_refuse(const struct sim_run *run, const struct sim_outages *outages, uint32_t client,
                             dfs_time_ns began);

#endif
