#include "apps/cli/snapshot/remote.h"

#include "apps/lib/inside.h"
#include "core/base/minmax.h"
#include "net_real/local_file.h"

#include <poll.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define POLL_MS 100

static atomic_bool is_stopped;

void remote_stop(void)
{
    is_stopped = true;
}

bool remote_is_stopped(void)
{
    return is_stopped;
}

pthread_t remote_spawn(void *(*run)(void *ctx), void *ctx)
{
    pthread_t thread;
    sigset_t all;
    sigset_t before;

    (void)sigfillset(&all);
    (void)pthread_sigmask(SIG_SETMASK, &all, &before);
    const int error = pthread_create(&thread, NULL, run, ctx);

    (void)pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (error != 0) {
        (void)fprintf(stderr, "dfs: cannot start a thread: %s; raise the limit on processes\n", strerror(error));
        _Exit(dfs_status_exit_code(DFS_IO));
    }
    return thread;
}

void remote_sleep(dfs_duration_ns duration_ns)
{
    const struct timespec time = dfs_local_timespec((uint64_t)duration_ns);

    (void)nanosleep(&time, NULL);
}

/* The main thread -------------------------------------------------------------------------------------------------- */

struct run {
    struct cli_session *sessions[2];
    size_t count;
    int (*body)(void *ctx);
    void *ctx;
    int rc;
    bool is_over;
    bool has_cancelled;
};

static void end_run(void *ctx)
{
    ((struct run *)ctx)->is_over = true;
}

static void *run_body(void *ctx)
{
    struct run *run = ctx;

    run->rc = run->body(run->ctx);
    dfs_real_call(run->sessions[0]->dfs->real, end_run, run);
    return NULL;
}

static void poll_sessions(struct run *run)
{
    struct pollfd ready[2];
    int wait_ms = POLL_MS;

    for (size_t i = 0; i < run->count; i++) {
        const struct dfs_real *real = run->sessions[i]->dfs->real;
        const int due_ms = dfs_real_timeout_ms(real);

        ready[i] = (struct pollfd){.fd = dfs_real_descriptor(real), .events = POLLIN};
        wait_ms = due_ms >= 0 && due_ms < wait_ms ? due_ms : wait_ms;
    }
    (void)poll(ready, run->count, wait_ms);
    for (size_t i = 0; i < run->count; i++) {
        run->sessions[i]->cancelled = true; /* Ctrl-C is handled here, for both sessions */
        cli_session_poll(run->sessions[i], 0);
        if (run->sessions[i]->interrupts > 0)
            remote_stop();
    }
    if (!is_stopped || run->has_cancelled)
        return;
    run->has_cancelled = true;
    for (size_t i = 0; i < run->count; i++)
        lib_cancel_all(run->sessions[i]->dfs);
}

int remote_run(struct cli_session *session, struct cli_session *other, int (*body)(void *ctx), void *ctx)
{
    struct run run = {.sessions = {session, other}, .count = other != NULL ? 2 : 1, .body = body, .ctx = ctx};
    const pthread_t thread = remote_spawn(run_body, &run);

    while (!run.is_over)
        poll_sessions(&run);
    (void)pthread_join(thread, NULL);
    session->cancelled = run.has_cancelled;
    return run.rc;
}

/* Calls ------------------------------------------------------------------------------------------------------------ */

struct call {
    const struct remote *remote;
    enum dfs_client_command code;
    const void *argument;
    remote_take *take;
    void *ctx;
    struct dfs_fault fault;
    sem_t ended;
};

static void wait_for(sem_t *take_semaphore)
{
    while (sem_wait(take_semaphore) != 0)
        continue;
    (void)sem_destroy(take_semaphore);
}

static void on_answer(void *ctx, const struct dfs_client_result *result)
{
    const struct call *call = ctx;

    if (result->status == DFS_OK && call->take != NULL)
        call->take(call->ctx, result);
}

static void on_done(void *ctx, struct dfs_result *result)
{
    struct call *call = ctx;

    call->fault = result->fault;
    (void)sem_post(&call->ended);
}

