/* internal.h - shared by the files of the history. */
#ifndef DFS_SIM_HISTORY_INTERNAL_H
#define DFS_SIM_HISTORY_INTERNAL_H

#include "core/meta/server/observer.h"
#include "sim/history/history.h"

/* The identifiers that the leader chose for a change, for a replay. */
struct sim_chosen {
    struct sim_tree_choice choice;
    struct sim_chosen *next;
};

/* The period of one leader. */
struct sim_epoch {
    uint64_t mark;
    size_t inherited;        /* the number of changes with which it began */
    struct sim_change *last; /* NULL: there are none */
    uint64_t unseen_batch;   /* the first that its leader has appended to after the next period began; 0: none */
    struct sim_epoch *older;
};

/* What was decided for an operation ID, or for the file of an upload. */
struct sim_decided {
    struct dfs_id id;
    struct sim_change *change; /* may have been rolled back */
    uint64_t statuses;         /* a bit for each result that changed nothing, which a server may repeat */
    const struct sim_epoch *opened_in;
    const struct sim_tree_request *opened; /* the request that began the upload */
};

/* The request that a server is deciding. */
struct sim_deciding {
    const struct meta_observed *message; /* NULL: none */
    struct sim_tree_request request;
    bool is_modeled;
    bool has_outcome;
    uint64_t batch;    /* of the outcome */
    uint64_t moved_in; /* the batch of the last record before it that has placed a file; 0: none */
};

struct sim_history {
    struct sim_run *run;
    struct meta_observer observer;
    struct sim_tree tree;
    struct sim_tree_names names; /* its arena has all that lives as long as the run */
    struct sim_change **changes;
    size_t count;
    struct sim_epoch *epoch; /* the newest */
    struct dfs_map decided;
    struct dfs_map replies; /* decided, but not sent */
    struct sim_reply *spare_replies;
    struct sim_deciding deciding;

    /* Numbers of changes from the beginning. */
    size_t durable;
    size_t promised;            /* sent replies depend on these */
    struct sim_change *removal; /* the last change that may have taken a name away */
    uint64_t told_version;      /* the highest that was acknowledged */

    /* While the tree applies a change. Without a leader, it uses the choices that were recorded. */
    const struct dfs_meta *leader;
    struct sim_chosen **next_choice;
    struct sim_effect **next_effect; /* NULL: they are recorded already */

    bool is_journal_replaced;
    bool is_compared; /* the namespace of the present leader */
    bool has_failed;  /* the model and the leader differ, so further reports would say nothing new */
};

static inline void *sim_history_alloc(struct sim_history *history, size_t bytes)
{
    return dfs_arena_take(&history->names.arena, 1, bytes);
}

static inline struct sim_change *sim_history_last(const struct sim_history *history)
{
    return history->count == 0 ? NULL : history->changes[history->count - 1];
}

/* history.c */
bool sim_history_is_leader(const struct sim_history *history, const struct dfs_meta *meta);
struct sim_decided *sim_history_decided(struct sim_history *history, const struct dfs_id *id);
struct sim_tree_request sim_history_keep(struct sim_history *history, const struct sim_tree_request *request);
void sim_history_judge(struct sim_history *history, const struct sim_tree_request *request,
                       const struct sim_tree_answer *answer);
/* Adds a copy of `change`, which has a request and a batch. */
struct sim_change *sim_history_add(struct sim_history *history, const struct dfs_meta *leader,
                                   const struct sim_change *change, const struct sim_tree_answer *answer);
/* `request` may be NULL. */
void sim_history_violation(struct sim_history *history, const struct sim_tree_request *request, const char *text);

/* decisions.c: the observer, and the replies that leave. */
void sim_history_on_deciding(void *arg, const struct dfs_meta *meta, const struct meta_observed *message);
void sim_history_on_appended(void *arg, const struct dfs_meta *meta, uint32_t type, const void *record);
void sim_history_on_replied(void *arg, const struct dfs_meta *meta, const struct meta_observed *reply);
void sim_history_on_sent(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when);

/* messages.c. The results point into the message. false: the model does not know that message. */
bool sim_history_request_of(const struct meta_observed *message, struct sim_tree_request *ret);
bool sim_history_answer_of(const struct meta_observed *message, struct sim_tree_answer *ret);
const char *sim_history_verb_name(enum sim_tree_verb verb);

/* leader.c: all that is read from a leader's namespace. */
struct sim_tree_choice sim_leader_choice(const struct dfs_meta *leader, struct dfs_text path, bool is_folder);
struct dfs_text sim_leader_path(const struct dfs_meta *leader, const struct dfs_id *file, char *ret_text);
bool sim_leader_has_tree(const struct dfs_meta *leader, struct sim_tree *tree, struct dfs_why *ret_why);

#endif
