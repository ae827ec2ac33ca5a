/* dfs: the command line of clients, and `dfs local`, a cluster for trying. */
#include "apps/cli/cli.h"
#include "apps/cli/files/usage.h"
#include "apps/common/os/output.h"
#include "apps/common/os/program.h"
#include "core/conf/words.h"

#include <commit.h>
#include <stdio.h>
#include <string.h>

/* Rows without a function are headings. */
static const struct cli_command commands[] = {
    {"", "", "Files and directories", NULL},
    {"put", "LOCAL... PATH", "Upload files, or directories with -r. Use - for standard input.", cli_put},
    {"get", "PATH... LOCAL", "Download files, or a directory with -r. Use - for standard output.", cli_get},
    {"ls", "[-l] [-r] [PREFIX]", "List a directory, or the paths that start with PREFIX.", cli_ls},
    {"stat", "PATH", "Show a file's size, version, mode, blocks and replica locations.", cli_stat},
    {"mkdir", "[-p] PATH...", "Create directories.", cli_mkdir},
    {"rmdir", "PATH...", "Remove empty directories.", cli_rmdir},
    {"cp", "[-r] SOURCE... TARGET", "Copy files, or directories with -r, within the cluster, sharing their blocks.",
     cli_cp},
    {"mv", "PATH TO", "Rename a file or directory atomically, or move it into TO/.", cli_mv},
    {"ln", "[-s] TARGET PATH", "Create a hard link, or a symbolic link with -s.", cli_ln},
    {"rm", "PATH...", "Move files, or a directory with -r, to the trash.", cli_rm},
    {"restore", "PATH [--version ID]", "Restore a deleted or replaced version, or a directory with -r.", cli_restore},
    {"trash", "ls|empty [PATH] [--yes]", "List the versions in the trash, or delete them permanently.", cli_trash},
    {"versions", "PATH", "List the versions of a file, including deleted ones.", cli_versions},
    {"snapshot", "create|list|diff|restore|... DIR", "Take, schedule, compare and restore snapshots of directories.",
     cli_snapshot},
    {"mirror", "DIR TARGET --local | --to-profile FILE", "Copy snapshots to a local directory or another cluster.",
     cli_mirror},
    {"touch", "PATH...", "Set modification times, or create empty files.", cli_touch},
    {"chmod", "MODE PATH...", "Change the mode, for example to 750 or go-rwx.", cli_chmod},
    {"chown", "USER[:GROUP] PATH...", "Change the owner and group.", cli_chown},
    {"set", "PATH NAME=VALUE...", "Set properties on a file (shown by dfs stat). NAME= removes one.", cli_set},
    {"df", "", "Show used and available space.", cli_df},
    {"du", "[-d N] [PATH...]", "Show the size and file count of directories or accounts.", cli_du},
    {"mount", "[DIRECTORY] MOUNTPOINT", "Mount the cluster, or one of its directories, with FUSE.", cli_mount},
    {"umount", "MOUNTPOINT", "Unmount the cluster.", cli_umount},
    {"", "", "Authentication", NULL},
    {"login", "USER [--password-file FILE]", "Log in and save the token in the profile.", cli_login},
    {"logout", "", "Remove the token from the profile.", cli_logout},
    {"whoami", "", "Show the current user and token.", cli_whoami},
    {"", "", "Administration", NULL},
    {"status", "", "Check cluster health and suggest fixes; exit with 1 if a check fails.", cli_status},
    {"node", "list|drain|safe-to-stop|... [NAME]", "Add, list, drain and remove data servers.", cli_node},
    {"nodes", "", "Alias for dfs node list.", cli_nodes},
    {"drain", "NAME", "Alias for dfs node drain.", cli_drain},
    {"undrain", "NAME", "Alias for dfs node undrain.", cli_undrain},
    {"rebalance", "[--dry-run] [--stop]", "Move blocks between data servers to even out disk usage.", cli_rebalance},
    {"replication", "[set N | raise] [PATH] [-r] [--wait]", "Show or change the number of replicas of existing files.",
     cli_replication},
    {"fsck", "[PREFIX]", "Check all files; exit with 1 if replicas are missing or corrupt.", cli_fsck},
    {"explain", "PATH", "Show why a file is under-replicated, and the state of its repair.", cli_explain},
    {"sessions", "[end ID [--yes]]", "List the clients that have open files or locks, or end a client's session.",
     cli_sessions},
    {"config", "list|get|set|unset [NAME [VALUE]]", "Show or change cluster-wide settings, without a restart.",
     cli_config},
    {"quota", "list|set|unset [NAME]", "Limit the size and file count of a directory or an account.", cli_quota},
    {"features", "[enable [NAME] [--yes]]",
     "List or enable the features that old programs lack: extents, acls, snapshots.", cli_features},
    {"lost", "ls|rm MARK [--yes]", "List or remove orphaned blocks, which belong to no file.", cli_lost},
    {"meta", "backup|restore FILE | leader [NAME]", "Back up or restore the metadata; show or change the leader.",
     cli_meta},
    {"bench", "[--size SIZE] [--files N]", "Measure upload and download speed with temporary files.", cli_bench},
    {"cluster", "init|backup|verify|restore|... [FILE]",
     "Create or back up a cluster. Also: token, secret, metadata|auth HOST, scenario (for dfs-sim drill).",
     cli_cluster},
    {"control", "token|join|list|remove|recover [HOST...]", "Manage control hosts, for high availability.",
     cli_control},
    {"ca", "list|renew|issue|revoke|show [NAME]", "Manage server certificates.", cli_ca},
    {"local", "up|down|status [--data N] [--s3] [--dir DIR]", "Run a complete cluster on this machine.", cli_local},
};

