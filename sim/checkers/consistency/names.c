/* The history (sim/history) and the ledger report under these names. */
#include "sim/checkers/checkers.h"

const struct sim_checker sim_checker_reads_never_go_back = {.name = "reads_never_go_back"};
const struct sim_checker sim_checker_linearizable = {.name = "linearizable"};
const struct sim_checker sim_checker_tree = {.name = "tree"};
