/*
 * recommended.h - the settings and features that this release recommends instead of its defaults.
 *
 * A released default never changes, because programs may rely on it. A better value is a row of this table:
 * `--recommended` stores it in a new cluster, and `dfs config recommend` offers it to an existing one. The tests and
 * the simulator use the same table, so they test a new row from the commit that adds it.
 */
#ifndef DFS_CORE_SETUP_RECOMMENDED_H
#define DFS_CORE_SETUP_RECOMMENDED_H

#include "core/conf/keytable.h"
#include "core/conf/settings.h"

struct dfs_recommendation {
    const char *name;    /* as in dfs config or dfs features */
    const char *value;   /* of a setting that can be stored in the cluster; NULL: this is a feature */
    uint32_t feature;    /* DFS_FEATURE_...; 0: this is a setting */
    const char *effect;  /* what users notice */
    const char *prepare; /* what an existing cluster must upgrade or remount */
    const char *risk;    /* the protection that it gives up, or what cannot be undone; NULL: --yes is not required */
    bool needs_feature;  /* a cluster that is created without features cannot store this setting */
};

extern const struct dfs_recommendation dfs_recommendations[];
extern const size_t dfs_recommendations_count;

/* Returns the row of dfs_settings_table and the recommended value. Asserts that this is a setting. */
const struct dfs_conf_key *dfs_recommended_setting(const struct dfs_recommendation *recommendation, int64_t *ret_value);

/* Gives each recommended setting its value, and leaves the others alone. */
void dfs_recommend_settings(struct dfs_settings *settings);

/* Whether a cluster with these features (DFS_FEATURE_...) and settings follows every row. */
bool dfs_is_recommended(uint32_t features, const struct dfs_settings *settings);

#endif
