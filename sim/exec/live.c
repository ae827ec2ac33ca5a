/*
 * Chooses the next input of a live run, and so decides how virtual time passes.
 *
 * It stands still while the program computes, and runs as fast as it can while a request waits for the cluster. When a
 * request may be waiting for something real instead, virtual time is slowed down, so that no timeout expires merely
 * because this machine is busy.
 */
#include "sim/exec/exec.h"

#include "net_sim/disk_sim.h"
#include "sim/nemesis/nemesis.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

/* The next request is admitted when the last one has been answered, or has waited this long. */
#define ADMIT_NS (10 * DFS_MILLISECONDS)
#define STRIDE_MAX_NS (100 * DFS_MILLISECONDS)

/* How long a fault may still delay requests after it has ended. */
#define RECOVERY_NS (15 * DFS_SECONDS)

#define IDLE_MS 100

/* If no input arrives within `wait_ms` of real time, the world advances by `stride`. */
struct pace {
    int wait_ms;
    dfs_duration_ns stride;
};

/* What the mounts wait for. A later one takes precedence. */
enum waiting { FOR_NOTHING, FOR_LOCK, FOR_CLUSTER, FOR_KERNEL_OR_CLUSTER, FOR_KERNEL };

static dfs_time_ns real_now(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (dfs_time_ns)now.tv_sec * DFS_SECONDS + (dfs_time_ns)now.tv_nsec;
}

static enum waiting waiting_of(struct exec_mount *mount)
{
    const bool needs_cluster = !exec_requests_only_wait_for_locks(mount) || !dfs_list_empty(&mount->deferred) ||
                               !dfs_list_empty(&mount->mount.invalidated);

    if (!dfs_list_empty(&mount->invalidations)) /* the kernel first waits for the file's reads and writes */
        return needs_cluster ? FOR_KERNEL_OR_CLUSTER : FOR_KERNEL;
    if (needs_cluster)
        return FOR_CLUSTER;
    return dfs_list_empty(&mount->requests) ? FOR_NOTHING : FOR_LOCK;
}

static bool has_fault(const struct exec *exec)
{
    const struct sim_run *run = exec->run;
    bool has = sim_nemesis_touches_metadata(run->nemesis, RECOVERY_NS);

    for (uint32_t i = 0; i < exec->mounts_count; i++)
        has |= sim_nemesis_touches(run->nemesis, sim_run_host_number(run, exec->mounts[i].host), RECOVERY_NS);
    return has;
}

static struct pace choose_pace(const struct exec *exec, enum waiting waiting)
{
    const dfs_duration_ns quiet = sim_run_time(exec->run) - exec->live.last_input_at;
    const dfs_duration_ns growing = dfs_time_min(DFS_MILLISECONDS + quiet / 8, STRIDE_MAX_NS);

    if (waiting == FOR_NOTHING && exec->live.sandbox.has_exited)
        return (struct pace){0, 0};
    if (exec->options->pace == SIM_PACE_REAL)
        return (struct pace){waiting == FOR_NOTHING ? 10 : 1, 0};
    if (waiting == FOR_NOTHING || waiting == FOR_KERNEL)
        return (struct pace){IDLE_MS, waiting == FOR_KERNEL ? DFS_MILLISECONDS : 0};
    if (waiting == FOR_LOCK && !has_fault(exec)) /* its holder is a real process */
        return (struct pace){1, DFS_MILLISECONDS};
    return (struct pace){waiting == FOR_CLUSTER ? 0 : 1, growing};
}

/* How far the world must advance before another input is admitted. */
static dfs_duration_ns due_time(const struct exec *exec, enum waiting waiting)
{
    const dfs_time_ns real = exec->live.virtual_start + real_now() - exec->live.real_start;
    const dfs_time_ns now = sim_run_time(exec->run);

    if (exec->options->pace == SIM_PACE_REAL)
        return real >= now + DFS_MILLISECONDS ? real - now : 0;
    return exec->live.follows_request && waiting == FOR_CLUSTER ? ADMIT_NS : 0;
}

static const char *exceeded_limit(const struct exec *exec)
{
    const struct sim_cluster *cluster = exec->run->cluster;
    uint64_t bytes = exec->tape.position;

    for (uint32_t i = 0; i < cluster->options.data; i++)
        bytes += sim_disk_usage(cluster->data[i].disk).used_bytes;
    if (bytes > (uint64_t)exec->options->max_bytes)
        return "--max-bytes";
    return real_now() - exec->live.real_start > exec->options->timeout_ns ? "--timeout" : NULL;
}

/* The mounts take turns. */
static bool read_request(struct exec *exec, const struct pollfd *kernels, struct exec_input *ret_input)
{
    static uint8_t bytes[EXEC_REQUEST_BYTES_MAX];

    for (uint32_t i = 0; i < exec->mounts_count; i++) {
        const uint32_t index = ++exec->live.turn % exec->mounts_count;
        const ssize_t count = kernels[index].revents != 0 ? read(kernels[index].fd, bytes, sizeof bytes) : 0;

        if (count > 0) {
            *ret_input = (struct exec_input){EXEC_REQUEST, index, .bytes = bytes, .count = (size_t)count};
            return true;
        }
        if (count < 0 && errno == ENODEV) {
            exec->failure_code = 7;
            dfs_why_set(&exec->failure, "the mount of c%u was aborted from outside; programs must not unmount it",
                        index + 1);
        }
    }
    return false;
}

