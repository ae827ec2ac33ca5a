/*
 * successes.h - which kinds of operations have succeeded.
 *
 * A run in which no operation of some kind succeeds shows little about that kind. So it is vacuous, unless the scenario says
 * that this is meant.
 */
#ifndef DFS_SIM_WORKLOAD_SUCCESSES_H
#define DFS_SIM_WORKLOAD_SUCCESSES_H

#include "sim/world/state.h"

/* Answers to the operations of one kind. */
struct sim_kind_answers {
    uint64_t succeeded;
    uint64_t of_steps; /* failures of those that must succeed */
    uint64_t of_mixes;
    uint64_t by_status[DFS_STATUS_COUNT]; /* of both */
};

struct sim_successes {
    struct sim_kind_answers of[SIM_OP_COUNT];
};

/* Notes an answer. */
void sim_successes_add(struct sim_successes *successes, const struct sim_operation *operation, bool must_succeed);

/* Records that nothing has happened for each kind that has failed only, though no expectation says that this is meant. */
void sim_successes_judge(const struct sim_successes *successes, struct sim_run *run);

#endif