static void begin(void *ctx)
{
    struct call *call = ctx;

    if (is_stopped && !call->remote->outlasts_stop)
        on_done(call, &(struct dfs_result){.fault.status = DFS_ABORTED});
    else
        (void)lib_start_command(call->remote->session->dfs, call->code, call->argument, on_answer, call, on_done, call);
}

enum dfs_status remote_call(const struct remote *remote, enum dfs_client_command code, const void *argument,
                            remote_take *take, void *ctx)
{
    struct call call = {.remote = remote, .code = code, .argument = argument, .take = take, .ctx = ctx};

    while (remote->valid_until != NULL && dfs_real_mono() > *remote->valid_until && !is_stopped)
        remote_sleep(POLL_MS * DFS_MILLISECONDS);
    (void)sem_init(&call.ended, 0, 0);
    dfs_real_call(remote->session->dfs->real, begin, &call);
    wait_for(&call.ended);
    return call.fault.status == DFS_OK ? DFS_OK : fault_set(call.fault.status, "%s", call.fault.words);
}

/* Memory as a source or sink --------------------------------------------------------------------------------------- */

struct loan {
    struct dfs_local *local;
    uint64_t number;
    const uint8_t *source;
    uint8_t *sink;
    size_t count;
    uint64_t received;
    sem_t returned;
};

static enum dfs_status read_loan(void *ctx, uint64_t offset, uint8_t *bytes, size_t length, size_t *ret_count)
{
    const struct loan *loan = ctx;

    *ret_count = offset < loan->count ? dfs_min(length, loan->count - offset) : 0;
    if (*ret_count > 0)
        memcpy(bytes, loan->source + offset, *ret_count);
    return DFS_OK;
}

static enum dfs_status write_loan(void *ctx, uint64_t offset, const uint8_t *bytes, size_t length)
{
    const struct loan *loan = ctx;

    if (offset > loan->count || length > loan->count - offset)
        return DFS_TOO_LARGE;
    memcpy(loan->sink + offset, bytes, length);
    return DFS_OK;
}

static void return_loan(void *ctx)
{
    (void)sem_post(&((struct loan *)ctx)->returned);
}

/* A failed command may still be using the memory. */
static void recall(struct loan *loan)
{
    dfs_local_forget(loan->local, loan->number);
    wait_for(&loan->returned);
}

static void take_count(void *ctx, const struct dfs_client_result *result)
{
    ((struct loan *)ctx)->received = result->bytes;
}

enum dfs_status remote_read(const struct remote *remote, const char *path, const struct dfs_id *file, uint64_t offset,
                            uint8_t *ret_bytes, size_t count)
{
    static const struct dfs_local_sink_ops ops = {.write = write_loan, .close = return_loan};
    struct loan loan = {.local = dfs_real_local(remote->session->dfs->real), .count = count};

    if (count == 0)
        return DFS_OK;
    loan.sink = ret_bytes;
    (void)sem_init(&loan.returned, 0, 0);
    enum dfs_status status = dfs_local_sink_custom(loan.local, &ops, &loan, true, &loan.number);
    const struct dfs_client_get get = {
        .path = path, .file = *file, .sink = loan.number, .first = offset, .last = offset + count - 1};

    status = status == DFS_OK ? remote_call(remote, DFS_CLIENT_GET, &get, take_count, &loan)
                              : fault_set(status, "too many concurrent transfers");
    recall(&loan);
    return status == DFS_OK && loan.received != count ? fault_set(DFS_IO, "the file is shorter than listed") : status;
}

enum dfs_status remote_write(const struct remote *remote, struct dfs_client_put put, const void *bytes,
                             remote_take *take, void *ctx)
{
    static const struct dfs_local_source_ops ops = {.read = read_loan, .close = return_loan};
    struct loan loan = {.local = dfs_real_local(remote->session->dfs->real), .source = bytes, .count = put.size_bytes};

    (void)sem_init(&loan.returned, 0, 0);
    enum dfs_status status = dfs_local_source_custom(loan.local, &ops, &loan, true, &loan.number);

    put.source = loan.number;
    put.rereadable = true;
    status = status == DFS_OK ? remote_call(remote, DFS_CLIENT_PUT, &put, take, ctx)
                              : fault_set(status, "too many concurrent transfers");
    recall(&loan);
    return status;
}
