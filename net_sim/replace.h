/*
 * replace.h - a process that executes another program while its users keep running.
 */
#ifndef DFS_NET_SIM_REPLACE_H
#define DFS_NET_SIM_REPLACE_H

#include "net_sim/world.h"

/* From now on, the commands of sim_host_command for which `defers` is true are set aside when they are due. NULL ends
 * that. Those that were set aside are lost if the host goes down. */
void sim_host_defer_commands(struct sim_host *host, bool (*defers)(struct sim_host *host, uint32_t code));
bool sim_host_has_deferred(const struct sim_host *host);

/* Delivers the oldest of them. Asserts that there is one, and that the host is not paused. */
void sim_host_deliver_deferred(struct sim_host *host);

/* Destroys the machine, creates another one and gives it EV_START. Its streams are reset, and its disk operations are
 * done or not. Undelivered commands go to the new machine. This is no restart: observers are not told, and
 * sim_host_lives stays the same. Asserts that the host is up and not paused. */
void sim_host_replace(struct sim_host *host);

#endif
