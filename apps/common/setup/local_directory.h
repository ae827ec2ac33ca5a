/* local_directory.h - finds the clusters of `dfs local up`. The caller frees the results with dfs_free. */
#ifndef DFS_APPS_COMMON_SETUP_LOCAL_DIRECTORY_H
#define DFS_APPS_COMMON_SETUP_LOCAL_DIRECTORY_H

/* The directory that applies without --dir. It need not exist. */
char *dfs_local_default_directory(void);

/* The path of the file `name` of the local cluster that owns `profile`, or for NULL, of the default one. Returns NULL
 * if there is no such cluster. */
char *dfs_local_cluster_file(const char *profile, const char *name);

#endif
