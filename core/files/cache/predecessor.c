#include "core/files/cache/predecessor.h"

#include "core/base/minmax.h"
#include "core/env/trace.h"

#define POLL_NS (500 * DFS_MILLISECONDS)

static bool is_in_the_way(const struct files_predecessor *predecessor)
{
    return predecessor->session != 0 && !predecessor->is_harmless;
}

static void on_reply(struct files_call *call, const struct dfs_client_result *result)
{
    struct dfs_files *files = dfs_container_of(call, struct dfs_files, predecessor.call);
    struct files_predecessor *predecessor = &files->predecessor;
    const struct dfs_m_session_reclaimed *reply = result->message;

    if (result->status == DFS_OK && reply->retry_ms > 0) {
        predecessor->is_harmless = reply->has_holds == 0;
        dfs_client_timer_set_after(&predecessor->timer, dfs_min(reply->retry_ms * DFS_MILLISECONDS, POLL_NS));
    } else if (result->status == DFS_OK || result->status == DFS_REFUSED || result->status == DFS_DENIED) {
        predecessor->session = 0; /* REFUSED: it is alive */
    }
    if (result->status == DFS_REFUSED || result->status == DFS_DENIED)
        dfs_trace_note(&files->env, result->status, result->words);
    if (!is_in_the_way(predecessor))
        dfs_files_wake(&predecessor->waiting, DFS_OK, NULL);
    else if (result->status != DFS_OK)
        dfs_files_wake(&predecessor->waiting, result->status, result->words);
}

void dfs_files_predecessor_ask(struct dfs_files *files)
{
    struct files_predecessor *predecessor = &files->predecessor;

    if (predecessor->session == 0 || dfs_files_call_runs(&predecessor->call) || dfs_heap_has(&predecessor->timer.item))
        return;
    if (predecessor->asked_since == 0)
        predecessor->asked_since = files->clock.now;
    const struct dfs_m_session_reclaim reclaim = {
        .session = predecessor->session, .dead_ms = (files->clock.now - predecessor->asked_since) / DFS_MILLISECONDS};

    dfs_files_call_start(&files->adapter, &predecessor->call, DFS_CLIENT_SESSION_RECLAIM, &reclaim, on_reply);
}

bool dfs_files_predecessor_admits(struct files_request *request)
{
    struct dfs_files *files = request->files;

    if (!is_in_the_way(&files->predecessor) || files->is_stopping)
        return true;
    dfs_list_push(&files->predecessor.waiting, &request->waits);
    dfs_files_predecessor_ask(files);
    return false;
}

uint64_t dfs_files_session_to_record(const struct dfs_files *files)
{
    const struct files_predecessor *predecessor = &files->predecessor;

    return is_in_the_way(predecessor) || files->session.id == 0 ? predecessor->session : files->session.id;
}

static void on_timer(struct client_timer *timer)
{
    dfs_files_predecessor_ask(dfs_container_of(timer, struct dfs_files, predecessor.timer));
}

void dfs_files_predecessor_init(struct dfs_files *files)
{
    files->predecessor.session = files->config.predecessor;
    dfs_list_init(&files->predecessor.waiting);
    dfs_client_timer_init(&files->predecessor.timer, &files->clock, on_timer);
}

void dfs_files_predecessor_stop(struct dfs_files *files)
{
    dfs_files_call_drop(&files->adapter, &files->predecessor.call);
    dfs_client_timer_stop(&files->predecessor.timer);
}
