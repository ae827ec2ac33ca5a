/* dfs control: adds, lists and removes control hosts. This host's agent does the work. */
#include "apps/cli/setup/control_join.h"
#include "apps/cli/setup/control_recover.h"
#include "apps/cli/setup/join_token.h"
#include "apps/common/setup/service.h"
#include "apps/common/auth/stored_rank.h"
#include "apps/common/control/call.h"
#include "apps/common/control/etcd_program.h"
#include "apps/common/os/file.h"
#include "apps/common/os/owner.h"
#include "apps/common/os/password.h"
#include "apps/common/os/waiting.h"
#include "core/conf/units.h"
#include "core/conf/words.h"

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
    const char *token;
    const char *token_file;
    const char *address;
    const char *data_dir;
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

    return status == DFS_OK ? dfs_become_owner(command->local.key.text, command->local.key.text, &command->why)
                            : status;
}

/* How long a request that fails in this way is retried. */
static dfs_duration_ns patience_for(enum dfs_status status)
{
    if (status == DFS_PRECONDITION_FAILED) /* a handover of the primary auth server may follow a failover */
        return 3 * CONTROL_RETRY_NS;
    return status == DFS_UNREACHABLE || status == DFS_UNAVAILABLE || status == DFS_TIMEOUT ? CONTROL_RETRY_NS : 0;
}

static enum dfs_status ask_agent(struct command *command, json_t *take_request, json_t **ret_reply)
{
    const struct control_route route = control_route_to(&command->local, NULL);
    const dfs_time_ns began = dfs_real_mono();
    struct dfs_waiting *waiting = dfs_waiting_start("dfs: control: waiting for dfs-control on this host");
    struct dfs_why why;
    enum dfs_status status;

    while ((status = control_ask(&route, json_incref(take_request), ret_reply, &why)) != DFS_OK) {
        dfs_why_set(&command->why, "%s%s", why.text,
                    status == DFS_UNREACHABLE ? "; run systemctl start dfs-control, or check its log" : "");
        if (dfs_real_mono() - began >= patience_for(status))
            break;
        (void)usleep(POLL_US);
    }
    dfs_waiting_stop(waiting);
    /* The agent runs, but does not listen until the metadata accepts changes. */
    if (status == DFS_UNREACHABLE && control_has(command->directory, CONTROL_RESTORED_FILE) &&
        dfs_directory_is_locked(command->directory))
        status = refuse(command, status,
                        "this host's recovery or restore is not complete; dfs status says what it waits for");
    json_decref(take_request);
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

static enum dfs_status request_tokens(struct command *command, int64_t life_s, json_t **ret_tokens)
{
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
    enum dfs_status status = is_first ? control_local_write(&command->local, &command->why) : DFS_OK;

    if (status != DFS_OK)
        return status;
    json_t *names = json_array();

