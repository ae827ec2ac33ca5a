/* The host of the FUSE handlers in the simulator: apps/mount/host.h, and what the loop of mount.dfs does. */
#include "sim/exec/exec.h"

#include "core/base/mem.h"
#include "sim/workload/kernel.h"
#include "sim/workload/workload.h"
#include "sim/world/mounts.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

/* Above the numbers of the workload's commands. */
#define FIRST_COMMAND (UINT64_C(1) << 40)

/* Evictions are only hints, and each needs a thread. */
#define EVICTIONS_MAX 16

/* A request, a function call, or else a command. */
struct deferred {
    struct dfs_list link;
    struct dfs_buf *request;
    void (*function)(void *ctx);
    uint64_t id;
    uint32_t code;
    void *argument;
};

struct invalidation {
    struct dfs_list link;
    struct mount_invalidation *job;
    uint64_t number;
    pthread_t thread;
};

static struct exec_mount *owner(const struct mount *mount)
{
    const struct exec_mount *outer = dfs_container_of_const(mount, struct exec_mount, mount);

    return &outer->exec->mounts[outer->index];
}

static struct exec_tape *tape_of(const struct mount *mount)
{
    return &owner(mount)->exec->tape;
}

/* Returns to the driver after the current step. */
static void note_output(const struct exec_mount *mount)
{
    mount->exec->outputs++;
    sim_world_stop(mount->exec->run->world);
}

static void defer(struct exec_mount *mount, struct deferred work)
{
    struct deferred *copy = dfs_alloc(sizeof *copy);

    *copy = work;
    dfs_list_push(&mount->deferred, &copy->link);
    sim_world_stop(mount->exec->run->world);
}

/* apps/mount/host.h ------------------------------------------------------------------------------------------------ */

dfs_time_ns mount_host_mono(const struct mount *mount)
{
    return sim_host_mono(owner(mount)->host);
}

dfs_wall_ns mount_host_wall(const struct mount *mount)
{
    return sim_host_wall(owner(mount)->host);
}

void mount_host_command(const struct mount *mount, uint64_t id, uint32_t code, const void *argument)
{
    if (!owner(mount)->is_down)
        sim_host_command_now(owner(mount)->host, id, code, argument);
}

void mount_host_post(const struct mount *mount, uint64_t id, uint32_t code, void *take_argument)
{
    defer(owner(mount), (struct deferred){.id = id, .code = code, .argument = take_argument});
}

void mount_host_call(const struct mount *mount, void (*function)(void *ctx), void *ctx)
{
    defer(owner(mount), (struct deferred){.function = function, .argument = ctx});
}

bool mount_host_has_io_threads(const struct mount *mount)
{
    (void)mount;
    return false;
}

void mount_host_offload(const struct mount *mount, void (*work)(void *ctx), void (*done)(void *ctx), void *ctx)
{
    (void)mount, (void)work, (void)done, (void)ctx;
    dfs_unreachable("the simulator has no I/O threads");
}

void mount_host_answered(struct mount *mount, const struct dfs_files_result *result)
{
    owner(mount)->cause = result->words;
}

bool mount_host_is_idle(struct mount *mount)
{
    if (!owner(mount)->exec->is_running)
        return true;
    if (sim_mount_is_pausing(owner(mount)->host) && !dfs_list_empty(&owner(mount)->deferred))
        return false;
    struct pollfd kernel = {.fd = fuse_session_fd(mount->session), .events = POLLIN};

    return exec_tape_fact(tape_of(mount), tape_of(mount)->is_live && poll(&kernel, 1, 0) == 0) != 0;
}

bool mount_host_may_be_synchronous(const struct mount *mount)
{
    (void)mount;
    return false;
}

bool mount_host_thread_is(const struct mount *mount, bool (*test)(pid_t thread), pid_t thread)
{
    return exec_tape_fact(tape_of(mount), tape_of(mount)->is_live && test(thread)) != 0;
}

enum mount_thread_fate mount_host_thread_fate(const struct mount *mount, pid_t thread)
{
    struct exec_tape *tape = tape_of(mount);

    return (enum mount_thread_fate)exec_tape_fact(tape, mount_thread_fate(tape->is_live ? thread : 0));
}

uint32_t *mount_host_thread_groups(const struct mount *mount, pid_t thread, gid_t primary, size_t *ret_count)
{
    struct exec_tape *tape = tape_of(mount);
    size_t count = 0;
    uint32_t *groups = mount_thread_groups(tape->is_live ? thread : 0, primary, &count);

    *ret_count = exec_tape_fact(tape, count);
    groups = dfs_realloc_array(groups, *ret_count, sizeof *groups);
    for (size_t i = 0; i < *ret_count; i++)
        groups[i] = (uint32_t)exec_tape_fact(tape, i < count ? groups[i] : 0);
    return groups;
}

