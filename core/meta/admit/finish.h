/*
 * finish.h - the end of a request: its handler returns a result, which is audited, recorded for retries and sent.
 */
#ifndef DFS_CORE_META_ADMIT_FINISH_H
#define DFS_CORE_META_ADMIT_FINISH_H

#include "core/meta/access/request.h"
#include "core/meta/tree/item.h"

struct meta_result {
    enum dfs_status status;
    const char *words; /* static or in the scratch arena; NULL: the status's own */
    bool is_answered;  /* the handler has replied, or parked the request; no other field is used */
    bool is_applied;   /* the handler has appended a change, whose last group is still open */
    const char *audit; /* what to log about the target's path; NULL: nothing */

    /* For CHANGED, and for the outcome. MADE has it if it is the code of an object's version. */
    uint64_t version;

    /* For MADE. */
    struct meta_found found;
    bool has_touched;  /* the directories around the change have the current time */
    uint64_t unlinked; /* the entry of a file that has lost a name */
    struct dfs_w_lease lease;
};

#define META_ANSWERED ((struct meta_result){.is_answered = true})

/* A refusal, or a success that has changed nothing. */
static inline struct meta_result meta_status(enum dfs_status status, const char *words)
{
    return (struct meta_result){.status = status, .words = words};
}

/* DENIED, for a handler whose scope depends on what it finds. Counts the refusal. */
struct meta_result meta_denied(struct dfs_meta *meta);

/* Sends the reply of the request's row. `reply` is its struct, and is encoded before this returns. */
struct meta_result meta_answer(struct dfs_meta *meta, const struct meta_request *request, const void *reply);

void meta_finish(struct dfs_meta *meta, const struct meta_request *request, const struct meta_result *result);

/* Appends the outcome of an operation that has changed something. */
void meta_change_outcome(struct dfs_meta *meta, const struct dfs_id *operation, uint64_t version);

/* Remembers that an operation (for an upload, its file ID) has changed nothing. A copy of the request may still be
 * waiting on a stalled connection, and must not succeed after its sender got the refusal. This needs no record, because
 * no connection outlives the process. */
void meta_outcome_refused(struct dfs_meta *meta, const struct dfs_id *operation, enum dfs_status status);

#endif
