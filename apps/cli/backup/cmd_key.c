/* dfs cluster backup-key: gives a cluster the backup key that dfs cluster init creates for a new one. */
#include "apps/cli/calls.h"
#include "apps/cli/setup/join_token.h"
#include "apps/common/backup/recipient.h"
#include "apps/common/setup/service.h"

#include <stdio.h>

#define WHAT "cluster backup-key"

struct command {
    bool replaces;
    struct dfs_backup_key key;
};

static enum dfs_status check_unset(struct cli *cli)
{
    DFS_OWNED struct dfs_m_settings_done *settings = nullptr;
    const enum dfs_status status = cli_call_settings(&cli->session, WHAT, nullptr, &settings);

    if (status != DFS_OK || settings->backup_recipient.count == 0)
        return status;
    return cli_fail(WHAT, DFS_EXISTS,
                    "the cluster has a backup key already; if it is lost, add --replace. Earlier archives still need "
                    "the old key");
}

static enum dfs_status run(struct cli *cli, struct command *command)
{
    const struct dfs_backup_key *key = &command->key;
    char fingerprint[FINGERPRINT_TEXT_BYTES];
    struct dfs_why why;
    enum dfs_status status = cli_connect(cli, WHAT);

    if (status == DFS_OK && !command->replaces)
        status = check_unset(cli);
    const char *ca = cli->session.profile.ca;

    if (ca[0] == '\0') /* root on a control host has no profile */
        ca = SERVICE_CONFIG_DIR "/ca.pem";
    if (status == DFS_OK)
        status = cli_report(WHAT, fingerprint_of_ca(ca, fingerprint, &why), &why);
    if (status == DFS_OK)
        status = cli_report(WHAT, dfs_backup_key_create(&command->key, &why), &why);
    if (status != DFS_OK)
        return status;
    const struct dfs_m_set_setting request = {
        .name = dfs_text_of(DFS_BACKUP_RECIPIENT), .is_set = true, .text = dfs_text_of(key->recipient)};

    status = cli_call_set_setting(&cli->session, WHAT, &request, nullptr);
    if (status != DFS_OK) {
        (void)fprintf(stderr, "dfs: the cluster may have a key that nobody knows; repeat this with --replace\n");
        return status;
    }
    if (cli->json)
        cli_print_json(json_pack("{s:s, s:s, s:s}", "backup_key", key->identity, "backup_recipient", key->recipient,
                                 "fingerprint", fingerprint));
    else
        (void)printf("The control hosts take a backup now and every night. A restore needs these values.\n"
                     "Save them outside the cluster; the key will not be shown again:\n\n"
                     "  fingerprint of the CA   %s\n"
                     "  backup key              %s\n",
                     fingerprint, key->identity);
    return DFS_OK;
}

static void close_command(void *given)
{
    dfs_wipe(given, sizeof(struct command));
}

static const struct cli_option options[] = {
    CLI_FLAG(command, replaces, "replace", 0, "replace the keys in backup_recipient; earlier archives keep theirs"),
};

CLI_COMMAND_WITH(cluster_backup_key, run, command, options, .close = close_command);