    for (int i = 0; i < command->cli->operands_count; i++)
        (void)json_array_append_new(names, json_string(command->cli->operands[i]));
    status = ask_agent(command,
                       json_pack("{s:s, s:o, s:I, s:b}", "verb", "token", "names", names, "life_s", (json_int_t)life_s,
                                 "witness", command->given.witness),
                       ret_tokens);
    if (status != DFS_OK && is_first)
        control_remove(command->directory, CONTROL_HOST_FILE);
    return status;
}

static enum dfs_status run_token(struct cli *cli, struct command *command)
{
    begin(cli, command);
    const char *life = cli_given_or(command->given.expires, TOKEN_LIFE);
    char fingerprint[FINGERPRINT_TEXT_BYTES];
    json_t *tokens = NULL;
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
        status = request_tokens(command, life_s, &tokens);
    if (status != DFS_OK)
        return cli_fail("control token", status, command->why.text);
    for (int i = 0; i < command->cli->operands_count; i++) {
        const char *name = command->cli->operands[i];

        (void)json_object_set_new(tokens, name, json_sprintf("%s.%s", control_text(tokens, name), fingerprint));
        if (!command->cli->json)
            (void)printf("%s  %s\n", name, control_text(tokens, name));
    }
    if (command->cli->json)
        cli_print_json(json_incref(tokens));
    else if (isatty(STDOUT_FILENO))
        (void)printf("\nKeep tokens secret. Each works once, within %s. On the new host, run: dfs control join %s%s\n",
                     life, command->local.name, command->given.witness ? " --witness" : "");
    json_decref(tokens);
    return DFS_OK;
}

/* dfs control join ------------------------------------------------------------------------------------------------- */

static enum dfs_status run_join(struct cli *cli, struct command *command)
{
    begin(cli, command);
    const char *file = command->given.token_file;
    char line[DFS_PASSWORD_BYTES_MAX + 1] = "";
    struct control_join_options options = {.host = command->cli->operands[0],
                                           .token = command->given.token,
                                           .address = command->given.address,
                                           .config_dir = command->directory,
                                           .data_dir = cli_given_or(command->given.data_dir, SERVICE_DATA_DIR),
                                           .is_witness = command->given.witness};

    if (options.token != NULL && file != NULL)
        return cli_bad_usage(command->cli, "--token and --token-file cannot be combined");
    if (options.token == NULL) {
        if (dfs_password_read(file, "token: ", false, line, &command->why) != DFS_OK)
            return file != NULL ? cli_bad_usage(command->cli, "--token-file: %s", command->why.text)
                                : cli_bad_usage(command->cli, "missing token; use --token or --token-file");
        /* A line from dfs control token begins with the host's name. */
        options.token = strrchr(line, ' ') != NULL ? strrchr(line, ' ') + 1 : line;
    }
    const enum dfs_status rc = control_join(command->cli, &options);

    dfs_wipe(line, sizeof line);
    return rc;
}

/* dfs control list ------------------------------------------------------------------------------------------------- */

/* The caller releases *ret_reply. */
static enum dfs_status list_from_agent(struct command *command, struct control_hosts *ret_hosts, json_t **ret_reply)
{
    const enum dfs_status status = ask_agent(command, json_pack("{s:s}", "verb", "list"), ret_reply);

    if (status == DFS_OK && !control_hosts_from_json(json_object_get(*ret_reply, "list"), ret_hosts))
        return refuse(command, DFS_BAD_REQUEST, "invalid response; restart dfs-control");
    return status;
}

static void take_hosts(void *ctx, const struct dfs_client_result *result)
{
    if (result->status == DFS_OK && result->number == DFS_MSG_HOSTS_DONE)
        control_hosts_from_wire(result->message, ctx);
}

static enum dfs_status list_as_client(const struct command *command, struct control_hosts *ret_hosts)
{
    static const struct dfs_m_hosts message;
    struct cli_session session;
    enum dfs_status rc = cli_session_open(&session, command->cli, true, "control list");

