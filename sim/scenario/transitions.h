/* transitions.h - the state machines of core, and how a scenario names their transitions. */
#ifndef DFS_SIM_SCENARIO_TRANSITIONS_H
#define DFS_SIM_SCENARIO_TRANSITIONS_H

#include "core/base/gate.h"
#include "core/conf/keytable.h"
#include "sim/scenario/fault.h"

struct sim_role_gates {
    const char *role;
    const struct dfs_gate *const *gates; /* ends with NULL */
};

/* For auth, metadata, data, client, open files and S3 gateway. The last entry has a NULL role. */
extern const struct sim_role_gates sim_role_gates[];

/* Checks "machine", "leaves" and "enters" of the trigger in `object`. BAD_CONFIG: the reader has the error. */
enum dfs_status sim_transition_check(struct dfs_key_reader *reader, const struct dfs_json_node *object,
                                     const struct sim_trigger *on);

bool sim_transition_matches(const struct sim_trigger *on, const char *machine, const char *from, const char *to);

#endif
