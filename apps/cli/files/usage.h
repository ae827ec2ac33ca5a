/* usage.h - the table that dfs du and dfs quota print. */
#ifndef DFS_APPS_CLI_FILES_USAGE_H
#define DFS_APPS_CLI_FILES_USAGE_H

#include "apps/cli/cli.h"

struct cli_usage_table {
    bool is_json;
    bool has_limits;
    size_t rows;
};

void cli_usage_print(struct cli_usage_table *table, const struct dfs_usage *usage);
void cli_usage_end(const struct cli_usage_table *table);

#endif
