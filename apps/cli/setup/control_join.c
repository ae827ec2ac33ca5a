#include "apps/cli/setup/control_join.h"

#include "apps/cli/setup/join_token.h"
#include "apps/cli/setup/neighbors.h"
#include "apps/common/control/host_token.h"
#include "apps/common/control/moves.h"
#include "apps/common/own_address.h"
#include "apps/common/setup/service.h"
#include "apps/common/auth/authority.h"
#include "apps/common/control/call.h"
#include "apps/common/control/etcd_program.h"
#include "apps/common/daemon/orders.h"
#include "apps/common/os/file.h"
#include "apps/common/os/waiting.h"
#include "core/base/mem.h"
#include "net_real/ca_fetch.h"

#include <dirent.h>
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
    json_t *reply;
    struct control_hosts hosts;
    int index;
    struct control_local local;
    bool is_former; /* it has a control host's files, but the cluster does not list it */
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

static bool has_files(const char *directory)
{
    DIR *open = opendir(directory);
    const struct dirent *entry;
    bool found = false;

    while (open != NULL && !found && (entry = readdir(open)) != NULL)
        found = entry->d_name[0] != '.' && strcmp(entry->d_name, "lost+found") != 0;
    if (open != NULL)
        (void)closedir(open);
    return found;
}

static enum dfs_status check_host(struct join *join)
{
    if (control_find_etcd(&join->program, &join->why) != DFS_OK)
        return DFS_BAD_CONFIG;
    if (control_has(join->directory, CONTROL_JOIN_FILE) || join->is_former)
        return DFS_OK;
    if (control_has(join->directory, "auth.json") || control_has(join->directory, "meta.json")) {
        dfs_why_set(&join->why, "%s already configures an auth or metadata server; run this command on a new host",
                    join->directory);
        return DFS_EXISTS;
    }
    for (size_t i = 0; i < STORES; i++) {
        if (has_files(control_path(join->data_dir, stores[i]).text)) {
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
    const int last = join->own.port + (join->options->is_witness ? -CONTROL_PORT_ETCD : 1);
    struct dfs_addr addr = join->own;

    for (int port = addr.port - CONTROL_PORT_PEER; port <= last; port++) {
        addr.port = (uint16_t)port;
        const int error = control_bind_error(&addr);
        char text[DFS_ADDRESS_TEXT_BYTES];

        if (error != 0) {
            dfs_address_print(&addr, text);
            dfs_why_set(&join->why, "this host cannot listen on %s: %s; %ssee --address", text, strerror(error),
                        error == EADDRINUSE ? "if its dfs servers are running, stop them; otherwise " : "");
            return DFS_BAD_CONFIG;
        }
    }
    return DFS_OK;
}

static enum dfs_status find_cluster(struct join *join)
{
    char words[DFS_WORDS_BYTES_MAX] = "";
    enum dfs_status status = resolve(join->options->host, &join->agent, &join->why);

    if (status != DFS_OK)
        return status;
    join->agent.port = (uint16_t)(join->agent.port - CONTROL_PORT_AGENT);
    dfs_free(join->ca.certificate);
    join->ca.certificate = NULL;
    status = dfs_ca_fetch(&join->agent, join->token.fingerprint, &join->ca, words);
    if (status == DFS_WRONG_CLUSTER)
        dfs_why_set(&join->why, "%s belongs to another cluster than the token", join->options->host);
    else if (status != DFS_OK)
        dfs_why_set(&join->why, "%s: %s; check that the token was created there, and that port %u is open",
                    join->options->host, words, join->agent.port);
    if (status != DFS_OK)
        return status;
    join->own = join->ca.self;
    join->own.port = (uint16_t)strtoul(DFS_PORT_AUTH, NULL, 10);
    return join->options->address != NULL ? resolve(join->options->address, &join->own, &join->why) : DFS_OK;
}

/* Redeeming the token ---------------------------------------------------------------------------------------------- */

static enum dfs_status write_both(struct join *join, const char *name, const char *first, const char *second)
{
    struct dfs_conf_text text = {0};

    dfs_conf_text_add(&text, "%s%s", first, second);
    const enum dfs_status status = control_write_text(join->directory, name, text.bytes, &join->why);

    dfs_wipe(text.bytes, text.count);
    dfs_conf_text_close(&text);
    return status;
}

static enum dfs_status create_identity(struct join *join)
{
    struct dfs_cert cert = {0};
    enum dfs_status status =
        dfs_directory_make(control_path(join->directory, CONTROL_DIRECTORY).text, 0700, &join->why);

    if (status == DFS_OK)
        status = dfs_cert_self_signed("dfs control host", &cert);
    if (status == DFS_OK)
        status = write_both(join, CONTROL_JOIN_FILE, cert.certificate, cert.key);
    dfs_cert_close(&cert);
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
                                        .secret = join->token.secret};
    char *public_key = dfs_cert_public_key(join->etcd.key);
    json_t *request =
        json_pack("{s:s, s:b, s:o, s:o, s:s, s:s}", "verb", "join", "witness", join->options->is_witness, "address",
                  control_address_json("", join->own), "reached", control_address_json("", join->agent), "public_key",
                  public_key, "etcd", join->program.release.text);
    struct dfs_waiting *waiting =
        dfs_waiting_start("dfs: control: waiting for dfs-control on the host that made the token");
    const dfs_time_ns began = dfs_real_mono();
    enum dfs_status status;

    do
        status = control_ask(&route, json_incref(request), &join->reply, &join->why);
    while (control_pause_for_retry(status, began));
    dfs_waiting_stop(waiting);
    json_decref(request);
    dfs_free(public_key);
    return status;
}

/* The identity is stored first: the token is bound to it, so a repeated join needs the same one. */
static enum dfs_status redeem(struct join *join)
{
    const bool is_first_try = !control_has(join->directory, CONTROL_JOIN_FILE);
    enum dfs_status status = is_first_try ? create_identity(join) : DFS_OK;

