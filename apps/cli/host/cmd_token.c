/* dfs host token: prints the line with which another host joins. */
#include "apps/cli/admin/host_session.h"
#include "apps/cli/host/inventory.h"
#include "apps/cli/host/invite.h"
#include "apps/cli/host/options.h"
#include "apps/cli/host/token.h"
#include "apps/common/auth/stored_rank.h"
#include "apps/common/control/etcd_program.h"
#include "apps/common/control/moves.h"
#include "apps/common/control/primary.h"
#include "apps/common/os/file.h"
#include "apps/common/os/owner.h"
#include "apps/common/os/waiting.h"
#include "apps/common/own_address.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define ACCOUNT_DEFAULT "gateway"
#define ROOT_DEFAULT "/s3"

#define POLL_US 200000
#define AGENT_START_NS (5 * DFS_SECONDS)
/* A restored metadata server accepts no change until it has stopped waiting for the data servers. */
#define RESTORE_NS (180 * DFS_SECONDS)

/* The options; nullptr: not given. */
struct given {
    bool control;
    const char *replace;
    bool gateway;
    const char *root;
    const char *account;
    const char *expires;
    bool revoke;
    const char *config_dir;
};

struct command {
    struct cli *cli;
    struct given given;
    const char *directory;
    const char *life;
    uint64_t life_s;
    struct control_local local;
    struct control_hosts hosts;
    struct dfs_why why;
};

static enum dfs_status refuse(enum dfs_status status, const char *words)
{
    return cli_fail("TOKEN", status, words);
}

/* The agent completes a restore soon after the servers have started. */
static bool await_restore(const char *directory)
{
    if (!control_has(directory, CONTROL_RESTORED_FILE))
        return true;
    struct dfs_waiting *waiting = dfs_waiting_start("dfs: waiting until this host's restore is complete");
    const dfs_time_ns began = dfs_real_mono();

    while (control_has(directory, CONTROL_RESTORED_FILE) &&
           dfs_real_mono() - began < (dfs_directory_is_locked(directory) ? RESTORE_NS : AGENT_START_NS))
        (void)usleep(POLL_US);
    dfs_waiting_stop(waiting);
    return !control_has(directory, CONTROL_RESTORED_FILE);
}

static enum dfs_status open_local(struct command *command)
{
    if (access(control_path(command->directory, "meta.json").text, R_OK) != 0)
        return refuse(DFS_DENIED, "run this command as root on a control host that is not a witness");
    if (control_has_external_etcd(command->directory))
        return refuse(DFS_REFUSED, "the journal is in an external etcd; add data servers with dfs cluster token");
    if (!await_restore(command->directory))
        return refuse(DFS_UNAVAILABLE, "this host's recovery or restore is not complete; start dfs-auth, dfs-meta and "
                                       "dfs-control, and see dfs status");
    enum dfs_status status = control_check_member(command->directory, &command->why);

    if (status == DFS_OK)
        status = control_local_read(command->directory, &command->local, &command->why);
    if (status == DFS_OK)
        status = dfs_become_owner(command->local.key.text, command->local.key.text, &command->why);
    control_cached_hosts(command->directory, &command->hosts);
    return cli_report("TOKEN", status, &command->why);
}

static enum dfs_status check_host(struct command *command)
{
    struct control_etcd etcd;

    if (command->local.auth.ca_key[0] == '\0')
        return refuse(DFS_BAD_CONFIG, "joining needs the CA's private key, but \"ca_key\" is not set in auth.json");
    if (!control_has(command->directory, CONTROL_HOST_FILE) &&
        dfs_stored_rank(&command->local.auth).place != DFS_AUTH_FIRST)
        return refuse(DFS_REFUSED, "run this command on the host of the primary auth server");
    if (command->given.control && control_find_etcd(&etcd, &command->why) != DFS_OK)
        return refuse(DFS_BAD_CONFIG, command->why.text);
    if (!dfs_directory_is_locked(command->directory))
        return refuse(DFS_UNREACHABLE, "dfs-control is not running on this host; run: systemctl start dfs-control");
    return DFS_OK;
}

static uint64_t control_hosts_wanted(const struct control_hosts *hosts)
{
    uint64_t staying = hosts->count == 0;

    for (int i = 0; i < hosts->count; i++)
        staying += !control_is(&hosts->at[i], DFS_HOST_JOINING | CONTROL_HOST_LEAVING);
    if (staying < CONTROL_HOSTS_MIN)
        return CONTROL_HOSTS_MIN - staying;
    return 1;
}

/* A host's name stands for all its data servers, although the first of them has that name too. */
static enum dfs_status admit_replacement(const struct command *command, struct cli_session *session,
                                         struct control_token *record)
{
    const char *typed = command->given.replace;
    CLI_SCOPED(host_inventory) hosts = {};
    const enum dfs_status status = host_inventory_read(session, command->directory, &hosts);