/* Passes the check's errors on, and keeps the last line for the result. One read empties the pipe. */
static void relay_errors(struct exec_live *live)
{
    static char bytes[65536];
    const ssize_t count = read(live->errors, bytes, sizeof bytes);

    (void)fwrite(bytes, 1, count > 0 ? (size_t)count : 0, stderr);
    for (ssize_t i = 0; i < count; i++) {
        if (bytes[i] != '\n' && live->is_line_complete)
            live->last_line_bytes = 0;
        live->is_line_complete = bytes[i] == '\n';
        if (!live->is_line_complete && live->last_line_bytes < sizeof live->last_line)
            live->last_line[live->last_line_bytes++] = (char)(bytes[i] >= ' ' && bytes[i] <= '~' ? bytes[i] : '?');
    }
}

static bool receive(struct exec *exec, int wait_ms, struct exec_input *ret_input)
{
    struct exec_live *live = &exec->live;
    struct pollfd fds[3 + EXEC_MOUNTS_MAX] = {{live->sandbox.has_exited ? -1 : live->sandbox.reports, POLLIN, 0},
                                              {live->completions[0], POLLIN, 0},
                                              {live->errors, POLLIN, 0}};

    for (uint32_t i = 0; i < exec->mounts_count; i++)
        fds[3 + i] = (struct pollfd){live->sandbox.kernels[i], POLLIN, 0};
    if (poll(fds, 3 + exec->mounts_count, wait_ms) <= 0)
        return false;
    if (fds[0].revents != 0)
        exec_sandbox_read(&live->sandbox);
    if (fds[2].revents != 0)
        relay_errors(live);
    if (fds[1].revents != 0)
        return read(fds[1].fd, ret_input, sizeof *ret_input) > 0;
    return read_request(exec, fds + 3, ret_input);
}

/* Returns false if nothing has happened. */
static bool try_next(struct exec *exec, struct exec_input *ret_input)
{
    const bool had_exited = exec->live.sandbox.has_exited; /* then the kernel has queued its last requests */
    const char *limit = exceeded_limit(exec);
    enum waiting waiting = FOR_NOTHING;

    for (uint32_t i = 0; i < exec->mounts_count; i++) {
        const enum waiting own = waiting_of(&exec->mounts[i]);

        waiting = own > waiting ? own : waiting;
    }
    const struct pace pace = choose_pace(exec, waiting);
    const dfs_duration_ns due = due_time(exec, waiting);

    if (limit != NULL)
        *ret_input = (struct exec_input){EXEC_LIMIT, .bytes = limit, .count = strlen(limit)};
    else if (due > 0)
        *ret_input = (struct exec_input){EXEC_ADVANCE, .value = due};
    else if (receive(exec, pace.wait_ms, ret_input))
        exec->live.last_input_at = sim_run_time(exec->run);
    else if (had_exited && waiting == FOR_NOTHING)
        *ret_input = (struct exec_input){EXEC_EXITED, .value = (uint64_t)exec->live.sandbox.status,
                                         .bytes = exec->live.last_line, .count = exec->live.last_line_bytes};
    else if (pace.stride > 0)
        *ret_input = (struct exec_input){EXEC_ADVANCE, .value = pace.stride};
    else
        return false;
    return true;
}

bool exec_live_next(struct exec *exec, struct exec_input *ret_input)
{
    for (bool has_input = false; !has_input;) {
        has_input = try_next(exec, ret_input);
        if (exec->live.sandbox.exec_error != 0) {
            exec->failure_code = 2;
            dfs_why_set(&exec->failure, "cannot run \"%s\": %s", dfs_quote_text(exec->options->command[0]).text,
                        strerror(exec->live.sandbox.exec_error));
        }
        if (exec->failure_code != 0)
            return false;
    }
    exec->live.follows_request = ret_input->kind == EXEC_REQUEST;
    exec_tape_write(&exec->tape, ret_input);
    return true;
}

/* Only for the check, so that the job keeps its terminal. */
static bool open_errors(struct exec *exec)
{
    int ends[2] = {-1, -1};
    const bool is_open = !exec->run->over || pipe2(ends, O_CLOEXEC) == 0;

    exec->live.errors = ends[0];
    exec->live.sandbox.errors = ends[1];
    return is_open;
}

bool exec_live_start(struct exec *exec, char *const *argv)
{
    struct exec_live *live = &exec->live;

    live->sandbox.mounts = exec->mounts_count;
    live->sandbox.seed = exec->run->options.seed;
    live->sandbox.writes_behind = exec->mount_options.writes_behind;
    live->sandbox.diverts_output = exec->options->json;
    live->real_start = real_now();
    live->virtual_start = live->last_input_at = sim_run_time(exec->run);
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, live->completions) != 0 || !open_errors(exec))
        dfs_why_set(&exec->failure, "cannot create a socket pair or pipe: %s", strerror(errno));
    else if (exec_sandbox_open(&live->sandbox, argv, &exec->failure))
        return true;
    exec->failure_code = 7;
    return false;
}

void exec_live_stop(struct exec *exec)
{
    exec_sandbox_close(&exec->live.sandbox);
    (void)close(exec->live.completions[0]);
    (void)close(exec->live.completions[1]);
    if (exec->live.errors >= 0) {
        (void)close(exec->live.errors);
        (void)close(exec->live.sandbox.errors);
    }
}
