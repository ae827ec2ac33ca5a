#include "sim/world/settings.h"

#include "core/base/mem.h"

static void add(struct sim_cluster *cluster, enum dfs_setting setting, bool is_set, int64_t value)
{
    cluster->values = dfs_realloc_array(cluster->values, cluster->values_count + 1, sizeof *cluster->values);
    cluster->values[cluster->values_count++] = (struct sim_setting_value){setting, is_set, value, DFS_NEVER};
}

void sim_setting_requested(struct sim_cluster *cluster, enum dfs_setting setting, bool is_set, int64_t value)
{
    size_t first = 0;

    while (first < cluster->values_count && cluster->values[first].setting != setting)
        first++;
    if (first == cluster->values_count)
        add(cluster, setting, false, dfs_key_get(&dfs_settings_table.rows[setting], &cluster->options.settings));
    add(cluster, setting, is_set, is_set ? value : cluster->values[first].value);
}

void sim_setting_answered(struct sim_cluster *cluster, enum dfs_status status)
{
    const struct sim_setting_value *last = &cluster->values[cluster->values_count - 1];

    cluster->values_count -= status == DFS_REFUSED;
    if (status != DFS_OK)
        return;
    for (struct sim_setting_value *value = cluster->values; value < last; value++) {
        if (value->setting == last->setting)
            value->until = dfs_time_min(value->until, sim_world_now(cluster->world));
    }
    dfs_key_put(&dfs_settings_table.rows[last->setting], &cluster->options.settings, last->value);
}

void sim_settings_restored(struct sim_cluster *cluster, dfs_time_ns taken_at)
{
    for (size_t i = 0; i < cluster->values_count; i++) {
        if (cluster->values[i].until >= taken_at)
            cluster->values[i].until = DFS_NEVER;
    }
}

struct sim_range sim_setting_range(const struct sim_cluster *cluster, enum dfs_setting setting, dfs_time_ns since)
{
    const uint64_t acknowledged = (uint64_t)dfs_key_get(&dfs_settings_table.rows[setting], &cluster->options.settings);
    struct sim_range range = {.min = acknowledged, .max = acknowledged};

    for (size_t i = 0; i < cluster->values_count; i++) {
        const uint64_t value = (uint64_t)cluster->values[i].value;

        if (cluster->values[i].setting != setting || cluster->values[i].until < since)
            continue;
        range.min = value < range.min ? value : range.min;
        range.max = value > range.max ? value : range.max;
    }
    return range;
}
