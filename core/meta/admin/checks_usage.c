/* checks_usage.c - the checks of the trash, services, backups, quotas and snapshots. */
#include "core/meta/admin/checks_inside.h"
#include "core/meta/admin/services.h"
#include "core/meta/content/backup.h"
#include "core/meta/content/shortage.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/snapshots/take.h"
#include "core/meta/tree/usage.h"
#include "core/wire/service.h"

#include <stdio.h>

#define DAY_MS (UINT64_C(24) * 3600 * 1000)

/* A cluster has time for its first backup. */
#define FIRST_BACKUP_MS DAY_MS

/* A cluster that stays too small keeps raising TRASH_EXPIRED_EARLY; a single incident does for this long. */
#define YIELDED_MS (UINT64_C(3600) * 1000)

void meta_check_trash(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const struct dfs_w_trash_state trash = meta_trash_state(meta);

    if (trash.reach_ms != 0 && meta_served_ms(meta) < meta->records->backup.yielded_ms + YIELDED_MS)
        meta_say(saying, META_CHECK_TRASH_EXPIRED_EARLY, NULL,
                 "within the last hour, deleted or replaced files left the trash early, because the disks or an "
                 "account's quota ran short of space");
    if (trash.backup_is_incomplete != 0)
        meta_say(saying, META_CHECK_BACKUP_INCOMPLETE, NULL,
                 "a backup holds no file contents, and the last one lists files that have since left the trash; "
                 "they could not be read after a restore");
}

/* One line for each kind, so that no account can fill the list of checks. */
static void check_services_of(const struct meta_saying *saying, enum dfs_service_kind kind, enum meta_check_name check)
{
    const struct dfs_w_service_report *first = NULL;
    const struct meta_service *at;
    uint32_t count = 0;
    char more[32] = "";

    for (uint64_t key = 0; (at = meta_services_after(saying->meta->services, key)) != NULL; key = at->key) {
        const struct dfs_w_service_report *report = &at->entry.report;
        const bool fails = check == META_CHECK_SERVICE_FAILED
                               ? meta_service_fails(saying->meta, &at->entry)
                               : report->restart_error.count > 0 && report->state == DFS_SERVICE_OK;

        if (report->kind == kind && fails && count++ == 0)
            first = report;
    }
    if (first == NULL)
        return;
    const struct dfs_text why = check == META_CHECK_SERVICE_FAILED ? first->error : first->restart_error;
    const char *verb = check != META_CHECK_SERVICE_FAILED    ? "could not restart"
                       : first->state == DFS_SERVICE_STOPPED ? "is stopped, and no other gateway of its account runs"
                       : first->state != DFS_SERVICE_OVERDUE ? "has failed"
                       : kind == DFS_SERVICE_GATEWAY         ? "is not responding"
                                                             : "is overdue";
    char words[DFS_WORDS_BYTES_MAX];

    if (count > 1)
        (void)snprintf(more, sizeof more, " (and %u more)", count - 1);
    (void)snprintf(words, sizeof words, "%s%s %s%s%s", first->name.at, more, verb, why.count > 0 ? ": " : "", why.at);
    /* The name of a mirror contains a path, which is not public. */
    const struct meta_saying about =
        meta_saying_about(saying, kind == DFS_SERVICE_MIRROR ? dfs_service_kind_name(kind) : first->name.at);

    meta_say(&about, check, NULL, "%.*s", (int)dfs_printable_bytes(dfs_text_of(words)), words);
}

void meta_check_services(const struct meta_saying *saying)
{
    for (enum dfs_service_kind kind = 0; kind < DFS_SERVICE_KINDS; kind++)
        check_services_of(saying, kind, META_CHECK_SERVICE_FAILED);
    check_services_of(saying, DFS_SERVICE_GATEWAY, META_CHECK_CANNOT_RESTART);
}

void meta_check_backup(const struct meta_saying *saying)
{
    const struct dfs_meta *meta = saying->meta;
    const struct meta_r_backup *newest = &meta->records->backup;
    const uint64_t safe_ms = meta_backup_safe_ms(meta);
    const bool is_expected = meta_served_ms(meta) >= FIRST_BACKUP_MS;

    if (meta->ns->versions.count == 0)
        return;
    if (is_expected && !meta_backup_is_scheduled(meta))
        meta_say(saying, META_CHECK_NO_BACKUP, NULL,
                 "the cluster has no backup key, so it takes no nightly backups: if the control hosts' system disks "
                 "fail, all files stored since the last backup will be lost");
    else if (is_expected && safe_ms == 0)
        meta_say(saying, META_CHECK_NO_BACKUP, NULL,
                 "no backup is stored outside the system disks: if those of the control hosts fail, all files will be "
                 "lost");
    if (newest->place != DFS_BACKUP_ON_DATA_DISKS && meta_hosts_revokes(meta->hosts, &newest->host))
        meta_say(saying, META_CHECK_BACKUP_HOST_GONE, NULL,
                 "the last backup was taken on a control host that has been removed, and may be lost with it");
    else if (meta_backup_is_old(meta))
        meta_say(saying, META_CHECK_OLD_BACKUP, NULL, "the last backup outside the system disks is %llu days old",
                 (unsigned long long)((meta->wall / DFS_MILLISECONDS - safe_ms) / DAY_MS));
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
