/* dfs control: adds, lists and removes control hosts. This host's agent does the work. */
#include "apps/cli/calls.h"
#include "apps/cli/host/options.h"
#include "apps/cli/setup/control_recover.h"
#include "apps/cli/setup/control_join.h"
#include "apps/cli/setup/control_remove.h"
#include "apps/cli/setup/join_token.h"
#include "apps/common/auth/stored_rank.h"
#include "apps/common/control/call.h"
#include "apps/common/control/etcd_program.h"
#include "apps/common/os/file.h"
#include "apps/common/os/owner.h"
#include "core/base/minmax.h"
#include "core/conf/units.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define TOKEN_LIFE "1h"
#define TOKEN_LIFE_MAX_S 86400
#define REMOVAL_NS (300 * DFS_SECONDS)
#define POLL_US 500000

/* The options; nullptr: not given. */
struct given {
    const char *expires;
    bool witness;
    bool yes;
    bool force;
    const char *config_dir;
};

struct command {
    struct cli *cli;
    struct given given;
    json_t *lost; /* all values of --lost */
    const char *directory;
    struct control_local local;
    struct control_route agent;
    struct dfs_why why;
};

static void begin(struct cli *cli, struct command *command)
{
    command->cli = cli;
    command->directory = cli_given_or(command->given.config_dir, SERVICE_CONFIG_DIR);
    (void)signal(SIGPIPE, SIG_IGN);
}

static enum dfs_status refuse(struct command *command, enum dfs_status status, const char *reason)
{
    dfs_why_set(&command->why, "%s", reason);
    return status;
}

static enum dfs_status open_local(struct command *command)
{
    if (access(control_path(command->directory, "meta.json").text, R_OK) != 0) {
        dfs_why_set(&command->why,
                    "cannot read %s/meta.json; run this command as root on a control host that is not a witness",
                    command->directory);
        return DFS_DENIED;
    }
    if (control_has(command->directory, CONTROL_REMOVED_FILE))
        return refuse(command, DFS_REFUSED,
                      "this host was removed from the cluster; run this command on a control host");
    if (control_has_external_etcd(command->directory))
        return refuse(command, DFS_REFUSED,
                      "the journal is in an external etcd; add servers with dfs cluster metadata, "
                      "or first move the journal back with dfs-meta --move-journal local");
    const enum dfs_status status = control_local_read(command->directory, &command->local, &command->why);

    if (status != DFS_OK)
        return status;
    command->agent = control_route_to(&command->local, nullptr);
    command->agent.patience = CONTROL_THROUGH_START;
    command->agent.waiting = "dfs: control: waiting for dfs-control on this host";
    return dfs_become_owner(command->local.key.text, command->local.key.text, &command->why);
}

/* Returns the status of a request, with advice if the agent has not responded. */
static enum dfs_status explain(struct command *command, enum dfs_status status)
{
    const struct dfs_why why = command->why;

    if (status != DFS_UNREACHABLE)
        return status;
    /* The agent runs, but does not listen until the metadata accepts changes. */
    if (control_has(command->directory, CONTROL_RESTORED_FILE) && dfs_directory_is_locked(command->directory))
        return refuse(command, status,
                      "this host's recovery or restore is not complete; dfs status says what it waits for");
    dfs_why_set(&command->why, "%s; run systemctl start dfs-control, or check its log", why.text);
    return status;
}

static enum dfs_status check_names(const struct command *command)
{
    for (int i = 0; i < command->cli->operands_count; i++) {
        const char *name = command->cli->operands[i];

        if (!control_name_is_valid(name))
            return cli_bad_usage(
                command->cli, "invalid host name \"%s\": use up to %d letters, digits, dots, hyphens and underscores",
                dfs_quote_text(name).text, DFS_SERVER_NAME_BYTES_MAX);
        for (int j = 0; j < i; j++)
            if (strcmp(name, command->cli->operands[j]) == 0)
                return cli_bad_usage(command->cli, "%s is listed twice", name);
    }
    return DFS_OK;
}

/* dfs control token ------------------------------------------------------------------------------------------------ */

static enum dfs_status request_tokens(struct command *command, int64_t life_s, struct control_token_reply *ret_reply)
{
    CONTROL_SCOPED(token_request) ask = {.life_s = (uint64_t)life_s, .witness = command->given.witness};
    const bool is_first = !control_has(command->directory, CONTROL_HOST_FILE);
    struct control_etcd etcd;

