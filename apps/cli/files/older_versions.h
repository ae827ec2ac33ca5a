/* older_versions.h - the versions of a path that do not fit into the one page that answers VERSIONS. */
#ifndef DFS_APPS_CLI_OLDER_VERSIONS_H
#define DFS_APPS_CLI_OLDER_VERSIONS_H

#include "apps/cli/cli.h"

/* If `list`, as `dfs versions --json` prints it, is a full page, appends the older versions from the trash. Warns on
 * standard error if that fails. Returns 0, or the exit code after an interrupt. */
enum dfs_status older_versions_add(struct cli_session *session, const char *path, json_t *list);

#endif
