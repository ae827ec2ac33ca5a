/*
 * history.h - the one history of a run: every change of the namespace, in the order in which the leaders decided.
 *
 * A leader reports each decision with its journal position (core/meta/server/observer.h), and each new leader reports
 * the position from which it continues. The history applies the requests to the model of sim/model/tree.h, judges each
 * reply when it is decided, and returns to that position after a crash, a failover or a restore. So it never has to
 * guess whether a change without a reply has happened. It also checks that the order is a legal one:
 *
 *   - A reply leaves a server only if that was the leader at the decision, and all that it shows survives. Only an
 *     asynchronous acknowledgement, or a fault that replaces the journal, may break that promise.
 *   - An operation is applied once, and its retries get the same result.
 *   - Each new leader, and the last one, has exactly the namespace of the model.
 *
 * Other models follow it through the hooks `changed` and `rolled_back`.
 */
#ifndef DFS_SIM_HISTORY_HISTORY_H
#define DFS_SIM_HISTORY_HISTORY_H

#include "sim/model/tree.h"
#include "sim/world/state.h"

/* A version has gained or lost a path. */
struct sim_effect {
    struct dfs_id file;
    uint64_t version;
    uint64_t size_bytes;
    const char *path; /* equal paths are the same pointer */
    bool has_name;
    struct sim_effect *next;
};

/* It and its texts live as long as the run, even after a rollback. */
struct sim_change {
    struct sim_tree_request request;
    struct sim_effect *effects;
    struct sim_chosen *choices;
    struct sim_change *previous;
    size_t index;     /* in the history */
    uint64_t batch;   /* of the journal */
    uint64_t version; /* in the reply; 0: none */
    dfs_time_ns at;   /* the world's time */
    bool has_outcome; /* retries must get the same result */
    bool is_durable;
    bool is_acknowledged; /* a reply that reports it has left the server */
};

/* A leader continues from another change than the last one. */
struct sim_rollback {
    struct sim_change *const *lost; /* oldest first */
    size_t lost_count;
    bool is_journal_replaced; /* a fault may have taken durable changes, or brought them back */
};

struct sim_history *sim_history_new(struct sim_run *run); /* adds a listener, which owns it */

/* Adds a file that the first leader has found on its disk. Call it at time 0. */
void sim_history_preload(struct sim_history *history, const char *path, const struct dfs_id *file, uint64_t version,
                         uint64_t size_bytes);

/* A script has forged records of the journal, so nothing can be compared with the history from now on. */
void sim_history_invalidate(struct sim_history *history);
void sim_history_begin_unknown(struct sim_history *history);  /* the same for a journal that no model has seen */
bool sim_history_is_valid(const struct sim_history *history); /* false after a violation too */

/* The changes that the newest leader has, oldest first, and their result. Valid until the world continues. */
struct sim_change *const *sim_history_changes(const struct sim_history *history, size_t *ret_count);
bool sim_history_has(const struct sim_history *history, const struct sim_change *change); /* NULL: false */
const struct sim_tree *sim_history_tree(const struct sim_history *history);
/* The inode of the file at this path; NULL: there is none, or it is only reserved. */
const struct sim_tree_inode *sim_history_file(const struct sim_history *history, const char *path);

/* Whether a client may rely on the change. */
static inline bool sim_change_counts(const struct sim_change *change)
{
    return change->is_durable || change->is_acknowledged;
}

#endif
