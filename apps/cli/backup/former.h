/* former.h - clears a former control host for a restore. Nothing is deleted. */
#ifndef DFS_APPS_CLI_BACKUP_FORMER_H
#define DFS_APPS_CLI_BACKUP_FORMER_H

#include "core/base/status.h"
#include "core/conf/text.h"

/* EXISTS: a server is still running, or a data directory cannot be renamed. Changes nothing. */
enum dfs_status former_check(const char *config_dir, const char *data_dir, struct dfs_why *ret_why);

/* Renames the configurations, identities and data directories. After an interruption, it renames the remaining ones. */
enum dfs_status former_set_aside(const char *config_dir, const char *data_dir, struct dfs_why *ret_why);

#endif
