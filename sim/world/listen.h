/*
 * listen.h - passes the events of a run to its listeners. A kind of event that no listener wants costs nothing.
 *
 * run.c, the workload and the nemesis use this file. Listeners themselves need only hooks.h and state.h.
 */
#ifndef DFS_SIM_WORLD_LISTEN_H
#define DFS_SIM_WORLD_LISTEN_H

#include "sim/world/state.h"

struct sim_listeners *sim_listeners_new(struct sim_run *run);
void sim_listeners_free(struct sim_listeners *listeners); /* calls `close` of all */

/* Adds a listener with zeroed state of that size, which is freed with the listeners. Returns the state. */
void *sim_listeners_add_owned(struct sim_run *run, const char *name, const struct sim_hooks *hooks, size_t state_bytes);

/* Called when all listeners were added. Begins to observe the world and calls `init` of all. */
void sim_listeners_begin(struct sim_run *run);

/* Report an event to all listeners that want it. sim_tell_begun is called once, at time 0. */
void sim_tell_begun(struct sim_run *run);
void sim_tell_called(struct sim_run *run, struct sim_host *host, const char *text);
void sim_tell_changed(struct sim_run *run, const struct sim_change *change);
void sim_tell_expiring(struct sim_run *run, const struct meta_early_expiry *expiry);
void sim_tell_rolled_back(struct sim_run *run, const struct sim_rollback *rollback);
void sim_tell_not_rejoined(struct sim_run *run, struct sim_host *host);
void sim_tell_asked(struct sim_run *run, const struct sim_operation *operation);
void sim_tell_answered(struct sim_run *run, const struct sim_operation *operation,
                       const struct dfs_client_result *result);
void sim_tell_fault(struct sim_run *run, size_t index, const struct sim_fault *fault, struct sim_host *host,
                    bool begins);
bool sim_ask_at_rest(struct sim_run *run, char *why, size_t room);
void sim_tell_end(struct sim_run *run, bool settled);
void sim_tell_finish(struct sim_run *run);

#endif
