/* The host of the FUSE handlers in mount.dfs. */
#include "apps/mount/mount.h"

#include "apps/mount/system/place.h"
#include "core/base/mem.h"

#include <string.h>

dfs_time_ns mount_host_mono(const struct mount *mount)
{
    (void)mount;
    return dfs_real_mono();
}

dfs_wall_ns mount_host_wall(const struct mount *mount)
{
    (void)mount;
    return dfs_real_wall();
}

void mount_host_command(const struct mount *mount, uint64_t id, uint32_t code, const void *argument)
{
    dfs_real_command(mount->real, id, code, argument);
}

void mount_host_post(const struct mount *mount, uint64_t id, uint32_t code, void *take_argument)
{
    dfs_real_post(mount->real, id, code, take_argument, dfs_free);
}

void mount_host_call(const struct mount *mount, void (*function)(void *ctx), void *ctx)
{
    dfs_real_call(mount->real, function, ctx);
}

bool mount_host_has_io_threads(const struct mount *mount)
{
    return dfs_real_has_io_threads(mount->real);
}

void mount_host_offload(const struct mount *mount, void (*work)(void *ctx), void (*done)(void *ctx), void *ctx)
{
    dfs_real_offload(mount->real, work, done, ctx);
}

void mount_host_answered(struct mount *mount, const struct dfs_files_result *result)
{
    /* The mount may be killed as soon as the program has the reply. */
    mount_stage_mark(&mount->stage, dfs_files_has_unconfirmed(mount->files));
    mount_login_judge(&mount->login, result->status);
}

bool mount_host_is_idle(struct mount *mount)
{
    return mount_receiver_is_idle(mount);
}

bool mount_host_may_be_synchronous(const struct mount *mount)
{
    struct mount_entry entry;

    return !mount_find(mount->place, &entry) || strcmp(entry.device, mount->device) != 0 || entry.is_synchronous;
}

bool mount_host_thread_is(const struct mount *mount, bool (*test)(pid_t thread), pid_t thread)
{
    (void)mount;
    return test(thread);
}

enum mount_thread_fate mount_host_thread_fate(const struct mount *mount, pid_t thread)
{
    (void)mount;
    return mount_thread_fate(thread);
}

uint32_t *mount_host_thread_groups(const struct mount *mount, pid_t thread, gid_t primary, size_t *ret_count)
{
    (void)mount;
    return mount_thread_groups(thread, primary, ret_count);
}
