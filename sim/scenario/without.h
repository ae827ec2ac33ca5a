/* without.h - the key "without": the names of the checkers. */
#ifndef DFS_SIM_SCENARIO_WITHOUT_H
#define DFS_SIM_SCENARIO_WITHOUT_H

/* The checkers that a scenario can turn off: all of sim/checkers/table.c. X(name) */
#define SIM_CHECKER_MAP(X) \
    X(acked_data) \
    X(reads_never_go_back) \
    X(linearizable) \
    X(eviction_time) \
    X(no_false_eviction) \
    X(ring) \
    X(copies) \
    X(progress) \
    X(orphans) \
    X(accounting) \
    X(one_primary) \
    X(authority) \
    X(limits) \
    X(zones) \
    X(shards) \
    X(repair) \
    X(tree) \
    X(references) \
    X(snapshots) \
    X(close_to_open) \
    X(close_told) \
    X(append_once) \
    X(posix_names) \
    X(posix_data) \
    X(locks) \
    X(journal) \
    X(orders) \
    X(sealed) \
    X(tags) \
    X(versions) \
    X(exits) \
    X(standbys) \
    X(power_cut) \
    X(in_sync) \
    X(cluster_settings) \
    X(migration) \
    X(discovery) \
    X(sessions) \
    X(successors) \
    X(mirror) \
    X(status) \
    X(health) \
    X(service) \
    X(metrics) \
    X(accounts) \
    X(commands) \
    X(replies) \
    X(retries) \
    X(resources) \
    X(quotas) \
    X(trash) \
    X(lifecycle) \
    X(s3_object) \
    X(s3_list) \
    X(s3_uploads) \
    X(s3_expiry) \
    X(s3_versions) \
    X(sync_result) \
    X(sync_steps) \
    X(sync_bytes)

/* Why each checker is off; "": it is on. */
#define SIM_WITHOUT_BYTES 256
struct sim_without {
#define X(checker) char checker[SIM_WITHOUT_BYTES];
    SIM_CHECKER_MAP(X)
#undef X
};

#endif
