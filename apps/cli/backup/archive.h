/*
 * archive.h - reads a cluster backup: an encrypted tar with the files of bundle.h in order, then the entries of
 * a metadata backup.
 */
#ifndef DFS_APPS_CLI_BACKUP_ARCHIVE_H
#define DFS_APPS_CLI_BACKUP_ARCHIVE_H

#include "apps/cli/backup/age.h"
#include "apps/cli/backup/commands.h"
#include "apps/cli/backup/replay.h"

struct archive {
    int file;
    bool is_encrypted; /* otherwise it is a metadata backup, and the bundle comes from a directory */
    struct age_key key;
    struct age age;
    struct bundle bundle;
    struct replay replay;
};

/* Reads and replays the whole archive. Always call archive_close afterwards. */
enum dfs_status archive_open(struct archive *archive, const struct backup_options *options, struct dfs_why *ret_why);
void archive_close(struct archive *archive);

/* One pass: *ret_from is at the start of the metadata. Always call archive_end afterwards. */
enum dfs_status archive_begin(struct archive *archive, int *ret_from, struct dfs_why *ret_why);
enum dfs_status archive_end(struct archive *archive, enum dfs_status status, struct dfs_why *ret_why);

/* false: the stream ends early, or has no valid header here. */
bool archive_read(int from, void *bytes, size_t count);
bool archive_read_header(int from, struct dfs_tar_entry *ret_entry);
enum dfs_status archive_damaged(struct dfs_why *ret_why);

#endif
