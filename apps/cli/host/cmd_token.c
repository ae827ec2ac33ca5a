/* dfs host token: prints the line with which another host joins. */
#include "apps/cli/admin/host_session.h"
#include "apps/cli/admin/servers.h"
#include "apps/cli/host/inventory.h"
#include "apps/cli/host/invite.h"
#include "apps/cli/host/options.h"
#include "apps/common/auth/stored_rank.h"
#include "apps/common/control/etcd_program.h"
#include "apps/common/control/host_token.h"
#include "apps/common/control/moves.h"
#include "apps/common/control/primary.h"
#include "apps/common/os/file.h"
#include "apps/common/os/owner.h"
#include "apps/common/os/waiting.h"
#include "apps/common/own_address.h"
#include "core/base/mem.h"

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
    json_t *record;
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
    struct dfs_waiting *waiting = dfs_waiting_start("dfs: host token: waiting until this host's restore is complete");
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
    return status == DFS_OK ? DFS_OK : refuse(status, command->why.text);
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

static enum dfs_status admit_control(struct command *command)
{
    int staying = command->hosts.count == 0;

    for (int i = 0; i < command->hosts.count; i++)
        staying += !control_is(&command->hosts.at[i], DFS_HOST_JOINING | CONTROL_HOST_LEAVING);
    (void)json_object_set_new(command->record, "control",
                              json_integer(staying < CONTROL_HOSTS_MIN ? CONTROL_HOSTS_MIN - staying : 1));
    return DFS_OK;
}

/* A host's name stands for all its data servers, although the first of them has that name too. */
static enum dfs_status admit_replacement(struct command *command, struct cli_session *session)
{
    const char *typed = command->given.replace;
    json_t *hosts = NULL;
    json_t *ids = json_array();
    json_t *host;
    size_t index;
    const enum dfs_status rc = host_inventory_read(session, command->directory, &hosts);

    json_array_foreach(hosts, index, host)
    {
        const bool is_named =
            strcmp(cli_text_of(host, "name"), typed) == 0 || strcmp(cli_text_of(host, "address"), typed) == 0;
        json_t *servers = json_object_get(host, "servers");

        for (size_t i = 0; i < json_array_size(servers); i++) {
            json_t *server = json_array_get(servers, i);

            if (is_named || strcmp(cli_text_of(server, "name"), typed) == 0 ||
                strcmp(cli_text_of(server, "node"), typed) == 0)
                (void)json_array_append(ids, json_object_get(server, "node"));
        }
    }
    json_decref(hosts);
    (void)json_object_set_new(command->record, "replaces", ids);
    if (rc == DFS_OK && json_array_size(ids) == 0)
        return refuse(DFS_NOT_FOUND,
                      "--replace: no host or data server has this name; see dfs host list and dfs node list");
    return rc;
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
    json_t *reply = status == DFS_OK ? json_loadb(answer.bytes, answer.count, 0, NULL) : NULL;

    if (status == DFS_OK && !json_is_true(json_object_get(reply, "ok"))) {
        if (!dfs_status_find(control_text(reply, "status"), &status))
            status = DFS_IO;
        dfs_why_set(&command->why, "cannot create the gateways' account: %s", control_text(reply, "error"));
    }
    json_decref(reply);
    dfs_conf_text_close(&answer);
    if (status == DFS_EXISTS && command->given.root != NULL)
        (void)fprintf(stderr,
                      "dfs: warning: the account %s exists, and keeps its root; for another one, add --account NAME\n",
                      dfs_quote_text(account).text);
    return status == DFS_OK || status == DFS_EXISTS ? DFS_OK : refuse(status, command->why.text);
}

static enum dfs_status admit_gateway(struct command *command, struct cli_session *session)
{
    const char *account = cli_given_or(command->given.account, ACCOUNT_DEFAULT);
    char root[DFS_PATH_BYTES_MAX + 1];
    struct cli_job job = {.is_done = false};
    enum dfs_status rc = cli_take_folder(command->cli, cli_given_or(command->given.root, ROOT_DEFAULT), root);

    if (rc != DFS_OK || (rc = create_account(command, account, root)) != DFS_OK)
        return rc;
    (void)json_object_set_new(command->record, "gateway", json_string(account));
    if (root[0] == '\0')
        return DFS_OK;
    job.id = dfs_start_make_folder(session->dfs, root, true, NULL, cli_job_done, &job);
    return cli_session_end(session, &job, "TOKEN");
}

static enum dfs_status ask_cluster(struct command *command)
{
    struct cli_session session;

    if (command->given.replace == NULL && !command->given.gateway)
        return DFS_OK;
    enum dfs_status rc = cli_host_session_administer(command->directory, 0, "TOKEN", &session);

    if (rc == DFS_OK && command->given.replace != NULL)
        rc = admit_replacement(command, &session);
    if (rc == DFS_OK && command->given.gateway)
        rc = admit_gateway(command, &session);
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

static enum dfs_status create(struct command *command)
{
    const bool is_only_gateway = command->given.gateway && !command->given.control && command->given.replace == NULL;
    char address[DFS_ADDRESS_TEXT_BYTES];
    json_t *invitation = NULL;
    enum dfs_status rc = check_host(command);

    (void)json_object_set_new(command->record, "disks", json_boolean(!is_only_gateway));
    if (rc == DFS_OK && command->given.control)
        rc = admit_control(command);
    if (rc != DFS_OK || (rc = ask_cluster(command)) != DFS_OK)
        return rc;
    find_address(command, address);
    const enum dfs_status status = host_invite(&command->local, address, json_incref(command->record), command->life_s,
                                               &invitation, &command->why);

    if (status != DFS_OK)
        return refuse(status, command->why.text);
    if (command->cli->json)
        cli_print_json(json_incref(invitation));
    else if (isatty(STDOUT_FILENO))
        (void)printf("On the host that joins, run this line within %s, with that host's %s. Keep it secret.\n\n  %s\n",
                     command->life, is_only_gateway ? "certificate" : "disks", control_text(invitation, "join"));
    else
        (void)printf("%s\n", control_text(invitation, "join"));
    json_decref(invitation);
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
    json_auto_t *record = json_object();

    if (!given->gateway && (given->root != nullptr || given->account != nullptr))
        return cli_bad_usage(cli, "--root and --account require --gateway");
    if (given->revoke && shapes_token)
        return cli_bad_usage(cli, "--revoke creates no token, and accepts only --config-dir");
    (void)signal(SIGPIPE, SIG_IGN);
    command->cli = cli;
    command->record = record;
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
