/*
 * serving.h - which data servers can serve reads now, whether or not the metadata server has noticed a failure.
 *
 * A server can serve if its process runs, its disk can be read within the request timeout, and it can exchange messages
 * with the leader and with a client. Faults that only slow it down, or hit only some operations, do not stop it.
 */
#ifndef DFS_SIM_NEMESIS_SERVING_H
#define DFS_SIM_NEMESIS_SERVING_H

#include "sim/world/state.h"

/* `data` is the server's index: 0 is d1. */
bool sim_can_serve(struct sim_run *run, uint32_t data);

/* The ACTIVE and SUSPECT servers that can serve, by host number; without a leader, all that can. Returns how many. */
uint32_t sim_serving_members(struct sim_run *run, struct sim_host_set *ret_set);

#endif
