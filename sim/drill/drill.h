/*
 * drill.h - rehearses six failures and operations on a simulated copy of a cluster.
 *
 * Each drill runs twice. A sample of the blocks (risk/sample.h) without clients gives the repair time, the space and
 * the losses. A cluster with a few small files and busy clients gives the outage, because a sample distorts latencies.
 */
#ifndef DFS_SIM_DRILL_DRILL_H
#define DFS_SIM_DRILL_DRILL_H

#include "sim/risk/sample.h"

#define SIM_DRILL_RESTART_DEFAULT_NS (10 * DFS_SECONDS)

enum sim_drill_kind {
    SIM_DRILL_DISK,
    SIM_DRILL_HOST,
    SIM_DRILL_ZONE,
    SIM_DRILL_LEADER,
    SIM_DRILL_DRAIN,
    SIM_DRILL_RESTART,
    SIM_DRILL_KINDS
};

/* Why a drill has failed. */
enum sim_drill_problem {
    SIM_PROBLEM_ONE_ZONE,
    SIM_PROBLEM_SPLIT_HOST, /* a machine has servers in several zones */
    SIM_PROBLEM_ONE_CONTROL_HOST,
    SIM_PROBLEM_CONTROL_HOSTS, /* the target has all metadata servers, or half of etcd */
    SIM_PROBLEM_ONE_REPLICA,
    SIM_PROBLEM_NEW_FILES,   /* get only one replica */
    SIM_PROBLEM_SHARED_DISK, /* as the next, for servers in one file system */
    SIM_PROBLEM_SHARED_HOST, /* the target has all of a block's several replicas */
    SIM_PROBLEM_FEW_SERVERS,
    SIM_PROBLEM_NO_SPACE,
    SIM_PROBLEM_NO_AUTH,
    SIM_PROBLEM_STALLED,     /* none of the above, but repair or service did not resume */
    SIM_PROBLEM_LONG_OUTAGE, /* service resumed, but later than max_outage_ns allows */
    SIM_PROBLEMS
};

struct sim_drill_options {
    uint64_t seed;
    uint64_t sample_blocks;                          /* 0: automatic */
    uint64_t restart_ns;                             /* how long a restarting server is down */
    uint64_t max_outage_ns;                          /* 0: no limit */
    uint32_t skipped;                                /* bits of enum sim_drill_kind */
    void (*progress)(const char *what, double done); /* `done` is from 0 to 1; also called in child processes */
};

/* What a drill acts on. */
struct sim_drill_target {
    struct sim_host_set servers;
    struct dfs_quoted name;
    const char *reason; /* why it is the worst; static */
    bool has_metadata;  /* all of it */
    bool has_etcd;      /* so many members that the rest has no majority */
    bool has_auth;      /* all auth servers */
};

/* The longest time that a client waited, or for which its requests kept failing. */
struct sim_drill_outage {
    double seconds;
    bool is_endless;
};

/* Plain data. Sizes and times are those of the real cluster. */
struct sim_drill_result {
    bool is_judged;  /* otherwise only `why` is valid */
    bool is_skipped; /* and so not judged */
    struct dfs_why why;
    struct sim_drill_target target;
    uint32_t problems; /* bits of enum sim_drill_problem; 0: passed */
    struct sim_drill_outage reads;
    struct sim_drill_outage writes;
    bool is_repaired;
    double repair_s;           /* from the start until every remaining block has all its replicas; 0: none lacked one */
    double missing_bytes;      /* of replicas that repair could not make */
    uint32_t most_missing;     /* the most replicas that one block still lacks */
    double lost_bytes;         /* of files */
    struct dfs_quoted fullest; /* the data server with the fullest disk afterward; "": none is left */
    double fullest_share;
};

/* The cluster before any drill. */
struct sim_drill_plan {
    const struct sim_scenario *real;
    struct sim_scenario sampled;
    struct sim_sample sample;
    struct sim_drill_options options;
    uint32_t replication; /* the highest of new or stored files; it may exceed the number of data servers */
};

const char *sim_drill_name(enum sim_drill_kind kind);  /* "disk" */
const char *sim_drill_title(enum sim_drill_kind kind); /* "lose a disk" */

/* A copy without workload, faults and expectations. Close it with sim_scenario_close. */
void sim_drill_scenario_copy(const struct sim_scenario *scenario, struct sim_scenario *ret_copy);

/* The scenario must outlive the plan. It gets a second client if it has only one, and its stored files keep at most one
 * replica for each data server. false: *ret_why says what to change. Close the plan in either case. */
bool sim_drill_plan_open(struct sim_drill_plan *plan, struct sim_scenario *scenario,
                         const struct sim_drill_options *options, struct dfs_why *ret_why);
void sim_drill_plan_close(struct sim_drill_plan *plan);

/* Runs one drill in a child process. If that aborts, the drill is not judged. */
void sim_drill_run(const struct sim_drill_plan *plan, enum sim_drill_kind kind, struct sim_drill_result *ret_result);

#endif