    if (rc != DFS_OK)
        return rc;
    rc = cli_session_do(&session, "control list", DFS_CLIENT_HOSTS, &message, take_hosts, ret_hosts);
    cli_session_close(&session);
    return rc;
}

/* `troubles`: NULL if the hosts were not probed. */
static const char *state_of(const struct control_hosts *hosts, const struct control_host *host, json_t *troubles)
{
    if (control_is(host, CONTROL_HOST_LEAVING))
        return "leaving";
    if (control_is(host, DFS_HOST_JOINING))
        return "not started";
    if (json_object_get(troubles, host->name) != NULL)
        return control_text(troubles, host->name);
    if (hosts->is_shared && !host->has_metadata && !control_is(host, DFS_HOST_WITNESS))
        return "not ready";
    return troubles == NULL || (control_is(host, DFS_HOST_WITNESS) && !control_is(host, CONTROL_HOST_VOTER)) ? "joined"
                                                                                                             : "up";
}

static bool is_streamed(const struct control_hosts *hosts)
{
    for (int i = 0; i < hosts->count; i++) {
        if (hosts->at[i].is_in_sync)
            return true;
    }
    return false;
}

static json_t *row_of(const struct control_hosts *hosts, const struct control_host *host, json_t *troubles)
{
    const bool is_witness = control_is(host, DFS_HOST_WITNESS);
    const char *metadata = dfs_id_equal(&host->meta_node, &hosts->leader) ? "leader"
                           : host->has_metadata                           ? "standby"
                                                                          : "waiting";
    const char *auth = control_is(host, DFS_HOST_PRIMARY) ? "primary" : "secondary";
    const char *etcd = control_is(host, CONTROL_HOST_VOTER) ? "voter" : host->member != 0 ? "learner" : "waiting";
    json_t *row = json_pack("{s:s, s:o, s:s, s:s, s:s, s:s}", "name", host->name, "address",
                            control_address_json("", is_witness ? host->etcd : host->auth), "metadata",
                            is_witness ? "none" : metadata, "auth", is_witness ? "none" : auth, "etcd", etcd, "state",
                            state_of(hosts, host, troubles));

    if (is_streamed(hosts) && !is_witness)
        (void)json_object_set_new(row, "in_sync", json_boolean(host->is_in_sync));
    return row;
}

static const char *metadata_column(json_t *row)
{
    json_t *in_sync = json_object_get(row, "in_sync");

    if (in_sync == NULL || strcmp(control_text(row, "metadata"), "standby") != 0)
        return control_text(row, "metadata");
    return json_is_true(in_sync) ? "in sync" : "spare";
}

static void print_shortfall(const struct control_hosts *hosts)
{
    const int missing = CONTROL_HOSTS_MIN - (hosts->count > 0 ? hosts->count : 1);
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

static void print_list(const struct command *command, const struct control_hosts *hosts, json_t *troubles)
{
    static const char format[] = "%-*s  %-21s  %-8s  %-9s  %-7s  %s\n";
    json_t *rows = json_array();
    size_t width = strlen("NAME");

    for (int i = 0; i < hosts->count; i++) {
        (void)json_array_append_new(rows, row_of(hosts, &hosts->at[i], troubles));
        if (strlen(hosts->at[i].name) > width)
            width = strlen(hosts->at[i].name);
    }
    if (command->cli->json) {
        cli_print_json(json_pack("{s:s, s:o}", "journal", hosts->is_shared ? "etcd" : "local", "hosts", rows));
        return;
    }
    if (hosts->count > 0)
        (void)printf(format, (int)width, "NAME", "ADDRESS", "METADATA", "AUTH", "ETCD", "STATE");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);

        (void)printf(format, (int)width, dfs_quote_text(control_text(row, "name")).text, control_text(row, "address"),
                     metadata_column(row), control_text(row, "auth"), control_text(row, "etcd"),
                     control_text(row, "state"));
    }
    print_shortfall(hosts);
    json_decref(rows);
}

static enum dfs_status run_list(struct cli *cli, struct command *command)
{
    begin(cli, command);
    struct control_hosts hosts = {0};
    json_t *reply = NULL;
    enum dfs_status rc = DFS_OK;

    if (command->cli->profile != NULL || !control_has(command->directory, "meta.json")) {
        rc = list_as_client(command, &hosts);
    } else if (control_has_external_etcd(command->directory)) {
        hosts.is_shared = true;
    } else if (control_has(command->directory, CONTROL_HOST_FILE)) {
        enum dfs_status status = open_local(command);

        if (status == DFS_OK)
            status = list_from_agent(command, &hosts, &reply);
        rc = status == DFS_OK ? DFS_OK : cli_fail("control list", status, command->why.text);
    }
    if (json_object_get(reply, "stale") != NULL)
        (void)fprintf(stderr, "dfs: warning: this list may be outdated: %s\n", control_text(reply, "stale"));
    if (rc == DFS_OK)
        print_list(command, &hosts, json_object_get(reply, "troubles"));
    json_decref(reply);
    return rc;
}

