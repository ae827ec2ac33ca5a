#include "core/data/store/speed.h"

#include "core/base/minmax.h"

#define PERIOD_NS (5 * DFS_SECONDS)

/* Well below what makes a disk slow, so that the metadata server can compare it with others that are nearly so. */
#define REPORTED_FROM_MS 64

#define SLOW_NS (500 * DFS_MILLISECONDS)
#define HUNG_NS (10 * DFS_SECONDS)

void data_speed_note(struct data_speed *speed, const struct dfs_disk_done *done, dfs_duration_ns took_ns)
{
    if (done->status != DFS_OK)
        return;
    if (done->verb == DFS_DISK_READ || done->verb == DFS_DISK_WRITE)
        speed->had_slow_operation |= took_ns >= SLOW_NS;
    if (done->verb == DFS_DISK_SYNC && (speed->fastest_ns[0] == 0 || took_ns < speed->fastest_ns[0]))
        speed->fastest_ns[0] = dfs_max(took_ns, 1);
}

void data_speed_step(struct data_speed *speed, struct data_probe *probe)
{
    const struct data_server *server = probe->server;

    /* The end of a hang proves nothing; only a faster sync does. */
    if (data_io_hang(server) >= HUNG_NS)
        speed->sync_ns = speed->fastest_ns[1] = dfs_max(speed->sync_ns, data_io_hang(server));
    if (server->now_fair - speed->period_from < PERIOD_NS)
        return;
    const bool had_sync = speed->fastest_ns[0] != 0;

    if (had_sync) {
        speed->sync_ns = dfs_min(speed->fastest_ns[0], speed->fastest_ns[1]);
        speed->fastest_ns[1] = speed->fastest_ns[0];
    }
    if ((speed->fastest_ns[1] >= DFS_STILL_SLOW_NS || (speed->had_slow_operation && !had_sync)) &&
        probe->marker->found && !probe->marker->loading && !server->leaving)
        data_probe_run(probe);
    speed->period_from = server->now_fair;
    speed->fastest_ns[0] = 0;
    speed->had_slow_operation = false;
}

uint32_t data_speed_ms(const struct data_speed *speed)
{
    const uint64_t ms = speed->sync_ns / DFS_MILLISECONDS;

    return ms < REPORTED_FROM_MS ? 0 : UINT32_C(1) << (63 - __builtin_clzll(dfs_min(ms, UINT32_MAX)));
}
