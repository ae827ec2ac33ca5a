/*
 * schedules.c - takes a protected snapshot whenever the wall clock enters another period of a schedule.
 *
 * The period is journaled with the snapshot, so a failover neither repeats nor skips it. Snapshots expire by service
 * time, so a wrong clock can only misname them.
 */
#include "core/base/minmax.h"
#include "core/meta/failover/writable.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/space.h"
#include "core/meta/server/task.h"
#include "core/meta/snapshots/take.h"
#include "core/meta/tree/read.h"
#include "core/wire/snapshot.h"

#include <stdio.h>

#define DAY_S 86400u

static bool is_leap(uint32_t year)
{
    return year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
}

static uint32_t days_of(uint32_t year, uint32_t month)
{
    static const uint8_t days[] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};

    return days[month] + (month == 1 && is_leap(year) ? 1u : 0);
}

/* "hourly-20261228T040000Z". A wall time ends in the year 2554. */
static struct dfs_text name_now(const struct dfs_meta *meta, const struct meta_schedule *schedule,
                                char ret_name[2 * DFS_SNAPSHOT_NAME_BYTES_MAX])
{
    const uint32_t second = (uint32_t)(meta->wall / DFS_SECONDS % DAY_S);
    uint32_t day = (uint32_t)(meta->wall / DFS_SECONDS / DAY_S);
    uint32_t year = 1970;
    uint32_t month = 0;

    while (day >= days_of(year, month)) {
        day -= days_of(year, month);
        year += month == 11;
        month = (month + 1) % 12;
    }
    (void)snprintf(ret_name, 2 * (size_t)DFS_SNAPSHOT_NAME_BYTES_MAX, "%s-%04u%02u%02uT%02u%02u%02uZ", schedule->name,
                   year, month + 1, day + 1, second / 3600, second / 60 % 60, second % 60);
    return dfs_text_of(ret_name);
}

/* Somebody who has taken the name in advance must not keep the schedule from running. */
static void take(struct dfs_meta *meta, struct meta_schedule *schedule, const struct meta_folder *folder,
                 uint64_t period, bool has_given_up)
{
    const struct meta_snapshots *snapshots = &meta->ns->snapshots;
    char dated[2 * DFS_SNAPSHOT_NAME_BYTES_MAX];
    char numbered[DFS_SNAPSHOT_NAME_BYTES_MAX + 1];
    const struct dfs_text name = name_now(meta, schedule, dated);
    struct meta_snapshot_order order = {.folder = folder,
                                        .name = name,
                                        .account = schedule->account->name,
                                        .keep_ms = schedule->keep_ms,
                                        .is_protected = true,
                                        .is_privileged = true,
                                        .has_waited = schedule->waits_since != 0,
                                        .has_given_up = has_given_up};
    struct meta_r_schedule record = meta_schedule_record(schedule);

    for (uint64_t suffix = meta->ns->sequence + 1;
         meta_snapshots_named(snapshots, folder->number, order.name.at, order.name.count) != NULL; suffix++)
        order.name = dfs_snapshot_name_with_tick(name, suffix, numbered);
    schedule->period = record.period = period;
    schedule->failure = meta_snapshot_limit(meta, &order);
    if (schedule->failure != NULL)
        return;
    (void)meta_snapshot_take(meta, &order);
    meta_append(meta, META_RECORD_SCHEDULE, &record);
}

/* Returns when to try again (mono); 0: it has run. */
static dfs_time_ns run(struct dfs_meta *meta, struct meta_schedule *schedule, uint64_t period)
{
    const struct meta_folder *folder = meta_folders_find(&meta->ns->folders, schedule->folder);
    char buffer[DFS_PATH_BYTES_MAX];

    if (folder == NULL) {
        schedule->period = period;
        schedule->failure = "its directory is missing from the journal";
        return 0;
    }
    const dfs_time_ns until = meta_snapshot_recall(
        meta, folder->path == 0 ? dfs_text_of("")
                                : meta_path_text_in(meta, meta_path_at(&meta->ns->paths, folder->path), buffer));

    if (until != 0 && schedule->waits_since == 0) {
        schedule->waits_since = meta->now;
        meta_snapshot_postpone(meta);
    }
    if (until != 0 && meta->now - schedule->waits_since < META_SNAPSHOT_PATIENCE_NS)
        return until;
    take(meta, schedule, folder, period, until != 0);
    schedule->waits_since = 0;
    return 0;
}

/* Runs those that are due, and notes for how long none will be. */
static dfs_time_ns run_all(struct dfs_meta *meta, uint64_t wall_ms)
{
    struct meta_snapshots *snapshots = &meta->ns->snapshots;
    struct meta_taking *taking = meta->taking;
    dfs_time_ns next = DFS_NEVER;
    uint32_t runs = 0;

    taking->quiet_from_ms = 0;
    taking->quiet_until_ms = UINT64_MAX;
    for (struct meta_schedule *at = meta_schedules_after(snapshots, 0, ""); at != NULL;
         at = meta_schedules_after(snapshots, at->folder, at->name)) {
        const uint64_t period = wall_ms / at->every_ms;
        dfs_time_ns again = 0;

        if (period != at->period) {
            again = runs < meta->config.bounds.uploads_ended ? run(meta, at, period) : meta->now;
            runs += again == 0;
        }
        next = again != 0 ? dfs_time_min(next, again) : next;
        taking->quiet_from_ms = dfs_max(taking->quiet_from_ms, period * at->every_ms);
        taking->quiet_until_ms = dfs_min(taking->quiet_until_ms, again != 0 ? 0 : (period + 1) * at->every_ms);
    }
    taking->schedule_changes = snapshots->schedule_changes;
    return next;
}

static dfs_time_ns schedules_step(struct dfs_meta *meta)
{
    const struct meta_taking *taking = meta->taking;
    const uint64_t wall_ms = meta->wall / DFS_MILLISECONDS;

    if (meta->ns->snapshots.schedules.count == 0 || meta_no_changes_now(meta) != NULL ||
        meta_journal_is_busy(meta->journal))
        return DFS_NEVER; /* the event that ends this wakes the server */
    if (taking->schedule_changes != meta->ns->snapshots.schedule_changes || wall_ms < taking->quiet_from_ms ||
        wall_ms >= taking->quiet_until_ms) {
        const dfs_time_ns next = run_all(meta, wall_ms);

        if (next != DFS_NEVER)
            return next;
    }
    return dfs_time_add(meta->now, (taking->quiet_until_ms - wall_ms) * DFS_MILLISECONDS);
}

const struct meta_task meta_schedules_task = {.step = schedules_step};