    if (control_find_etcd(&etcd, &command->why) != DFS_OK)
        return DFS_BAD_CONFIG;
    if (command->local.auth.ca_key[0] == '\0')
        return refuse(command, DFS_BAD_CONFIG,
                      "control hosts need the CA's private key, but \"ca_key\" is not set in auth.json");
    if (is_first && dfs_stored_rank(&command->local.auth).place != DFS_AUTH_FIRST)
        return refuse(command, DFS_REFUSED,
                      "the first control host must run the primary auth server, but this one is a secondary");
    enum dfs_status status = DFS_OK;

    if (is_first && (status = control_local_write(&command->local, &command->why)) != DFS_OK)
        return status;
    for (int i = 0; i < command->cli->operands_count; i++)
        CONTROL_ADD(ask.names, command->cli->operands[i]);
    status = explain(command, control_ask_token(&command->agent, &ask, ret_reply, &command->why));
    if (status != DFS_OK && is_first)
        control_remove(command->directory, CONTROL_HOST_FILE);
    return status;
}

static enum dfs_status run_token(struct cli *cli, struct command *command)
{
    begin(cli, command);
    const char *life = cli_given_or(command->given.expires, TOKEN_LIFE);
    char fingerprint[FINGERPRINT_TEXT_BYTES];
    CONTROL_SCOPED(token_reply) reply = {};
    json_auto_t *tokens = json_object();
    int64_t life_ns;
    const enum dfs_status rc = check_names(command);

    if (rc != DFS_OK)
        return rc;
    if (dfs_duration_parse(life, &life_ns, &command->why) != DFS_OK)
        return cli_bad_usage(command->cli, "--expires: %s", command->why.text);
    const int64_t life_s = life_ns / (int64_t)DFS_SECONDS;

    if (life_s < 1 || life_s > TOKEN_LIFE_MAX_S)
        return cli_bad_usage(command->cli, "--expires must be from 1s to 24h");
    enum dfs_status status = open_local(command);

    if (status == DFS_OK)
        status = fingerprint_of_file(command->local.auth.ca, fingerprint, &command->why);
    if (status == DFS_OK)
        status = request_tokens(command, life_s, &reply);
    if (status != DFS_OK)
        return cli_fail("control token", status, command->why.text);
    for (size_t i = 0; i < reply.by_name.count; i++) {
        const struct control_text_entry *token = &reply.by_name.at[i];

        (void)json_object_set_new(tokens, token->key, json_sprintf("%s.%s", token->value, fingerprint));
        if (!command->cli->json)
            (void)printf("%s  %s.%s\n", token->key, token->value, fingerprint);
    }
    if (command->cli->json)
        cli_print_json(json_incref(tokens));
    else if (isatty(STDOUT_FILENO))
        (void)printf("\nKeep tokens secret. Each works once, within %s. On the new host, run: dfs control join %s%s\n",
                     life, command->local.name, command->given.witness ? " --witness" : "");
    return DFS_OK;
}

/* dfs control list ------------------------------------------------------------------------------------------------- */

struct row {
    struct control_address_text address;
    const char *metadata;
    const char *auth;
    const char *etcd;
    const char *state;
    bool shows_sync; /* the journal is streamed, and this host has a metadata server */
};

/* Only the agent probes the hosts, and only its reply has a source. */
static const char *state_of(const struct control_list_reply *reply, const struct control_host *host)
{
    const char *const *trouble = control_text_at(&reply->troubles, host->name);
    const bool is_witness = control_is(host, DFS_HOST_WITNESS);

    if (control_is(host, CONTROL_HOST_LEAVING))
        return "leaving";
    if (control_is(host, DFS_HOST_JOINING))
        return "not started";
    if (trouble != nullptr)
        return *trouble;
    if (reply->list.is_shared && !host->has_metadata && !is_witness)
        return "not ready";
    if (reply->source == nullptr || (is_witness && !control_is(host, CONTROL_HOST_VOTER)))
        return "joined";
    return "up";
}

static struct row row_of(const struct control_list_reply *reply, const struct control_host *host)
{
    struct row row = {control_address_text(host->etcd), "none", "none", "waiting", state_of(reply, host), false};

