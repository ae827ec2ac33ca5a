#include "sim/checkers/checkers.h"

#include <string.h>

const struct sim_checker *const sim_checkers[] = {
    &sim_checker_acked_data,
    &sim_checker_reads_never_go_back,
    &sim_checker_linearizable,
    &sim_checker_eviction_time,
    &sim_checker_no_false_eviction,
    &sim_checker_ring,
    &sim_checker_copies,
    &sim_checker_progress,
    &sim_checker_orphans,
    &sim_checker_accounting,
    &sim_checker_one_primary,
    &sim_checker_authority,
    &sim_checker_limits,
    &sim_checker_zones,
    &sim_checker_shards,
    &sim_checker_repair,
    &sim_checker_tree,
    &sim_checker_references,
    &sim_checker_snapshots,
    &sim_checker_close_to_open,
    &sim_checker_close_told,
    &sim_checker_append_once,
    &sim_checker_posix_names,
    &sim_checker_posix_data,
    &sim_checker_locks,
    &sim_checker_journal,
    &sim_checker_orders,
    &sim_checker_sealed,
    &sim_checker_tags,
    &sim_checker_versions,
    &sim_checker_exits,
    &sim_checker_standbys,
    &sim_checker_cluster_settings,
    &sim_checker_migration,
    &sim_checker_discovery,
    &sim_checker_mirror,
    &sim_checker_power_cut,
    &sim_checker_in_sync,
    &sim_checker_sessions,
    &sim_checker_successors,
    &sim_checker_status,
    &sim_checker_health,
    &sim_checker_service,
    &sim_checker_metrics,
    &sim_checker_accounts,
    &sim_checker_commands,
    &sim_checker_quotas,
    &sim_checker_trash,
    &sim_checker_lifecycle,
    &sim_checker_replies,
    &sim_checker_retries,
    &sim_checker_resources,
    &sim_checker_s3_object,
    &sim_checker_s3_list,
    &sim_checker_s3_uploads,
    &sim_checker_s3_expiry,
    &sim_checker_s3_versions,
    &sim_checker_sync_result,
    &sim_checker_sync_steps,
    &sim_checker_sync_bytes,
    NULL,
};

uint32_t sim_checker_data_index(const struct sim_run *run, const struct dfs_id *id)
{
    const struct sim_node *node = sim_cluster_data_by_id(run->cluster, id);

    return node == NULL ? UINT32_MAX : (uint32_t)(node - run->cluster->data);
}

enum dfs_role sim_checker_role(const struct sim_run *run, const struct sim_host *host)
{
    const uint32_t number = host == NULL ? UINT32_MAX : sim_run_host_number(run, host);

    if (number == UINT32_MAX)
        return DFS_ROLE_NONE;
    return ((const struct sim_node *)sim_host_user(host))->role;
}

bool sim_checker_replaces_journal(const struct sim_run *run, const struct sim_fault *fault, const struct sim_host *host)
{
    return (fault->kind == SIM_FAULT_JOURNAL && fault->journal >= SIM_JOURNAL_PUT_BACK) ||
           (fault->kind == SIM_FAULT_START_ON && sim_checker_role(run, host) == DFS_ROLE_META &&
            run->cluster->log == NULL);
}
