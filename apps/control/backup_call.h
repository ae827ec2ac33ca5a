/* backup_call.h - the two requests with which the nightly backups reach the metadata leader. Each blocks briefly. */
#ifndef DFS_APPS_CONTROL_BACKUP_CALL_H
#define DFS_APPS_CONTROL_BACKUP_CALL_H

#include "apps/common/control/local.h"

/* Reads the setting backup_recipient from the metadata server at `to`. DENIED: that leader is older than 0.6. */
enum dfs_status backup_call_recipient(const struct control_local *local, struct dfs_addr to,
                                      char ret_keys[DFS_RECIPIENT_BYTES_MAX + 1]) DFS_MUST_CHECK;

/* Has the status show this host's backup as failed. Nothing happens if that server does not lead. */
void backup_call_failed(const struct control_local *local, struct dfs_addr to, uint64_t period_ms, const char *error);

#endif
