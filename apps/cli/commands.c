#include "apps/cli/commands.h"

#include "apps/cli/cli.h"
#include "apps/cli/files/usage.h"
#include "apps/cli/host/commands.h"
#include "apps/cli/snapshot/commands.h"
#include "core/base/minmax.h"

#include <stdio.h>
#include <string.h>

#define NO_FILE "no such file or directory"
#define KEYS "passphrase-file|identity|secrets"

/* Rows without a name are headings. */
static const struct cli_command commands[] = {
    {.name = "", .help = "Files and directories"},
    {"put", "LOCAL... PATH", "Upload files, or directories with -r. Use - for standard input.", .run = cli_put,
     .needs_login = true},
    {"get", "PATH... LOCAL", "Download files, or a directory with -r. Use - for standard output.", .run = cli_get,
     .needs_login = true, .absent = NO_FILE},
    {"ls", "[-l] [-r] [PREFIX...]", "List a directory, or the paths that start with PREFIX.", .run = cli_ls,
     .absent = NO_FILE},
    {"stat", "PATH...", "Show a file's size, version, mode, blocks and replica locations.", .run = cli_stat,
     .absent = NO_FILE},
    {"mkdir", "[-p] PATH...", "Create directories.", .run = cli_mkdir},
    {"rmdir", "PATH...", "Remove empty directories.", .run = cli_rmdir, .absent = "no such directory"},
    {"cp", "[-r] SOURCE... TARGET", "Copy files, or directories with -r, within the cluster, sharing their blocks.",
     .run = cli_cp, .absent = NO_FILE},
    {"mv", "PATH... TO", "Rename a file or directory atomically, or move it into TO/.", .run = cli_mv,
     .absent = NO_FILE},
    {"ln", "[-s] TARGET PATH", "Create a hard link, or a symbolic link with -s.", .run = cli_ln, .absent = NO_FILE},
    {"rm", "[-r] [-f] PATH...", "Move files, or directories with -r, to the trash.", .run = cli_rm, .absent = NO_FILE,
     .refuses_empty = true},
    {"restore", "PATH [--version ID]", "Restore a deleted or replaced version, or a directory with -r.",
     .run = cli_restore, .absent = "the trash has no such file; see dfs trash ls", .refuses_empty = true,
     .note = "This restores from the trash. dfs snapshot restore returns to a snapshot, and dfs cluster restore and\n"
             "dfs meta restore rebuild lost servers from a backup."},
    {"trash", "ls|empty [PATH]", "List the versions in the trash, or delete them permanently.", .run = cli_trash,
     .absent = NO_FILE},
    {"trash ls", "[PATH]", "List the deleted and replaced versions at or below PATH.", .options = NULL},
    {"trash empty", "[PATH] [--yes]", "Delete those versions permanently, and free their space.",
     .options = "yes|dry-run", .refuses_empty = true},
    {"versions", "PATH", "List the versions of a file, including deleted ones.", .run = cli_versions,
     .absent = "no such file, and none in the trash"},
    {"snapshot", "create|list|diff|restore|... DIR", "Take, schedule, compare and restore snapshots of directories.",
     .run = cli_group, .absent = "no such directory or snapshot; see dfs snapshot list",
     .note = "DIR is a directory in the cluster; / is the top directory."},
    {"snapshot create", "DIR NAME [--keep 30d] [--protect]", "Take a snapshot, which appears as DIR/.snapshots/NAME.",
     .run = cli_snapshot_create},
    {"snapshot list", "[DIR]", "List the snapshots and schedules that cover DIR, or all that you may read.",
     .run = cli_snapshot_list},
    {"snapshot delete", "DIR NAME", "Delete a snapshot, and free the data that only it keeps.",
     .run = cli_snapshot_delete},
    {"snapshot keep", "DIR NAME DURATION", "Keep a snapshot for at least this long from now.",
     .run = cli_snapshot_keep},
    {"snapshot release", "DIR NAME", "End all holds on a snapshot, so that it can expire.",
     .run = cli_snapshot_release},
    {"snapshot schedule", "DIR NAME --every 1h --keep 2d | --off", "Take protected snapshots periodically.",
     .run = cli_snapshot_schedule},
    {"snapshot diff", "DIR OLD [NEW]", "List the paths that differ from a newer snapshot, or from the present.",
     .run = cli_snapshot_diff},
    {"snapshot restore", "DIR NAME [PATH]", "Return DIR, or PATH within it, to the state of a snapshot.",
     .run = cli_snapshot_restore, .refuses_empty = true},
    {"snapshot du", "DIR", "Show how much data each snapshot has that the next one lacks.", .run = cli_snapshot_du},
    {"mirror", "DIR TARGET --local | --to-profile FILE", "Copy snapshots to a local directory or another cluster.",
     .run = cli_mirror, .needs_login = true, .absent = NO_FILE, .refuses_empty = true},
    {"touch", "PATH...", "Set modification times, or create empty files.", .run = cli_touch, .absent = NO_FILE,
     .refuses_empty = true},
    {"chmod", "MODE PATH...", "Change the mode, for example to 750 or go-rwx.", .run = cli_chmod, .absent = NO_FILE,
     .refuses_empty = true},
    {"chown", "USER[:GROUP] PATH...", "Change the owner and group.", .run = cli_chown, .absent = NO_FILE,
     .refuses_empty = true},
    {"set", "PATH NAME=VALUE...", "Set properties on a file (shown by dfs stat). NAME= removes one.", .run = cli_set,
     .absent = "no such file"},
    {"df", "[PATH]", "Show used and available space; with PATH, within the quotas there.", .run = cli_df,
     .absent = NO_FILE},
    {"du", "[-d N] [PATH...]", "Show the size and file count of directories or accounts.", .run = cli_du,
     .absent = NO_FILE},
    {"mount", "[DIRECTORY] MOUNTPOINT", "Mount the cluster, or one of its directories, with FUSE.", .run = cli_mount},
    {"umount", "MOUNTPOINT", "Unmount the cluster.", .run = cli_umount},

    {.name = "", .help = "Authentication"},
    {"login", "USER [--password-file FILE]", "Log in and save the token in the profile.", .run = cli_login},
    {"logout", "", "Remove the token from the profile.", .run = cli_logout},
    {"whoami", "", "Show the current user and token.", .run = cli_whoami},

    {.name = "", .help = "Administration"},
    {"status", "", "Check cluster health and suggest fixes; exit with 1 if a check fails.", .run = cli_status},
    {"join", "HOST --token TOKEN --disk DIR --start", "Add this host to a cluster, with its disks and roles.",
     .run = cli_join},
    {"host", "list|token|remove|reconnect [NAME]", "List, admit and remove whole hosts.", .run = cli_group},
    {"host list", "", "List the hosts, with their roles and disks.", .run = cli_host_list},
    {"host token", "[--control] [--gateway]", "Print the line with which another host joins.", .run = cli_host_token},
    {"host remove", "NAME", "Remove a dead or running host with all its roles, unless that would lose data.",
     .run = cli_host_remove},
    {"host reconnect", "HOST", "After a change of addresses, tell this host's servers where a control host is.",
     .run = cli_host_reconnect},
    {"node", "list|drain|safe-to-stop|... [NAME]", "Add, list, drain and remove data servers.", .run = cli_group,
     .absent = "no such server; see dfs node list",
     .note = "NAME is a data server's name, its ID, or the first eight digits of its ID."},
    {"node join", "HOST --token TOKEN --disk DIR", "Create a data server on this host and add it to a cluster.",
     .run = cli_node_join},
    {"node list", "", "List the data servers, including evicted ones.", .run = cli_node_list},
    {"node drain", "NAME [--wait]", "Copy a data server's blocks to other servers, so that it can be removed.",
     .run = cli_node_drain},
    {"node undrain", "NAME", "Cancel a drain, so that the data server accepts blocks again.", .run = cli_node_undrain},
    {"node safe-to-stop", "[--host] NAME...",
     "Check whether these data servers or hosts can be stopped now; exit with 1 if not.", .run = cli_node_safe_to_stop},
    {"node forget", "NAME [--yes] [--revoke]", "Permanently remove a server, or a service from dfs status.",
     .run = cli_node_forget},
    {"rebalance", "[--dry-run] [--stop]", "Move blocks between data servers to even out disk usage.",
     .run = cli_rebalance},
    {"replication", "[set N | raise] [PATH] [--wait]", "Show or change the number of replicas of existing files.",
     .run = cli_replication, .absent = NO_FILE, .fallback = ""},
    {"replication set", "N PATH [-r] [--wait]", "Give a file, or with -r all files below a directory, N replicas.",
     .options = "recursive|wait", .refuses_empty = true},
    {"replication raise", "[PATH] [--wait]", "Add replicas to the files that have fewer than the cluster's setting.",
     .options = "wait"},
    {"fsck", "[PREFIX]", "List files with known replica problems, and exit with 1 if any; --deep reads the replicas.",
     .run = cli_fsck, .absent = NO_FILE},
    {"explain", "PATH", "Show why a file is under-replicated, and the state of its repair.", .run = cli_explain,
     .absent = "no such file"},
    {"sessions", "[ls | end ID]", "List the clients that have open files or locks, or end a client's session.",
     .run = cli_sessions, .absent = "no such session; see dfs sessions", .fallback = "ls"},
    {"sessions ls", "[--files]", "List the clients that have open files or locks.", .options = "files"},
    {"sessions end", "ID [--yes]", "End a client's session, which releases its locks.", .options = "yes"},
    {"config", "list|get|set|recommend|... [NAME]", "Show or change cluster-wide settings, without a restart.",
     .run = cli_config, .fallback = "list"},
    {"config list", "", "List all cluster-wide settings.", .options = NULL},
    {"config get", "NAME", "Print the value of a setting.", .options = NULL},
    {"config set", "NAME VALUE", "Store a setting in the cluster; it overrides the servers' files.", .options = NULL},
    {"config unset", "NAME", "Remove a stored setting, so that the servers' files or its default apply.",
     .options = NULL},
    {"config recommend", "[--apply]",
     "List the settings that are less safe than their defaults, or store the defaults.", .options = "apply|yes"},
    {"quota", "list|set|unset [NAME]", "Limit the size and file count of a directory or an account.", .run = cli_quota,
     .absent = "no such directory", .fallback = "list"},
    {"quota list", "[--account]", "List the quotas, and how much of each is used.", .options = "account"},
    {"quota set", "NAME [--size SIZE] [--files N]", "Set or change the limits of a directory or an account.",
     .options = "size|files|links|trash|account"},
    {"quota unset", "NAME [--account]", "Remove all limits of a directory or an account.", .options = "account"},
    {"storage", "list|set|unset [DIR]", "Store a directory in half the space with erasure coding, or on SSDs.",
     .run = cli_storage, .absent = "no such directory", .fallback = "list"},
    {"storage list", "", "List the labelled directories, and the progress of their conversion.", .options = NULL},
    {"storage set", "DIR coded|replicated|fast [--yes]", "Label a directory. Its data is converted in the background.",
     .options = "yes"},
    {"storage unset", "DIR", "Remove a directory's label. Data that is coded stays so.", .options = NULL},
    {"features", "[ls | enable [NAME]]", "Show what holds an upgrade back.", .run = cli_features, .fallback = "ls"},
    {"features ls", "", "Show which features are enabled, and which programs must still be upgraded.", .options = NULL},
    {"features enable", "[NAME] [--yes]",
     "With stream: let two metadata servers stream the journal. Other features begin by themselves.", .options = "yes"},
    {"lost", "ls|rm [MARK]", "List or remove orphaned blocks, which belong to no file.", .run = cli_lost},
    {"lost ls", "", "List the groups of orphaned blocks, each with its MARK.", .options = NULL},
    {"lost rm", "MARK [--yes]", "Permanently delete a group of orphaned blocks.", .options = "yes"},
    {"meta", "backup|restore FILE | leader [NAME]", "Back up or restore the metadata; show or change the leader.",
     .run = cli_meta},
    {"meta backup", "FILE", "Save only the metadata; dfs cluster backup also saves the CA, accounts and secrets.",
     .options = NULL},
    {"meta restore", "FILE --dir DIRECTORY", "Create a metadata server's directory from such a backup.",
     .options = "dir"},
    {"meta leader", "[NAME]", "Show the leader, or make another metadata server the leader.", .options = NULL},
    {"bench", "[--size SIZE] [--files N]", "Measure upload and download speed with temporary files.", .run = cli_bench,
     .needs_login = true},
    {"cluster", "init|backup|verify|restore|... [FILE]", "Create, back up or restore a cluster.", .run = cli_cluster},
    {"cluster init", "[--disk DIR] [--start]", "Create a cluster whose first host is this one.",
     .options = "address|config-dir|data-dir|ca|ca-key|recommended|expires|disk|fast-disk|start|zone|host|"
                "backup-recipient"},
    {"cluster token", "[--replace NAME]", "Create a token for dfs node join.", .options = "config-dir|expires|replace"},
    {"cluster backup", "FILE|DIR", "Write the metadata, accounts, CA and secrets to an encrypted archive.",
     .options = "config-dir|passphrase-file|recipient|keep|every"},
    {"cluster verify", "FILE", "Check that an archive is intact and can be restored.",
     .options = "config-dir|files|" KEYS},
    {"cluster restore", "FILE", "Make this host the control host of the cluster in an archive.",
     .options = "address|config-dir|data-dir|yes|" KEYS},
    {"cluster secret", "[--lost NUMBER]", "Create the next data secret for client-side encryption.",
     .options = "config-dir|lost"},
    {"cluster metadata", "HOST --out DIR", "Write the files of another metadata server, for an external etcd.",
     .options = "config-dir|out"},
    {"cluster auth", "HOST --out DIR", "Write the files of a secondary auth server, for an external etcd.",
     .options = "address|config-dir|out"},
    {"cluster scenario", "", "Print a scenario that models this cluster, for dfs-sim drill.", .options = NULL},
    {"control", "token|join|list|remove|recover [HOST...]", "Manage control hosts, for high availability.",
     .run = cli_control},
    {"control token", "NAME... [--witness]", "Create a token with which each named host can join.",
     .options = "expires|witness|config-dir"},
    {"control join", "HOST [--token TOKEN]", "Make this host a control host, with a token from HOST.",
     .options = "witness|token|token-file|address|data-dir|config-dir"},
    {"control list", "", "List the control hosts.", .options = "config-dir"},
    {"control remove", "NAME", "Permanently remove a control host, or cancel its token.", .options = "config-dir"},
    {"control recover", "[--lost NAME]", "Continue with only this control host, after most of them were lost.",
     .options = "yes|force|lost|config-dir"},
    {"ca", "list|renew|issue|show [NAME]", "Manage server certificates.", .run = cli_ca},
    {"ca list", "", "Show when the servers' certificates expire.", .options = "config"},
    {"ca renew", "CONFIG...", "Replace the certificates of the daemons with these configuration files.",
     .options = NULL},
    {"ca issue", "ROLE --out FILE", "Issue a certificate for a server.", .options = "out|node|public-key|config"},
    {"ca show", "[FILE]", "Show the fingerprint of the cluster's CA.", .options = NULL},
    {"local", "up|down|status [--data N] [--s3] [--dir DIR]", "Run a complete cluster on this machine.",
     .run = cli_local},
    {"local up", "[--data N] [--s3] [--dir DIR]", "Start the cluster, and create it first if needed.",
     .options = "recommended|data|metadata|dir|config|s3|s3-listen|bucket|foreground|faults", .needs_login = true},
    {"local down", "[--dir DIR]", "Stop the cluster; its files stay.", .options = "dir"},
    {"local status", "[--dir DIR]", "List the cluster's servers and their addresses.", .options = "dir"},
};

