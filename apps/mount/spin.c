#include "apps/mount/spin.h"

#include <sched.h>

#define SPIN_NS (250 * DFS_MICROSECONDS)

/* A thread that has yielded waits for the other one's whole time slice, whereas a sleeping one would preempt it. The
 * pause after such a wait keeps that loss to a few percent. */
#define CONTENDED_NS DFS_MILLISECONDS
#define PAUSE_FACTOR 30

bool mount_spin(struct mount_spin *spin, const struct dfs_real *real)
{
    const dfs_time_ns now = dfs_real_mono();
    struct dfs_real_stats stats;

    dfs_real_get_stats(real, &stats);
    if (stats.steps != spin->steps) {
        spin->steps = stats.steps;
        spin->is_busy = now - spin->event_at < 2 * SPIN_NS;
        spin->event_at = now;
    }
    if (!spin->is_busy || now - spin->event_at >= SPIN_NS || now < spin->paused_until)
        return false;
    (void)sched_yield();
    const dfs_duration_ns waited_ns = dfs_real_mono() - now;

    if (waited_ns > CONTENDED_NS)
        spin->paused_until = now + dfs_time_min(PAUSE_FACTOR * waited_ns, DFS_SECONDS);
    return true;
}
