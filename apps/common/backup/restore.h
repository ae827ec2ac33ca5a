/*
 * restore.h - makes the directory of a metadata server from a backup.
 *
 * The source is a tar from `dfs meta backup` ("-": on standard input), or a directory of metadata: a copy, or the
 * newest one that was kept. While files are written, the directory also has a file "restoring", with which metadata
 * does not start. The last step renames it to "restored". At the first start with that file, metadata also accepts data
 * servers that have seen a newer journal.
 */
#ifndef DFS_APPS_COMMON_RESTORE_H
#define DFS_APPS_COMMON_RESTORE_H

#include "core/base/status.h"
#include "core/conf/text.h"

#include <stdint.h>

struct dfs_restored {
    uint64_t as_of_s; /* when the backup was taken, or the directory last written to; seconds since 1970 */
    uint64_t files;
    uint64_t bytes;
    bool is_inconsistent; /* the checkpoint was written during changes, and the batches with those are missing */
    bool has_gap;         /* batches were left out, because an earlier one is damaged or missing */
};

/*
 * Makes `directory` if only its last component is missing. It must be empty but for "lost+found" and the files of an
 * unfinished restore. After a failure it is empty again.
 *
 * BAD_USAGE: the directory is not empty, or is in use. BAD_CONFIG: `from` is no backup, is not whole, or is in use.
 * Also NOT_FOUND, DENIED, NO_SPACE and IO.
 */
enum dfs_status dfs_restore_backup(const char *from, const char *directory, struct dfs_restored *ret_restored,
                                   struct dfs_why *ret_why);

/* The same from a descriptor, which stays open. `from` names it in messages. */
enum dfs_status dfs_restore_stream(int source, const char *from, const char *directory,
                                   struct dfs_restored *ret_restored, struct dfs_why *ret_why);

/* As dfs_restore_backup. A copy of a shared journal is continued with the batches in the file `newer`, unless NULL. */
enum dfs_status dfs_restore_mirror(const char *from, const char *newer, const char *directory,
                                   struct dfs_restored *ret_restored, struct dfs_why *ret_why);

/* Deletes a directory that a restore has just created, as far as possible. */
void dfs_restore_discard(const char *directory);

#endif
