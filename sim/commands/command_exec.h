/* command_exec.h - the command lines of `exec` and `replay`. dfs-sim checks them, and dfs-sim-exec runs them. */
#ifndef DFS_SIM_COMMANDS_COMMAND_EXEC_H
#define DFS_SIM_COMMANDS_COMMAND_EXEC_H

#include "sim/commands/options.h"
#include "sim/job/job.h"

enum sim_pace { SIM_PACE_FAST, SIM_PACE_REAL };

struct sim_exec_options {
    const char *file; /* the scenario or the recording */
    char **command;
    char *check; /* NULL: none */
    uint64_t first_seed;
    uint64_t last_seed;
    enum sim_pace pace;
    uint64_t timeout_ns;
    int64_t max_bytes;
    const char *recordings;
    bool records_all;
    bool keeps_going;
    bool json;
    struct sim_job job; /* only the output files */
};

/* Returns -1, or the exit code after printing the help or an error. May reorder argv. */
int sim_exec_options_read(const struct sim_command *command, int argc, char **argv,
                          struct sim_exec_options *ret_options);

#endif
