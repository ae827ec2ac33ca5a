/*
 * recommended.h - the settings whose defaults protect data, and which have a less safe value too.
 *
 * `--recommended` stores their defaults in a new cluster, so that a configuration file cannot change them.
 * `dfs config recommend` lists those that have another value.
 */
#ifndef DFS_CORE_SETUP_RECOMMENDED_H
#define DFS_CORE_SETUP_RECOMMENDED_H

#include "core/conf/keytable.h"
#include "core/conf/settings.h"

struct dfs_recommendation {
    const char *name;   /* as in dfs config */
    const char *value;  /* its default */
    const char *effect; /* of that value, as one line */
};

extern const struct dfs_recommendation dfs_recommendations[];
extern const size_t dfs_recommendations_count;

/* Returns the row of dfs_settings_table and the recommended value. */
const struct dfs_conf_key *dfs_recommended_setting(const struct dfs_recommendation *recommendation, int64_t *ret_value);

#endif
