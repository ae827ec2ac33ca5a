/*
 * features.h - which features of the cluster were in effect, and whether the faults met them.
 *
 * A run is vacuous if the scenario asks for a feature that was in effect during none of its faults. The result has a
 * line for each feature that was in effect. scenario_unused.c refuses what is known to be unused before the run.
 */
#ifndef DFS_SIM_NEMESIS_FEATURES_H
#define DFS_SIM_NEMESIS_FEATURES_H

#include "sim/replicas/copies.h"

#define SIM_CODING_NEEDS \
    "coding needs six data servers, at most two shards in a host or in one of several zones, and blocks of 400 KB " \
    "older than erasure_after"

void sim_features_listen(struct sim_run *run);

/* {"FEATURE": "SENTENCE"}, as it was before the audit. A new reference. */
json_t *sim_features_json(const struct sim_run *run);

/* The standbys of the in-sync set, as etcd has it. */
struct sim_in_sync {
    bool is_streamed;
    bool has[SIM_METADATA_MAX]; /* 0 is "meta" */
};
struct sim_in_sync sim_in_sync_now(struct sim_cluster *cluster);

/* The in-sync sets of a term, as in the result. A new reference. */
json_t *sim_in_sync_json(const struct sim_run *run, const struct sim_term *term);

/* Whether a reader needs the block's shards, because no running server has a replica. */
bool sim_block_is_coded(struct sim_run *run, const struct sim_block *block, const struct sim_block_copies *copies);

/* How the blocks of live files are stored. */
struct sim_classes {
    uint64_t blocks;
    uint64_t coded;
    uint64_t shards; /* of those, intact on active servers */
    uint64_t fast;   /* with a replica on a fast server */
};
struct sim_classes sim_classes_count(struct sim_run *run, const char *path); /* NULL: of all files */

/* The coded blocks when this fault began. Of a fault of data servers, those that had a shard there. */
uint64_t sim_features_coded_at(const struct sim_run *run, size_t fault);

#endif
