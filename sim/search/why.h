/*
 * why.h - finds the event after which a run had to fail: from there on, no tried continuation succeeds.
 *
 * The same seed always gives the same events, so the run can be repeated. After chosen events it starts branches with
 * fork(). Each branch draws all random values that come later from a suffix of its own (sim_run_suffix): losses,
 * latencies, random faults, operations. Then it runs to its end. The first round has a dozen points. The next ones halve
 * the distance between the last point from which some branch does not fail in the same way, and the first after it from
 * which all do.
 *
 * If no branch survives from any point, random values do not matter. The search is then repeated without the faults that
 * have not begun yet, because the scenario's own faults must have decided.
 *
 * All points use the same suffixes, so they differ only by the events between them. "Certain" only means that all
 * suffixes failed. Messages under way keep the latency that they have drawn.
 *
 * Two branches run at a time, each for at most 20 s, 2 GiB and four times the steps of the run. One that reaches a limit
 * counts as unknown, and a point with such a branch is not certain. At the end, twice as many suffixes are tried at the
 * two points.
 *
 * Two planted bugs show what it finds in some ten seconds: the PUT_PLAN of the file that stays an orphan
 * (upload_never_expires, seed 41), and the order of the copy that stays counted (copies_counter_leaks, seed 4).
 */
#ifndef DFS_SIM_SEARCH_WHY_H
#define DFS_SIM_SEARCH_WHY_H

#include "sim/job/job.h"

#define SIM_WHY_SUFFIXES_DEFAULT 16
#define SIM_WHY_SUFFIXES_MAX 256

/* Branches that run at a time. Each is a copy of the whole run. */
#define SIM_WHY_JOBS 2

/* Limit of processor time for the whole search. */
#define SIM_WHY_TIME_DEFAULT_NS (300 * DFS_SECONDS)

/* Points of the first round. */
#define SIM_WHY_PARTS 12

/* The points of the first round, and one halving for each bit of a number of events. */
#define SIM_WHY_POINTS_MAX (SIM_WHY_PARTS + 1 + 64)

/* At the found point, this many times as many branches are tried in addition. */
#define SIM_WHY_MORE 2

struct sim_why_options {
    const struct sim_source *source;
    uint64_t seed;
    uint32_t suffixes;       /* branches of a point, from 1 to SIM_WHY_SUFFIXES_MAX */
    dfs_duration_ns time_ns; /* processor time, after which the best result so far is returned */
    bool shows_progress;     /* writes a line to standard error after each branch, for a terminal */
};

struct sim_why_point {
    uint64_t event;     /* branches start after this line of the trace, from 1; 0: before the first event */
    dfs_time_ns at;     /* in the scenario's time, or in the world's before time 0 */
    bool before_zero;   /* the point is before time 0 */
    uint32_t failed;    /* branches that fail in the same way */
    uint32_t otherwise; /* branches that fail in another way */
    uint32_t passed;    /* branches that do not fail */
    uint32_t unknown;   /* branches that a limit of time, memory or events ended */
};

/* What a branch may change. */
enum sim_why_futures {
    SIM_WHY_DRAWN, /* random values that were not drawn yet */
    SIM_WHY_CALM,  /* the same, and no further fault begins */
    SIM_WHY_FUTURES
};

struct sim_why_search {
    struct sim_why_point points[SIM_WHY_POINTS_MAX]; /* in the order of their events */
    size_t points_count;                             /* 0: the search was not made */
    bool survived;                                   /* some branch of some point did not fail */
    bool doubtful; /* some branch is UNKNOWN. Without `survived` and `doubtful`, the run fails from its beginning. */
    /* all branches of the point `first` fail. Some of `last` do not: it is right before `first`, or as near as the time
     * allowed. */
    bool found;
    uint64_t last;
    uint64_t first;
    struct sim_why_point more; /* additional branches at `first` */
};

#define SIM_WHY_WORDS_BYTES 1024
#define SIM_WHY_CONTEXT_BYTES 16384

/* Events before and after the found point that are printed. */
#define SIM_WHY_BEFORE 5
#define SIM_WHY_AFTER 2

struct sim_why_result {
    char scenario[SIM_NAME_BYTES];
    enum sim_verdict_kind verdict;
    bool fails;                      /* the verdict is fail, stuck or aborted; otherwise there was no search */
    char checker[64];                /* "": no checker reported */
    char words[SIM_WHY_WORDS_BYTES]; /* how the run fails */
    uint64_t events;                 /* number of lines of the trace */
    uint64_t known;                  /* the event by which the failure was visible */
    struct sim_why_search searches[SIM_WHY_FUTURES];
    uint64_t branches;
    bool out_of_time;
    uint64_t context_first;              /* number of the first event in: */
    char context[SIM_WHY_CONTEXT_BYTES]; /* lines of the trace around the found point */
};

/* BAD_CONFIG: the scenario is not valid. IO: no processes, memory or time are left. */
enum dfs_status sim_why(const struct sim_why_options *options, struct sim_why_result *ret_result,
                        struct dfs_why *ret_why);

/* Tells whether all branches of a point failed in the same way. */
bool sim_why_all_failed(const struct sim_why_point *point);

#endif
