#include "apps/cli/setup/control_join.h"

#include "apps/cli/host/options.h"
#include "apps/cli/setup/join_token.h"
#include "apps/cli/setup/neighbors.h"
#include "apps/cli/setup/server_files.h"
#include "apps/common/control/host_token.h"
#include "apps/common/control/moves.h"
#include "apps/common/own_address.h"
#include "apps/common/auth/authority.h"
#include "apps/common/control/call.h"
#include "apps/common/control/etcd_program.h"
#include "apps/common/daemon/orders.h"
#include "apps/common/os/file.h"
#include "apps/common/os/password.h"
#include "net_real/ca_fetch.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct join {
    const struct control_join_options *options;
    const char *directory;
    char *data_dir;
    struct join_token token;
    struct dfs_addr agent;
    struct dfs_addr own; /* with the auth server's port */
    struct dfs_ca_fetched ca;
    struct control_etcd program;
    struct dfs_cert etcd;
    struct control_join_reply reply;
    int index;
    struct control_local local;
    enum control_standing standing;
    struct dfs_why why;
};

static const char *const stores[] = {"auth", "meta", "etcd"};
#define STORES (sizeof stores / sizeof stores[0])

/* Checks, which change nothing ------------------------------------------------------------------------------------- */

static enum dfs_status check_token(struct join *join)
{
    const bool is_token = join_token_parse(join->options->token, &join->token, NULL) == DFS_OK;
    const bool is_for_host = strncmp(join->token.name, HOST_TOKEN_PREFIX, strlen(HOST_TOKEN_PREFIX)) == 0;

    if (is_for_host) {
        dfs_why_set(&join->why, "this token is for a whole host; use it with dfs join");
        return DFS_BAD_USAGE;
    }
    if (!is_token || strncmp(join->token.name, CONTROL_TOKEN_PREFIX, strlen(CONTROL_TOKEN_PREFIX)) != 0) {
        dfs_why_set(&join->why, "%s; create a control token with: dfs control token NAME",
                    is_token ? "this token is for data servers" : "the token is incomplete or malformed");
        return DFS_BAD_USAGE;
    }
    return join_token_check_cluster(&join->token, join->directory, &join->why);
}

static bool has_store(const struct join *join, const char *name)
{
    bool has_files;

    return server_store_examine(control_path(join->data_dir, name).text, &has_files, nullptr) == DFS_OK && has_files;
}

static enum dfs_status check_host(struct join *join)
{
    if (control_find_etcd(&join->program, &join->why) != DFS_OK)
        return DFS_BAD_CONFIG;
    if (control_has(join->directory, CONTROL_JOIN_FILE) || join->standing == CONTROL_FORMER)
        return DFS_OK;
    if (control_has(join->directory, "auth.json") || control_has(join->directory, "meta.json")) {
        dfs_why_set(&join->why, "%s already configures an auth or metadata server; run this command on a new host",
                    join->directory);
        return DFS_EXISTS;
    }
    for (size_t i = 0; i < STORES; i++) {
        if (has_store(join, stores[i])) {
            dfs_why_set(&join->why, "%s/%s is not empty; move its files elsewhere, or use another --data-dir",
                        join->data_dir, stores[i]);
            return DFS_EXISTS;
        }
    }
    return DFS_OK;
}

static enum dfs_status resolve(const char *typed, struct dfs_addr *ret_addr, struct dfs_why *ret_why)
{
    char text[DFS_ADDRESS_TEXT_BYTES];
    enum dfs_status status = cluster_address(typed, 0, text, ret_why);

    if (status == DFS_OK)
        status = dfs_address_resolve(text, ret_addr, ret_why);
    if (status == DFS_OK &&
        (ret_addr->port <= CONTROL_PORT_PEER || ret_addr->port >= UINT16_MAX - NEIGHBORS_HTTP_STEP)) {
        dfs_why_set(ret_why, "%s: the port must be from %d to %d", text, CONTROL_PORT_PEER + 1,
                    UINT16_MAX - NEIGHBORS_HTTP_STEP - 1);
        status = DFS_BAD_USAGE;
    }
    return status;
}

int control_bind_error(const struct dfs_addr *addr)
{
    return dfs_address_is_wildcard(addr) ? EADDRNOTAVAIL : dfs_address_bind_error(addr);
}

