/*
 * request.h - commands that wait for something, and the open files that they are about.
 *
 * Each kind of command has a struct of its own, with a files_request in front. A program that was interrupted gets its answer soon; the work goes on
 * to its end, and nobody hears of it.
 */
#ifndef DFS_CORE_FILES_STATE_REQUEST_H
#define DFS_CORE_FILES_STATE_REQUEST_H

#include "core/client/text.h"
#include "core/files/files_internal.h"
#include "core/files/state/front_end.h"

struct files_reader;
struct files_listing;

struct files_handle {
    uint64_t number;
    struct dfs_list link; /* files->handles_all, then files->released */
    struct files_node *node;
    struct files_node *target; /* where its writes go: `node`, or a sibling for appends; NULL: it has no changes */
    uint32_t uses;             /* by requests */
    struct dfs_files_access access;
    uint32_t uid; /* who has opened it */
    uint32_t pid;
    bool has_overwritten;
    bool has_committed;       /* a close or fsync of it has, so its writes need not appear all at once */
    bool is_unfinished;       /* it has created or truncated the file, and was not closed or synced since */
    bool has_failed_close;    /* and no later close or fsync has succeeded */
    uint64_t change;          /* of the target's dirty file: the last that this handle has made */
    uint64_t content;         /* of the node, when the kernel dropped its pages for this handle; 0: it kept them */
    enum dfs_status error;    /* its writes were discarded, and the program has yet to be told */
    bool is_broken;           /* `error` stays until it is closed */
    bool has_unreported_loss; /* no fsync or close has failed since its writes were discarded */
    uint64_t errors_seen;     /* of the write-behind queue */
    bool is_released;
    bool is_fenced; /* it has lost a lock */
    struct files_reader *reader;
    struct files_spans *spans;     /* calls/seek.c; one allocation, or NULL */
    struct files_listing *listing; /* of a folder */
};

struct files_request {
    struct dfs_list link; /* files->requests */
    struct dfs_files *files;
    uint64_t id; /* 0: it was answered, or nobody asked */
    uint32_t code;
    uint32_t uid;                 /* of the caller, if it is a command */
    uint32_t pid;                 /* the same */
    struct client_timer patience; /* after an INTERRUPT */
    /* A figure that changes while the work gets on; then an interrupted program waits on. NULL: none. */
    uint64_t (*progress)(const struct files_request *request);
    uint64_t progress_seen;
    void (*cancel)(struct files_request *request); /* ends it at an INTERRUPT, without patience; or NULL */
    struct files_call call;
    struct dfs_list waits; /* in a list of those who wait for the same */
    /* What it waited for has ended. */
    void (*go)(struct files_request *request, enum dfs_status status, const char *words);
    void (*then)(struct files_request *request, enum dfs_status status, const char *words); /* `go`, set aside */
    unsigned refresh;                                                                       /* enum files_refresh */
    struct files_node *node;     /* used until the end; or NULL */
    struct files_node *other;    /* the same */
    struct files_handle *handle; /* the same */
    char *text;                  /* freed at the end */
    struct dfs_buf *buf;         /* the same; or NULL */
    uint64_t turn;               /* of the nodes when metadata was asked */
    dfs_time_ns asked_at;
    uint64_t session; /* in which it was asked */
    uint64_t change;  /* of the dirty file, that has to be committed */
    uint32_t leases_asked;
    bool has_asked_acl;   /* for that of `node`, which it does only once */
    size_t written_bytes; /* of a WRITE that has taken effect, which an INTERRUPT must not report as failed */
    bool is_direct;       /* for that answer */
    bool is_interrupted;
    bool is_killed;      /* by a fatal INTERRUPT */
    bool has_flushed;    /* it has waited for the commit of earlier changes */
    bool is_sync;        /* on stable storage */
    bool waits_for_size; /* or has waited, which it does only once (dirty/pages.h) */
};

/* `bytes` of the struct that has it in front; all zeros behind it. */
void *dfs_files_request_new(struct dfs_files *files, uint64_t id, uint32_t code, size_t bytes);

/* Each answers, and frees the request. `words` NULL: those of the status. */
void dfs_files_end(struct files_request *request, struct dfs_files_result *result);
void dfs_files_end_status(struct files_request *request, enum dfs_status status, const char *words);

/* Answers a command that never waited. */
void dfs_files_answer(struct dfs_files *files, uint64_t id, struct dfs_files_result *result);
void dfs_files_answer_status(struct dfs_files *files, uint64_t id, enum dfs_status status, const char *words);

