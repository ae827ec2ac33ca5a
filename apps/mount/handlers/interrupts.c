/*
 * What a signal does to a system call that waits for the cluster.
 *
 * Programs do not expect EINTR from a disk, so only a wait for a lock ends for a signal with a handler. Other calls end
 * early only if the signal terminates the program. The kernel reports just the first signal, so /proc is polled.
 */
#include "apps/mount/mount.h"

#define POLL_NS (200 * DFS_MILLISECONDS)

/* The signal of a thread that cannot be inspected counts as fatal after this time, which outlasts a failover. */
#define UNSEEN_NS (30 * DFS_SECONDS)

bool mount_is_being_killed(const struct mount *mount, pid_t thread, dfs_time_ns signalled_at)
{
    const enum mount_thread_fate fate = mount_host_thread_fate(mount, thread);

    return fate == MOUNT_THREAD_HIDDEN ? mount_host_mono(mount) - signalled_at >= UNSEEN_NS : fate == MOUNT_THREAD_DIES;
}

void mount_on_interrupt(fuse_req_t request, void *ctx)
{
    struct mount_call *call = ctx;

    call->thread = fuse_req_ctx(request)->pid;
    if (!dfs_list_linked(&call->interrupted)) {
        call->signalled_at = mount_host_mono(call->mount);
        dfs_list_push(&call->mount->interrupted, &call->interrupted);
    }
    call->mount->interrupts_due = 0;
}

int mount_interrupts_tend(struct mount *mount)
{
    if (dfs_list_empty(&mount->interrupted))
        return -1;
    if (mount_host_mono(mount) >= mount->interrupts_due) {
        mount->interrupts_due = mount_host_mono(mount) + POLL_NS;
        dfs_list_each(at, &mount->interrupted)
        {
            struct mount_call *call = dfs_container_of(at, struct mount_call, interrupted);
            const struct dfs_files_interrupt interrupt = {
                .command = call->id, .is_fatal = mount_is_being_killed(mount, call->thread, call->signalled_at)};

            if (call->is_lock_wait || interrupt.is_fatal)
                mount_send_later(mount, DFS_FILES_INTERRUPT, &interrupt, sizeof interrupt);
            call->is_lock_wait = false; /* if the lock was granted already, only a fatal signal ends the rest */
            if (interrupt.is_fatal)
                dfs_list_remove(at);
        }
    }
    return (int)(POLL_NS / DFS_MILLISECONDS);
}