/* dfs control remove ----------------------------------------------------------------------------------------------- */

/* NULL: the removal is complete. */
static const char *removal_phase(const struct control_hosts *hosts, json_t *reply, const char *name)
{
    const int at = control_find_name(hosts, name);
    const int primary = control_find_flag(hosts, DFS_HOST_PRIMARY);

    if (json_object_get(reply, "stale") != NULL)
        return "waiting for a metadata leader";
    if (at >= 0)
        return at == control_find_node(hosts, &hosts->leader) ? "moving the metadata leadership" : "removing the host";
    if (primary >= 0 &&
        strcmp(control_text(json_object_get(reply, "troubles"), hosts->at[primary].name), "promoting") == 0)
        return "promoting another auth server, once the old primary has stopped";
    return NULL;
}

static enum dfs_status await_removal(struct command *command, struct control_hosts *ret_hosts)
{
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), REMOVAL_NS);
    const char *shown = "";

    while (dfs_real_mono() < until) {
        json_t *reply = NULL;
        const enum dfs_status status = list_from_agent(command, ret_hosts, &reply);
        const char *phase = status == DFS_OK ? removal_phase(ret_hosts, reply, command->cli->operands[0]) : NULL;

        json_decref(reply);
        if (phase == NULL)
            return status;
        if (strcmp(phase, shown) != 0 && !command->cli->json)
            (void)fprintf(stderr, "%s...\n", phase);
        shown = phase;
        (void)usleep(POLL_US);
    }
    dfs_why_set(&command->why, "still %s; the removal continues in the background. Check the logs of dfs-control",
                shown);
    return DFS_TIMEOUT;
}

static json_t *secrets_known(const struct command *command)
{
    json_t *known = json_pack("[s, s, s, s, s]", "the CA key", "etcd's CA key", "the root secret",
                              "the token signing keys", "the password hashes");
    struct dfs_data_secrets secrets;

    if (dfs_data_secrets_read(command->local.meta.data_secrets, &secrets, NULL) != DFS_OK)
        (void)json_array_append_new(known, json_string("the data secrets"));
    for (uint32_t i = 0; i < secrets.count; i++)
        (void)json_array_append_new(known, json_sprintf("data secret %u", secrets.list[i].number));
    dfs_wipe(&secrets, sizeof secrets);
    return known;
}

static void print_removal(const struct command *command, const struct control_hosts *hosts, bool was_witness)
{
    const int primary = control_find_flag(hosts, DFS_HOST_PRIMARY);
    json_t *known = was_witness ? json_pack("[s]", "its own key for etcd") : secrets_known(command);

    if (command->cli->json) {
        cli_print_json(json_pack("{s:s, s:o}", "removed", command->cli->operands[0], "secrets", known));
        return;
    }
    (void)printf("%s was removed, and its identity is revoked. It knew:\n", command->cli->operands[0]);
    for (size_t i = 0; i < json_array_size(known); i++)
        (void)printf("  %s\n", json_string_value(json_array_get(known, i)));
    (void)printf("Erase its disk. If someone else may have read it, see \"After a leak\" in SECURITY.md.\n");
    if (primary >= 0)
        (void)printf("The primary auth server is on %s.\n", hosts->at[primary].name);
    print_shortfall(hosts);
    json_decref(known);
}

static enum dfs_status run_remove(struct cli *cli, struct command *command)
{
    begin(cli, command);
    const char *name = command->cli->operands[0];
    struct control_hosts hosts = {0};
    json_t *reply = NULL;
    const enum dfs_status rc = check_names(command);

    if (rc != DFS_OK)
        return rc;
    enum dfs_status status = open_local(command);