/* Invalidations ---------------------------------------------------------------------------------------------------- */

/* Must not allocate, because the simulator's heap checks are not thread-safe. */
static void *invalidate_in_thread(void *ctx)
{
    const struct invalidation *invalidation = ctx;
    const struct exec_mount *mount = owner(invalidation->job->mount);
    const struct exec_input done = {.kind = EXEC_INVALIDATED, .mount = mount->index, .value = invalidation->number};

    mount_invalidation_run(invalidation->job);
    (void)send(mount->exec->live.completions[1], &done, sizeof done, MSG_NOSIGNAL);
    return NULL;
}

static void begin_invalidation(struct exec_mount *mount, struct mount_invalidation *take_job)
{
    if (!mount->exec->is_running || (take_job->evicts && mount->evictions == EVICTIONS_MAX)) {
        mount_invalidation_finish(take_job);
        return;
    }
    struct invalidation *invalidation = dfs_alloc_zero(sizeof *invalidation);

    invalidation->job = take_job;
    invalidation->number = ++mount->invalidations_begun;
    mount->evictions += take_job->evicts;
    dfs_list_push(&mount->invalidations, &invalidation->link);
    if (mount->exec->tape.is_live &&
        pthread_create(&invalidation->thread, NULL, invalidate_in_thread, invalidation) != 0)
        dfs_panic(__FILE__, __LINE__, __func__, "cannot create a thread; raise the limit on processes");
    note_output(mount);
}

static void end_invalidation(struct exec_mount *mount, struct invalidation *invalidation)
{
    if (mount->exec->tape.is_live)
        (void)pthread_join(invalidation->thread, NULL);
    mount->evictions -= invalidation->job->evicts;
    mount_invalidation_finish(invalidation->job);
    dfs_list_remove(&invalidation->link);
    dfs_free(invalidation);
}

bool exec_mount_invalidated(struct exec_mount *mount, uint64_t number)
{
    dfs_list_each(at, &mount->invalidations)
    {
        struct invalidation *invalidation = dfs_container_of(at, struct invalidation, link);

        if (invalidation->number == number) {
            end_invalidation(mount, invalidation);
            return true;
        }
    }
    return false;
}

/* Requests and replies --------------------------------------------------------------------------------------------- */

static bool take_answer(void *arg, uint64_t id, const struct dfs_files_result *result)
{
    struct exec_mount *mount = arg;

    if (id == DFS_FILES_INVALIDATE)
        begin_invalidation(mount, mount_invalidation_new(&mount->mount, result));
    else if (id == DFS_FILES_EVICT)
        begin_invalidation(mount, mount_eviction_new(&mount->mount, result->attributes.node, result->text));
    else if (dfs_map_find(&mount->mount.calls, &id) != NULL)
        mount_on_answer(&mount->mount, id, result);
    else
        return false;
    mount->cause = NULL;
    return true;
}

static ssize_t write_to_kernel(int fd, struct iovec *parts, int count, void *ctx)
{
    const struct fuse_out_header *header = parts[0].iov_base;
    struct exec_mount *mount = owner(ctx);
    struct exec *exec = mount->exec;

    /* libfuse prints every error except ENOENT, which means that the request or inode is gone. */
    if (header->unique == 0) { /* from invalidate_in_thread */
        const ssize_t written = writev(fd, parts, count);

        errno = ENOENT;
        return written;
    }
    for (int i = 0; i < count; i++)
        sim_world_hash_add(exec->run->world, parts[i].iov_base, parts[i].iov_len);
    exec_request_end(mount, parts, count);
    note_output(mount);
    const bool has_failed = exec->tape.is_live && writev(fd, parts, count) < 0;
    const uint64_t error = exec_tape_fact(&exec->tape, has_failed ? (uint64_t)errno : 0);

    if (error == EINVAL)
        sim_run_violation(exec->run, "job", mount->host, "the kernel rejected a malformed FUSE reply");
    errno = ENOENT;
    return error == 0 ? (ssize_t)header->len : -1;
}

static ssize_t read_from_kernel(int fd, void *bytes, size_t room, void *ctx)
{
    (void)fd, (void)bytes, (void)room, (void)ctx;
    dfs_unreachable("requests come from the tape");
}