    if (control_is(host, CONTROL_HOST_VOTER))
        row.etcd = "voter";
    else if (host->member != 0)
        row.etcd = "learner";
    if (control_is(host, DFS_HOST_WITNESS))
        return row;
    row.address = control_address_text(host->auth);
    row.auth = control_is(host, DFS_HOST_PRIMARY) ? "primary" : "secondary";
    for (int i = 0; i < reply->list.count; i++)
        row.shows_sync |= reply->list.at[i].is_in_sync;
    if (dfs_id_equal(&host->meta_node, &reply->list.leader))
        row.metadata = "leader";
    else if (host->has_metadata)
        row.metadata = "standby";
    else
        row.metadata = "waiting";
    return row;
}

static void print_shortfall(const struct control_hosts *hosts)
{
    const int missing = CONTROL_HOSTS_MIN - hosts->count - (hosts->count == 0);
    int full = 0;
    int ready = 0;

    for (int i = 0; i < hosts->count; i++) {
        full += !control_is(&hosts->at[i], DFS_HOST_WITNESS);
        ready += hosts->at[i].has_metadata;
    }
    if (hosts->count == 0 && hosts->is_shared)
        (void)printf("This cluster has no control hosts: its journal is in an external etcd.\n");
    else if (missing > 0)
        (void)printf("To survive the loss of a host, add %d more control host%s: dfs host token --control\n", missing,
                     cli_plural((uint64_t)missing));
    else if (full < 2)
        (void)printf("To survive the loss of a host, add a control host that is not a witness.\n");
    else if (!hosts->is_shared)
        (void)printf("No failover yet: the journal moves to etcd once three hosts are voters.\n");
    else if (ready < 2)
        (void)printf("No failover: no standby is running with a copy of the metadata.\n");
}

static void print_json(const struct control_list_reply *reply)
{
    json_t *rows = json_array();

    for (const struct control_host *host = reply->list.at; host < reply->list.at + reply->list.count; host++) {
        const struct row row = row_of(reply, host);
        json_t *json = json_pack("{s:s, s:s, s:s, s:s, s:s, s:s}", "name", host->name, "address", row.address.text,
                                 "metadata", row.metadata, "auth", row.auth, "etcd", row.etcd, "state", row.state);

        if (row.shows_sync)
            (void)json_object_set_new(json, "in_sync", json_boolean(host->is_in_sync));
        (void)json_array_append_new(rows, json);
    }
    cli_print_json(json_pack("{s:s, s:o}", "journal", reply->list.is_shared ? "etcd" : "local", "hosts", rows));
}

static void print_table(const struct control_list_reply *reply)
{
    static const char format[] = "%-*s  %-21s  %-8s  %-9s  %-7s  %s\n";
    const struct control_hosts *hosts = &reply->list;
    size_t width = strlen("NAME");

    for (int i = 0; i < hosts->count; i++)
        width = dfs_max(width, strlen(hosts->at[i].name));
    if (hosts->count > 0)
        (void)printf(format, (int)width, "NAME", "ADDRESS", "METADATA", "AUTH", "ETCD", "STATE");
    for (const struct control_host *host = hosts->at; host < hosts->at + hosts->count; host++) {
        struct row row = row_of(reply, host);

        if (row.shows_sync && host->has_metadata && !dfs_id_equal(&host->meta_node, &hosts->leader))
            row.metadata = host->is_in_sync ? "in sync" : "spare";
        (void)printf(format, (int)width, dfs_quote_text(host->name).text, row.address.text, row.metadata, row.auth,
                     row.etcd, row.state);
    }
    print_shortfall(hosts);
}

static enum dfs_status read_list(struct command *command, struct control_list_reply *reply)
{
    DFS_OWNED struct dfs_m_hosts_done *listed = nullptr;
    enum dfs_status status;

    if (command->cli->profile != nullptr || !control_has(command->directory, "meta.json")) {
        status = cli_connect(command->cli, "control list");
        if (status == DFS_OK)
            status = cli_call_hosts(&command->cli->session, "control list", &(struct dfs_m_hosts){}, &listed);
        if (status == DFS_OK)
            control_hosts_from_wire(listed, &reply->list);
        return status;
    }
    reply->list.is_shared = control_has_external_etcd(command->directory);
    if (reply->list.is_shared || !control_has(command->directory, CONTROL_HOST_FILE))
        return DFS_OK;
    status = open_local(command);
    if (status == DFS_OK)
        status = explain(command, control_ask_list(&command->agent, nullptr, reply, &command->why));
    if (status == DFS_OK && reply->stale[0] != '\0')
        (void)fprintf(stderr, "dfs: warning: this list may be outdated: %s\n", reply->stale);
    return cli_report("control list", status, &command->why);
}

