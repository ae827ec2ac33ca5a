#include "core/meta/failover/history.h"

#include "core/env/trace.h"
#include "core/meta/journal/lead.h"

/* etcd logs every refusal. */
#define RETRY_REFUSED_NS (30 * DFS_SECONDS)

void meta_history_step(struct meta_history *history, const struct dfs_env *env, dfs_time_ns now, uint64_t writes,
                       uint64_t revision)
{
    if (history->revision == 0 && writes >= history->due_writes) {
        history->revision = revision;
        history->due_writes = writes + META_HISTORY_WRITES;
    }
    if (history->revision == 0 || history->is_asking || now < history->retry_at)
        return;
    const struct dfs_log_op op = {
        .verb = DFS_LOG_COMPACT, .token = META_LOG_TOKEN(META_LOG_PEERS, 0), .number = history->revision};

    history->is_asking = true;
    env->log->submit(env->ctx, &op);
}

static void on_refused(struct meta_history *history, const struct dfs_env *env, dfs_time_ns now)
{
    history->retry_at = dfs_time_add(now, RETRY_REFUSED_NS);
    if (history->is_refused)
        return;
    history->is_refused = true;
    history->refused_at = now;
    if (!history->has_shrunk)
        dfs_trace_note(env, DFS_DENIED, META_WORDS_HISTORY_REFUSED);
}

void meta_history_on_log(struct meta_history *history, const struct dfs_env *env, dfs_time_ns now,
                         const struct dfs_log_done *done)
{
    history->is_asking = false;
    if (done->status == DFS_DENIED) {
        on_refused(history, env, now);
    } else if (done->status == DFS_OK) {
        if (meta_history_is_in_doubt(history))
            dfs_trace_note(env, DFS_OK,
                           "etcd has compacted its history, so its database is no longer at risk of filling up");
        history->has_shrunk = history->has_shrunk || history->is_refused;
        history->is_refused = false;
        history->revision = 0;
    } else if (done->status == DFS_NOT_FOUND) { /* the engine was restored from a snapshot */
        history->revision = 0;
        history->due_writes = 0;
    }
}

void meta_history_trimmed(struct meta_history *history)
{
    history->due_writes = 0;
}

bool meta_history_is_in_doubt(const struct meta_history *history)
{
    return history->is_refused && !history->has_shrunk;
}

dfs_duration_ns meta_history_refused_for(const struct meta_history *history, dfs_time_ns now)
{
    return history->is_refused ? now - history->refused_at : 0;
}
