/*
 * held_store.h - a run that begins on the disks of a real cluster ("holds": {"store": ...}).
 *
 * The simulated servers get that cluster's identities, secrets and files. Its first start, and so any migration, comes
 * before time 0, where no fault can reach it. So this module crashes the servers itself, at seeded disk operations.
 * The models know nothing of the store's files, so the manifest is read back at the end.
 */
#ifndef DFS_SIM_RUN_HELD_STORE_H
#define DFS_SIM_RUN_HELD_STORE_H

#include "sim/world/state.h"

/* Before the cluster starts. false: a file cannot be read or does not fit, and the verdict says so. */
bool sim_held_store_load(struct sim_run *run);

#endif