    if (status == DFS_OK)
        status = dfs_cert_self_signed("etcd", &join->etcd);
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
    if (control_hosts_from_json(json_object_get(join->reply, "list"), &join->hosts) &&
        (join->index = control_find_name(&join->hosts, control_text(join->reply, "name"))) >= 0 &&
        control_find_flag(&join->hosts, DFS_HOST_PRIMARY) >= 0 &&
        dfs_id_parse(control_text(join->reply, "cluster"), &join->local.auth.cluster))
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
        if (has_files(control_path(join->data_dir, stores[i]).text))
            status = control_set_aside(control_path(join->data_dir, stores[i]).text, &join->why);
    for (size_t i = 0; i < sizeof files / sizeof files[0] && status == DFS_OK; i++)
        control_remove(join->directory, files[i]);
    return status;
}

static enum dfs_status write_certificate(struct join *join, enum dfs_role role)
{
    const struct control_host *host = &join->hosts.at[join->index];
    const bool is_auth = role == DFS_ROLE_AUTH;
    struct dfs_daemon_config *auth = &join->local.auth;
    struct dfs_cert ca = {0};
    struct dfs_cert pair = {0};
    char *public_key = NULL;
    char *certificate = NULL;

    (void)snprintf(auth->ca, sizeof auth->ca, "%s/ca.pem", join->directory);
    (void)snprintf(auth->ca_key, sizeof auth->ca_key, "%s/ca.key", join->directory);
    enum dfs_status status = dfs_authority_read(auth, &ca, &join->why);

    if (status == DFS_OK && (status = dfs_cert_self_signed("dfs", &pair)) == DFS_OK) {
        public_key = dfs_cert_public_key(pair.key);
        status = dfs_ca_sign(&ca, public_key, role, &auth->cluster, is_auth ? &host->auth_node : &host->meta_node,
                             dfs_authority_lifetime_s(NULL), &certificate);
        if (status != DFS_OK)
            dfs_why_set(&join->why, "cannot sign with the cluster's CA: %s", dfs_ca_reason());
    }
    if (status == DFS_OK)
        status = control_write_text(join->directory, is_auth ? "auth.key" : "meta.key", pair.key, &join->why);
    /* Auth shows the CA to hosts that know only its fingerprint. */
    if (status == DFS_OK)
        status = write_both(join, is_auth ? "auth.pem" : "meta.pem", certificate,
                            is_auth ? control_text(join->reply, "ca.pem") : "");
    dfs_free(certificate);
    dfs_free(public_key);
    dfs_cert_close(&pair);
    dfs_cert_close(&ca);
    return status;
}

/* The other host's settings, with this host's addresses and files. */
static enum dfs_status write_server(struct join *join, enum dfs_role role)
{
    const struct control_hosts *hosts = &join->hosts;
    const char *name = dfs_role_name(role);
    const char *file = role == DFS_ROLE_AUTH ? "auth.json" : "meta.json";
    const int port = join->own.port + (role == DFS_ROLE_META);
    const enum dfs_status status = write_certificate(join, role);

