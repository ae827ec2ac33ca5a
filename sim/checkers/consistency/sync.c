/* The names of the tree engine's checkers, for the table. Their judges are in sim/sync. */
#include "sim/checkers/checkers.h"

const struct sim_checker sim_checker_sync_result = {.name = "sync_result", .state_bytes = 1};
const struct sim_checker sim_checker_sync_steps = {.name = "sync_steps", .state_bytes = 1};
const struct sim_checker sim_checker_sync_bytes = {.name = "sync_bytes", .state_bytes = 1};
