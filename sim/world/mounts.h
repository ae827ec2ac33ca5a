/*
 * mounts.h - what the process of a mount does around its machine: it records its session for a successor, and replaces
 * the machine as `dfs mount --replace` does.
 */
#ifndef DFS_SIM_WORLD_MOUNTS_H
#define DFS_SIM_WORLD_MOUNTS_H

#include "sim/world/cluster.h"

#define SIM_SUSPEND_COMMAND (SIM_STOP_COMMAND + 6)
#define SIM_INHERIT_COMMAND (SIM_STOP_COMMAND + 7)

/* Their argument is the node. */
extern const struct sim_machine_ops sim_mount_ops;

enum sim_replacement_end {
    SIM_REPLACED,
    SIM_REPLACEMENT_REFUSED, /* by the old machine, or because its host went down */
    SIM_STATE_REJECTED,      /* by the new machine, which is a bug unless the state was damaged */
};

struct sim_replacement_order {
    bool damages_state; /* so that the old machine has to resume */
    /* Called once, between steps. `pause_ns`: the longest time for which commands were held back. */
    void (*done)(void *arg, struct sim_host *host, enum sim_replacement_end end, const char *words,
                 dfs_duration_ns pause_ns);
    void *arg;
};

/* false: the host runs no mount, or that is being replaced already. */
bool sim_mount_replace(struct sim_node *node, struct sim_replacement_order order);

/* Whether the mount leaves the kernel's requests in their queue. */
bool sim_mount_is_pausing(struct sim_host *host);

/* Whether the client is uploading a spill that it would also need without a replacement. */
bool sim_mount_needs_spill(const struct sim_node *node);

/* Returns whether the answer was to a command of this module. */
bool sim_mount_answered(struct sim_node *node, uint64_t command, const void *result);

/* Starts a mount with this one's login and recorded session on a new host, as a copy of a virtual machine does. It
 * runs no programs. NULL: there is no session. The caller frees the node after the world. */
struct sim_node *sim_mount_clone(const struct sim_node *node, uint32_t number);

void sim_mount_close(struct sim_node *node); /* after the world */

#endif
