/*
 * write.h - WRITE: bytes go to the dirty file, and wait in its stage for a commit.
 */
#ifndef DFS_CORE_FILES_CALLS_WRITE_H
#define DFS_CORE_FILES_CALLS_WRITE_H

#include "core/files/state/request.h"

void dfs_files_on_write(struct dfs_files *files, uint64_t id, const struct dfs_files_write *wanted);

/* The kernel does not know where an append lands, so it must not cache it. Only handles that cannot be mapped can do
 * without the cache. */
static inline bool dfs_files_is_direct(const struct dfs_files *files, const struct files_handle *handle)
{
    const struct dfs_files_access *access = &handle->access;

    return dfs_files_has_kernel(files) && !files->config.has_writeback_cache && access->appends && !access->reads;
}

/* Whether the kernel may be writing back pages from its cache. No program would repeat such a write after an error. */
static inline bool dfs_files_is_writeback(const struct dfs_files *files, const struct dfs_files_write *write)
{
    return write->is_mapped || files->config.has_writeback_cache;
}

/* The handle has sent another request, so the kernel is not in the middle of one of its writes. */
void dfs_files_write_is_complete(const struct files_handle *handle);

/* An unprivileged user changes the content, so the next commit clears the set-ID bits. The kernel does not clear them
 * for O_TRUNC or direct I/O, and does not know of those that another host has just set. */
void dfs_files_clear_set_id(struct files_dirty *dirty);

/* Whether the node's next commit will clear the set-ID bits. */
bool dfs_files_will_clear_set_id(const struct files_node *node);

#endif