    for (size_t at = 0; at < hosts.count; at++) {
        for (size_t i = 0; i < hosts.at[at].servers.count; i++) {
            const struct control_server *server = &hosts.at[at].servers.at[i];

            if (host_is_called(&hosts.at[at], typed) || strcmp(server->name, typed) == 0 ||
                strcmp(server->id, typed) == 0)
                CONTROL_ADD(record->replaces, server->node);
        }
    }
    if (status == DFS_OK && record->replaces.count == 0)
        return refuse(DFS_NOT_FOUND,
                      "--replace: no host or data server has this name; see dfs host list and dfs node list");
    return status;
}

/* An existing account is kept, because other gateways may be using it. */
static enum dfs_status create_account(struct command *command, const char *account, const char *root)
{
    char password[DFS_SECRET_TEXT_BYTES];
    struct dfs_conf_text answer = {0};
    enum dfs_status status = host_token_gateway_password(&command->local, account, password, &command->why);

    if (status != DFS_OK)
        return refuse(status, command->why.text);
    json_t *order =
        json_pack("{s:{s:s, s:s, s:s+}}", "gateway_add", "user", account, "password", password, "root", "/", root);
    char *line = json_dumps(order, JSON_COMPACT);

    json_decref(order);
    dfs_wipe(password, sizeof password);
    if (line == NULL)
        return cli_bad_usage(command->cli, "--account and --root must be valid UTF-8");
    status = control_change_accounts(command->directory, line, &answer, &command->why);
    dfs_wipe(line, strlen(line));
    free(line);
    CONTROL_SCOPED(auth_answer) reply = control_read_auth_answer(json_loadb(answer.bytes, answer.count, 0, NULL));

    dfs_conf_text_close(&answer);
    if (status == DFS_OK && !reply.ok) {
        if (!dfs_status_find(reply.status, &status))
            status = DFS_IO;
        dfs_why_set(&command->why, "cannot create the gateways' account: %s", reply.error);
    }
    if (status != DFS_EXISTS)
        return cli_report("TOKEN", status, &command->why);
    if (command->given.root != NULL)
        (void)fprintf(stderr,
                      "dfs: warning: the account %s exists, and keeps its root; for another one, add --account NAME\n",
                      dfs_quote_text(account).text);
    return DFS_OK;
}

static enum dfs_status admit_gateway(struct command *command, struct cli_session *session, const char *account)
{
    char root[DFS_PATH_BYTES_MAX + 1];
    struct cli_job job = {.is_done = false};
    enum dfs_status rc = cli_take_folder(command->cli, cli_given_or(command->given.root, ROOT_DEFAULT), root);

    if (rc != DFS_OK || (rc = create_account(command, account, root)) != DFS_OK || root[0] == '\0')
        return rc;
    job.id = dfs_start_make_folder(session->dfs, root, true, NULL, cli_job_done, &job);
    return cli_session_end(session, &job, "TOKEN");
}

static enum dfs_status ask_cluster(struct command *command, struct control_token *record)
{
    struct cli_session session;

    if (command->given.replace == NULL && !command->given.gateway)
        return DFS_OK;
    enum dfs_status rc = cli_host_session_administer(command->directory, 0, "TOKEN", &session);

    if (rc == DFS_OK && command->given.replace != NULL)
        rc = admit_replacement(command, &session, record);
    if (rc == DFS_OK && command->given.gateway)
        rc = admit_gateway(command, &session, record->gateway);
    cli_session_close(&session);
    return rc;
}

/* The listed address is the one that other hosts are known to reach. */
static void find_address(const struct command *command, char ret_text[DFS_ADDRESS_TEXT_BYTES])
{
    const int own = control_find_node(&command->hosts, &command->local.node);
    const struct dfs_addr *listed = &command->hosts.at[own >= 0 ? own : 0].auth;
    struct dfs_addr named;

    if (own < 0 || (control_resolve_name(command->local.name, &named) && dfs_address_has_ip_of(&named, listed)))
        host_invite_address(command->local.name, command->local.auth_listen.port, ret_text);
    else if (listed->port == strtoul(DFS_PORT_AUTH, NULL, 10))
        (void)dfs_address_print_ip(listed, ret_text);
    else
        dfs_address_print(listed, ret_text);
}

static bool admits_disks(const struct given *given)
{
    return !given->gateway || given->control || given->replace != nullptr;
}

