/*
 * checkers.h - the checkers, one file for each subject. Each listens to every run (run.h), knows nothing of workload
 * and faults, and takes constant time for an event. The head of its file says what it checks; README.md lists them.
 */
#ifndef DFS_SIM_CHECKERS_CHECKERS_H
#define DFS_SIM_CHECKERS_CHECKERS_H

#include "sim/world/state.h"

struct sim_checker {
    const char *name;   /* as in results */
    size_t state_bytes; /* zeroed before init */
    struct sim_hooks hooks;
};

/* All checkers, in sim/checkers/table.c; the end is NULL. */
extern const struct sim_checker *const sim_checkers[];

extern const struct sim_checker sim_checker_acked_data;
extern const struct sim_checker sim_checker_reads_never_go_back;
extern const struct sim_checker sim_checker_linearizable;
extern const struct sim_checker sim_checker_eviction_time;
extern const struct sim_checker sim_checker_no_false_eviction;
extern const struct sim_checker sim_checker_ring;
extern const struct sim_checker sim_checker_copies;
extern const struct sim_checker sim_checker_progress;
extern const struct sim_checker sim_checker_orphans;
extern const struct sim_checker sim_checker_accounting;
extern const struct sim_checker sim_checker_one_primary;
extern const struct sim_checker sim_checker_authority;
extern const struct sim_checker sim_checker_limits;
extern const struct sim_checker sim_checker_zones;
extern const struct sim_checker sim_checker_shards;
extern const struct sim_checker sim_checker_repair;
extern const struct sim_checker sim_checker_tree;
extern const struct sim_checker sim_checker_references;
extern const struct sim_checker sim_checker_snapshots;
extern const struct sim_checker sim_checker_close_to_open;
extern const struct sim_checker sim_checker_close_told;
extern const struct sim_checker sim_checker_append_once;
extern const struct sim_checker sim_checker_posix_names;
extern const struct sim_checker sim_checker_posix_data;
extern const struct sim_checker sim_checker_locks;
extern const struct sim_checker sim_checker_journal;
extern const struct sim_checker sim_checker_orders;
extern const struct sim_checker sim_checker_sealed;
extern const struct sim_checker sim_checker_tags;
extern const struct sim_checker sim_checker_versions;
extern const struct sim_checker sim_checker_exits;
extern const struct sim_checker sim_checker_standbys;
extern const struct sim_checker sim_checker_cluster_settings;
extern const struct sim_checker sim_checker_migration;
extern const struct sim_checker sim_checker_discovery;
extern const struct sim_checker sim_checker_mirror;
extern const struct sim_checker sim_checker_power_cut;
extern const struct sim_checker sim_checker_in_sync;
extern const struct sim_checker sim_checker_sessions;
extern const struct sim_checker sim_checker_successors;
extern const struct sim_checker sim_checker_status;
extern const struct sim_checker sim_checker_health;
extern const struct sim_checker sim_checker_service;
extern const struct sim_checker sim_checker_metrics;
extern const struct sim_checker sim_checker_accounts;
extern const struct sim_checker sim_checker_commands;
extern const struct sim_checker sim_checker_quotas;
extern const struct sim_checker sim_checker_trash;
extern const struct sim_checker sim_checker_lifecycle;
extern const struct sim_checker sim_checker_replies;
extern const struct sim_checker sim_checker_retries;
extern const struct sim_checker sim_checker_resources;
extern const struct sim_checker sim_checker_s3_object;
extern const struct sim_checker sim_checker_s3_list;
extern const struct sim_checker sim_checker_s3_uploads;
extern const struct sim_checker sim_checker_s3_expiry;
extern const struct sim_checker sim_checker_s3_versions;
extern const struct sim_checker sim_checker_sync_result;
extern const struct sim_checker sim_checker_sync_steps;
extern const struct sim_checker sim_checker_sync_bytes;

/* Finds the data server by the id that a message or a trace names. UINT32_MAX: the cluster has none with this id. */
uint32_t sim_checker_data_index(const struct sim_run *run, const struct dfs_id *id);

/* Returns the role of a host. NONE: it is the second host of an identity. */
enum dfs_role sim_checker_role(const struct sim_run *run, const struct sim_host *host);

/* Whether the fault replaces the journal with an older or foreign one. */
bool sim_checker_replaces_journal(const struct sim_run *run, const struct sim_fault *fault,
                                  const struct sim_host *host);

/* Whether a deposed leader sends this JOINED, for an incarnation that precedes the `newest` one, from its successor. */
static inline bool sim_checker_is_late_joined(const struct sim_run *run, const struct sim_seen *seen, uint64_t newest)
{
    const struct dfs_m_joined *joined = seen->body;

    return SIM_MARK(run, LATE_JOINED,
                    joined->incarnation < newest && seen->message->from != sim_cluster_meta_host(run->cluster));
}

#endif
