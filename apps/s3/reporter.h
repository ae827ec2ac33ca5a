/* reporter.h - the gateway reports its state to the leader, and follows the setting metrics_access in the reply. */
#ifndef DFS_APPS_S3_REPORTER_H
#define DFS_APPS_S3_REPORTER_H

#include "apps/common/daemon/metrics_access.h"
#include "core/s3/s3.h"
#include "net_real/real.h"

struct reporter;

/* The caller keeps the arguments. `listen` is as configured. `monitor` listens at `http`, or is NULL. */
struct reporter *reporter_new(struct dfs_real *real, const struct dfs_s3 *s3, const struct dfs_addr *listen,
                              struct dfs_http *monitor, const struct dfs_addr *http);
void reporter_free(struct reporter *reporter); /* NULL is fine; before dfs_http_close */

/* Reports a change at once, and otherwise at intervals. `restart_error` NULL: the gateway could restart. */
void reporter_tend(struct reporter *reporter, const char *restart_error);

/* Reports a clean stop, or the trouble that ends the gateway, and briefly waits for the reply. */
void reporter_finish(struct reporter *reporter, bool is_clean);

#endif
