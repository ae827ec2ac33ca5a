/* dfs cluster token, and the command lines of dfs cluster backup, verify and restore (../backup). */
#include "apps/cli/admin/host_session.h"
#include "apps/cli/admin/without.h"
#include "apps/cli/backup/commands.h"
#include "apps/cli/host/options.h"
#include "apps/cli/local/local.h"
#include "apps/cli/setup/join_token.h"
#include "apps/common/control/local.h"
#include "apps/common/os/file.h"

#include <stdio.h>
#include <unistd.h>

/* The options; nullptr: not given. */
struct given {
    const char *address;
    const char *config_dir;
    const char *data_dir;
    const char *expires;
    const char *replace;
};

struct command {
    const struct cli *cli;
    struct given given;
    struct backup_options backup;
    const char *config_dir;
    char *data_dir; /* absolute, because a relative path in a configuration file starts at that file */
    char address[DFS_ADDRESS_TEXT_BYTES]; /* HOST:PORT of auth */
};

enum dfs_status cluster_take_address(const struct cli *cli, const char *typed, char ret_address[DFS_ADDRESS_TEXT_BYTES])
{
    char own[256] = "";
    struct dfs_why why;

    if (typed == nullptr && gethostname(own, sizeof own - 1) != 0)
        return cli_bad_usage(cli, "cannot determine this host's name; use --address HOST");
    if (cluster_address(cli_given_or(typed, own), 0, ret_address, &why) != DFS_OK)
        return cli_bad_usage(cli, "--address: %s", why.text);
    return DFS_OK;
}

/* dfs cluster token ------------------------------------------------------------------------------------------------ */

/* Warns if some blocks have no replica on another server. A leader that cannot tell must not prevent a replacement. */
static bool warn_of_last_replicas(struct cli_session *session, const struct dfs_id *node, const char *name)
{
    struct cli_stopping stopping = {.nodes = {{*node}}, .count = 1};
    struct cli_without left = {};

    session->quiet = true;
    const enum dfs_status status = cli_without_ask(session, "cluster token", &stopping, &left);

    if (left.nowhere_else > 0)
        (void)fprintf(stderr,
                      "dfs: warning: %s may hold the last replicas of %llu blocks, which a new disk would lack; if its "
                      "disk still works, drain the server first\n",
                      name, (unsigned long long)left.nowhere_else);
    else if (status != DFS_OK)
        (void)fprintf(stderr, "dfs: warning: cannot check whether %s holds the last replica of a block\n", name);
    return left.nowhere_else > 0;
}

/* Finds the data server of --replace. */
static enum dfs_status find_replaced(const struct command *command, char ret_id[DFS_ID_TEXT_BYTES],
                                     bool *ret_has_last_replicas)
{
    struct cli_session session;
    CLI_SCOPED(cli_servers) servers = {};
    const struct cli_server *server = nullptr;
    enum dfs_status rc = cli_host_session_begin(command->config_dir, 0, "cluster token", &session);

    if (rc == DFS_OK)
        rc = cli_servers_fetch(&session, "cluster token", &servers);
    if (rc == DFS_OK)
        rc = cli_servers_pick(&session, &servers, "cluster token", command->given.replace, &server);
    if (rc == DFS_OK)
        memcpy(ret_id, server->id, DFS_ID_TEXT_BYTES);
    *ret_has_last_replicas =
        rc == DFS_OK && warn_of_last_replicas(&session, &server->record->node, command->given.replace);
    cli_session_close(&session);
    return rc;
}

static enum dfs_status token(struct command *command)
{
    const char *life = cli_given_or(command->given.expires, CLUSTER_TOKEN_LIFE);
    char fingerprint[FINGERPRINT_TEXT_BYTES];
    char text[JOIN_TOKEN_BYTES] = "";
    char id[DFS_ID_TEXT_BYTES];
    const char *replaced = nullptr;
    bool has_last_replicas = false;
    struct dfs_why why;
    enum dfs_status status =
        cli_report("cluster token",
                   fingerprint_of_file(control_path(command->config_dir, "ca.pem").text, fingerprint, &why), &why);

    if (status == DFS_OK && command->given.replace != nullptr) {
        status = find_replaced(command, id, &has_last_replicas);
        replaced = id;
    }
    if (status == DFS_OK)
        status = join_token_make(control_path(command->config_dir, "auth.json").text, life, fingerprint, replaced,
                                 has_last_replicas, text);
    if (status == DFS_OK && command->cli->json)
        cli_print_json(json_pack("{s:s, s:s}", "token", text, "fingerprint", fingerprint));
    else if (status == DFS_OK)
        (void)printf("%s\n", text);
    dfs_wipe(text, sizeof text);
    return status;
}

/* dfs cluster backup, verify, restore ------------------------------------------------------------------------------ */

/* A control host's own cluster comes before that of the profile. Close the cluster in any case. */
static bool load_local(const struct command *command, struct local_cluster *ret_local)
{
    const bool is_named = command->given.config_dir != NULL || command->given.data_dir != NULL ||
                          control_has(command->config_dir, "auth.json");
    char *profile =
        is_named ? dfs_path_join(command->config_dir, "profile.json") : dfs_profile_path(command->cli->profile);
    const bool is_found = local_load_owner(profile, ret_local);

    dfs_free(profile);
    return is_found;
}

