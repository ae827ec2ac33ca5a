/*
 * lost_names.h - the names of lock files that were lost with the session.
 *
 * A program whose lock file has failed closes it, which lifts the fence, and then removes or renames it. The name may
 * belong to another host's lock by then. So these names stay fenced a little longer, unless this mount creates them
 * again.
 */
#ifndef DFS_CORE_FILES_STATE_LOST_NAMES_H
#define DFS_CORE_FILES_STATE_LOST_NAMES_H

#include "core/files/state/nodes.h"

/* After the fence was lifted. It is limited so that an operator can remove a stale lock file from this host. */
#define FILES_LOST_NAMES_KEEP_NS (10 * DFS_SECONDS)

struct files_lost_names {
    struct dfs_avl all;
    struct dfs_list list;
    dfs_time_ns until; /* all of them expire together */
};

void dfs_files_lost_names_init(struct files_lost_names *names);
void dfs_files_lost_names_clear(struct files_lost_names *names);

/* `folder` is the entry of the directory. Adding a name twice, or removing an absent one, has no effect. */
void dfs_files_lost_names_add(struct files_lost_names *names, uint64_t folder, const char *text);
void dfs_files_lost_names_remove(struct files_lost_names *names, const struct files_name *name);

bool dfs_files_lost_names_have(const struct files_lost_names *names, const struct files_name *name, dfs_time_ns now);

#endif
