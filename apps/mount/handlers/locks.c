/* The kernel's requests for fcntl(2) and flock(2) locks, as commands of core/files. */
#include "apps/mount/mount.h"

#include "apps/common/log.h"
#include "apps/mount/handlers/thread.h"
#include "core/base/minmax.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>

static void reply_lock(struct mount_call *call, const struct dfs_files_result *result);

/* FUSE does not tell OFD locks from others, and finding out is worthwhile only now. */
static void wait_as_ofd(const struct mount_call *refused)
{
    struct mount_call *call = mount_call_new(refused->mount, refused->request, reply_lock);

    call->lock = refused->lock;
    memcpy(call->lock_request, refused->lock_request, sizeof call->lock_request);
    call->lock.is_ofd = call->is_lock_wait = true;
    mount_call_start_later(call, DFS_FILES_LOCK, &call->lock, sizeof call->lock);
}

static void reply_lock(struct mount_call *call, const struct dfs_files_result *result)
{
    int error;

    if (result->status == DFS_REFUSED && call->lock.waits && !call->lock.is_ofd &&
        mount_host_thread_is(call->mount, mount_thread_waits_for_ofd_lock, fuse_req_ctx(call->request)->pid)) {
        wait_as_ofd(call);
        return;
    }
    if (result->status == DFS_REFUSED)
        error = EDEADLK;
    else if (result->status == DFS_QUOTA_EXCEEDED)
        error = ENOLCK;
    else
        error = mount_errno(call->mount, result);
    if (error == ESTALE)
        dfs_log(DFS_LOG_WARNING, "failed", "cannot lock a file: %s", result->words);
    (void)fuse_reply_err(call->request, error);
}

static void reply_conflict(struct mount_call *call, const struct dfs_files_result *result)
{
    static const short types[] = {
        [DFS_LOCK_NONE] = F_UNLCK, [DFS_LOCK_SHARED] = F_RDLCK, [DFS_LOCK_EXCLUSIVE] = F_WRLCK};
    const struct dfs_w_range *range = &result->lock;
    const struct flock lock = {.l_type = types[range->type],
                               .l_whence = SEEK_SET,
                               .l_start = (off_t)(range->first < INT64_MAX ? range->first : INT64_MAX),
                               .l_len = range->last >= INT64_MAX ? 0 : (off_t)(range->last - range->first + 1),
                               .l_pid = (pid_t)result->pid};

    if (result->status != DFS_OK)
        reply_lock(call, result);
    else
        (void)fuse_reply_lock(call->request, &lock);
}

static struct dfs_files_lock posix_lock(const struct fuse_file_info *file, const struct flock *lock)
{
    const uint64_t first = (uint64_t)lock->l_start;

    return (struct dfs_files_lock){
        .handle = file->fh,
        .owner = file->lock_owner,
        .pid = (uint32_t)lock->l_pid,
        .range = {.lock_class = DFS_LOCK_POSIX,
                  .type = lock->l_type == F_WRLCK   ? DFS_LOCK_EXCLUSIVE
                          : lock->l_type == F_RDLCK ? DFS_LOCK_SHARED
                                                    : DFS_LOCK_NONE,
                  .first = first,
                  .last = lock->l_len == 0 ? UINT64_MAX : first + (uint64_t)lock->l_len - 1}};
}

static void start_lock(fuse_req_t request, const struct dfs_files_lock *lock)
{
    struct mount *mount = fuse_req_userdata(request);
    struct mount_call *call = mount_call_new(mount, request, reply_lock);

    call->lock = *lock;
    call->is_lock_wait = lock->waits && lock->range.type != DFS_LOCK_NONE;
    memcpy(call->lock_request, mount->request->mem, dfs_min(mount->request->size, sizeof call->lock_request));
    if (mount->resumed == NULL) {
        mount_call_start(call, DFS_FILES_LOCK, lock);
        return;
    }
    call->id = mount->resumed->command;
    call->lock.is_ofd = mount->resumed->is_ofd != 0;
    mount_call_enlist(call, DFS_FILES_LOCK);
}

/* libfuse can reply only to requests that it has seen, and matches interrupts against those. */
void mount_lock_resume(struct mount *mount, const struct mount_lock_wait *wait)
{
    mount->resumed = wait;
    mount_request_replay(mount, wait->request, sizeof wait->request);
    mount->resumed = NULL;
}

void mount_on_getlk(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file, struct flock *lock)
{
    const struct dfs_files_lock argument = posix_lock(file, lock);

    (void)node;
    mount_call_start(mount_call_new(fuse_req_userdata(request), request, reply_conflict), DFS_FILES_TEST_LOCK,
                     &argument);
}

void mount_on_setlk(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file, struct flock *lock, int waits)
{
    struct dfs_files_lock argument = posix_lock(file, lock);

    (void)node;
    argument.waits = waits != 0;
    start_lock(request, &argument);
}

void mount_on_flock(fuse_req_t request, fuse_ino_t node, struct fuse_file_info *file, int operation)
{
    const struct dfs_files_lock argument = {.handle = file->fh,
                                            .owner = file->lock_owner,
                                            .pid = (uint32_t)fuse_req_ctx(request)->pid,
                                            .range = {.lock_class = DFS_LOCK_FLOCK,
                                                      .type = (operation & LOCK_EX) != 0   ? DFS_LOCK_EXCLUSIVE
                                                              : (operation & LOCK_SH) != 0 ? DFS_LOCK_SHARED
                                                                                           : DFS_LOCK_NONE,
                                                      .last = UINT64_MAX},
                                            .waits = (operation & LOCK_NB) == 0};

    (void)node;
    start_lock(request, &argument);
}
