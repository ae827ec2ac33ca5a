/*
 * losses.h - the directories in which write-behind has lost changes.
 *
 * The first sync of any directory reports a loss, but may belong to another job. So the loss is also kept for a sync of
 * a directory that contains it.
 */
#ifndef DFS_CORE_FILES_STATE_LOSSES_H
#define DFS_CORE_FILES_STATE_LOSSES_H

#include <stddef.h>
#include <stdint.h>

#define FILES_LOSSES_MAX 256

/* All zeros is empty. Paths are those of the cluster. */
struct files_losses {
    char *paths[FILES_LOSSES_MAX];
    uint32_t count;
    char *overflow; /* contains all directories for which there was no room; NULL: none */
};

static inline bool dfs_files_losses_exist(const struct files_losses *losses)
{
    return losses->count > 0 || losses->overflow != NULL;
}

/* Copies the path. */
void dfs_files_losses_add(struct files_losses *losses, const char *directory);

/* The losses may be anywhere in or below the directory. There must be none yet. */
void dfs_files_losses_assume(struct files_losses *losses, const char *directory);

/* Removes those in and below the directory, and returns whether there were any. "" removes all. Every
 * directory below `overflow` counts as having one. */
bool dfs_files_losses_settle(struct files_losses *losses, const char *directory);

#endif