static enum dfs_status check_ports(struct join *join)
{
    struct dfs_addr addr = join->own;
    int last = addr.port + 1;

    if (join->options->is_witness)
        last = addr.port - CONTROL_PORT_ETCD;
    for (int port = addr.port - CONTROL_PORT_PEER; port <= last; port++) {
        addr.port = (uint16_t)port;
        const int error = control_bind_error(&addr);

        if (error != 0) {
            dfs_why_set(&join->why, "this host cannot listen on %s: %s; %ssee --address",
                        control_address_text(addr).text, strerror(error),
                        error == EADDRINUSE ? "if its dfs servers are running, stop them; otherwise " : "");
            return DFS_BAD_CONFIG;
        }
    }
    return DFS_OK;
}

static enum dfs_status find_cluster(struct join *join)
{
    enum dfs_status status = resolve(join->options->host, &join->agent, &join->why);

    if (status == DFS_OK)
        status = join_token_find_agent(&join->token, join->options->host, "the token was created there", &join->agent,
                                       &join->ca, &join->why);
    if (status != DFS_OK)
        return status;
    if (join->options->address != nullptr)
        return resolve(join->options->address, &join->own, &join->why);
    join->own = join->ca.self;
    join->own.port = (uint16_t)strtoul(DFS_PORT_AUTH, NULL, 10);
    return DFS_OK;
}

/* Redeeming the token ---------------------------------------------------------------------------------------------- */

static enum dfs_status create_identity(struct join *join)
{
    [[gnu::cleanup(dfs_cert_close)]] struct dfs_cert cert = {};
    struct dfs_conf_text both = {};
    enum dfs_status status =
        dfs_directory_make(control_path(join->directory, CONTROL_DIRECTORY).text, 0700, &join->why);

    if (status != DFS_OK || (status = dfs_cert_self_signed("dfs control host", &cert)) != DFS_OK)
        return status;
    dfs_conf_text_add(&both, "%s%s", cert.certificate, cert.key);
    status = control_write_text(join->directory, CONTROL_JOIN_FILE, both.bytes, &join->why);
    dfs_wipe(both.bytes, both.count);
    dfs_conf_text_close(&both);
    return status;
}

static enum dfs_status ask(struct join *join)
{
    const struct control_path identity = control_path(join->directory, CONTROL_JOIN_FILE);
    const struct control_route route = {.ca.text = join->ca.certificate,
                                        .certificate.path = identity.text,
                                        .key.path = identity.text,
                                        .to = join->agent,
                                        .timeout_ns = CONTROL_COMMAND_NS,
                                        .token = join->token.name,
                                        .secret = join->token.secret,
                                        .patience = CONTROL_THROUGH_FAILOVER,
                                        .waiting =
                                            "dfs: control: waiting for dfs-control on the host that made the token"};
    const struct control_address_text own = control_address_text(join->own);
    const struct control_address_text reached = control_address_text(join->agent);
    DFS_OWNED char *public_key = dfs_cert_public_key(join->etcd.key);
    const struct control_join_request request = {.witness = join->options->is_witness,
                                                 .address = own.text,
                                                 .reached = reached.text,
                                                 .public_key = public_key,
                                                 .etcd = join->program.release.text};

    return control_ask_join(&route, &request, &join->reply, &join->why);
}

/* The identity is stored first: the token is bound to it, so a repeated join needs the same one. */
static enum dfs_status redeem(struct join *join)
{
    const bool is_first_try = !control_has(join->directory, CONTROL_JOIN_FILE);
    enum dfs_status status = dfs_cert_self_signed("etcd", &join->etcd);

    if (status == DFS_OK && is_first_try)
        status = create_identity(join);
    if (status == DFS_OK)
        status = ask(join);
    /* The identity belongs to a removed host. */
    if (status == DFS_FENCED && (status = create_identity(join)) == DFS_OK)
        status = ask(join);
    if (is_first_try && (status == DFS_DENIED || status == DFS_EXISTS || status == DFS_REFUSED)) {
        control_remove(join->directory, CONTROL_JOIN_FILE);
        control_remove(join->directory, CONTROL_DIRECTORY);
    }
    if (status != DFS_OK)
        return status;
    join->index = control_find_name(&join->reply.list, join->reply.name);
    if (join->index >= 0 && control_find_flag(&join->reply.list, DFS_HOST_PRIMARY) >= 0)
        return DFS_OK;
    dfs_why_set(&join->why, "invalid response from %s; install the same version of dfs on both hosts",
                join->options->host);
    return DFS_BAD_REQUEST;
}