static enum dfs_status run_list(struct cli *cli, struct command *command)
{
    begin(cli, command);
    CONTROL_SCOPED(list_reply) reply = {};
    const enum dfs_status status = read_list(command, &reply);

    if (status == DFS_OK && cli->json)
        print_json(&reply);
    else if (status == DFS_OK)
        print_table(&reply);
    return status;
}

/* dfs control remove ----------------------------------------------------------------------------------------------- */

/* nullptr: the removal is complete. */
static const char *removal_phase(const struct control_list_reply *reply, const char *name)
{
    const struct control_hosts *hosts = &reply->list;
    const int at = control_find_name(hosts, name);
    const int primary = control_find_flag(hosts, DFS_HOST_PRIMARY);

    if (reply->stale[0] != '\0')
        return "waiting for a metadata leader";
    if (at >= 0 && at == control_find_node(hosts, &hosts->leader))
        return "moving the metadata leadership";
    if (at >= 0)
        return "removing the host";
    if (primary >= 0 && control_has_trouble(&reply->troubles, hosts->at[primary].name, CONTROL_TROUBLE_PROMOTING))
        return "promoting another auth server, once the old primary has stopped";
    return nullptr;
}

static enum dfs_status await_removal(struct command *command, const char *name, bool is_quiet,
                                     struct control_list_reply *after)
{
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), REMOVAL_NS);
    const char *shown = "";

    for (; dfs_real_mono() < until; (void)usleep(POLL_US)) {
        const enum dfs_status status =
            explain(command, control_ask_list(&command->agent, nullptr, after, &command->why));
        const char *phase = removal_phase(after, name);

        if (status != DFS_OK || phase == nullptr)
            return status;
        if (strcmp(phase, shown) != 0 && !is_quiet)
            (void)fprintf(stderr, "%s...\n", phase);
        shown = phase;
    }
    dfs_why_set(&command->why, "still %s; the removal continues in the background. Check the logs of dfs-control",
                shown);
    return DFS_TIMEOUT;
}

static enum dfs_status remove_host(struct command *command, const char *name, bool is_quiet,
                                   struct control_remove_reply *reply, struct control_list_reply *after)
{
    enum dfs_status status = open_local(command);

    if (status == DFS_OK && !control_has(command->directory, CONTROL_HOST_FILE))
        status = refuse(command, DFS_NOT_FOUND, "no control host has joined this cluster");
    if (status == DFS_OK)
        status = explain(command, control_ask_remove(&command->agent, &(struct control_remove_request){.name = name},
                                                     reply, &command->why));
    if (reply->loses_accounts)
        (void)fprintf(stderr, "dfs: warning: no running host has the latest account changes; repeat all recent "
                              "removals, logouts and password changes\n");
    if (status == DFS_OK && !reply->cancelled)
        status = await_removal(command, name, is_quiet, after);
    return cli_report("control remove", status, &command->why);
}

enum dfs_status control_remove_quietly(const char *directory, const char *name)
{
    CONTROL_SCOPED(remove_reply) reply = {};
    CONTROL_SCOPED(list_reply) after = {};

    (void)signal(SIGPIPE, SIG_IGN);
    return remove_host(&(struct command){.directory = directory}, name, true, &reply, &after);
}

json_t *control_secrets_known(const struct control_local *local, bool was_witness)
{
    if (was_witness)
        return json_pack("[s]", "its own key for etcd");
    json_t *known = json_pack("[s, s, s, s, s]", "the CA key", "etcd's CA key", "the root secret",
                              "the token signing keys", "the password hashes");
    struct dfs_data_secrets secrets;

    if (dfs_data_secrets_read(local->meta.data_secrets, &secrets, NULL) != DFS_OK)
        (void)json_array_append_new(known, json_string("the data secrets"));
    for (uint32_t i = 0; i < secrets.count; i++)
        (void)json_array_append_new(known, json_sprintf("data secret %u", secrets.list[i].number));
    dfs_wipe(&secrets, sizeof secrets);
    return known;
}

