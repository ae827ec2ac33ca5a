/*
 * grants.h - the lock ranges that the metadata server has granted to this mount on one file, and the messages that
 * change them. One message is in flight at a time; each states the whole set, so a later one corrects an earlier one.
 */
#ifndef DFS_CORE_FILES_LOCKS_GRANTS_H
#define DFS_CORE_FILES_LOCKS_GRANTS_H

#include "core/files/state/request.h"
#include "core/wire/ranges.h"

/* A busy database locks and unlocks the same ranges for each transaction. */
#define FILES_KEEP_UNUSED_NS DFS_SECONDS

struct files_lock_request;

/* The locks on one file. */
struct files_locks {
    uint64_t entry;
    struct dfs_files *files;
    struct dfs_list link;    /* files->locks_all */
    struct dfs_list due;     /* files->due_locks */
    uint32_t uses;           /* by requests */
    struct files_node *node; /* through which it was last locked, with a use; NULL: none */

    /* For locks.c. */
    struct dfs_list owners;
    struct dfs_list queue;    /* requests that want a range, in order of arrival */
    struct dfs_list settling; /* requests that are answered when the server knows what they have released */
    struct dfs_ranges used;   /* by all owners together */

    struct dfs_ranges granted;
    bool is_exact;     /* the server was told that all of `granted` is used */
    bool must_report;  /* the server may believe something else, or has recalled the ranges */
    bool is_inherited; /* by the heir of the lost session */
    dfs_time_ns contended_until;
    dfs_time_ns release_at; /* unused ranges are kept until then */
    dfs_time_ns retry_at;   /* of a release that has failed */
    struct client_timer timer;
    dfs_time_ns timer_at;
    struct files_request *flushing; /* writes back mapped pages before a release; or NULL */
    bool is_flushed;

    struct files_call call;
    struct files_lock_request *asking; /* for which `call` runs; NULL: it only releases */
    struct dfs_w_range asked;
    bool is_test;
    bool may_be_parked;
    /* `locked` is NULL after a failure. */
    void (*answered)(struct files_lock_request *request, enum dfs_status status, const char *words,
                     const struct dfs_m_locked *locked);
};

/* The locks of this entry; made now if it has none. */
struct files_locks *dfs_files_locks_of(struct dfs_files *files, uint64_t entry);
void dfs_files_locks_free(struct files_locks *locks);
void dfs_files_locks_due(struct files_locks *locks);
void dfs_files_locks_due_at(struct files_locks *locks, dfs_time_ns at);

/* Whether an owner may take this range without asking. */
bool dfs_files_grants_cover(const struct files_locks *locks, const struct dfs_w_range *range);

/* Asks for a range. No call may run. `wanted->sequence` and the ranges to keep are filled in. */
void dfs_files_grants_ask(struct files_locks *locks, struct files_lock_request *request, struct dfs_m_lock *wanted);
/* The request for which the call runs no longer waits for it. */
void dfs_files_grants_cancel(struct files_locks *locks);

/* Gives back the unused ranges if they are due. true: that is in progress, and nothing may be granted meanwhile. */
bool dfs_files_grants_release(struct files_locks *locks);

/* Another host wants some of the ranges. */
void dfs_files_grants_recall(struct files_locks *locks);

/* The session has ended. Inherited ranges stay, and are reported in the next one. */
void dfs_files_grants_forget(struct files_locks *locks);

#endif