    if (status != DFS_OK)
        return status;
    json_t *config = json_loads(control_text(join->reply, file), 0, NULL);

    if (config == NULL) {
        dfs_why_set(&join->why, "%s on %s is not valid JSON; correct it, and run this command again", file,
                    join->options->host);
        return DFS_BAD_CONFIG;
    }
    const bool is_http_open = strncmp(control_text(config, "http"), "0.0.0.0:", 8) == 0;

    (void)json_object_del(config, "node");
    (void)json_object_del(config, "name");
    (void)json_object_del(config, "data_secrets");
    (void)json_object_update_new(
        config, json_pack("{s:o, s:o, s:s, s:s+, s:s+, s:s}", "listen",
                          json_sprintf("%s:%d", dfs_address_is_ipv4(&join->own) ? "0.0.0.0" : "[::]", port), "http",
                          json_sprintf("%s:%u", is_http_open ? "0.0.0.0" : "127.0.0.1",
                                       neighbors_http_port(join->directory, (unsigned)port + NEIGHBORS_HTTP_STEP)),
                          "ca", "ca.pem", "certificate", name, ".pem", "key", name, ".key", "data_dir",
                          control_path(join->data_dir, name).text));
    if (role == DFS_ROLE_AUTH) {
        (void)json_object_update_new(
            config, json_pack("{s:s, s:s, s:o}", "ca_key", "ca.key", "control",
                              control_path(join->data_dir, "auth.control").text, "follow",
                              control_address_json("", hosts->at[control_find_flag(hosts, DFS_HOST_PRIMARY)].auth)));
    } else {
        (void)json_object_update_new(
            config, json_pack("{s:s, s:o}", "root_secret", "root.secret", "auth", control_auth_servers(hosts)));
        control_use_etcd(config, hosts, join->index);
    }
    return control_write_json(join->directory, file, config, &join->why);
}

/* CONTROL_HOST_FILE comes last, and marks the join as complete. */
static enum dfs_status write_files(struct join *join)
{
    static const char *const copies[] = {"ca.pem", CONTROL_ETCD_CA, CONTROL_ETCD_CA_KEY,
                                         "ca.key", "root.secret",   "data.secrets"};
    struct control_local *local = &join->local;
    enum dfs_status status = join->is_former ? clear_removed_host(join) : DFS_OK;

    local->directory = join->directory;
    local->etcd_dir = control_path(join->data_dir, "etcd");
    local->is_witness = join->options->is_witness;
    memcpy(local->name, join->hosts.at[join->index].name, sizeof local->name);
    for (size_t i = 0; i < sizeof copies / sizeof copies[0] && status == DFS_OK; i++)
        if (json_object_get(join->reply, copies[i]) != NULL)
            status = control_write_text(join->directory, copies[i], control_text(join->reply, copies[i]), &join->why);
    if (status == DFS_OK)
        status = control_write_text(join->directory, CONTROL_ETCD_KEY, join->etcd.key, &join->why);
    if (status == DFS_OK)
        status = control_write_text(join->directory, CONTROL_ETCD_CERTIFICATE, control_text(join->reply, "certificate"),
                                    &join->why);
    if (status == DFS_OK && !local->is_witness)
        status = write_server(join, DFS_ROLE_AUTH);
    if (status == DFS_OK && !local->is_witness)
        status = write_server(join, DFS_ROLE_META);
    if (status == DFS_OK)
        status =
            control_write_json(join->directory, CONTROL_HOSTS_FILE, control_hosts_to_json(&join->hosts), &join->why);
    return status == DFS_OK ? control_local_write(local, &join->why) : status;
}

static enum dfs_status check(struct join *join)
{
    enum dfs_status status = check_host(join);

    if (status == DFS_OK)
        status = find_cluster(join);
    return status == DFS_OK ? check_ports(join) : status;
}

static enum dfs_status run(struct join *join)
{
    const char *const directories[] = {join->directory, join->data_dir, NULL};
    enum dfs_status status = check(join);

