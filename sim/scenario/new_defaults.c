#include "sim/scenario/new_defaults.h"

#include "core/base/assert.h"
#include "core/setup/setup.h"

enum dfs_meta_setting sim_new_default(size_t index)
{
    static const enum dfs_meta_setting settings[SIM_NEW_DEFAULTS_COUNT] = {
        DFS_META_SETTING_mount_mode, DFS_META_SETTING_ack, DFS_META_SETTING_risky_copies,
        DFS_META_SETTING_trash_when_full};

    DFS_ASSERT(index < SIM_NEW_DEFAULTS_COUNT);
    return settings[index];
}

const struct dfs_conf_key *sim_new_default_row(size_t index)
{
    return &dfs_settings_table.rows[dfs_setup_meta_position(sim_new_default(index))];
}

static bool is_in_file(const struct dfs_meta_config *config, enum dfs_meta_setting setting)
{
    return (config->in_file >> setting & 1) != 0;
}

void sim_previous_defaults(struct dfs_meta_config *config)
{
    if (!is_in_file(config, DFS_META_SETTING_mount_mode))
        config->mount_mode = DFS_MOUNT_PRIVATE;
    if (!is_in_file(config, DFS_META_SETTING_ack))
        config->ack = DFS_ACK_ALL;
    if (!is_in_file(config, DFS_META_SETTING_risky_copies))
        config->refuses_risks = false;
    if (!is_in_file(config, DFS_META_SETTING_trash_when_full))
        config->trash_yields = false;
}
