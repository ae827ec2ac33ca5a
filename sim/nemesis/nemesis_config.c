/* Applies "config" of a fault. A machine copies its configuration when it starts, so a running one is unaffected. */
#include "sim/nemesis/nemesis_internal.h"

#include "core/base/mem.h"
#include "sim/scenario/new_defaults.h"
#include "sim/scenario/scale.h"

/* Returns the contents of the host's configuration file, before scaling. */
static struct dfs_settings *settings_of(struct sim_nemesis *nemesis, uint32_t number)
{
    if (nemesis->settings == NULL) {
        nemesis->settings = dfs_alloc_zero_array(nemesis->hosts_count, sizeof *nemesis->settings);
        for (uint32_t i = 0; i < nemesis->hosts_count; i++)
            nemesis->settings[i] = nemesis->run->scenario->cluster.settings;
    }
    return &nemesis->settings[number];
}

void sim_injection_configure(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    struct sim_nemesis *nemesis = injection->plan->nemesis;
    const struct sim_changes *changes = &injection->fault->changes;
    struct dfs_settings *file = settings_of(nemesis, number);
    struct sim_node *node = sim_host_user(host);

    for (uint32_t i = 0; i < changes->count; i++) {
        const struct dfs_conf_key *row = &dfs_settings_table.rows[changes->at[i].setting];

        dfs_key_put(row, file, changes->at[i].value);
        for (size_t k = 0; k < SIM_NEW_DEFAULTS_COUNT && node->role == DFS_ROLE_META; k++) {
            if (row == sim_new_default_row(k))
                node->config.meta.in_file |= sim_new_default_bit(k);
        }
    }
    struct dfs_settings scaled = *file;

    sim_settings_scale(&scaled, nemesis->run->scenario->cluster.scale);
    sim_cluster_setup(node, &scaled);
}
