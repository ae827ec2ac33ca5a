/*
 * serving.h - which data servers can serve reads now, whether or not the metadata server has noticed a failure.
 *
 * A server can serve if its process runs, its heartbeats are answered, and, with the faults in force, some client's
 * read of its largest block is at least as likely to succeed as to fail or time out. That assumes an idle cluster.
 */
#ifndef DFS_SIM_NEMESIS_SERVING_H
#define DFS_SIM_NEMESIS_SERVING_H

#include "sim/world/state.h"

/* The data servers that can serve, by host number. */
void sim_serving_servers(struct sim_run *run, struct sim_host_set *ret_set);

/* The ACTIVE and SUSPECT servers that can serve, by host number; without a leader, all that can. Returns how many. */
uint32_t sim_serving_members(struct sim_run *run, struct sim_host_set *ret_set);

#endif
