/* checks_usage.c - the checks of backups, clients, quotas and snapshots. */
#include "core/meta/admin/checks_inside.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/sessions/session.h"
#include "core/meta/snapshots/take.h"
#include "core/meta/tree/usage.h"

/* A cluster has time for its first backup, and for the next ones. */
#define FIRST_BACKUP_MS (UINT64_C(24) * 3600 * 1000)
#define OLD_BACKUP_MS (7 * FIRST_BACKUP_MS)
/* A control host takes one every night. */
#define OLD_CLUSTER_BACKUP_MS (2 * FIRST_BACKUP_MS)

/* A write by an old client, or a lock request, counts as recent for this long. */
#define OLD_CLIENT_NS (600 * DFS_SECONDS)

void meta_check_backup(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const uint64_t wall_ms = meta->wall / DFS_MILLISECONDS;
    const uint64_t backup_ms = meta->records->backup.wall_ms;
    const uint64_t old_ms = dfs_id_is_zero(&meta->records->backup.host) ? OLD_BACKUP_MS : OLD_CLUSTER_BACKUP_MS;

    if (meta->ns->versions.count == 0)
        return;
    if (backup_ms == 0 && meta_served_ms(meta) >= FIRST_BACKUP_MS)
        meta_say(saying, META_CHECK_NO_BACKUP, NULL,
                 "the metadata has not been backed up since the cluster was created or restored: if the metadata disk "
                 "fails, all files stored since then will be lost");
    else if (meta_hosts_revokes(meta->hosts, &meta->records->backup.host))
        meta_say(saying, META_CHECK_BACKUP_HOST_GONE, NULL,
                 "the last backup was taken on a control host that has been removed, and may be lost with it");
    else if (backup_ms != 0 && wall_ms > backup_ms + old_ms)
        meta_say(saying, META_CHECK_OLD_BACKUP, NULL, "the last recorded metadata backup is %llu days old",
                 (unsigned long long)((wall_ms - backup_ms) / FIRST_BACKUP_MS));
}

/* Only while others rely on locks, so that an upgrade alone raises no alarm. */
void meta_check_clients(const struct meta_saying *saying)
{
    const struct meta_clients *clients = saying->meta->clients;

    if (clients->old_mount_at != 0 && saying->meta->now - clients->old_mount_at < OLD_CLIENT_NS &&
        clients->locked_at != 0 && saying->meta->now - clients->locked_at < OLD_CLIENT_NS)
        meta_say(saying, META_CHECK_OLD_CLIENT, NULL,
                 "mounts are using file locks, but account %s writes files with an older client that ignores locks",
                 clients->old_mount_user);
}

/* The text names a directory or an account, so it is only for administrators. */
void meta_check_quotas(const struct meta_saying *saying)
{
    const struct meta_quota_census census = meta_quota_census(saying->meta);

    if (census.nearly_full == 1)
        meta_say(saying, META_CHECK_QUOTA_NEARLY_FULL, NULL, "a quota is %u%% full: %s", census.percent,
                 census.fullest);
    else if (census.nearly_full > 1)
        meta_say(saying, META_CHECK_QUOTA_NEARLY_FULL, NULL,
                 "%u quotas are at least %d%% full (see dfs quota list): %s", census.nearly_full,
                 META_QUOTA_NEARLY_FULL_PERCENT, census.fullest);
}

void meta_check_snapshots(const struct meta_saying *saying)
{
    const struct meta_snapshots *snapshots = &saying->meta->ns->snapshots;
    const char *limit = meta_snapshots_full(saying->meta);
    const char *failure = NULL;
    uint32_t failed = 0;

    for (const struct meta_schedule *at = meta_schedules_after(snapshots, 0, ""); at != NULL;
         at = meta_schedules_after(snapshots, at->folder, at->name)) {
        failed += at->failure != NULL;
        failure = at->failure != NULL ? at->failure : failure;
    }
    if (failure != NULL)
        meta_say(saying, META_CHECK_SCHEDULE_FAILED, NULL,
                 "%u of %zu schedules made no snapshot (see dfs snapshot list): %s", failed, snapshots->schedules.count,
                 failure);
    if (limit != NULL)
        meta_say(saying, META_CHECK_SNAPSHOT_LIMIT, NULL, "%s", limit);
}
