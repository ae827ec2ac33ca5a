/*
 * estimate.h - the expected number of data losses in a year.
 *
 * Losses are too rare to wait for, so failures are forced and weighted by their probability. A tree begins with one
 * failure in a healthy cluster. Further failures branch off at random moments of its repair, each in a forked process.
 * The last, fatal failure is not simulated: its probability follows from how long which units held last replicas.
 * Nor are unreadable sectors: their probability follows from how many replicas each failure leaves of each block.
 */
#ifndef DFS_SIM_RISK_ESTIMATE_H
#define DFS_SIM_RISK_ESTIMATE_H

#include "sim/risk/exposure.h"
#include "sim/risk/sample.h"

#define SIM_RISK_CAUSES_MAX 64
#define SIM_RISK_YEAR_S (365.25 * 24 * 3600)

struct sim_risk_options {
    double failures[SIM_UNIT_KINDS]; /* of each unit in a year */
    double replace_s;                /* from a failure until its disks are replaced */
    double replace_control_s;        /* the same for a control host */
    double sector_errors;            /* unreadable sectors per bit read */
    uint64_t sample_blocks;          /* 0: automatic */
    uint32_t trees;                  /* for each kind of unit; at least 2 */
    uint32_t jobs;
    uint64_t seed;
};

/* The losses that take this combination of failures, in any order. */
struct sim_risk_cause {
    uint8_t failures[SIM_UNIT_KINDS];
    double losses;
};

/* The ways to lose data. The first two lose blocks, and are simulated. */
enum sim_risk_part {
    SIM_RISK_FAILURES, /* failures destroy all replicas of a block */
    SIM_RISK_SECTORS,  /* a repair can read none of the replicas that failures have left */
    SIM_RISK_METADATA, /* failures destroy all metadata servers */
    SIM_RISK_PARTS
};

#define SIM_RISK_BLOCK_PARTS SIM_RISK_METADATA

struct sim_risk_causes {
    struct sim_risk_cause list[SIM_RISK_CAUSES_MAX];
    uint32_t count;
};

/* An expected number of losses in a year, and its 95% interval. */
struct sim_risk_losses {
    double mean;
    double least;
    double most;
};

/* Where the metadata servers run. */
struct sim_risk_control {
    struct {
        uint32_t zone;
        uint32_t servers;
    } hosts[DFS_METADATA_MAX];
    uint32_t hosts_count;
    uint32_t only_zone; /* of all data servers; SIM_ZONE_NONE: they have several */
};

struct sim_risk_estimate {
    struct dfs_quoted name; /* for the caller to set */
    struct sim_sample sample;
    uint32_t replication;
    uint32_t metadata_servers;
    struct sim_risk_control control;
    bool never_fails[SIM_UNIT_KINDS]; /* by assumption */
    uint32_t units[SIM_UNIT_KINDS];
    struct sim_risk_losses parts[SIM_RISK_PARTS];
    struct sim_risk_losses blocks; /* the sum without the metadata */
    struct sim_risk_losses total;
    double repair_s[SIM_UNIT_KINDS]; /* mean time from one failure until all replicas exist again; 0: not simulated */
    struct sim_risk_causes causes[SIM_RISK_BLOCK_PARTS]; /* losses in a year, the largest first */
};

/* The probability of at least one loss, for this expected number. */
double sim_risk_chance(double losses);

/* Changes the scenario into its sample. BAD_CONFIG: the scenario or the options do not allow an estimate. INTERNAL: a
 * simulation failed. *ret_why explains both. */
enum dfs_status sim_risk_estimate(struct sim_scenario *scenario, const struct sim_risk_options *options,
                                  struct sim_risk_estimate *ret_estimate, struct dfs_why *ret_why);

#endif
