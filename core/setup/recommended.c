#include "core/setup/recommended.h"

#include "core/base/assert.h"
#include "core/wire/schema/parts.h"

/* Each text is printed as one line, after a label. */
const struct dfs_recommendation dfs_recommendations[] = {
    {
        .name = "mount_mode",
        .value = "posix",
        .effect = "hosts share files as on NFS; readers can see partial files, and calls block during an outage",
        .prepare = "upgrade metadata servers and mounts to 0.4 or later; running mounts change when remounted",
        .risk = "files no longer appear whole or not at all, and metadata servers cannot return to 0.3",
    },
    {
        .name = "acls",
        .feature = DFS_FEATURE_ACLS,
        .effect = "POSIX ACLs can be stored, and every mount of 0.4 or later enforces them",
        .prepare = "upgrade metadata servers and mounts to 0.4 or later, and remount with --acl",
        .risk = "cannot be undone, and a mount without ACL support grants access that an ACL denies",
    },
    {
        .name = "format7",
        .feature = DFS_FEATURE_FORMAT_7,
        .effect = "the trash keeps directories and hard links, and snapshots do not expire while they are copied",
        .prepare = "upgrade metadata servers to 0.5 or later",
        .risk = "cannot be undone, and metadata servers cannot return to 0.4",
    },
    {
        .name = "ack",
        .value = "available",
        .effect = "writes continue on a majority of the replicas while a host is down, and repair completes them",
        .prepare = "enable format7",
        .risk = "until that host returns, a cluster without a spare data server has two replicas of new blocks",
        .needs_feature = true,
    },
    {
        .name = "trash_when_full",
        .value = "expire",
        .effect = "the trash makes room when disks or an account's quota fill up, and thins out overwritten versions",
        .prepare = "enable format7",
        .risk = "deleted files, and files of the last backup, can expire before trash_keep has passed",
        .needs_feature = true,
    },
    {
        .name = "packs",
        .feature = DFS_FEATURE_PACKS,
        .effect = "small files take less time, space and inodes on data servers, and are repaired faster",
        .prepare = "upgrade metadata servers to 0.5 or later; data servers begin when they are upgraded",
        .risk = "cannot be undone; a data server returns to 0.4 only after dfs-data --unpack",
    },
    {
        .name = "format8",
        .feature = DFS_FEATURE_FORMAT_8,
        .effect = "the cluster can store the settings of 0.6",
        .prepare = "upgrade metadata servers to 0.6 or later",
        .risk = "cannot be undone, and metadata servers cannot return to 0.5",
    },
    {
        .name = "risky_copies",
        .value = "refuse",
        .effect = "a tree copy that looks like a mistake, such as --delete with an empty source, changes nothing",
        .prepare = "enable format8; clients before 0.6 ignore it",
        .risk = "scripts that intend such copies fail until they use --force",
        .needs_feature = true,
    },
    {
        .name = "stream",
        .feature = DFS_FEATURE_STREAM,
        .effect = "with three or more metadata servers, the journal bypasses etcd, which makes small files faster",
        .prepare = "upgrade metadata servers to 0.6 or later",
        .risk = "cannot be undone, and only the standbys that are in sync can take over",
    },
};

const size_t dfs_recommendations_count = sizeof dfs_recommendations / sizeof dfs_recommendations[0];

const struct dfs_conf_key *dfs_recommended_setting(const struct dfs_recommendation *recommendation, int64_t *ret_value)
{
    const struct dfs_conf_key *row = dfs_keytable_find(&dfs_settings_table, recommendation->name);
    struct dfs_settings settings;

    DFS_ASSERT(row != NULL && recommendation->value != NULL);
    const enum dfs_status status = dfs_key_set_text(row, &settings, recommendation->value, false, NULL);

    DFS_ASSERT(status == DFS_OK);
    *ret_value = dfs_key_get(row, &settings);
    return row;
}

void dfs_recommend_settings(struct dfs_settings *settings)
{
    for (size_t i = 0; i < dfs_recommendations_count; i++) {
        int64_t value;

        if (dfs_recommendations[i].feature != 0)
            continue;
        const struct dfs_conf_key *row = dfs_recommended_setting(&dfs_recommendations[i], &value);

        dfs_key_put(row, settings, value);
    }
}

bool dfs_is_recommended(uint32_t features, const struct dfs_settings *settings)
{
    struct dfs_settings wanted = *settings;

    dfs_recommend_settings(&wanted);
    for (size_t i = 0; i < dfs_recommendations_count; i++) {
        const uint32_t feature = dfs_recommendations[i].feature;
        const struct dfs_conf_key *row = dfs_keytable_find(&dfs_settings_table, dfs_recommendations[i].name);

        if (feature != 0 ? (features & feature) == 0 : dfs_key_get(row, settings) != dfs_key_get(row, &wanted))
            return false;
    }
    return true;
}
