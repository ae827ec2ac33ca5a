/*
 * explore.h - tries all schedules of a scope: every move in every state, until there is no new state.
 *
 * Each state is examined in a process of its own, with fork() as the snapshot. Two tables in shared memory avoid
 * repeated work. The *ways* recognise a move before it is made, if the same moves in another order were tried. The
 * *states* recognise a state after the move. So independent events are tried in one order only, and equal states after
 * a crash are merged. A check that happens inside a step is therefore made only on the first way into each state.
 *
 * One process runs at a time, so the same scope always gives the same numbers and the same first failure.
 */
#ifndef DFS_SIM_SEARCH_EXPLORE_H
#define DFS_SIM_SEARCH_EXPLORE_H

#include "sim/job/job.h"
#include "sim/search/scope.h"

/* Moves of one schedule. */
#define SIM_EXPLORE_DEPTH_MAX 4096

/* Default limit of a search. */
#define SIM_EXPLORE_STATES_DEFAULT UINT64_C(4000000)

struct sim_explore_options {
    const struct sim_source *source;
    struct sim_scope_options scope;
    uint32_t depth;          /* moves of one schedule at the most */
    uint64_t states_max;     /* 0: the default limit */
    dfs_duration_ns time_ns; /* wall time; 0: no limit */
    bool no_merge;           /* tries every schedule to its end, to compare the results; only for the smallest scopes */
};

/* The limit that ended a search early; "" when it is complete. */
enum sim_explore_bound {
    SIM_BOUND_NONE,
    SIM_BOUND_FAILURE, /* stopped at the first failure */
    SIM_BOUND_DEPTH,
    SIM_BOUND_STATES,
    SIM_BOUND_TIME,
    SIM_BOUND_WORLD /* no more processes */
};

struct sim_explore_result {
    enum sim_explore_bound bound;
    enum sim_verdict_kind verdict; /* the worst one; VACUOUS if every end was vacuous, and `words` say why */
    bool started;                  /* false: the search did not start, `words` say why */
    uint64_t states;               /* different states */
    uint64_t moves;                /* moves that were made */
    uint64_t moves_known;          /* moves that were skipped, because the same moves in another order had been tried */
    uint64_t merged;               /* moves that led to a known state */
    /* states that were examined again, because they were reached with fewer overtakings */
    uint64_t again;
    uint64_t ends;
    uint64_t outcomes; /* different outcomes of the ends */
    uint64_t outcomes_hash;
    uint64_t cut;     /* states at which the largest depth was reached */
    uint64_t crashes; /* crashes among the moves */
    uint64_t losses;
    uint64_t pauses;
    uint32_t deepest;
    uint64_t wall_ns;
    uint32_t path_count;                  /* moves of the failing schedule */
    uint16_t path[SIM_EXPLORE_DEPTH_MAX]; /* numbers of the moves among those that were possible */
    char words[1024];
};

/* false: there are no more processes or memory (errno). */
bool sim_explore(const struct sim_explore_options *options, struct sim_explore_result *ret_result);

const char *sim_explore_bound_words(enum sim_explore_bound bound);

/* Makes a schedule: the scope and its moves in words, as JSON for `dfs-sim explore --replay`. Returns a new reference;
 * NULL: there are no more processes (errno). Keys: "dfs_schedule", "scenario" (the document), "seed", "from_ns",
 * "crashes", "losses", "timeouts", "pause_ns", "late", "steps" (words), "verdict", "reason", "violations". */
json_t *sim_schedule_make(const struct sim_explore_options *options, const struct sim_explore_result *result);

struct sim_replay {
    const char *file;       /* a schedule */
    const char *trace_file; /* NULL: none */
    const char *html_file;
    bool json; /* prints the result as one object, instead of the steps */
};

/* Makes the moves of a schedule, then continues in the usual order to the end, and prints each move. Returns an exit
 * code: that of the verdict, 2 when a step is not possible, 7 when a file cannot be used. */
int sim_schedule_replay(const struct sim_replay *replay);

#endif
