#include "apps/mount/mount.h"

#include "apps/common/log.h"
#include "apps/common/os/file.h"
#include "apps/common/os/program.h"
#include "apps/mount/replace/control.h"
#include "apps/mount/replace/save.h"
#include "apps/mount/system/place.h"
#include "apps/mount/replace/signals.h"
#include "apps/mount/replace/successor.h"
#include "core/base/mem.h"
#include "core/files/handover.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define STOPPING "the mount is stopping"

void mount_replace_find_program(struct mount *mount)
{
    char *path = dfs_program_installed_path("mount.dfs");

    (void)snprintf(mount->replace.program, sizeof mount->replace.program, "%s", path);
    mount->replace.hides_program = mount_would_hide(mount->place, path);
    dfs_free(path);
}

static void refuse(int take_connection, const char *reason)
{
    dfs_log(DFS_LOG_WARNING, "replace", "refused: %s", reason);
    mount_control_reply(take_connection, false, reason);
}

static void abandon(struct mount *mount, const char *reason)
{
    struct mount_attempt *attempt = mount->replace.attempt;

    mount->replace.attempt = NULL;
    if (attempt->refusal[0] == '\0')
        mount_host_command(mount, 0, DFS_FILES_RESUME, NULL);
    mount_receiver_pause(mount, false);
    mount_signals_resume();
    refuse(attempt->connection, reason);
    (void)close(attempt->program);
    dfs_free(attempt);
}

static void on_suspension_ended(struct mount_call *call, const struct dfs_files_result *result)
{
    struct mount_attempt *attempt = call->mount->replace.attempt;

    if (attempt != NULL && result->status != DFS_OK)
        (void)snprintf(attempt->refusal, sizeof attempt->refusal, "%s", result->words);
}

/* NULL: there is none. */
static const char *obstacle_of(const struct mount *mount)
{
    if (mount->phase == MOUNT_CONNECTING)
        return "it has not connected to the cluster yet; retry later, or restart it";
    if (mount->phase != MOUNT_SERVING)
        return STOPPING;
    if (mount->replace.attempt != NULL)
        return "another replacement is in progress";
    if (mount->replace.hides_program || mount->stage.is_hidden)
        return "it hides its own program or cache directory; unmount it and mount it again";
    return NULL;
}

static void on_request(void *ctx)
{
    struct mount *mount = ctx;
    struct mount_attempt attempt = {.connection = mount_control_accept(mount->replace.listener)};
    const char *obstacle = obstacle_of(mount);
    struct dfs_why why;

    if (attempt.connection < 0)
        return;
    if (obstacle != NULL || dfs_file_open(mount->replace.program, &attempt.program, &why) != DFS_OK) {
        refuse(attempt.connection, obstacle != NULL ? obstacle : why.text);
        return;
    }
    dfs_log(DFS_LOG_INFO, "replacing", "with %s", mount->replace.program);
    mount->replace.attempt = memcpy(dfs_alloc(sizeof attempt), &attempt, sizeof attempt);
    mount_stage_repair(&mount->stage);
    mount_signals_defer();
    mount_call_start(mount_call_new(mount, NULL, on_suspension_ended), DFS_FILES_SUSPEND, NULL);
}

void mount_replace_listen(struct mount *mount)
{
    struct mount_replace *replace = &mount->replace;

    replace->listener = mount_control_listen(mount->device);
    if (replace->listener >= 0)
        replace->watch = dfs_real_watch(mount->real, replace->listener, on_request, mount);
    if (replace->watch != NULL)
        return;
    dfs_log(DFS_LOG_WARNING, "replace", "cannot listen for dfs mount --replace: %s", strerror(errno));
    if (replace->listener >= 0)
        (void)close(replace->listener);
}

/* An eviction can wait uninterruptibly for a directory that a queued request has locked, and exec would wait for it. */
static void pause_if_possible(struct mount *mount, struct mount_attempt *attempt)
{
    const bool pauses =
        dfs_files_suspension(mount->files) != DFS_FILES_SERVING && !mount_invalidator_is_busy(&mount->evictor);

    if (pauses && attempt->paused_at == 0) {
        attempt->paused_at = dfs_real_mono();
    } else if (!pauses && attempt->paused_at != 0) {
        attempt->longest_pause_ns = dfs_time_max(attempt->longest_pause_ns, dfs_real_mono() - attempt->paused_at);
        attempt->paused_at = 0;
    }
    mount_receiver_pause(mount, pauses);
}

/* Whether every request that was read has been answered, except for undisturbed lock waits. A call is in `running`
 * until its reply is written, also by an I/O thread. */
static bool is_quiet(struct mount *mount)
{
    if (mount->replace.attempt->paused_at == 0 || dfs_files_suspension(mount->files) != DFS_FILES_SUSPENDED ||
        !mount->receiver.is_waiting || !dfs_list_empty(&mount->interrupted) || !dfs_list_empty(&mount->empty_reads) ||
        mount_invalidator_is_busy(&mount->invalidator) || dfs_real_has_calls(mount->real))
        return false;
    dfs_list_each(at, &mount->running)
    {
        const struct mount_call *call = dfs_container_of(at, struct mount_call, link);

        if (call->request != NULL && !call->is_lock_wait)
            return false;
    }
    return true;
}

/* Returns only on failure. It must not poll, because any step of the machine makes the state obsolete. */
static void hand_over(struct mount *mount, const struct mount_attempt *attempt, struct dfs_why *ret_why)
{
    const int kept[] = {fuse_session_fd(mount->session), mount->stage.claim, mount->login.folder, attempt->connection};
    const int state = memfd_create("dfs-mount-state", MFD_CLOEXEC);
    const int error = state >= 0 ? mount_save(mount, state) : errno;

    if (error != 0)
        dfs_why_set(ret_why, "cannot save the state: %s", strerror(error));
    else if (mount_successor_check(attempt->program, state, ret_why))
        mount_successor_exec(attempt->program, state, kept, sizeof kept / sizeof kept[0], ret_why);
    if (state >= 0)
        (void)close(state);
}

void mount_replace_tend(struct mount *mount)
{
    struct mount_attempt *attempt = mount->replace.attempt;
    struct dfs_why why;

    if (mount->phase > MOUNT_SERVING) { /* the next mount may get the same device number */
        mount_replace_close(mount);
        return;
    }
    if (attempt == NULL)
        return;
    if (attempt->refusal[0] != '\0' || mount_signals_are_pending(mount->ignores_hangup)) {
        abandon(mount, attempt->refusal[0] != '\0' ? attempt->refusal : STOPPING);
        return;
    }
    if (mount_control_is_closed(attempt->connection)) {
        abandon(mount, "the command was interrupted");
        return;
    }
    pause_if_possible(mount, attempt);
    if (!attempt->has_polled) { /* the loop may have caught a signal just before */
        attempt->has_polled = true;
    } else if (is_quiet(mount)) {
        hand_over(mount, attempt, &why);
        abandon(mount, why.text);
    }
}

void mount_replace_close(struct mount *mount)
{
    struct mount_replace *replace = &mount->replace;

    if (replace->attempt != NULL)
        abandon(mount, STOPPING);
    if (replace->watch == NULL)
        return;
    dfs_real_unwatch(replace->watch);
    replace->watch = NULL;
    (void)close(replace->listener);
}
