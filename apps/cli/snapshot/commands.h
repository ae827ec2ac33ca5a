/* commands.h - the subcommands of dfs snapshot, and what they share with dfs mirror. */
#ifndef DFS_APPS_CLI_SNAPSHOT_COMMANDS_H
#define DFS_APPS_CLI_SNAPSHOT_COMMANDS_H

#include "apps/cli/cli.h"

/* argv[0] is the subcommand. */
enum dfs_status cli_snapshot_create(int argc, char **argv);
enum dfs_status cli_snapshot_list(int argc, char **argv);
enum dfs_status cli_snapshot_delete(int argc, char **argv);
enum dfs_status cli_snapshot_keep(int argc, char **argv);
enum dfs_status cli_snapshot_release(int argc, char **argv);
enum dfs_status cli_snapshot_schedule(int argc, char **argv);
enum dfs_status cli_snapshot_diff(int argc, char **argv);
enum dfs_status cli_snapshot_du(int argc, char **argv);
enum dfs_status cli_snapshot_restore(int argc, char **argv);

/* Reads the value of the option that was found last as a duration of at least 1 s. Returns -1, or the exit code after
 * printing what is wrong. */
enum dfs_status cli_read_duration(const struct cli *cli, const char *option, uint64_t *ret_ms);

/* The snapshot that dfs snapshot restore takes first has this name, a hyphen and a number. */
#define RESTORE_UNDO_NAME "before-restore"

#endif
