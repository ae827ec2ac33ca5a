/* commands.h - the subcommands of dfs snapshot, and what they share with dfs mirror. */
#ifndef DFS_APPS_CLI_SNAPSHOT_COMMANDS_H
#define DFS_APPS_CLI_SNAPSHOT_COMMANDS_H

#include "apps/cli/cli.h"

/* argv[0] is the subcommand. */
int cli_snapshot_diff(int argc, char **argv);
int cli_snapshot_du(int argc, char **argv);
int cli_snapshot_restore(int argc, char **argv);

struct cli_snapshot {
    char name[DFS_SNAPSHOT_NAME_BYTES_MAX + 1];
    char account[DFS_USER_BYTES_MAX + 1];
    char *path; /* of the directory that has it, which may be an ancestor of the one that was asked for */
    uint64_t tick;
    uint64_t folder; /* with the tick, addresses the directory that was asked for (the part PAST) */
    uint64_t created_ms;
    uint64_t due_ms; /* 0: it does not expire */
    bool is_protected;
};

struct cli_snapshots {
    struct cli_snapshot *at; /* oldest first */
    uint32_t count;
    struct dfs_id cluster;
};

/* Lists what `folder`/.snapshots has; NULL: all that the account may read. Returns 0, or the exit code after printing a
 * failure. Close the list in any case. */
int cli_snapshots_read(struct cli_session *session, const char *folder, struct cli_snapshots *ret_snapshots);
void cli_snapshots_close(struct cli_snapshots *snapshots);
/* NULL: none has this name. */
const struct cli_snapshot *cli_snapshots_named(const struct cli_snapshots *snapshots, const char *name);

/* Reads the value of the option that was found last as a duration of at least 1 s. Returns -1, or the exit code after
 * printing what is wrong. */
int cli_read_duration(const struct cli_options *cli, const char *option, uint64_t *ret_ms);

#endif