#define COUNT (sizeof commands / sizeof commands[0])

/* Words that people try, and that are no misspelling of a command. */
static const struct {
    const char *words;
    const char *advice;
    const char *group; /* in which they are tried as a subcommand; NULL: as a command */
} hints[] = {
    {"cat", .advice = "to print a file, run: dfs get PATH -"},
    {"list|dir|find|tree", .advice = "to list files, run: dfs ls [-r] PATH"},
    {"remove|delete", .advice = "to remove files, run: dfs rm PATH"},
    {"upload|sync", .advice = "to upload a directory, run: dfs put -r LOCAL PATH"},
    {"download", .advice = "to download a directory, run: dfs get -r PATH LOCAL"},
    {"user|users|useradd|passwd", .advice = "accounts are managed on the auth server; see dfs-auth user --help"},
    {"backup", .advice = "see dfs cluster backup --help"},
    {"health", .advice = "see dfs status"},
    {"version", .advice = "see dfs --version"},
    {"nodes", .advice = "run: dfs node list"},
    {"drain", .advice = "run: dfs node drain NAME"},
    {"undrain", .advice = "run: dfs node undrain NAME"},
    {"revoke", .advice = "run: dfs node forget NAME --revoke", .group = "ca"},
};

/* Finding ---------------------------------------------------------------------------------------------------------- */

