/*
 * unfinished.h - the files whose creating or truncating writer has neither closed nor synced them.
 *
 * The mount marks what it stores of such a file, so that S3 does not show it. Usually the commit of the close removes
 * the mark. If that has nothing to store, commit/finish.h does.
 */
#ifndef DFS_CORE_FILES_STATE_UNFINISHED_H
#define DFS_CORE_FILES_STATE_UNFINISHED_H

#include "core/files/state/request.h"

/* It exists while the file has such a writer, or the server may have a mark. */
struct files_unfinished {
    uint64_t entry;
    struct dfs_files *files;
    uint32_t writers;
    bool is_marked;

    /* Once it has no writers. */
    struct dfs_list link;    /* files->finishing */
    struct files_node *node; /* to which the last one has written; used */
    uint64_t change;         /* its last one */
    struct dfs_list waiting; /* closes and syncs */
    struct files_call call;
    uint64_t session; /* of that call */
    struct client_timer pause;
};

/* The handle has created or truncated its file. `is_marked`: the server may have a mark already. */
void dfs_files_unfinished_begin(struct dfs_files *files, struct files_handle *handle, bool is_marked);
/* The handle is being closed or synced. Harmless for any handle. */
void dfs_files_unfinished_end(struct dfs_files *files, struct files_handle *handle);

/* Returns the flag `is_unfinished` for a message that is about to be sent. */
bool dfs_files_unfinished_mark(struct dfs_files *files, uint64_t entry);
/* A commit without that flag has succeeded. */
void dfs_files_unfinished_unmark(struct dfs_files *files, uint64_t entry);

struct files_unfinished *dfs_files_unfinished_find(const struct dfs_files *files, uint64_t entry); /* or NULL */
/* It must have no writers. Its waiting requests continue. */
void dfs_files_unfinished_free(struct files_unfinished *file);

#endif