/* Writing the files ------------------------------------------------------------------------------------------------ */

static enum dfs_status clear_removed_host(struct join *join)
{
    static const char *const files[] = {CONTROL_HOST_FILE,
                                        CONTROL_TOKENS_FILE,
                                        CONTROL_MOVES_FILE,
                                        CONTROL_RESTORED_FILE,
                                        "auth.json",
                                        "meta.json",
                                        "auth.json" DFS_ORDER_NEXT,
                                        "meta.json" DFS_ORDER_NEXT,
                                        "meta.json" DFS_ORDER_MOVE,
                                        "auth.json" DFS_ORDER_REMOVED,
                                        "meta.json" DFS_ORDER_REMOVED,
                                        CONTROL_REMOVED_FILE};
    /* An interrupted join must not leave a control host without its stores. */
    enum dfs_status status = control_write_text(join->directory, CONTROL_REMOVED_FILE, "", &join->why);

    (void)host_token_revoke_all(join->directory);
    for (size_t i = 0; i < STORES && status == DFS_OK; i++)
        if (has_store(join, stores[i]))
            status = control_set_aside(control_path(join->data_dir, stores[i]).text, &join->why);
    for (size_t i = 0; i < sizeof files / sizeof files[0] && status == DFS_OK; i++)
        control_remove(join->directory, files[i]);
    return status;
}

/* The other host's settings, with this host's addresses and files. */
static enum dfs_status write_server(struct join *join, const struct server_issuer *issuer, enum dfs_role role,
                                    struct dfs_id node, const char *model_text)
{
    const struct control_hosts *hosts = &join->reply.list;
    const struct server_place place = {.is_ipv6 = !dfs_address_is_ipv4(&join->own),
                                       .auth_port = join->own.port,
                                       .data_dir = join->data_dir,
                                       .neighbors = join->directory};
    CONTROL_SCOPED(config) model = control_read_config(json_loads(model_text, 0, nullptr));
    const enum dfs_status status = server_certify(issuer, role, node, join->directory, &join->why);

    if (status != DFS_OK)
        return status;
    if (model.source == nullptr) {
        dfs_why_set(&join->why, "%s.json on %s is not valid JSON; correct it, and run this command again",
                    dfs_role_name(role), join->options->host);
        return DFS_BAD_CONFIG;
    }
    json_t *config = server_config(&model, role, &place);

    if (role == DFS_ROLE_AUTH) {
        (void)json_object_set_new(config, "follow",
                                  control_address_json("", hosts->at[control_find_flag(hosts, DFS_HOST_PRIMARY)].auth));
        return control_write_json(join->directory, "auth.json", config, &join->why);
    }
    (void)json_object_set_new(config, "auth", control_auth_servers(hosts));
    control_use_etcd(config, hosts, join->index);
    return control_write_json(join->directory, "meta.json", config, &join->why);
}

static enum dfs_status write_servers(struct join *join)
{
    const struct control_host *host = &join->reply.list.at[join->index];
    struct dfs_daemon_config *auth = &join->local.auth;
    [[gnu::cleanup(dfs_cert_close)]] struct dfs_cert ca = {};
    const struct server_issuer issuer = {.ca = &ca, .chain = join->reply.ca, .cluster = join->reply.cluster};

    (void)snprintf(auth->ca, sizeof auth->ca, "%s/ca.pem", join->directory);
    (void)snprintf(auth->ca_key, sizeof auth->ca_key, "%s/ca.key", join->directory);
    enum dfs_status status = dfs_authority_read(auth, &ca, &join->why);

    if (status == DFS_OK)
        status = write_server(join, &issuer, DFS_ROLE_AUTH, host->auth_node, join->reply.auth_config);
    if (status == DFS_OK)
        status = write_server(join, &issuer, DFS_ROLE_META, host->meta_node, join->reply.meta_config);
    return status;
}