static bool is_subcommand(const struct cli_command *row)
{
    return row < commands + COUNT && strchr(row->name, ' ') != NULL;
}

bool cli_is_group(const struct cli_command *command)
{
    return !is_subcommand(command) && is_subcommand(command + 1);
}

const char *cli_last_word(const struct cli_command *command)
{
    return is_subcommand(command) ? strchr(command->name, ' ') + 1 : command->name;
}

const struct cli_command *cli_find(const char *name)
{
    for (size_t i = 0; i < COUNT && name[0] != '\0'; i++)
        if (strcmp(commands[i].name, name) == 0)
            return &commands[i];
    return NULL;
}

static bool are_synonyms(const char *a, const char *b)
{
    static const char *const synonyms[] = {"list|ls", "remove|rm|delete"};

    for (size_t i = 0; i < sizeof synonyms / sizeof synonyms[0]; i++)
        if (dfs_words_find(synonyms[i], a) >= 0 && dfs_words_find(synonyms[i], b) >= 0)
            return true;
    return strcmp(a, b) == 0;
}

const struct cli_command *cli_find_subcommand(const struct cli_command *group, const char *word)
{
    for (const struct cli_command *row = group + 1; cli_is_group(group) && is_subcommand(row); row++)
        if (are_synonyms(cli_last_word(row), word))
            return row;
    return NULL;
}

