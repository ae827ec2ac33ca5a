#include "core/meta/failover/disk_speed.h"

#include "core/base/minmax.h"

#define PERIOD_NS (5 * DFS_SECONDS)
#define SLOW_PERIODS 4

/* An in-sync standby is replaced at this delay too. The gap to the lower limit keeps the verdict from flapping. */
#define SLOW_MS 250
#define STILL_SLOW_MS 125

#define MUCH_SLOWER_TIMES 8

/* A figure is forgotten after so long without a sync. */
#define STALE_NS (60 * DFS_SECONDS)

void meta_disk_speed_note(struct meta_disk_speed *speed, dfs_time_ns now, dfs_duration_ns took_ns)
{
    speed->total_ns += took_ns;
    speed->syncs++;
    speed->synced_at = now;
}

static void judge_period(struct meta_disk_speed *speed, bool is_in_checkpoint)
{
    const uint64_t mean_ms = speed->total_ns / speed->syncs / DFS_MILLISECONDS + 1;
    const uint64_t limit_ms = speed->figure.is_slow ? STILL_SLOW_MS : SLOW_MS;

    speed->figure.ms = (uint32_t)dfs_min(mean_ms, UINT32_MAX);
    if (mean_ms <= limit_ms) {
        speed->slow_periods = 0;
    } else if (!speed->has_counted_checkpoint && speed->slow_periods < SLOW_PERIODS) {
        speed->slow_periods++;
        speed->has_counted_checkpoint = is_in_checkpoint;
    }
    speed->figure.is_slow = speed->slow_periods == SLOW_PERIODS;
}

void meta_disk_speed_step(struct meta_disk_speed *speed, dfs_time_ns now, bool is_in_checkpoint)
{
    speed->has_counted_checkpoint &= is_in_checkpoint;
    if (now - speed->period_from < PERIOD_NS)
        return;
    if (speed->syncs > 0)
        judge_period(speed, is_in_checkpoint);
    else if (now - speed->synced_at >= STALE_NS)
        *speed = (struct meta_disk_speed){};
    speed->period_from = now;
    speed->total_ns = 0;
    speed->syncs = 0;
}

bool meta_disk_speed_is_idle(const struct meta_disk_speed *speed, dfs_time_ns now)
{
    return now - speed->synced_at >= PERIOD_NS;
}

bool meta_sync_is_suspect(struct meta_sync_time time)
{
    return time.ms > STILL_SLOW_MS;
}

bool meta_sync_is_much_slower(struct meta_sync_time time, struct meta_sync_time other)
{
    return time.is_slow && other.ms != 0 && other.ms <= time.ms / MUCH_SLOWER_TIMES && !meta_sync_is_suspect(other);
}
