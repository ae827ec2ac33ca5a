#include "apps/cli/sync/remote.h"

#include "apps/common/os/file.h"
#include "apps/lib/inside.h"

#include <errno.h>
#include <poll.h>
#include <stdarg.h>

#define POLL_MS 100

static struct dfs_fault last;

enum dfs_status fault_set(enum dfs_status status, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    (void)vsnprintf(last.words, sizeof last.words, format, arguments);
    va_end(arguments);
    return last.status = status;
}

enum dfs_status fault_errno(const char *what)
{
    struct dfs_why why;
    const enum dfs_status status = dfs_file_failed(what, errno, &why);

    return fault_set(status, "%s", why.text);
}

const char *fault_words(void)
{
    return last.words;
}

enum dfs_status fault_report(const char *verb, const char *path)
{
    char what[2 * DFS_PATH_BYTES_MAX];

    (void)snprintf(what, sizeof what, "%s %s", verb, path);
    return cli_fail(what, last.status, last.words);
}

bool remote_is_stopped(const struct remote *remote)
{
    return remote->session->interrupts > 0 || (remote->other != NULL && remote->other->interrupts > 0);
}

void remote_poll(const struct remote *remote, int wait_ms)
{
    struct cli_session *const sessions[] = {remote->session, remote->other};
    struct pollfd ready[2];

    if (remote->other == NULL) {
        cli_session_poll(remote->session, wait_ms);
        return;
    }
    for (size_t i = 0; i < 2; i++) {
        const struct dfs *dfs = sessions[i]->dfs;
        const int due_ms = dfs_list_empty(&dfs->answered) ? dfs_real_timeout_ms(dfs->real) : 0;

        ready[i] = (struct pollfd){.fd = dfs_real_descriptor(dfs->real), .events = POLLIN};
        wait_ms = due_ms >= 0 && due_ms < wait_ms ? due_ms : wait_ms;
    }
    (void)poll(ready, 2, wait_ms);
    cli_session_poll(sessions[0], 0);
    cli_session_poll(sessions[1], 0);
}

enum dfs_status remote_transfer(const struct remote *remote, enum dfs_client_command code, const void *argument,
                                const struct dfs_sync_data *data, remote_take *take, void *ctx)
{
    const struct lib_data memory = {.bytes = data != NULL ? data->bytes : NULL,
                                    .count = data != NULL ? data->count : 0};
    struct cli_job job = {.is_done = false};

    (void)lib_start_with_data(remote->session->dfs, code, argument, &memory, take, ctx, cli_job_done, &job);
    while (!job.is_done)
        remote_poll(remote, POLL_MS);
    if (job.result.fault.status != DFS_OK)
        last = job.result.fault;
    return job.result.fault.status;
}

enum dfs_status remote_call(const struct remote *remote, enum dfs_client_command code, const void *argument,
                            remote_take *take, void *ctx)
{
    return remote_transfer(remote, code, argument, NULL, take, ctx);
}

static void take_entry(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_looked *looked = result->message;
    struct dfs_tree_entry *entry = ctx;

    entry->item = looked->item;
    entry->state = looked->state;
    entry->item.name = entry->item.target = dfs_text_of("");
    if (looked->pasts_count > 0)
        entry->past = looked->pasts[0];
}

enum dfs_status remote_look(const struct remote *remote, struct dfs_w_past within, const char *path, enum dfs_kind kind,
                            struct dfs_tree_entry *ret_entry)
{
    const struct dfs_m_look look = {dfs_text_of(path), (uint8_t)kind, .within = &within,
                                    .within_count = within.tick != 0};

    *ret_entry = (struct dfs_tree_entry){.error = NULL};
    return remote_call(remote, DFS_CLIENT_LOOK, &look, take_entry, ret_entry);
}
