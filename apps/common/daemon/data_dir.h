/*
 * data_dir.h - looks at the directory of a daemon before its start.
 *
 * The machines judge the files of dfs themselves. Here are the cases in which there is nothing for them to judge: the
 * directory is missing, or it has files that no server of dfs writes.
 */
#ifndef DFS_APPS_COMMON_DATA_DIR_H
#define DFS_APPS_COMMON_DATA_DIR_H

#include "core/base/status.h"
#include "core/conf/text.h"
#include "core/env/env.h"

/*
 * `is_new`: an operator says that the store is new, so a missing directory is made; `only_looks`: but not now.
 *
 * BAD_CONFIG   ret_why says what is there, and what to do.
 */
enum dfs_status dfs_data_dir_begin(const char *directory, bool is_new, bool only_looks, struct dfs_why *ret_why);

/* The data server whose store this is. false: the directory has no intact marker. */
bool dfs_data_dir_owner(const char *directory, struct dfs_id *ret_node);
/* The same with its cluster. */
bool dfs_data_dir_marker(const char *directory, struct dfs_id *ret_cluster, struct dfs_id *ret_node);

/* true: this server runs with the directory now. Another one's directory does not count. */
bool dfs_data_dir_is_in_use(const char *directory, enum dfs_role role, const struct dfs_id *node);

#endif
