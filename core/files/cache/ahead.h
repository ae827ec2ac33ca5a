/*
 * ahead.h - read-ahead across files: decides which files a mount fetches before programs open them.
 *
 * A scan is a series of files read in one of the orders of order.h. Its window doubles with each file. Once it
 * has crossed from one directory to another, so does its window. Files that are read in no order get their plans only.
 *
 * What is fetched is keyed by file ID, so a change makes it unused, never stale. Nothing here holds a node or a pin.
 */
#ifndef DFS_CORE_FILES_CACHE_AHEAD_H
#define DFS_CORE_FILES_CACHE_AHEAD_H

#include "core/files/files_internal.h"

struct files_reader;

/* read.c does the fetching. */
struct files_ahead_ops {
    /* Begins to fetch the head of the file. NULL: there is no memory. */
    struct files_reader *(*fetch)(struct dfs_files *files, const struct files_node *node);
    void (*free)(struct files_reader *reader);
};

/* The reader that has fetched this version ahead, which the caller then owns; or NULL. */
struct files_reader *dfs_files_ahead_take(struct dfs_files *files, const struct dfs_id *file);

/* A program has begun to read the file. */
void dfs_files_ahead_on_read(struct dfs_files *files, struct files_node *node, bool was_fetched,
                             const struct files_ahead_ops *ops);

/* Drops all that was fetched or learned. */
void dfs_files_ahead_drop(struct dfs_files *files);

#endif