    if (status == DFS_OK && !control_has(command->directory, CONTROL_HOST_FILE))
        status = refuse(command, DFS_NOT_FOUND, "no control host has joined this cluster");
    if (status == DFS_OK)
        status = ask_agent(command, json_pack("{s:s, s:s}", "verb", "remove", "name", name), &reply);
    const bool is_cancelled = json_is_true(json_object_get(reply, "cancelled"));

    if (status == DFS_OK && json_is_true(json_object_get(reply, "loses_accounts")))
        (void)fprintf(stderr, "dfs: warning: no running host has the latest account changes; repeat all recent "
                              "removals, logouts and password changes\n");
    if (is_cancelled && command->cli->json)
        cli_print_json(json_pack("{s:s}", "cancelled", name));
    else if (is_cancelled)
        (void)printf("%s had not joined yet. Its token is cancelled.\n", name);
    else if (status == DFS_OK && (status = await_removal(command, &hosts)) == DFS_OK)
        print_removal(command, &hosts, json_is_true(json_object_get(reply, "witness")));
    json_decref(reply);
    return status == DFS_OK ? DFS_OK : cli_fail("control remove", status, command->why.text);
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

    return status == DFS_OK ? control_recover(command->cli, &command->local, &options)
                            : cli_fail("control recover", status, command->why.text);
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

#define OPTION_WITNESS \
    CLI_FLAG(command, given.witness, "witness", 0, "the new host runs only etcd, and receives no secrets")
#define OPTION_CONFIG_DIR \
    CLI_TEXT(command, given.config_dir, "config-dir", 0, "DIR", \
             "this host's configuration directory; default: " SERVICE_CONFIG_DIR)

static const struct cli_option token_options[] = {
    CLI_TEXT(command, given.expires, "expires", 0, "TIME", "the token's lifetime, at most 24h; default: " TOKEN_LIFE),
    OPTION_WITNESS,
    OPTION_CONFIG_DIR,
};

static const struct cli_option join_options[] = {
    OPTION_WITNESS,
    CLI_TEXT(command, given.token, "token", 0, "TOKEN", "the token, which dfs control token created on HOST"),
    CLI_TEXT(command, given.token_file, "token-file", 0, "FILE", "read the token from FILE; default: standard input"),
    CLI_TEXT(command, given.address, "address", 0, "HOST[:PORT]",
             "where others reach this host; default: the address of its connection.\n"
             "It uses the ports from PORT-3 to PORT+1 (default PORT: " DFS_PORT_AUTH ")"),
    CLI_TEXT(command, given.data_dir, "data-dir", 0, "DIR",
             "directory for the servers' data; default: " SERVICE_DATA_DIR),
    OPTION_CONFIG_DIR,
};

static const struct cli_option list_options[] = {
    OPTION_CONFIG_DIR,
};

static const struct cli_option remove_options[] = {
    OPTION_CONFIG_DIR,
};

static const struct cli_option recover_options[] = {
    CLI_FLAG(command, given.yes, "yes", 0, "do not ask for confirmation"),
    CLI_FLAG(command, given.force, "force", 0,
             "continue even if this host's metadata or accounts are damaged or outdated"),
    CLI_READ(command, lost, json_t *, read_lost, "lost", 0, "NAME",
             "do not wait for this data server (name or ID); can be repeated"),
    OPTION_CONFIG_DIR,
};

CLI_COMMAND_WITH(control_token, run_token, command, token_options, .required = {"argument NAME (of the new host)"},
                 .optional = DFS_METADATA_MAX - 2);
CLI_COMMAND_WITH(control_join, run_join, command, join_options,
                 .required = {"argument HOST (on which the token was created)"});
CLI_COMMAND_WITH(control_list, run_list, command, list_options);
CLI_COMMAND_WITH(control_remove, run_remove, command, remove_options, .required = {"argument NAME"});
CLI_COMMAND_WITH(control_recover, run_recover, command, recover_options, .close = close_lost);
