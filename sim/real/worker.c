#include "sim/real/worker.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/job/process.h"
#include "sim/real/site.h"
#include "sim/workload/kernel.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

/* A request is a struct sim_call, followed by the bytes of a WRITE. A reply is followed by the bytes of a READ. */
struct reply {
    int64_t error; /* errno, or 0 */
    size_t count;
};

static bool send_all(int socket, const void *bytes, size_t count)
{
    for (size_t at = 0; at < count;) {
        const ssize_t part = send(socket, (const uint8_t *)bytes + at, count - at, MSG_NOSIGNAL);

        if (part <= 0)
            return false;
        at += (size_t)part;
    }
    return true;
}

static bool receive_all(int socket, void *bytes, size_t count)
{
    for (size_t at = 0; at < count;) {
        const ssize_t part = recv(socket, (uint8_t *)bytes + at, count - at, 0);

        if (part <= 0)
            return false;
        at += (size_t)part;
    }
    return true;
}

/* In the worker ---------------------------------------------------------------------------------------------------- */

struct process {
    const char *root;
    int file;
    uint8_t *bytes;
    size_t read_bytes;
};

static int open_flags(unsigned how)
{
    const int mode = (how & SIM_OPEN_WRITES) == 0 ? O_RDONLY : (how & SIM_OPEN_READS) == 0 ? O_WRONLY : O_RDWR;

    return mode | ((how & SIM_OPEN_CREATES) != 0 ? O_CREAT : 0) | ((how & SIM_OPEN_TRUNCATES) != 0 ? O_TRUNC : 0) |
           ((how & SIM_OPEN_APPENDS) != 0 ? O_APPEND : 0) | ((how & SIM_OPEN_EXCLUSIVE) != 0 ? O_EXCL : 0);
}

static bool read_file(struct process *process)
{
    for (;;) {
        const size_t at = process->read_bytes;
        const size_t wanted = at + 65536;

        process->bytes = dfs_realloc_array(process->bytes, at + wanted, 1);
        const ssize_t part = pread(process->file, process->bytes + at, wanted, (off_t)at);

        if (part <= 0)
            return part == 0;
        process->read_bytes += (size_t)part;
    }
}

/* With O_APPEND, Linux ignores the offset. */
static bool write_file(const struct process *process, uint64_t offset, size_t count)
{
    for (size_t at = 0; at < count;) {
        const ssize_t part = pwrite(process->file, process->bytes + at, count - at, (off_t)(offset + at));

        if (part < 0)
            return false;
        at += (size_t)part;
    }
    return true;
}

static bool set_mode_and_time(const char *path, uint64_t us)
{
    const struct timespec times[2] = {{.tv_nsec = UTIME_OMIT},
                                      {.tv_sec = (time_t)(us / 1000000), .tv_nsec = (long)(us % 1000000 * 1000)}};

    return chmod(path, 0600) == 0 && utimensat(AT_FDCWD, path, times, 0) == 0;
}

/* false: see errno. */
static bool execute(struct process *process, const struct sim_call *call)
{
    const struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    char path[SIM_REAL_PATH_BYTES + SIM_CALL_PATH_BYTES];
    char to_path[SIM_REAL_PATH_BYTES + SIM_CALL_PATH_BYTES];

    (void)snprintf(path, sizeof path, "%s/%s", process->root, call->path);
    (void)snprintf(to_path, sizeof to_path, "%s/%s", process->root, call->to_path);
    switch ((int)call->kind) {
    case SIM_CALL_OPEN:
        process->file = open(path, open_flags(call->how), 0644);
        return process->file >= 0;
    case SIM_CALL_READ:
        return read_file(process);
    case SIM_CALL_WRITE:
        return write_file(process, call->offset, call->count);
    case SIM_CALL_ZERO:
        return fallocate(process->file, FALLOC_FL_ZERO_RANGE, (off_t)call->offset, (off_t)call->count) == 0;
    case SIM_CALL_LINK:
        return link(path, to_path) == 0;
    case SIM_CALL_SYNC:
        return fsync(process->file) == 0;
    case SIM_CALL_CLOSE:
        return close(process->file) == 0;
    case SIM_CALL_LOCK:
        return fcntl(process->file, F_SETLKW, &lock) == 0;
    case SIM_CALL_MKDIR:
        return mkdir(path, 0755) == 0;
    case SIM_CALL_RENAME:
        return rename(path, to_path) == 0;
    case SIM_CALL_CHMOD:
        return set_mode_and_time(path, call->offset);
    default:
        dfs_unreachable("execute");
    }
}

