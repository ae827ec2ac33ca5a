/* excludes.h - reads the values of --exclude, --include and --exclude-from. Both return -1, or the exit code. */
#ifndef DFS_APPS_CLI_TRANSFER_EXCLUDES_H
#define DFS_APPS_CLI_TRANSFER_EXCLUDES_H

#include "apps/cli/cli.h"
#include "apps/cli/sync/patterns.h"

enum dfs_status excludes_add(const struct cli *cli, struct patterns *patterns, const char *text, bool includes);

/* The file has one pattern in each line, in UTF-8 or UTF-16. "-" is standard input. */
enum dfs_status excludes_read(const struct cli *cli, struct patterns *patterns, const char *path);

#endif