/* CONTROL_HOST_FILE comes last, and marks the join as complete. */
static enum dfs_status write_files(struct join *join)
{
    const struct control_join_reply *reply = &join->reply;
    const struct control_text_entry files[] = {
        {"ca.pem", reply->ca},
        {CONTROL_ETCD_CA, reply->etcd_ca},
        {CONTROL_ETCD_CA_KEY, reply->etcd_ca_key},
        {"ca.key", reply->ca_key},
        {"root.secret", reply->root_secret},
        {"data.secrets", reply->data_secrets},
        {CONTROL_ETCD_KEY, join->etcd.key},
        {CONTROL_ETCD_CERTIFICATE, reply->certificate},
    };
    struct control_local *local = &join->local;
    enum dfs_status status = DFS_OK;

    if (join->standing == CONTROL_FORMER)
        status = clear_removed_host(join);
    local->directory = join->directory;
    local->etcd_dir = control_path(join->data_dir, "etcd");
    local->is_witness = join->options->is_witness;
    memcpy(local->name, reply->list.at[join->index].name, sizeof local->name);
    for (size_t i = 0; i < sizeof files / sizeof files[0] && status == DFS_OK; i++)
        if (files[i].value[0] != '\0')
            status = control_write_text(join->directory, files[i].key, files[i].value, &join->why);
    if (status == DFS_OK && !local->is_witness)
        status = write_servers(join);
    if (status == DFS_OK)
        status =
            control_write_json(join->directory, CONTROL_HOSTS_FILE, control_hosts_to_json(&reply->list), &join->why);
    if (status == DFS_OK)
        status = control_local_write(local, &join->why);
    return status;
}

/* The whole join --------------------------------------------------------------------------------------------------- */

static enum dfs_status check(struct join *join)
{
    enum dfs_status status = check_host(join);

    if (status == DFS_OK)
        status = find_cluster(join);
    if (status == DFS_OK)
        status = check_ports(join);
    return status;
}

/* A host may have been removed while it was down, or be unknown to a cluster that was restored. */
static enum dfs_status find_standing(struct join *join)
{
    if (control_has(join->directory, CONTROL_REMOVED_FILE))
        join->standing = CONTROL_FORMER;
    if (join->standing == CONTROL_FORMER || !control_has(join->directory, CONTROL_HOST_FILE))
        return DFS_OK;
    enum dfs_status status = control_local_read(join->directory, &join->local, &join->why);

    if (status != DFS_OK || (status = find_cluster(join)) != DFS_OK)
        return status;
    struct control_route route = control_route_to(&join->local, NULL);

    route.to = join->agent;
    join->standing = CONTROL_MEMBER;
    /* A cluster's only control host is in no list, and this request succeeds only if it has called itself. */
    if (!join->local.is_witness && control_ask_list(&route, nullptr, nullptr, &join->why) == DFS_OK)
        return DFS_OK;
    route.node = nullptr;
    route.patience = CONTROL_THROUGH_FAILOVER;
    status = control_ask_member(&route, nullptr, nullptr, &join->why);
    if (status != DFS_FENCED && status != DFS_DENIED)
        return status;
    join->standing = CONTROL_FORMER;
    return DFS_OK;
}

static enum dfs_status run(struct join *join)
{
    const char *const directories[] = {join->directory, join->data_dir, NULL};
    enum dfs_status status = check_token(join);

    if (status == DFS_OK)
        status = find_standing(join);
    if (status != DFS_OK || join->standing == CONTROL_MEMBER)
        return cli_report("JOIN", status, &join->why);
    status = check(join);
    if (status == DFS_OK)
        status = service_become(directories, &join->why);
    if (status == DFS_OK)
        status = redeem(join);
    if (status == DFS_OK)
        status = write_files(join);
    return cli_report("JOIN", status, &join->why);
}

static struct join join_of(const struct control_join_options *options)
{
    return (struct join){.options = options,
                         .directory = options->config_dir,
                         .data_dir = dfs_path_absolute(cli_given_or(options->data_dir, SERVICE_DATA_DIR))};
}

static void join_close(struct join *join)
{
    control_close_join_reply(&join->reply);
    dfs_cert_close(&join->etcd);
    dfs_free(join->ca.certificate);
    dfs_free(join->data_dir);
    dfs_wipe(&join->token, sizeof join->token);
}

