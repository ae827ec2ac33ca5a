/*
 * dates.h - the ctime and mtime of new content.
 *
 * A writer has shown the time of its last write to its own programs, so a commit keeps that time if it can. But an
 * incremental backup that has seen the old content since then would never copy the new one. Such a commit gets the
 * server's time instead. An mtime that a program has chosen always stays.
 */
#ifndef DFS_CORE_META_CONTENT_DATES_H
#define DFS_CORE_META_CONTENT_DATES_H

#include "core/meta/state/namespace.h"
#include "core/wire/message.h"

struct meta_dating {
    const struct dfs_m_put_commit *body;
    const struct meta_version *previous; /* NULL: none that other clients can see */
    const struct meta_version *reserved; /* the writer's uncommitted file, or NULL */
    dfs_wall_ns now;
    dfs_wall_ns seen_until; /* sessions/readers.h */
};

struct meta_dates {
    uint64_t changed_ms;
    uint64_t modified_ns;
};

struct meta_dates meta_dates_of(const struct meta_dating *dating);

#endif
