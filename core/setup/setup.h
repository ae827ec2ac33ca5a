/*
 * setup.h - fills the configurations of the machines from the settings that people write.
 *
 * Daemons and the simulator both use it, so the same settings give them the same machines. It fills only what settings
 * decide. The caller sets identities, addresses and secrets. The internal limits (core/base/bounds.h) get the values of
 * every daemon.
 */
#ifndef DFS_CORE_SETUP_SETUP_H
#define DFS_CORE_SETUP_SETUP_H

#include "core/auth/auth.h"
#include "core/client/client.h"
#include "core/conf/settings.h"
#include "core/data/data.h"
#include "core/meta/meta.h"

void dfs_setup_auth(const struct dfs_settings *settings, struct dfs_auth_config *config);
void dfs_setup_meta(const struct dfs_settings *settings, struct dfs_meta_config *config);
/* Part of dfs_setup_meta. `is_relaxed`: SET_SETTING accepts the lower minimums of scenarios. */
void dfs_setup_meta_ranges(struct dfs_meta_config *config, bool is_relaxed);
/* The position in dfs_settings_table of a setting that can be stored in the cluster. */
enum dfs_setting dfs_setup_meta_position(enum dfs_meta_setting setting);
void dfs_setup_data(const struct dfs_settings *settings, struct dfs_data_config *config);
void dfs_setup_client(const struct dfs_settings *settings, struct dfs_client_config *config);

#endif
