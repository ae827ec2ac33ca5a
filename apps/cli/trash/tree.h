/* tree.h - what makes the files in the trash a tree: directories, their times, and hard links. */
#ifndef DFS_APPS_CLI_TRASH_TREE_H
#define DFS_APPS_CLI_TRASH_TREE_H

#include "apps/cli/trash/trash.h"

/* Sets modified_ns and is_empty of each directory. Returns the number of empty ones. */
size_t trash_survey(struct trash *trash);

/* Whether a file that was removed later had the name of the directory, or of one above it. */
bool trash_is_superseded(const struct trash *trash, const struct removed *folder);

/* Both print failures, and return the worst status. */

/* Restores a surveyed trash that has one version of each path. *ret_done counts the files. */
enum dfs_status trash_restore_tree(struct cli *cli, const struct trash *trash, size_t *ret_done);
enum dfs_status trash_purge_folders(struct cli_session *session, const struct trash *trash);

#endif