#define COMMANDS (sizeof commands / sizeof commands[0])

const struct cli_command *cli_find(const char *name)
{
    if (strncmp(name, "node ", 5) == 0)
        return cli_node_find(name + 5);
    if (strncmp(name, "snapshot ", 9) == 0)
        return cli_snapshot_find(name + 9);
    for (size_t i = 0; i < COMMANDS; i++)
        if (commands[i].run != NULL && strcmp(commands[i].name, name) == 0)
            return &commands[i];
    return NULL;
}

/* A long name takes its room from the usage, so that the descriptions stay aligned. */
static int usage_width(const char *name)
{
    return strlen(name) > 9 ? 47 - (int)strlen(name) : 38;
}

static void help(void)
{
    (void)printf("usage: dfs COMMAND [OPTION...] ...\n");
    for (size_t i = 0; i < COMMANDS; i++)
        if (commands[i].run == NULL)
            (void)printf("\n%s:\n", commands[i].help);
        else
            (void)printf("  %-9s %-*s %s\n", commands[i].name, usage_width(commands[i].name), commands[i].usage,
                         commands[i].help);
    (void)printf("\n"
                 "Every command accepts --help, --profile FILE and --json. "
                 "Put \"--\" before names that start with \"-\".\n"
                 "Exit codes: 0 success; 1 a check found problems; 2 usage or configuration error; "
                 "3 the operation failed.\n");
}

static int unknown(const char *name)
{
    const char *names[COMMANDS];
    size_t count = 0;

    for (size_t i = 0; i < COMMANDS; i++)
        if (commands[i].run != NULL)
            names[count++] = commands[i].name;
    (void)fprintf(stderr, "dfs: unknown command \"%s\"%s\n", dfs_quote_text(name).text,
                  dfs_words_suggest(name, names, count).text);
    return dfs_status_exit_code(DFS_BAD_USAGE);
}

static int run(int argc, char **argv)
{
    const struct cli_command *command;

    if (argc < 2) {
        (void)fprintf(stderr, "dfs: missing command; see dfs --help\n");
        return dfs_status_exit_code(DFS_BAD_USAGE);
    }
    if (argc == 3 && strcmp(argv[1], "help") == 0) {
        char option[] = "--help";
        char *words[] = {argv[2], option, NULL};

        command = cli_find(argv[2]);
        return command != NULL ? command->run(2, words) : unknown(argv[2]);
    }
    if (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0 || strcmp(argv[1], "help") == 0) {
        help();
        return 0;
    }
    if (strcmp(argv[1], "--version") == 0) {
        (void)printf("dfs " DFS_VERSION DFS_COMMIT "\n");
        return 0;
    }
    command = cli_find(argv[1]);
    return command != NULL ? command->run(argc - 1, argv + 1) : unknown(argv[1]);
}

int main(int argc, char **argv)
{
    dfs_output_begin();
    dfs_program_hide_memory();
    return dfs_output_end("dfs", run(argc, argv));
}
