/* duration.h - the durations of dfs snapshot and dfs mirror, which are from 1 s to 100 years. */
#ifndef DFS_APPS_CLI_SNAPSHOT_DURATION_H
#define DFS_APPS_CLI_SNAPSHOT_DURATION_H

#include "apps/cli/cli.h"

/* `what` begins the refusal: "DURATION". */
enum dfs_status duration_take(const struct cli *cli, const char *what, const char *typed, uint64_t *ret_ms);

cli_reader duration_option;

/* The field is in milliseconds, and stays 0 without the option. */
#define DURATION_OPTION(owner, field, name, help) \
    CLI_READ(owner, field, uint64_t, duration_option, name, 0, "DURATION", help)

#endif