void exec_mount_request(struct exec_mount *mount, const void *bytes, size_t count)
{
    struct dfs_buf *buf =
        dfs_buf_new_forced(&mount->mount.receiver.pool, count < MOUNT_TRANSFER_BYTES ? count : MOUNT_TRANSFER_BYTES);

    DFS_ASSERT(count <= buf->capacity);
    memcpy(buf->bytes, bytes, count);
    buf->count = count;
    if (exec_request_is_call(bytes))
        exec_request_begin(mount, bytes, count);
    defer(mount, (struct deferred){.request = buf});
}

/* During a replacement, requests stay in the kernel's queue. NULL: nothing can run. */
static struct deferred *next_deferred(const struct exec_mount *mount)
{
    dfs_list_each(at, &mount->deferred)
    {
        struct deferred *work = dfs_container_of(at, struct deferred, link);

        if (work->request == NULL || mount->is_down || !sim_mount_is_pausing(mount->host))
            return work;
    }
    return NULL;
}

static void run_deferred(struct exec_mount *mount)
{
    for (struct deferred *work; (work = next_deferred(mount)) != NULL;) {
        dfs_list_remove(&work->link);
        if (work->request != NULL) {
            mount_request_handle(&mount->mount, work->request, 0, work->request->count);
            dfs_buf_unref(work->request);
        } else if (work->function != NULL) {
            work->function(work->argument);
        } else {
            mount_host_command(&mount->mount, work->id, work->code, work->argument);
            dfs_free(work->argument);
        }
        dfs_free(work);
    }
}

/* They fail with ENOTCONN, as on a mount whose process has died. */
static void abort_calls(struct exec_mount *mount)
{
    const struct dfs_files_result aborted = {.status = DFS_ABORTED, .words = "the client is down"};

    mount->mount.phase = MOUNT_DRAINING;
    for (struct dfs_list *link; (link = dfs_list_first(&mount->mount.running)) != NULL;)
        (void)take_answer(mount, dfs_container_of(link, struct mount_call, link)->id, &aborted);
}

void exec_mount_tend(struct exec_mount *mount)
{
    if (!mount->is_down && sim_host_is_paused(mount->host))
        return;
    do {
        run_deferred(mount);
        if (mount->is_down)
            abort_calls(mount);
        (void)mount_interrupts_tend(&mount->mount);
        (void)mount_invalidations_tend(&mount->mount);
    } while (next_deferred(mount) != NULL);
}

/* Opening and closing ---------------------------------------------------------------------------------------------- */

static struct sim_kernel *simulated_kernel(const struct exec_mount *mount)
{
    return sim_workload_kernels(mount->exec->run->workload)[mount->index];
}

void exec_mount_open(struct exec_mount *mount)
{
    mount->is_down = !sim_host_is_up(mount->host);
    mount->paths = json_object();
    dfs_list_init(&mount->deferred);
    dfs_list_init(&mount->invalidations);
    dfs_list_init(&mount->requests);
    mount->mount.options = &mount->exec->mount_options;
    mount->mount.numbers |= FIRST_COMMAND;
    mount->mount.caller = 0;
    mount->mount.phase = MOUNT_SERVING;
    mount->mount.has_virtual_time = true;
    mount->mount.has_acls = true;
    mount_calls_init(&mount->mount);
    sim_kernel_replace(simulated_kernel(mount), take_answer, mount);
}

void exec_mount_connect(struct exec_mount *mount, int take_kernel)
{
    static const struct fuse_custom_io io = {.writev = write_to_kernel, .read = read_from_kernel};
    const struct fuse_lowlevel_ops handlers = mount_requests();
    char option[32];
    char *argv[] = {"dfs-sim", option, NULL};
    struct fuse_args arguments = FUSE_ARGS_INIT(mount->mount.options->writes_behind ? 2 : 1, argv);

    (void)snprintf(option, sizeof option, "-omax_read=%u", (unsigned)MOUNT_TRANSFER_BYTES);
    mount->mount.session = fuse_session_new(&arguments, &handlers, sizeof handlers, &mount->mount);
    fuse_opt_free_args(&arguments);
    if (mount->mount.session == NULL || fuse_session_custom_io(mount->mount.session, &io, take_kernel) != 0)
        dfs_panic(__FILE__, __LINE__, __func__, "cannot create a FUSE session");
}

void exec_mount_close(struct exec_mount *mount)
{
    dfs_list_each(at, &mount->invalidations) end_invalidation(mount, dfs_container_of(at, struct invalidation, link));
    mount->is_down = true;
    exec_mount_tend(mount);
    DFS_ASSERT(dfs_list_empty(&mount->requests));
    sim_kernel_replace(simulated_kernel(mount), NULL, NULL);
    if (mount->mount.session != NULL)
        fuse_session_destroy(mount->mount.session);
    mount->mount.session = NULL;
    dfs_map_close(&mount->mount.calls);
    json_decref(mount->paths);
}
