/* risks.h - tells the user why a tree copy looks like a mistake, and decides whether it continues. */
#ifndef DFS_APPS_CLI_SYNC_RISKS_H
#define DFS_APPS_CLI_SYNC_RISKS_H

#include "apps/cli/sync/run.h"

/* Prints the risks, unless the run is forced. Then it asks on a terminal, and otherwise follows the cluster's setting
 * risky_copies. A dry run always continues. It may make blocking calls. */
bool risks_are_accepted(const struct tree_run *run, const struct dfs_sync_risk risks[DFS_RISK_KINDS]);

#endif
