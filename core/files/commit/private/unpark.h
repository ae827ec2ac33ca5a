/*
 * unpark.h - takes a spill that only a handover needed back into the stage.
 *
 * A spilled file does not follow other hosts' changes. Programs accept that for large uploads, but must not notice a
 * handover. Nothing is fetched unless another host changes the file.
 */
#ifndef DFS_CORE_FILES_COMMIT_PRIVATE_UNPARK_H
#define DFS_CORE_FILES_COMMIT_PRIVATE_UNPARK_H

#include "core/files/dirty/dirty.h"

/* Advances a spill that has to return. Returns false while it is being fetched; the file then becomes due again. If the
 * stage lacks room or the fetch fails, it becomes an ordinary spill. */
bool dfs_files_unpark(struct files_dirty *dirty);

#endif