bool cli_has_option(const struct cli_command *subcommand, const char *name)
{
    return subcommand->options != NULL && dfs_words_find(subcommand->options, name) >= 0;
}

struct dfs_why cli_suggest_command(const struct cli_command *group, const char *word)
{
    const char *names[COUNT];
    struct dfs_why why;
    size_t count = 0;

    for (size_t i = 0; i < sizeof hints / sizeof hints[0]; i++) {
        const struct cli_command *its_group = hints[i].group != NULL ? cli_find(hints[i].group) : NULL;

        if (its_group == group && dfs_words_find(hints[i].words, word) >= 0) {
            dfs_why_set(&why, "; %s", hints[i].advice);
            return why;
        }
    }
    for (const struct cli_command *row = group; row != NULL && is_subcommand(row + 1); row++)
        names[count++] = cli_last_word(row + 1);
    if (group != NULL)
        return dfs_words_suggest(word, names, count);
    for (const struct cli_command *row = commands; row < commands + COUNT; row++)
        if (row->name[0] != '\0' && !is_subcommand(row))
            names[count++] = row->name;
    return dfs_words_suggest_see(word, names, count, "dfs --help");
}

/* Help ------------------------------------------------------------------------------------------------------------- */

/* A long name takes its room from the usage, so that the descriptions stay aligned. */
static int usage_width(const char *name)
{
    return strlen(name) > 9 ? 47 - (int)strlen(name) : 38;
}

