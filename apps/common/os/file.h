/* file.h - reads and writes small files of the programs: configurations, keys, profiles, the files of `dfs local`. */
#ifndef DFS_APPS_COMMON_FILE_H
#define DFS_APPS_COMMON_FILE_H

#include "core/base/status.h"
#include "core/conf/text.h"

#include <stddef.h>
#include <sys/types.h>

/* Turns errno of a system call into a status: NOT_FOUND, DENIED, NO_SPACE or IO. ret_why gets "PATH: reason". */
enum dfs_status dfs_file_failed(const char *path, int error, struct dfs_why *ret_why);

/*
 * From now on, this process reads only files that belong to root and that nobody else may write. It follows a symbolic
 * link only in a directory of that kind. Call it before the first thread starts; it cannot be undone.
 */
void dfs_file_trust_root_only(void);
bool dfs_file_trusts_root_only(void);

/*
 * Opens a file for reading. The caller closes *ret_fd.
 *
 * NOT_FOUND, IO, DENIED (also by dfs_file_trust_root_only)   ret_why, unless NULL, has "PATH: reason".
 */
enum dfs_status dfs_file_open(const char *path, int *ret_fd, struct dfs_why *ret_why);

/* Writes all `count` bytes, with as many calls as needed. Returns 0 or errno. */
int dfs_file_write_all(int fd, const void *bytes, size_t count);

/*
 * Reads a whole file. The bytes end with a NUL (not counted), to be freed with dfs_free. ret_count may be NULL.
 *
 * NOT_FOUND, DENIED, IO, TOO_LARGE (over bytes_max)   ret_why, unless NULL, has "PATH: reason".
 */
enum dfs_status dfs_file_read(const char *path, size_t bytes_max, char **ret_bytes, size_t *ret_count,
                              struct dfs_why *ret_why);

/* Writes a temporary file beside it, syncs and renames it. After a crash the file is therefore the old or the new one.
 * Follows a link. Errors as above. */
enum dfs_status dfs_file_write(const char *path, const void *bytes, size_t count, mode_t mode, struct dfs_why *ret_why);

/* Makes a directory and its parents. OK if it exists. */
enum dfs_status dfs_directory_make(const char *path, mode_t mode, struct dfs_why *ret_why);

/* true: everybody on this host can read the file. */
bool dfs_file_is_public(const char *path);

/* After false, errno has the reason. */
bool dfs_file_exists(const char *path);

/* true: it is a directory, or a link to one. */
bool dfs_directory_exists(const char *path);

/* true: a process holds a flock(2) on the directory, as servers and mounts do while they use it. */
bool dfs_directory_is_locked(const char *path);

/* Returns "DIR/NAME", to be freed with dfs_free. */
char *dfs_path_join(const char *directory, const char *name);

/* Resolves a path that is written in a file: a relative one counts from the file's directory. To be freed with
 * dfs_free. */
char *dfs_path_beside(const char *file, const char *path);

/* Returns the last component, without slashes after it; "" for "/". To be freed with dfs_free. */
char *dfs_path_base(const char *path);

/* Makes a path absolute without resolving links. To be freed with dfs_free. */
char *dfs_path_absolute(const char *path);

#endif