static enum dfs_status invite(struct command *command, char ret_address[DFS_ADDRESS_TEXT_BYTES],
                              struct host_invitation *ret_invitation)
{
    const struct given *given = &command->given;
    CONTROL_SCOPED(token) record = {.disks = admits_disks(given)};
    enum dfs_status status = check_host(command);

    if (given->control)
        record.control = control_hosts_wanted(&command->hosts);
    if (given->gateway)
        record.gateway = cli_given_or(given->account, ACCOUNT_DEFAULT);
    if (status != DFS_OK || (status = ask_cluster(command, &record)) != DFS_OK)
        return status;
    find_address(command, ret_address);
    ret_invitation->address = ret_address;
    return host_invite(&command->local, record, command->life_s, ret_invitation);
}

enum dfs_status host_token_after_restore(const char *config_dir, char ret_address[DFS_ADDRESS_TEXT_BYTES],
                                         struct host_invitation *ret_invitation)
{
    struct command command = {.directory = config_dir, .life_s = HOST_INVITE_CONTROL_LIFE_S};
    struct control_etcd etcd;
    const enum dfs_status status = open_local(&command);

    if (status != DFS_OK)
        return status;
    command.given.control = control_find_etcd(&etcd, nullptr) == DFS_OK;
    if (!command.given.control)
        (void)fprintf(stderr, "dfs: warning: etcd is not installed, so the other hosts will join only as data hosts\n");
    return invite(&command, ret_address, ret_invitation);
}

static enum dfs_status create(struct command *command)
{
    char address[DFS_ADDRESS_TEXT_BYTES];
    CLI_SCOPED(host_invitation) invitation = {};
    const enum dfs_status status = invite(command, address, &invitation);

    if (status != DFS_OK)
        return status;
    if (command->cli->json)
        cli_print_json(host_invitation_json(&invitation));
    else if (isatty(STDOUT_FILENO))
        (void)printf("On the host that joins, run this line within %s, with that host's %s. Keep it secret.\n\n  %s\n",
                     command->life, admits_disks(&command->given) ? "disks" : "certificate", invitation.line.bytes);
    else
        (void)printf("%s\n", invitation.line.bytes);
    return DFS_OK;
}

static enum dfs_status revoke_all(const struct command *command)
{
    const unsigned count = host_token_revoke_all(command->directory);

    if (command->cli->json)
        cli_print_json(json_pack("{s:i}", "revoked", count));
    else
        (void)printf("revoked %u token%s of %s\n", count, cli_plural(count), command->local.name);
    return DFS_OK;
}

/* The command line ------------------------------------------------------------------------------------------------- */

static const struct cli_option option_list[] = {
    CLI_FLAG(command, given.control, "control", 0, "also admit one control host, or as many as failover still needs"),
    CLI_TEXT(command, given.replace, "replace", 0, "NAME",
             "also let the disks of this host or data server be replaced or moved"),
    CLI_FLAG(command, given.gateway, "gateway", 0, "admit S3 gateways instead of data hosts, and create their account"),
    CLI_TEXT(command, given.root, "root", 0, "PATH",
             "with --gateway: the directory of the buckets; default: " ROOT_DEFAULT),
    CLI_TEXT(command, given.account, "account", 0, "NAME",
             "with --gateway: the gateways' account; default: " ACCOUNT_DEFAULT),
    CLI_TEXT(command, given.expires, "expires", 0, "TIME",
             "the token's lifetime; default: " HOST_INVITE_LIFE ", or " HOST_INVITE_CONTROL_LIFE " with --control"),
    CLI_FLAG(command, given.revoke, "revoke", 0, "instead revoke all tokens that were created on this host"),
    HOST_CONFIG_DIR(command, given.config_dir),
};

static enum dfs_status run(struct cli *cli, struct command *command)
{
    const struct given *given = &command->given;
    const bool shapes_token =
        given->control || given->gateway || given->replace != nullptr || given->expires != nullptr;

    if (!given->gateway && (given->root != nullptr || given->account != nullptr))
        return cli_bad_usage(cli, "--root and --account require --gateway");
    if (given->revoke && shapes_token)
        return cli_bad_usage(cli, "--revoke creates no token, and accepts only --config-dir");
    (void)signal(SIGPIPE, SIG_IGN);
    command->cli = cli;
    command->directory = cli_given_or(given->config_dir, SERVICE_CONFIG_DIR);
    command->life = cli_given_or(given->expires, given->control ? HOST_INVITE_CONTROL_LIFE : HOST_INVITE_LIFE);
    enum dfs_status status = host_invite_read_life(cli, command->life, &command->life_s);

    if (status == DFS_OK)
        status = open_local(command);
    if (status != DFS_OK)
        return status;
    if (given->revoke)
        return revoke_all(command);
    return create(command);
}

CLI_COMMAND_WITH(host_token, run, command, option_list);
