/* backup.h - the command TAKE_BACKUP: copies a backup of the metadata (core/wire/backup.h) into a sink. */
#ifndef DFS_CORE_CLIENT_BACKUP_H
#define DFS_CORE_CLIENT_BACKUP_H

#include "core/client/client_internal.h"

void dfs_client_backup_start(struct dfs_client *client, uint64_t id, const struct dfs_client_backup *wanted);

#endif
