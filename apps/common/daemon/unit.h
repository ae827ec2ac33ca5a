/* unit.h - whether systemd would start this daemon again after a reboot. */
#ifndef DFS_APPS_COMMON_DAEMON_UNIT_H
#define DFS_APPS_COMMON_DAEMON_UNIT_H

#include "core/conf/text.h"

/* Whether this process runs in the system unit PROGRAM.service or PROGRAM@INSTANCE.service, and that is masked, or
 * not enabled beyond this boot. Any other supervisor gives false. `root` precedes all paths, and is "" except
 * in tests. */
bool dfs_unit_is_disabled(const char *root, const char *program, struct dfs_why *ret_why);

#endif
