/* commands.h - dfs cluster backup, verify and restore. */
#ifndef DFS_APPS_CLI_BACKUP_COMMANDS_H
#define DFS_APPS_CLI_BACKUP_COMMANDS_H

#include "apps/cli/cli.h"

/* NULL: not given. */
struct local_cluster;

struct backup_options {
    const char *archive;
    char *const *sources; /* for verify and restore: all operands, which are archives or directories (search.h) */
    int sources_count;
    const char *config_dir;
    const struct local_cluster *local; /* of dfs local, which the options or the profile name; may be NULL */
    const char *data_dir;
    const char *address; /* HOST:PORT of auth */
    const char *passphrase_file;
    const char *recipient;
    const char *identity;
    const char *fingerprint;
    const char *keep;
    const char *every;
    const char *secrets;
    bool lists;
    bool starts;
    bool yes;
};

enum dfs_status cluster_backup(const struct cli *cli, const struct backup_options *options);
enum dfs_status cluster_verify(const struct cli *cli, const struct backup_options *options);
enum dfs_status cluster_restore(const struct cli *cli, const struct backup_options *options);

#endif
