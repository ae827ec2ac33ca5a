/* local_s3_settings.h - the settings of the gateway that dfs local up accepts. */
#ifndef DFS_APPS_CLI_LOCAL_LOCAL_S3_SETTINGS_H
#define DFS_APPS_CLI_LOCAL_LOCAL_S3_SETTINGS_H

#include "apps/cli/local/local.h"

/* Whether the argument of --config, KEY=VALUE, is one of them. */
bool local_s3_has_setting(const char *pair);
/* Stores it, also for a gateway that is added later. A list is in JSON, or has commas between its items. */
enum dfs_status local_s3_configure(const struct local_cluster *cluster, const char *pair, struct dfs_why *ret_why);

/* Stores the settings of --recommended, unless the gateway has settings already. */
enum dfs_status local_s3_recommend(const struct local_cluster *cluster, struct dfs_why *ret_why);
/* Call it before other hosts can reach the gateway. If that is new, it lowers anonymous=write to read. */
enum dfs_status local_s3_leave_loopback(const struct local_cluster *cluster, struct dfs_why *ret_why);

#endif
