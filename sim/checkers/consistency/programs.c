/*
 * What programs see through a mount. The programs themselves compare what they read (sim/model/closes.h); here are only the
 * names for the table.
 *
 * close_to_open: whoever opens a file reads one whole version, and none that was certainly replaced before.
 * close_told: what a program has closed without an error is there; what it has closed with one is not, unless the error leaves
 * it open.
 * append_once: each line that was added to a log is in it once, and whole.
 *
 * posix_names, posix_data, locks: the history of the operation `calls` obeys the mount's contract (sim/posix/history.h).
 */
#include "sim/checkers/checkers.h"

const struct sim_checker sim_checker_close_to_open = {.name = "close_to_open", .state_bytes = 1};
const struct sim_checker sim_checker_close_told = {.name = "close_told", .state_bytes = 1};
const struct sim_checker sim_checker_append_once = {.name = "append_once", .state_bytes = 1};
const struct sim_checker sim_checker_posix_names = {.name = "posix_names", .state_bytes = 1};
const struct sim_checker sim_checker_posix_data = {.name = "posix_data", .state_bytes = 1};
const struct sim_checker sim_checker_locks = {.name = "locks", .state_bytes = 1};
