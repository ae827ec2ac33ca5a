#include "core/setup/recommended.h"

#include "core/base/assert.h"

#include <string.h>

const struct dfs_recommendation dfs_recommendations[] = {
    {"mount_mode", "posix", "hosts share files as on NFS, so that no close erases another host's writes"},
    {"ack", "available",
     "writes continue on a majority of the replicas while a host is down, and repair completes them"},
    {"trash_when_full", "expire",
     "the trash makes room when disks or an account's quota fill up, and thins out overwritten versions"},
    {"risky_copies", "refuse",
     "a tree copy that looks like a mistake, such as --delete with an empty source, changes nothing"},
};

const size_t dfs_recommendations_count = sizeof dfs_recommendations / sizeof dfs_recommendations[0];

const struct dfs_conf_key *dfs_recommended_setting(const struct dfs_recommendation *recommendation, int64_t *ret_value)
{
    const struct dfs_conf_key *row = dfs_keytable_find(&dfs_settings_table, recommendation->name);
    struct dfs_settings settings;

    DFS_ASSERT(row != NULL && strcmp(row->default_text, recommendation->value) == 0);
    const enum dfs_status status = dfs_key_set_text(row, &settings, recommendation->value, false, NULL);

    DFS_ASSERT(status == DFS_OK);
    *ret_value = dfs_key_get(row, &settings);
    return row;
}