enum dfs_status control_join_standing(const struct control_join_options *options, enum control_standing *ret_standing,
                                      struct dfs_why *ret_why)
{
    [[gnu::cleanup(join_close)]] struct join join = join_of(options);
    enum dfs_status status = join_token_parse(options->token, &join.token, &join.why);

    if (status == DFS_OK)
        status = find_standing(&join);
    *ret_standing = join.standing;
    *ret_why = join.why;
    return status;
}

enum dfs_status control_join_check(const struct control_join_options *options, enum control_standing standing,
                                   struct dfs_why *ret_why)
{
    [[gnu::cleanup(join_close)]] struct join join = join_of(options);
    enum dfs_status status = join_token_parse(options->token, &join.token, &join.why);

    join.standing = standing;
    if (status == DFS_OK)
        status = check(&join);
    *ret_why = join.why;
    return status;
}

enum dfs_status control_join(const struct control_join_options *options)
{
    [[gnu::cleanup(join_close)]] struct join join = join_of(options);

    return run(&join);
}

/* dfs control join ------------------------------------------------------------------------------------------------- */

struct given {
    struct control_join_options options;
    const char *token_file;
};

static const struct cli_option option_list[] = {
    CONTROL_WITNESS(given, options.is_witness),
    CLI_TEXT(given, options.token, "token", 0, "TOKEN", "the token, which dfs control token created on HOST"),
    CLI_TEXT(given, token_file, "token-file", 0, "FILE", "read the token from FILE; default: standard input"),
    CLI_TEXT(given, options.address, "address", 0, "HOST[:PORT]",
             "where others reach this host; default: the address of its connection.\n"
             "It uses the ports from PORT-3 to PORT+1 (default PORT: " DFS_PORT_AUTH ")"),
    CLI_TEXT(given, options.data_dir, "data-dir", 0, "DIR",
             "directory for the servers' data; default: " SERVICE_DATA_DIR),
    HOST_CONFIG_DIR(given, options.config_dir),
};

static void print_result(const struct cli *cli, const struct join *join)
{
    const struct control_local *local = &join->local;
    const char *since = join->standing == CONTROL_MEMBER ? "already" : "now";

    if (cli->json)
        cli_print_json(json_pack("{s:s, s:b}", "name", local->name, "witness", local->is_witness));
    else if (local->is_witness)
        (void)printf("This host is %s the witness %s.\n"
                     "Start it:         systemctl enable --now dfs-control\n"
                     "Without systemd:  dfs-control --config-dir %s\n",
                     since, local->name, local->directory);
    else
        (void)printf("This host is %s the control host %s.\n"
                     "Start it:         systemctl enable --now dfs-auth dfs-meta\n"
                     "Without systemd:  dfs-control --config-dir %s\n"
                     "                  dfs-auth --config %s/auth.json\n"
                     "                  dfs-meta --config %s/meta.json\n",
                     since, local->name, local->directory, local->directory, local->directory);
}

static enum dfs_status run_join(struct cli *cli, struct given *given)
{
    struct control_join_options *options = &given->options;
    char line[DFS_PASSWORD_BYTES_MAX + 1] = "";
    struct dfs_why why;

    (void)signal(SIGPIPE, SIG_IGN);
    if (options->token != nullptr && given->token_file != nullptr)
        return cli_bad_usage(cli, "--token and --token-file cannot be combined");
    if (options->token == nullptr && dfs_password_read(given->token_file, "token: ", false, line, &why) != DFS_OK) {
        if (given->token_file != nullptr)
            return cli_bad_usage(cli, "--token-file: %s", why.text);
        return cli_bad_usage(cli, "missing token; use --token or --token-file");
    }
    /* A line from dfs control token begins with the host's name. */
    options->token = cli_given_or(options->token, strrchr(line, ' ') != nullptr ? strrchr(line, ' ') + 1 : line);
    options->host = cli->operands[0];
    options->config_dir = cli_given_or(options->config_dir, SERVICE_CONFIG_DIR);
    [[gnu::cleanup(join_close)]] struct join join = join_of(options);
    const enum dfs_status status = run(&join);

    dfs_wipe(line, sizeof line);
    if (status == DFS_OK)
        print_result(cli, &join);
    return status;
}

CLI_COMMAND_WITH(control_join, run_join, given, option_list,
                 .required = {"argument HOST (on which the token was created)"});
