/*
 * mode.h - all that differs between the private mode and the posix mode.
 *
 * In the private mode, what one open writes is hidden until its commit, and readers keep a content that another host
 * replaces.
 * With `is_posix` the private period is as short as possible, and every descriptor follows what mounts do to its inode.
 */
#ifndef DFS_CORE_FILES_STATE_MODE_H
#define DFS_CORE_FILES_STATE_MODE_H

#include "core/files/files_internal.h"

/* Whether bursts of changes may be queued (behind/behind.h). */
static inline bool dfs_files_mode_writes_behind(const struct dfs_files *files)
{
    return files->config.writes_behind || (files->config.adopts_write_behind && files->cluster_writes_behind);
}

/* Whether other hosts see a new file once its open has returned. */
static inline bool dfs_files_mode_publishes(const struct dfs_files *files)
{
    return files->config.is_posix;
}

/* Whether a truncation of this file, or joining its reservation, is committed before the call returns. Under a write
 * lease no other host can look, so a new file is committed before the lease ends instead. */
static inline bool dfs_files_mode_shows_at_once(const struct dfs_files *files, const struct files_node *node)
{
    if (node->state.is_reserved == 0)
        return files->config.is_posix && !node->is_scratch;
    return files->config.is_posix && !(node->parent != NULL && node->parent->lease.is_exclusive);
}

/* Whether locks that nobody else wanted can outlive the session. Otherwise its end may lose names or files that their
 * holders believe to exist. */
static inline bool dfs_files_mode_keeps_locks(const struct dfs_files *files)
{
    return dfs_files_mode_publishes(files) && dfs_list_empty(&files->write_leases.all);
}

/* Whether the timer commits every change. */
static inline bool dfs_files_mode_times_all(const struct dfs_files *files)
{
    return files->config.is_posix || files->config.commits_all_by_time;
}

/* Whether large changes are streamed or spilled. Otherwise they are committed in parts. */
static inline bool dfs_files_mode_uploads_privately(const struct dfs_files *files)
{
    return !files->config.is_posix;
}

/* Whether readers keep the content of this generation when the file has a later one. */
static inline bool dfs_files_mode_freezes(const struct dfs_files *files, uint32_t generation, uint32_t later)
{
    return files->config.is_posix ? dfs_generations_have_swap(generation, later) : later != generation;
}

#endif
