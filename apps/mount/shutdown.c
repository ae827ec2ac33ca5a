#include "apps/mount/shutdown.h"

#include "apps/common/daemon/notify.h"
#include "apps/common/log.h"
#include "apps/mount/system/kernel.h"
#include "apps/mount/mount.h"

#include <signal.h>

static void on_stored(struct mount_call *call, const struct dfs_files_result *result)
{
    if (result->status != DFS_OK) {
        dfs_log(DFS_LOG_ERROR, "lost", "some written data could not be stored: %s", result->words);
        call->mount->is_lost = true;
    }
    call->mount->phase = MOUNT_OVER;
}

/* Up to Linux 6.12 at least, an invalidation does not wait for WRITEs that were queued earlier. The kernel releases
 * those as others are answered, so it has none left once all are answered and nothing more can be read. */
void mount_shutdown_tend(struct mount *mount)
{
    if (mount->phase != MOUNT_DRAINED || mount_calls_are_writing(mount) || !mount_receiver_is_idle(mount))
        return;
    const uint64_t unstored = dfs_files_unstored_bytes(mount->files);

    mount->phase = MOUNT_STORING;
    if (unstored > 0)
        dfs_log(DFS_LOG_INFO, "storing", "%llu bytes of written data remain to be uploaded",
                (unsigned long long)unstored);
    mount_call_start(mount_call_new(mount, NULL, on_stored), DFS_FILES_STOP, NULL);
}

static void on_drained(struct mount_call *call, const struct dfs_files_result *result)
{
    (void)result;
    if (call->mount->phase == MOUNT_DRAINING)
        call->mount->phase = MOUNT_DRAINED;
}

void mount_end(struct mount *mount)
{
    if (mount->phase == MOUNT_CONNECTING)
        mount->phase = MOUNT_OVER;
    if (mount->phase != MOUNT_SERVING)
        return;
    mount->phase = MOUNT_DRAINING;
    dfs_notify("STOPPING=1");
    mount_call_start(mount_call_new(mount, NULL, on_drained), DFS_FILES_DRAIN, NULL);
}

/* In a thread of its own, because the kernel may send requests meanwhile. */
static void *detach(void *ctx)
{
    mount_kernel_detach(ctx);
    return NULL;
}

static bool may_have_unstored_changes(const struct mount *mount)
{
    return dfs_files_writes_behind(mount->files) || dfs_files_unstored_bytes(mount->files) > 0 ||
           dfs_files_has_kernel_writes(mount->files);
}

void mount_on_signal(void *ctx, int number)
{
    struct mount *mount = ctx;

    if (mount->phase == MOUNT_OVER || (number == SIGHUP && mount->ignores_hangup))
        return;
    if (mount->is_signalled && may_have_unstored_changes(mount)) {
        dfs_log(DFS_LOG_ERROR, "lost", "stopped by a second signal; any changes that were not stored yet are lost");
        mount->is_lost = true;
    }
    mount->keeps_place = number == SIGHUP && mount->options->mounts_first; /* the unit's signal for a restart */
    if (mount->is_signalled || mount->init.bytes == 0)
        mount->phase = MOUNT_OVER;
    if (mount->phase == MOUNT_SERVING && !mount->keeps_place)
        mount->has_detacher = pthread_create(&mount->detacher, NULL, detach, mount) == 0;
    mount_end(mount);
    mount->is_signalled = true;
}