#define FILES_LOST_WORDS "the latest writes are lost because they could not be stored"
#define FILES_STOPPING_WORDS "the file system is shutting down"

/* From DRAIN or STOP on, programs can no longer call fsync or close. */
static inline bool dfs_files_is_ending(const struct dfs_files *files)
{
    return files->drain.has_begun || files->is_stopping;
}

/* Writes to this node were lost, and their program may never be told, so the answer to STOP reports it. That is always
 * the case for mapped pages, because munmap reports no errors. */
void dfs_files_note_loss(struct dfs_files *files, const struct files_node *node);

void dfs_files_interrupt(struct dfs_files *files, const struct dfs_files_interrupt *wanted);
/* Its program was told that it has failed, so it must not begin a change any more. */
static inline bool dfs_files_request_is_abandoned(const struct files_request *request)
{
    return request->is_interrupted && request->id == 0;
}
void dfs_files_requests_drop(struct dfs_files *files); /* all, without an answer */

static inline struct files_users dfs_files_request_user(const struct files_request *request)
{
    return (struct files_users){1, {request->uid}, {request->pid}, .may_map = false};
}

static inline struct files_users dfs_files_handle_opener(const struct files_handle *handle)
{
    return (struct files_users){1, {handle->uid}, {handle->pid}, .may_map = true};
}

/* Whether a lost lock forbids the request's caller to change request->node, or the names in it. */
bool dfs_files_request_is_fenced(const struct files_request *request);

/* Calls `go` of all that wait there. They may wait there again. */
void dfs_files_wake(struct dfs_list *waiting, enum dfs_status status, const char *words);

#define FILES_NO_HANDLE \
    (&(struct dfs_files_result){ \
        .status = DFS_UNAVAILABLE, .words = "too many open files; close some", .has_no_handle = true})

/* NULL: too many are open. */
struct files_handle *dfs_files_handle_new(struct dfs_files *files, struct files_node *node);
struct files_handle *dfs_files_handle_find(const struct dfs_files *files, uint64_t number); /* or NULL */
void dfs_files_request_handle(struct files_request *request, struct files_handle *handle);  /* uses it and its node */

/* Sends the handle's writes to this node; NULL: to none. */
void dfs_files_handle_target(struct dfs_files *files, struct files_handle *handle, struct files_node *node);

/* Returns the error that the handle has yet to report, or OK. */
static inline enum dfs_status dfs_files_handle_take_error(struct files_handle *handle)
{
    const enum dfs_status error = handle->error;

    handle->error = handle->is_broken ? error : DFS_OK;
    handle->has_unreported_loss = false;
    return error;
}

/* These answer the command themselves if its argument is wrong, and then return NULL or false. */
struct files_handle *dfs_files_handle_of(struct dfs_files *files, uint64_t id, uint64_t number);
struct files_node *dfs_files_node_of(struct dfs_files *files, uint64_t id, uint64_t number);
bool dfs_files_name_of(struct dfs_files *files, uint64_t id, uint64_t parent, const char *text,
                       struct files_name *ret_name);
/* A name with `is_beside` becomes the ordinary one that ends in a newline. false: there is no such name. */
[[nodiscard]] bool dfs_files_name_literal(const struct dfs_files *files, struct files_name *name);
/* The same for a name that is to be created. */
bool dfs_files_name_of_new(struct dfs_files *files, uint64_t id, uint64_t parent, const char *text,
                           struct files_name *ret_name);

/* Whether the root is a known directory that another host can rename. Messages then name it by its entry. */
static inline bool dfs_files_root_may_move(const struct dfs_files *files)
{
    const struct files_node *root = files->nodes.root;

    return dfs_files_names_entries(files) && files->root[0] != '\0' && root->entry != 0 &&
           !dfs_files_node_is_past(root);
}

/* How a message names a node, or a name in it. */
struct files_address {
    uint64_t at;
    struct dfs_w_past within;
    uint32_t within_count; /* 1 in a snapshot, which only reads may address */
    char path[DFS_PATH_BYTES_MAX + 1];
};
/* `name` "": the node itself. Fails as dfs_files_path_of does. */
enum dfs_status dfs_files_address(const struct dfs_files *files, const struct files_node *node, const char *name,
                                  struct files_address *ret_address);

/* Notes the turn, time and session of a message that the request is about to send. Returns the session for it. */
uint64_t dfs_files_request_stamp(struct files_request *request);

#endif