static enum dfs_status on_archive(struct command *command,
                                  enum dfs_status (*run)(const struct cli *cli, const struct backup_options *options))
{
    struct local_cluster local;
    struct backup_options options = command->backup;
    uint8_t fingerprint[DFS_FINGERPRINT_BYTES];

    if (options.fingerprint != nullptr && !fingerprint_parse(options.fingerprint, fingerprint))
        return cli_bad_usage(command->cli, "--fingerprint: expected the 64 hexadecimal digits from dfs cluster init");
    options.archive = command->cli->operands[0];
    options.sources = command->cli->operands;
    options.sources_count = command->cli->operands_count;
    options.config_dir = command->config_dir;
    options.data_dir = command->data_dir;
    options.address = command->address;
    if (load_local(command, &local))
        options.local = &local;
    const enum dfs_status status = run(command->cli, &options);

    local_close(&local);
    return status;
}

/* The command line ------------------------------------------------------------------------------------------------- */

#define OPTION_PASSPHRASE_FILE \
    CLI_TEXT(command, backup.passphrase_file, "passphrase-file", 0, "FILE", \
             "read the passphrase from FILE; default: ask for it", .group = 1)
#define OPTION_IDENTITY \
    CLI_TEXT(command, backup.identity, "identity", 0, "FILE", \
             "the file with the backup key; with DISK, the default is to ask for the key", .group = 1)
#define OPTION_FINGERPRINT \
    CLI_TEXT(command, backup.fingerprint, "fingerprint", 0, "HEX", "accept only an archive of the cluster with this CA")
#define OPTION_SECRETS \
    CLI_TEXT(command, backup.secrets, "secrets", 0, "DIR", "for a file of dfs meta backup, the CA, secrets and auth/", \
             .group = 1)

static const struct cli_option token_options[] = {
    CLUSTER_CONFIG_DIR(command, given.config_dir),
    CLUSTER_EXPIRES(command, given.expires),
    CLI_TEXT(command, given.replace, "replace", 0, "NAME",
             "for dfs node join --replace, as the existing data server NAME"),
};

static const struct cli_option backup_options[] = {
    CLUSTER_CONFIG_DIR(command, given.config_dir),
    OPTION_PASSPHRASE_FILE,
    CLI_TEXT(command, backup.recipient, "recipient", 0, "KEY",
             "encrypt to this age or SSH public key, or to all keys in this file", .group = 1),
    CLI_TEXT(command, backup.keep, "keep", 0, "N", "with DIR: delete all but this cluster's newest N archives"),
    CLI_TEXT(command, backup.every, "every", 0, "DURATION",
             "how often this backup runs, so that dfs status notices when it stops.\n"
             "Such an archive is also stored on the data disks"),
};

static const struct cli_option verify_options[] = {
    CLUSTER_CONFIG_DIR(command, given.config_dir),
    OPTION_PASSPHRASE_FILE,
    OPTION_IDENTITY,
    OPTION_SECRETS,
    OPTION_FINGERPRINT,
    CLI_FLAG(command, backup.lists, "files", 0, "list the files instead of a summary"),
};

static const struct cli_option restore_options[] = {
    CLUSTER_ADDRESS(command, given.address),
    CLUSTER_CONFIG_DIR(command, given.config_dir),
    CLUSTER_DATA_DIR(command, given.data_dir),
    OPTION_PASSPHRASE_FILE,
    OPTION_IDENTITY,
    OPTION_SECRETS,
    OPTION_FINGERPRINT,
    CLI_FLAG(command, backup.starts, "start", 0,
             "start the servers with systemd, and print the line with which the hosts join again"),
    CLI_FLAG(command, backup.yes, "yes", 0,
             "do not ask before using an old archive, or setting a former control host's files aside"),
};

static struct command *with_defaults(const struct cli *cli, struct command *command)
{
    command->cli = cli;
    command->config_dir = cli_given_or(command->given.config_dir, SERVICE_CONFIG_DIR);
    command->data_dir = dfs_path_absolute(cli_given_or(command->given.data_dir, SERVICE_DATA_DIR));
    return command;
}

static void close_command(void *given)
{
    struct command *command = given;

    dfs_free(command->data_dir);
}

static enum dfs_status run_token(struct cli *cli, struct command *command)
{
    return token(with_defaults(cli, command));
}

static enum dfs_status run_backup(struct cli *cli, struct command *command)
{
    return on_archive(with_defaults(cli, command), cluster_backup);
}

static enum dfs_status run_verify(struct cli *cli, struct command *command)
{
    return on_archive(with_defaults(cli, command), cluster_verify);
}

static enum dfs_status run_restore(struct cli *cli, struct command *command)
{
    const enum dfs_status status = cluster_take_address(cli, command->given.address, command->address);

    if (status != DFS_OK)
        return status;
    return on_archive(with_defaults(cli, command), cluster_restore);
}

CLI_COMMAND_WITH(cluster_token, run_token, command, token_options, .close = close_command);
CLI_COMMAND_WITH(cluster_backup, run_backup, command, backup_options, .close = close_command,
                 .required = {"argument FILE"});
CLI_COMMAND_WITH(cluster_verify, run_verify, command, verify_options, .close = close_command,
                 .required = {"argument FILE or DISK"}, .optional = CLI_ANY);
CLI_COMMAND_WITH(cluster_restore, run_restore, command, restore_options, .close = close_command,
                 .required = {"argument FILE or DISK"}, .optional = CLI_ANY);