void cli_print_overview(void)
{
    (void)printf("usage: dfs COMMAND [OPTION...] ...\n");
    for (const struct cli_command *row = commands; row < commands + COUNT; row++) {
        if (row->name[0] == '\0')
            (void)printf("\n%s:\n", row->help);
        else if (!is_subcommand(row))
            (void)printf("  %-9s %-*s %s\n", row->name, usage_width(row->name), row->usage, row->help);
    }
    (void)printf("\n"
                 "Every command accepts --help, --profile FILE and --json. "
                 "Put \"--\" before names that start with \"-\".\n"
                 "Exit codes: 0 success; 1 a check found problems; 2 usage or configuration error; "
                 "3 the operation failed.\n");
}

static void print_subcommands(const struct cli_command *group)
{
    uint64_t name_width = 0;
    uint64_t width = 0;

    for (const struct cli_command *row = group + 1; is_subcommand(row); row++) {
        name_width = dfs_max(name_width, strlen(cli_last_word(row)));
        width = dfs_max(width, strlen(row->usage));
    }
    for (const struct cli_command *row = group + 1; is_subcommand(row); row++)
        (void)printf("  %-*s %-*s %s\n", (int)name_width, cli_last_word(row), (int)width, row->usage, row->help);
    (void)printf("\n");
    if (group->note != NULL)
        (void)printf("%s\n", group->note);
    (void)printf("For the options of a subcommand, see dfs %s SUBCOMMAND --help.\n", group->name);
}

void cli_print_help(const struct cli_command *command, const struct dfs_option *list, size_t count, size_t common)
{
    const bool shares_list = is_subcommand(command) && command->run == NULL;
    struct dfs_option own[DFS_OPTIONS_MAX];
    size_t own_count = 0;

    (void)printf("usage: dfs %s%s%s\n%s\n\n", command->name, command->usage[0] != '\0' ? " " : "", command->usage,
                 command->help);
    if (cli_is_group(command)) {
        print_subcommands(command);
        return;
    }
    for (size_t i = 0; i < count; i++)
        if (!shares_list || i + common >= count || cli_has_option(command, list[i].name))
            own[own_count++] = list[i];
    dfs_options_help(own, own_count);
    if (command->note != NULL)
        (void)printf("\n%s\n", command->note);
}
