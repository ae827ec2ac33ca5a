/* server.h - serves calls on a Unix socket. */
#ifndef DFS_APPS_CSI_SERVER_H
#define DFS_APPS_CSI_SERVER_H

#include "apps/csi/call.h"
#include "core/base/status.h"
#include "core/conf/text.h"

/* Returns OK at SIGTERM or SIGINT. Calls may still run then, so the process must end with _exit; their callers will
 * repeat them. Threads from before this call must block those signals. */
enum dfs_status csi_serve(const struct csi_config *config, const struct csi_method *methods, struct dfs_why *ret_why);

#endif
