/*
 * settings.h - which values of the cluster-wide settings may be in effect, judging by the operator's requests.
 *
 * A value is possible from its request until a later one is acknowledged. cluster->options.settings has the
 * acknowledged ones.
 */
#ifndef DFS_SIM_WORLD_SETTINGS_H
#define DFS_SIM_WORLD_SETTINGS_H

#include "sim/world/cluster.h"

struct sim_setting_value {
    enum dfs_setting setting;
    bool is_set; /* otherwise `value` is that of the scenario's "config" */
    int64_t value;
    dfs_time_ns until; /* in the world's time; DFS_NEVER: it is still possible */
};

/* One request is under way at a time. Its status is OK, REFUSED, or another one if the outcome is unknown. */
void sim_setting_requested(struct sim_cluster *cluster, enum dfs_setting setting, bool is_set, int64_t value);
void sim_setting_answered(struct sim_cluster *cluster, enum dfs_status status);
/* A backup from `taken_at` was restored, so the values that were replaced since may apply again. */
void sim_settings_restored(struct sim_cluster *cluster, dfs_time_ns taken_at);

/* Of the values that were possible at any time from `since` on. DFS_NEVER: of those that are possible now. */
struct sim_range sim_setting_range(const struct sim_cluster *cluster, enum dfs_setting setting, dfs_time_ns since);

#endif
