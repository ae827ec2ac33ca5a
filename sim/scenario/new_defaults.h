/*
 * new_defaults.h - the settings whose defaults differ from those of the previous release.
 *
 * The simulator keeps its own list, because it checks the product's migration against it.
 */
#ifndef DFS_SIM_SCENARIO_NEW_DEFAULTS_H
#define DFS_SIM_SCENARIO_NEW_DEFAULTS_H

#include "core/conf/keytable.h"
#include "core/meta/meta.h"

#define SIM_NEW_DEFAULTS_COUNT 4

enum dfs_meta_setting sim_new_default(size_t index);

/* Its row of dfs_settings_table. */
const struct dfs_conf_key *sim_new_default_row(size_t index);

/* Its bit in dfs_meta_config.in_file. */
static inline uint64_t sim_new_default_bit(size_t index)
{
    return UINT64_C(1) << sim_new_default(index);
}

/* Gives those that the configuration file does not name the defaults of the previous release. */
void sim_previous_defaults(struct dfs_meta_config *config);

#endif
