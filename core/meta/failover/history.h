/*
 * history.h - keeps the history of the shared journal's engine short (core/env/log.h).
 *
 * Each beat and each report of a server replaces the one before, which the engine keeps until it is compacted. So does
 * a trimmed batch. A server compacts when it starts, after a trim, and after a number of its own writes. Where the
 * engine refuses that, it has to compact by itself: the server then repeats the same request until the history is gone,
 * and so learns whether the engine does.
 */
#ifndef DFS_CORE_META_FAILOVER_HISTORY_H
#define DFS_CORE_META_FAILOVER_HISTORY_H

#include "core/env/env.h"

/* Writes of one server between two compactions: about 100 KB of history. */
#define META_HISTORY_WRITES 500

/* What makes etcd compact by itself. */
#define META_HISTORY_FLAG "--auto-compaction-retention=5m"

#define META_WORDS_HISTORY_REFUSED \
    "etcd has not compacted its history yet, and dfs is not permitted to do so; etcd will fill up unless it runs " \
    "with " META_HISTORY_FLAG

/* With a retention of up to an hour, etcd discards a revision after two hours at the latest. */
#define META_HISTORY_OVERDUE_NS (3 * 3600 * DFS_SECONDS)

/* Starts zeroed. */
struct meta_history {
    uint64_t due_writes; /* the next compaction begins when the server has written so often */
    uint64_t revision;   /* up to which it is compacting; 0: it is not */
    bool is_asking;
    dfs_time_ns retry_at;
    bool is_refused;
    dfs_time_ns refused_at; /* when `revision` was first refused */
    bool has_shrunk;        /* the engine has discarded history after a refusal, so it compacts by itself */
};

/* Compacts if that is due. `writes`: beats and reports of this process so far. `revision`: the engine's present one. */
void meta_history_step(struct meta_history *history, const struct dfs_env *env, dfs_time_ns now, uint64_t writes,
                       uint64_t revision);

/* The answer to a COMPACT. */
void meta_history_on_log(struct meta_history *history, const struct dfs_env *env, dfs_time_ns now,
                         const struct dfs_log_done *done);

/* Batches were removed: the next step compacts. */
void meta_history_trimmed(struct meta_history *history);

/* The engine refuses to compact, and has not been seen to do so by itself. It may still do so within minutes. */
bool meta_history_is_in_doubt(const struct meta_history *history);

/* How long the engine has kept history that it refuses to compact; 0: it keeps none. */
dfs_duration_ns meta_history_refused_for(const struct meta_history *history, dfs_time_ns now);

#endif
