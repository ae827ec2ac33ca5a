/* usage.h - dfs du and dfs quota, and the table that both print. */
#ifndef DFS_APPS_CLI_FILES_USAGE_H
#define DFS_APPS_CLI_FILES_USAGE_H

#include "apps/cli/cli.h"

enum dfs_status cli_du(int argc, char **argv);
enum dfs_status cli_quota(int argc, char **argv);

struct cli_usage_table {
    bool is_json;
    bool has_limits;
    size_t rows;
};

void cli_usage_print(struct cli_usage_table *table, const struct dfs_usage *usage);
void cli_usage_end(const struct cli_usage_table *table);

#endif
