/*
 * backup_name.h - the earlier versions of a file that an editor has saved.
 *
 * vim renames FILE to FILE~, writes a new FILE, and deletes FILE~. The trash then has the old content under that name.
 */
#ifndef DFS_APPS_CLI_TRASH_BACKUP_NAME_H
#define DFS_APPS_CLI_TRASH_BACKUP_NAME_H

#include "apps/cli/cli.h"

struct backup_name {
    char path[DFS_PATH_BYTES_MAX + 2];
    bool exists;                    /* a file has this name now */
    struct dfs_w_version *versions; /* in the trash, newest first; for dfs_free */
    size_t count;
};

/* Any failure leaves the list empty. */
void backup_name_read(struct cli_session *session, const char *path, struct backup_name *ret_backup);

/* If only the backup name has this version (0: any) of `path` in the trash, sets *ret_is_found and makes it the current
 * one. Otherwise it does nothing, and succeeds. */
enum dfs_status backup_name_restore(struct cli *cli, const char *path, uint64_t version, bool *ret_is_found);

#endif