    if (status == DFS_OK)
        status = service_become(directories, &join->why);
    if (status == DFS_OK)
        status = redeem(join);
    return status == DFS_OK ? write_files(join) : status;
}

static void print_result(const struct cli *cli, const struct control_local *local, bool was_joined)
{
    if (cli->json) {
        cli_print_json(json_pack("{s:s, s:b}", "name", local->name, "witness", local->is_witness));
        return;
    }
    (void)printf("This host is %s the %s %s.\n"
                 "Start it:         systemctl enable --now %s\n"
                 "Without systemd:  dfs-control --config-dir %s\n",
                 was_joined ? "already" : "now", local->is_witness ? "witness" : "control host", local->name,
                 local->is_witness ? "dfs-control" : "dfs-auth dfs-meta", local->directory);
    if (!local->is_witness)
        (void)printf("                  dfs-auth --config %s/auth.json\n"
                     "                  dfs-meta --config %s/meta.json\n",
                     local->directory, local->directory);
}

/* A host may have been removed while it was down, or be unknown to a cluster that was restored. */
static enum dfs_status ask_standing(struct join *join, enum control_standing *ret_standing)
{
    const dfs_time_ns began = dfs_real_mono();
    enum dfs_status status = control_local_read(join->directory, &join->local, &join->why);
    json_t *reply = NULL;

    if (status == DFS_OK)
        status = find_cluster(join);
    if (status != DFS_OK)
        return status;
    struct control_route route = control_route_to(&join->local, NULL);

    /* A cluster's only control host is in no list, and this request succeeds only if it has called itself. */
    route.to = join->agent;
    status = join->local.is_witness ? DFS_UNREACHABLE
                                    : control_ask(&route, json_pack("{s:s}", "verb", "list"), &reply, &join->why);
    route.node = NULL;
    while (status != DFS_OK) {
        status = control_ask(&route, json_pack("{s:s}", "verb", "member"), &reply, &join->why);
        if (!control_pause_for_retry(status, began))
            break;
    }
    json_decref(reply);
    *ret_standing = status == DFS_OK ? CONTROL_MEMBER : CONTROL_FORMER;
    return status == DFS_FENCED || status == DFS_DENIED ? DFS_OK : status;
}

static enum dfs_status find_standing(struct join *join, enum control_standing *ret_standing)
{
    enum dfs_status status = DFS_OK;

    *ret_standing = CONTROL_STRANGER;
    if (control_has(join->directory, CONTROL_REMOVED_FILE))
        *ret_standing = CONTROL_FORMER;
    else if (control_has(join->directory, CONTROL_HOST_FILE))
        status = ask_standing(join, ret_standing);
    join->is_former = *ret_standing == CONTROL_FORMER;
    return status;
}

static struct join *join_new(const struct control_join_options *options)
{
    struct join *join = dfs_alloc_zero(sizeof *join);

    join->options = options;
    join->directory = options->config_dir;
    join->data_dir = dfs_path_absolute(options->data_dir);
    return join;
}

/* Returns `status`. */
static enum dfs_status join_free(struct join *join, enum dfs_status status, struct dfs_why *ret_why)
{
    *ret_why = join->why;
    json_decref(join->reply);
    dfs_cert_close(&join->etcd);
    dfs_free(join->ca.certificate);
    dfs_free(join->data_dir);
    dfs_wipe(&join->token, sizeof join->token);
    dfs_free(join);
    return status;
}

enum dfs_status control_join_standing(const struct control_join_options *options, enum control_standing *ret_standing,
                                      struct dfs_why *ret_why)
{
    struct join *join = join_new(options);
    const enum dfs_status status = join_token_parse(options->token, &join->token, &join->why);

    return join_free(join, status == DFS_OK ? find_standing(join, ret_standing) : status, ret_why);
}

enum dfs_status control_join_check(const struct control_join_options *options, enum control_standing standing,
                                   struct dfs_why *ret_why)
{
    struct join *join = join_new(options);
    const enum dfs_status status = join_token_parse(options->token, &join->token, &join->why);

    join->is_former = standing == CONTROL_FORMER;
    return join_free(join, status == DFS_OK ? check(join) : status, ret_why);
}

enum dfs_status control_join(const struct cli *cli, const struct control_join_options *options)
{
    struct join *join = join_new(options);
    enum control_standing standing = CONTROL_STRANGER;
    struct dfs_why why;
    enum dfs_status status = check_token(join);

    if (status == DFS_OK)
        status = find_standing(join, &standing);
    if (status == DFS_OK && standing != CONTROL_MEMBER)
        status = run(join);
    if (status == DFS_OK)
        print_result(cli, &join->local, standing == CONTROL_MEMBER);
    return join_free(join, status, &why) == DFS_OK ? DFS_OK : cli_fail("JOIN", status, why.text);
}
