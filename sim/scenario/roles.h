/* roles.h - replaces the hosts "leader", "standby" and "spare" by the metadata servers that have these roles. */
#ifndef DFS_SIM_SCENARIO_ROLES_H
#define DFS_SIM_SCENARIO_ROLES_H

#include "sim/scenario/fault.h"

/* The metadata servers at one moment. Index 0 is "meta". */
struct sim_roles {
    uint32_t count;
    uint32_t leader; /* between a leader's crash and the failover, this is still the crashed server */
    bool is_up[SIM_METADATA_MAX];
    bool is_streamed; /* otherwise every standby can take over, and none is a spare */
    bool is_in_sync[SIM_METADATA_MAX];
};

/* For judging a file without a run: all servers are up, and the journal is not streamed. */
struct sim_roles sim_roles_assumed(uint32_t count, uint32_t leader);

/* "standby" becomes the first running server that could take over, and "spare" the first running one that could not. A
 * role that a list repeats becomes the next such server. Without one, it becomes SIM_HOST_NOBODY. Both functions return
 * whether there was a role to replace. */
bool sim_roles_resolve(const struct sim_roles *roles, struct sim_host_refs *refs);

/* Resolves all hosts that the fault affects. For `restart`, both roles become the first other server that is down. */
bool sim_roles_resolve_fault(const struct sim_roles *roles, struct sim_fault *fault);

/* A role of the resolved fault that no server had; NULL: there is none. */
const struct sim_host_ref *sim_roles_vacant(const struct sim_fault *fault);

#endif