[[noreturn]] static void serve(int socket, const char *root)
{
    struct process process = {.root = root, .file = -1};
    struct sim_call call;

    if (dup2(socket, STDIN_FILENO) < 0)
        _exit(1);
    closefrom(3); /* the keeper waits for the end of a pipe, which a blocked worker must not hold open */
    while (receive_all(STDIN_FILENO, &call, sizeof call)) {
        const size_t count = call.kind == SIM_CALL_WRITE ? call.count : 0;
        struct reply reply;

        process.bytes = dfs_realloc_array(process.bytes, count + 1, 1);
        process.read_bytes = 0;
        if (!receive_all(STDIN_FILENO, process.bytes, count))
            break;
        reply.error = execute(&process, &call) ? 0 : errno;
        reply.count = process.read_bytes;
        if (!send_all(STDIN_FILENO, &reply, sizeof reply) || !send_all(STDIN_FILENO, process.bytes, reply.count))
            break;
    }
    _exit(0);
}

/* In dfs-sim ------------------------------------------------------------------------------------------------------- */

void sim_real_worker_start(struct sim_real_worker *worker, const char *root)
{
    int ends[2];

    *worker = (struct sim_real_worker){.socket = -1};
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
        return;
    worker->socket = ends[0];
    worker->pid = sim_process_fork();
    if (worker->pid == 0)
        serve(ends[1], root);
    (void)close(ends[1]);
}

void sim_real_worker_stop(struct sim_real_worker *worker)
{
    if (worker->socket >= 0)
        (void)close(worker->socket);
    if (worker->pid > 0) {
        (void)kill(worker->pid, SIGKILL);
        (void)sim_process_wait(worker->pid, NULL);
    }
    *worker = (struct sim_real_worker){.socket = -1};
}

void sim_real_worker_call(struct sim_real_worker *worker, struct sim_call *call)
{
    DFS_ASSERT(worker->call == NULL);
    if (!send_all(worker->socket, call, sizeof *call) ||
        (call->kind == SIM_CALL_WRITE && !send_all(worker->socket, call->bytes, call->count)))
        sim_real_worker_stop(worker);
    worker->call = call;
}

static enum dfs_status status_of(int64_t error)
{
    switch (error) {
    case 0:
        return DFS_OK;
    case ENOENT:
        return DFS_NOT_FOUND;
    case EEXIST:
        return DFS_EXISTS;
    case ENOTDIR:
        return DFS_NOT_A_FOLDER;
    case EISDIR:
        return DFS_IS_A_FOLDER;
    case ENOSPC:
        return DFS_NO_SPACE;
    case EDQUOT:
        return DFS_QUOTA_EXCEEDED;
    default:
        return DFS_IO; /* the change may or may not have happened */
    }
}

static void complete(struct sim_real_worker *worker)
{
    struct sim_call *call = worker->call;
    enum dfs_status status = DFS_INTERNAL;
    struct reply reply = {0};
    uint8_t *bytes = NULL;

    if (receive_all(worker->socket, &reply, sizeof reply)) {
        bytes = dfs_alloc(reply.count + 1);
        if (receive_all(worker->socket, bytes, reply.count))
            status = status_of(reply.error);
    }
    if (call->kind == SIM_CALL_READ) {
        call->bytes = bytes;
        call->count = reply.count;
    }
    worker->call = NULL;
    call->done(call, status);
    dfs_free(bytes);
}

void sim_real_workers_wait(struct sim_real_worker *workers, size_t count, dfs_duration_ns limit)
{
    struct pollfd *polled = dfs_alloc_zero_array(count, sizeof *polled);

    for (size_t i = 0; i < count; i++)
        polled[i] = (struct pollfd){.fd = workers[i].call != NULL ? workers[i].socket : -1, .events = POLLIN};
    (void)poll(polled, count, (int)((limit + DFS_MILLISECONDS - 1) / DFS_MILLISECONDS));
    for (size_t i = 0; i < count; i++) {
        if (workers[i].call != NULL && (polled[i].revents != 0 || workers[i].socket < 0))
            complete(&workers[i]);
    }
    dfs_free(polled);
}
