/*
 * request.h - commands that wait for something, and the open files that they are about.
 *
 * Each kind of command has a struct of its own, with a files_request in front. A program that was interrupted gets its answer soon; the work goes on
 * to its end, and nobody hears of it.
 */
#ifndef DFS_CORE_FILES_REQUEST_H
#define DFS_CORE_FILES_REQUEST_H

#include "core/client/text.h"
#include "core/files/files_internal.h"

struct files_reader;
struct files_listing;

struct files_handle {
    uint64_t number;
    struct dfs_list link; /* files->handles_all, then files->released */
    struct files_node *node;
    uint32_t uses; /* by requests */
    bool writes;
    uint64_t change; /* of the draft: the last that this handle has made */
    struct files_reader *reader;
    struct files_listing *listing; /* of a folder */
};

struct files_request {
    struct dfs_list link; /* files->requests */
    struct dfs_files *files;
    uint64_t id; /* 0: it was answered, or nobody asked */
    uint32_t code;
    struct client_timer patience; /* after an INTERRUPT */
    /* A figure that changes while the work gets on; then an interrupted program waits on. NULL: none. */
    uint64_t (*progress)(const struct files_request *request);
    uint64_t progress_seen;
    struct files_call call;
    struct dfs_list waits; /* in a list of those who wait for the same */
    /* What it waited for has ended. */
    void (*go)(struct files_request *request, enum dfs_status status, const char *words);
    struct files_node *node;     /* used until the end; or NULL */
    struct files_node *other;    /* the same */
    struct files_handle *handle; /* the same */
    char *text;                  /* freed at the end */
    struct dfs_buf *buf;         /* the same; or NULL */
    uint64_t turn;               /* of the nodes when metadata was asked */
    dfs_time_ns asked_at;
    uint64_t change; /* of the draft, that has to be stored */
    bool is_sync;    /* on stable storage */
};

/* `bytes` of the struct that has it in front; all zeros behind it. */
void *dfs_files_request_new(struct dfs_files *files, uint64_t id, uint32_t code, size_t bytes);

/* Each answers, and frees the request. `words` NULL: those of the status. */
void dfs_files_end(struct files_request *request, struct dfs_files_result *result);
void dfs_files_end_status(struct files_request *request, enum dfs_status status, const char *words);

/* Answers a command that never waited. */
void dfs_files_answer(struct dfs_files *files, uint64_t id, struct dfs_files_result *result);
void dfs_files_answer_status(struct dfs_files *files, uint64_t id, enum dfs_status status, const char *words);

void dfs_files_interrupt(struct dfs_files *files, uint64_t command);
void dfs_files_requests_drop(struct dfs_files *files); /* all, without an answer */

/* Calls `go` of all that wait there. They may wait there again. */
void dfs_files_wake(struct dfs_list *waiting, enum dfs_status status, const char *words);

/* NULL: too many are open. */
struct files_handle *dfs_files_handle_new(struct dfs_files *files, struct files_node *node);
struct files_handle *dfs_files_handle_find(const struct dfs_files *files, uint64_t number); /* or NULL */
void dfs_files_request_handle(struct files_request *request, struct files_handle *handle);  /* uses it and its node */

#endif