static void print_removal(const struct command *command, const struct control_hosts *hosts, bool was_witness)
{
    const int primary = control_find_flag(hosts, DFS_HOST_PRIMARY);
    json_auto_t *known = control_secrets_known(&command->local, was_witness);

    if (command->cli->json) {
        cli_print_json(json_pack("{s:s, s:O}", "removed", command->cli->operands[0], "secrets", known));
        return;
    }
    (void)printf("%s was removed, and its identity is revoked. It knew:\n", command->cli->operands[0]);
    for (size_t i = 0; i < json_array_size(known); i++)
        (void)printf("  %s\n", json_string_value(json_array_get(known, i)));
    (void)printf("Erase its disk. If someone else may have read it, see \"After a leak\" in SECURITY.md.\n");
    if (primary >= 0)
        (void)printf("The primary auth server is on %s.\n", hosts->at[primary].name);
    print_shortfall(hosts);
}

static enum dfs_status run_remove(struct cli *cli, struct command *command)
{
    begin(cli, command);
    const char *name = cli->operands[0];
    CONTROL_SCOPED(remove_reply) reply = {};
    CONTROL_SCOPED(list_reply) after = {};
    enum dfs_status status = check_names(command);

    if (status != DFS_OK || (status = remove_host(command, name, cli->json, &reply, &after)) != DFS_OK)
        return status;
    if (!reply.cancelled)
        print_removal(command, &after.list, reply.witness);
    else if (cli->json)
        cli_print_json(json_pack("{s:s}", "cancelled", name));
    else
        (void)printf("%s had not joined yet. Its token is cancelled.\n", name);
    return DFS_OK;
}

static enum dfs_status run_recover(struct cli *cli, struct command *command)
{
    begin(cli, command);
    const struct control_recover_options options = {
        .is_confirmed = command->given.yes, .accepts_loss = command->given.force, .lost = command->lost};

    if (options.accepts_loss && command->lost != nullptr)
        return cli_bad_usage(command->cli, "--lost and --force cannot be combined: --force waits for no data server");
    for (size_t i = 0; i < json_array_size(command->lost); i++) {
        const char *name = json_string_value(json_array_get(command->lost, i));

        if (name[0] == '\0' || strlen(name) > DFS_SERVER_NAME_BYTES_MAX || strpbrk(name, "/,") != NULL)
            return cli_bad_usage(command->cli, "--lost takes one data server's name or ID, as dfs status shows it");
    }
    const enum dfs_status status = open_local(command);

    if (status != DFS_OK)
        return cli_fail("control recover", status, command->why.text);
    return control_recover(command->cli, &command->local, &options);
}

/* The command line ------------------------------------------------------------------------------------------------- */

static enum dfs_status read_lost(struct cli *cli, const struct cli_option *, const char *value, void *field)
{
    json_t **names = field;

    if (*names == nullptr)
        *names = json_array();
    if (json_array_append_new(*names, json_string(value)) != 0)
        return cli_bad_usage(cli, "--lost: the name is not valid UTF-8");
    return DFS_OK;
}

static void close_lost(void *given)
{
    json_decref(((struct command *)given)->lost);
}

static const struct cli_option token_options[] = {
    CLI_TEXT(command, given.expires, "expires", 0, "TIME", "the token's lifetime, at most 24h; default: " TOKEN_LIFE),
    CONTROL_WITNESS(command, given.witness),
    HOST_CONFIG_DIR(command, given.config_dir),
};

static const struct cli_option plain_options[] = {HOST_CONFIG_DIR(command, given.config_dir)};

static const struct cli_option recover_options[] = {
    CLI_FLAG(command, given.yes, "yes", 0, "do not ask for confirmation"),
    CLI_FLAG(command, given.force, "force", 0,
             "continue even if this host's metadata or accounts are damaged or outdated"),
    CLI_READ(command, lost, json_t *, read_lost, "lost", 0, "NAME",
             "do not wait for this data server (name or ID); can be repeated"),
    HOST_CONFIG_DIR(command, given.config_dir),
};

CLI_COMMAND_WITH(control_token, run_token, command, token_options, .required = {"argument NAME (of the new host)"},
                 .optional = DFS_METADATA_MAX - 2);
CLI_COMMAND_WITH(control_list, run_list, command, plain_options);
CLI_COMMAND_WITH(control_remove, run_remove, command, plain_options, .required = {"argument NAME"});
CLI_COMMAND_WITH(control_recover, run_recover, command, recover_options, .close = close_lost);
