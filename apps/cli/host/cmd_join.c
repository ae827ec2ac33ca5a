/* dfs join: adds this host to a cluster, with its disks and all roles that its token admits. */
#include "apps/cli/host/gateway.h"
#include "apps/cli/host/options.h"
#include "apps/cli/host/progress.h"
#include "apps/cli/host/step.h"
#include "apps/cli/setup/control_join.h"
#include "apps/cli/setup/join_token.h"
#include "apps/cli/setup/neighbors.h"
#include "apps/common/control/call.h"
#include "apps/common/control/etcd_program.h"
#include "apps/common/control/host_token.h"
#include "apps/common/os/file.h"
#include "apps/common/os/password.h"
#include "apps/common/os/waiting.h"
#include "apps/common/setup/service.h"
#include "core/base/mem.h"
#include "net_real/ca_fetch.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define RETRY_US 500000

/* The options; nullptr: not given. */
struct given {
    const char *token;
    const char *token_file;
    bool start;
    bool no_control;
    const char *name;
    const char *zone;
    const char *host;
    const char *address;
    const char *tls_certificate;
    const char *tls_key;
    bool allow_http;
    const char *domain;
    const char *s3_listen;
    const char *config_dir;
    const char *data_dir;
};

struct join {
    struct cli *cli;
    struct given given;
    const char *config_dir;
    const char *cluster; /* HOST[:PORT], as typed */
    char name[DFS_SERVER_NAME_BYTES_MAX + 1];
    char address[DFS_ADDRESS_TEXT_BYTES]; /* --address without its port */
    char typed_token[DFS_PASSWORD_BYTES_MAX + 1];
    struct join_token token;
    struct host_disks disks;
    const struct host_disk *disk; /* that is being configured */
    struct host_gateway gateway;
    struct control_join_options control;
    enum control_standing standing;
    bool is_witness;
    struct dfs_addr agent;
    struct dfs_ca_fetched ca;
    struct dfs_cert identity; /* for the connections; the token authorizes them */
    bool adds_control;
    bool adds_gateway;
    struct dfs_why why;
};

static const char *fingerprint_of(const struct join *join)
{
    return strrchr(join->typed_token, '.') + 1;
}

/* The command line ------------------------------------------------------------------------------------------------- */

static enum dfs_status take_token(struct join *join)
{
    const char *file = join->given.token_file;

    if (join->given.token != NULL && file != NULL)
        return cli_bad_usage(join->cli, "--token and --token-file cannot be combined");
    if (join->given.token != NULL)
        (void)snprintf(join->typed_token, sizeof join->typed_token, "%s", join->given.token);
    else if (dfs_password_read(file, "token: ", false, join->typed_token, &join->why) != DFS_OK)
        return file != NULL
                   ? cli_bad_usage(join->cli, "--token-file: %s", join->why.text)
                   : cli_bad_usage(join->cli, "missing option --token; on a control host, run: dfs host token");
    if (join_token_parse(join->typed_token, &join->token, NULL) != DFS_OK)
        return cli_bad_usage(join->cli,
                             "the token is incomplete or malformed; copy the whole line from dfs host token");
    if (strncmp(join->token.name, HOST_TOKEN_PREFIX, strlen(HOST_TOKEN_PREFIX)) == 0)
        return DFS_OK;
    const bool is_control = strncmp(join->token.name, CONTROL_TOKEN_PREFIX, strlen(CONTROL_TOKEN_PREFIX)) == 0;

    return cli_bad_usage(join->cli, "this token is for dfs %s join; get one for a whole host with: dfs host token",
                         is_control ? "control" : "node");
}

/* A host that has joined keeps its name. */
static enum dfs_status take_name(struct join *join)
{
    json_t *own = control_read_json(join->config_dir, CONTROL_HOST_FILE);
    const bool keeps_name = own != NULL && !control_has(join->config_dir, CONTROL_REMOVED_FILE);
    char host_name[2 * sizeof join->name] = "";

    (void)gethostname(host_name, sizeof host_name - 1);
    const char *name = cli_given_or(join->given.name, keeps_name ? control_text(own, "name") : host_name);
    const enum dfs_status rc =
        control_name_is_valid(name)
            ? DFS_OK
            : cli_bad_usage(join->cli,
                            "invalid host name \"%s\"; use --name, with up to %d letters, digits, dots, "
                            "hyphens and underscores",
                            dfs_quote_text(name).text, DFS_SERVER_NAME_BYTES_MAX);

    (void)snprintf(join->name, sizeof join->name, "%.*s", DFS_SERVER_NAME_BYTES_MAX, name);
    join->is_witness = keeps_name && json_is_true(json_object_get(own, "witness"));
    json_decref(own);
    return rc;
}

static enum dfs_status take_options(struct join *join)
{
    const struct cli *cli = join->cli;
    enum dfs_status rc;

    join->cluster = cli->operands[0];
    join->config_dir = cli_given_or(join->given.config_dir, SERVICE_CONFIG_DIR);
    if (join->given.address != NULL) {
        if (cluster_address(join->given.address, 0, join->address, &join->why) != DFS_OK)
            return cli_bad_usage(cli, "--address: %s", join->why.text);
        *strrchr(join->address, ':') = '\0';
    }
    if ((rc = take_token(join)) != DFS_OK)
        return rc;
    join->control = (struct control_join_options){.host = join->cluster,
                                                  .token = join->typed_token,
                                                  .address = join->given.address,
                                                  .config_dir = join->config_dir,
                                                  .data_dir = cli_given_or(join->given.data_dir, SERVICE_DATA_DIR)};
    join->gateway = (struct host_gateway){.config_dir = join->config_dir,
                                          .cluster = join->cluster,
                                          .fingerprint = fingerprint_of(join),
                                          .listen = join->given.s3_listen,
                                          .domain = join->given.domain,
                                          .tls_certificate = join->given.tls_certificate,
                                          .tls_key = join->given.tls_key,
                                          .allows_http = join->given.allow_http};
    return take_name(join);
}

/* Talking to the agent --------------------------------------------------------------------------------------------- */

/* An agent that was idle starts to listen just after its first token was created. */
static enum dfs_status find_agent(struct join *join)
{
    const dfs_time_ns began = dfs_real_mono();
    char words[DFS_WORDS_BYTES_MAX] = "";
    char text[DFS_ADDRESS_TEXT_BYTES];
    enum dfs_status status = cluster_address(join->cluster, 0, text, &join->why);

    if (status == DFS_OK)
        status = dfs_address_resolve(text, &join->agent, &join->why);
    if (status != DFS_OK)
        return status;
    join->agent.port = (uint16_t)(join->agent.port - CONTROL_PORT_AGENT);
    while ((status = dfs_ca_fetch(&join->agent, join->token.fingerprint, &join->ca, words)) == DFS_UNREACHABLE &&
           dfs_real_mono() - began < CONTROL_CALL_NS)
        (void)usleep(RETRY_US);
    if (status == DFS_WRONG_CLUSTER)
        dfs_why_set(&join->why, "%.200s belongs to another cluster than the token", join->cluster);
    else if (status != DFS_OK)
        dfs_why_set(&join->why, "%.200s: %s; check that dfs-control runs there, and that port %u is open",
                    join->cluster, words, join->agent.port);
    return status == DFS_OK ? dfs_cert_self_signed("dfs join", &join->identity) : status;
}

static enum dfs_status ask(const struct join *join, json_t *take_request, json_t **ret_reply, struct dfs_why *ret_why)
{
    const struct control_route route = {.ca.text = join->ca.certificate,
                                        .certificate.text = join->identity.certificate,
                                        .key.text = join->identity.key,
                                        .to = join->agent,
                                        .timeout_ns = CONTROL_COMMAND_NS,
                                        .token = join->token.name,
                                        .secret = join->token.secret};
    struct dfs_waiting *waiting = dfs_waiting_start("dfs: join: waiting for dfs-control on %s", join->cluster);
    const dfs_time_ns began = dfs_real_mono();
    enum dfs_status status;

    do
        status = control_ask(&route, json_incref(take_request), ret_reply, ret_why);
    while (control_pause_for_retry(status, began));
    dfs_waiting_stop(waiting);
    json_decref(take_request);
    return status;
}

/* This host has the configuration of the disk's server, but the disk has no store. */
static bool has_lost_store(const struct host_disk *disk)
{
    return disk->kind == HOST_DISK_EMPTY && !disk->is_successor;
}

/* The server of a failed disk may still be running. */
static bool stops_server_of(const struct join *join, const struct host_disk *disk)
{
    return has_lost_store(disk) && join->given.start && host_units_apply(join->config_dir);
}

static json_t *disk_json(const struct join *join, const struct host_disk *disk)
{
    const bool is_new = disk->kind == HOST_DISK_NEW;

    return json_pack("{s:o, s:o, s:o*, s:b, s:b, s:o*}", "path", cli_json_name(disk->path), "node",
                     is_new ? json_string("") : making_id_json(&disk->node), "server",
                     is_new ? host_disk_server_name(&join->disks, disk, join->name) : NULL, "empty",
                     has_lost_store(disk), "stops", stops_server_of(join, disk), "advice",
                     has_lost_store(disk) ? host_units_stop_advice(join->config_dir, disk) : NULL);
}

static json_t *about_host(const struct join *join, const char *verb)
{
    struct control_etcd etcd = {.release.text = ""};

    if (control_find_etcd(&etcd, NULL) != DFS_OK)
        etcd.release.text[0] = '\0';
    return json_pack("{s:s, s:s, s:s}", "verb", verb, "name", join->name, "etcd", etcd.release.text);
}

/* Checks, which change nothing ------------------------------------------------------------------------------------- */

static bool has_gateway_options(const struct join *join)
{
    const struct given *given = &join->given;
    const bool has_tls = given->tls_certificate != nullptr || given->tls_key != nullptr;

    return has_tls || given->allow_http || given->domain != nullptr || given->s3_listen != nullptr;
}

/* A repeated command that has nothing left to set up needs no valid token. */
static bool is_complete(const struct join *join, json_t *new_disks)
{
    const bool has_gateway = host_gateway_is_configured(join->config_dir);
    const bool was_joining = control_has(join->config_dir, CONTROL_JOIN_FILE) && join->standing != CONTROL_MEMBER;

    return json_array_size(new_disks) == 0 && (has_gateway || !has_gateway_options(join)) &&
           (!was_joining || join->given.no_control) && join->standing != CONTROL_FORMER &&
           (join->standing == CONTROL_MEMBER || join->disks.count > 0 || has_gateway);
}

/* A new disk takes the place of the dead server whose name it would get, if the agent offers that. */
static void take_replacements(struct join *join, json_t *ids_by_name)
{
    for (struct host_disk *disk = join->disks.at; disk < join->disks.at + join->disks.count; disk++) {
        if (disk->kind != HOST_DISK_NEW)
            continue;
        json_t *name = host_disk_server_name(&join->disks, disk, join->name);

        disk->is_successor = dfs_id_parse(control_text(ids_by_name, json_string_value(name)), &disk->node);
        if (disk->is_successor)
            disk->kind = HOST_DISK_EMPTY;
        json_decref(name);
    }
}

static enum dfs_status take_offer(struct join *join, json_t *offer)
{
    const bool admits_gateway = json_is_true(json_object_get(offer, "gateway"));
    struct dfs_id cluster = {{0}};

    join->adds_control = json_is_true(json_object_get(offer, "control"));
    join->adds_gateway = admits_gateway && !host_gateway_is_configured(join->config_dir);
    if (has_gateway_options(join) && !admits_gateway) {
        dfs_why_set(&join->why, "this token admits no gateway; get one with: dfs host token --gateway");
        return DFS_BAD_USAGE;
    }
    if (join->disks.count == 0 && !join->adds_control && !admits_gateway && join->standing != CONTROL_MEMBER) {
        dfs_why_set(&join->why, "missing option --disk: this host would have no role");
        return DFS_BAD_USAGE;
    }
    take_replacements(join, json_object_get(offer, "replaces"));
    (void)dfs_id_parse(control_text(offer, "cluster"), &cluster);
    const enum dfs_status status = host_disks_check_cluster(&join->disks, &cluster, &join->why);

    return status == DFS_OK && join->adds_gateway ? host_gateway_check(&join->gateway, &join->why) : status;
}

static enum dfs_status get_offer(struct join *join)
{
    json_t *request = about_host(join, "offer");
    json_t *disks = json_array();
    json_t *kept = json_array();
    json_t *offer = NULL;

    for (const struct host_disk *disk = join->disks.at; disk < join->disks.at + join->disks.count; disk++)
        (void)json_array_append_new(host_disk_needs_certificate(disk) ? disks : kept, disk_json(join, disk));
    (void)json_object_update_new(request,
                                 json_pack("{s:O, s:o, s:b, s:b, s:b}", "disks", disks, "kept", kept, "fresh",
                                           join->disks.is_fresh, "member", join->standing == CONTROL_MEMBER, "control",
                                           join->standing != CONTROL_MEMBER && !join->given.no_control));
    enum dfs_status status = ask(join, request, &offer, &join->why);

    if (status == DFS_OK)
        status = take_offer(join, offer);
    else if (status == DFS_DENIED && is_complete(join, disks))
        status = DFS_OK;
    json_decref(disks);
    json_decref(offer);
    return status;
}

static enum dfs_status check_privileges(struct join *join)
{
    char *parent = dfs_path_beside(join->config_dir, ".");
    const char *existing = dfs_directory_exists(join->config_dir) ? join->config_dir : parent;
    const bool is_denied = access(existing, R_OK | W_OK | X_OK) != 0 && errno != ENOENT;

    if (is_denied)
        dfs_why_set(&join->why, "cannot write to %.200s; run this command as root", existing);
    dfs_free(parent);
    return is_denied ? DFS_DENIED : DFS_OK;
}

static bool has_server_named_after(const char *config_dir, const char *host_name)
{
    json_t *configs = neighbors_data_servers(config_dir);
    const size_t bytes = strlen(host_name);
    bool has = false;
    const char *file;
    json_t *config;

    json_object_foreach(configs, file, config)
    {
        const char *name = control_text(config, "name");

        has |= strncmp(name, host_name, bytes) == 0 && (name[bytes] == '\0' || name[bytes] == '-');
    }
    json_decref(configs);
    return has;
}

/* --name must not be ignored, as it would be if nothing gets that name. */
static enum dfs_status check_name(struct join *join)
{
    json_t *own = join->standing == CONTROL_MEMBER ? control_read_json(join->config_dir, CONTROL_HOST_FILE) : NULL;
    bool applies = join->disks.is_fresh || join->adds_control || has_server_named_after(join->config_dir, join->name);

    for (int i = 0; i < join->disks.count; i++)
        applies |= join->disks.at[i].kind != HOST_DISK_CONFIGURED && join->disks.at[i].kind != HOST_DISK_EMPTY;
    if (own != NULL)
        applies = strcmp(control_text(own, "name"), join->name) == 0;
    json_decref(own);
    if (applies || join->given.name == NULL)
        return DFS_OK;
    dfs_why_set(&join->why, "this host has joined under another name, and cannot be renamed; omit --name");
    return DFS_BAD_USAGE;
}

static enum dfs_status check(struct join *join)
{
    enum dfs_status status = check_privileges(join);

    if (status == DFS_OK)
        status = join_token_check_cluster(&join->token, join->config_dir, &join->why);
    join->disks.zone = join->given.zone;
    join->disks.machine = join->given.host;
    if (status == DFS_OK)
        status = host_disks_examine(&join->disks, join->config_dir, &join->why);
    if (status == DFS_OK)
        status = find_agent(join);
    if (status == DFS_OK)
        status = control_join_standing(&join->control, &join->standing, &join->why);
    if (status == DFS_OK)
        status = get_offer(join);
    return status == DFS_OK ? check_name(join) : status;
}

/* Steps ------------------------------------------------------------------------------------------------------------ */

static enum dfs_status redeem_control_token(void *ctx)
{
    const struct join *join = ctx;

    return control_join(join->cli, &join->control);
}

static enum dfs_status add_control(struct join *join)
{
    static const char *const stop[] = {"stop", "dfs-auth", "dfs-meta", "dfs-control", NULL};
    const bool stops = join->standing == CONTROL_FORMER && join->given.start && host_units_apply(join->config_dir);
    json_t *reply = NULL;
    struct control_etcd etcd;
    struct dfs_why why;

    if (control_find_etcd(&etcd, &why) != DFS_OK) {
        dfs_why_set(&join->why, "%s. To join only as a data host, add --no-control", why.text);
        return cli_fail("JOIN", DFS_BAD_CONFIG, join->why.text);
    }
    enum dfs_status rc = stops ? host_systemctl(stop) : DFS_OK;

    if (rc != DFS_OK)
        return rc;
    enum dfs_status status = control_join_check(&join->control, join->standing, &join->why);

    if (status == DFS_OK)
        status = ask(join, about_host(join, "admit"), &reply, &join->why);
    if (status != DFS_OK)
        return cli_fail("JOIN", status, join->why.text);
    json_t *token = json_sprintf("%s.%s", control_text(reply, join->name), fingerprint_of(join));

    join->control.token = json_string_value(token);
    rc = host_step(redeem_control_token, join, NULL);
    join->control.token = NULL;
    json_decref(token);
    json_decref(reply);
    return rc;
}

static enum dfs_status issue(void *ctx, const char *public_key, char **ret_certificate, struct dfs_why *ret_why)
{
    const struct join *join = ctx;
    json_t *request = disk_json(join, join->disk);
    json_t *reply = NULL;
    struct dfs_conf_text text = {0};

    (void)json_object_update_new(request, json_pack("{s:s, s:s}", "verb", "disk", "public_key", public_key));
    const enum dfs_status status = ask(join, request, &reply, ret_why);

    dfs_conf_text_add(&text, "%s", control_text(reply, "certificate"));
    *ret_certificate = dfs_conf_text_take(&text);
    json_decref(reply);
    return status;
}

static enum dfs_status add_disks(struct join *join)
{
    const struct node_join_options options = {.config_dir = join->config_dir,
                                              .cluster = join->cluster,
                                              .zone = join->given.zone,
                                              .host = join->given.host,
                                              .address = join->address[0] != '\0' ? join->address : NULL,
                                              .certifier = {.ca = join->ca.certificate, .issue = issue, .ctx = join}};
    enum dfs_status rc = DFS_OK;

    for (join->disk = join->disks.at; join->disk < join->disks.at + join->disks.count && rc == DFS_OK; join->disk++) {
        if (stops_server_of(join, join->disk))
            rc = host_units_stop_disk(join->disk);
        if (rc == DFS_OK)
            rc = host_disk_configure(join->cli, join->disk, join->name, options);
    }
    return rc;
}

static enum dfs_status add_gateway(struct join *join)
{
    json_t *reply = NULL;
    const enum dfs_status status = ask(join, json_pack("{s:s}", "verb", "gateway"), &reply, &join->why);
    const enum dfs_status rc = status == DFS_OK ? host_gateway_configure(&join->gateway, control_text(reply, "account"),
                                                                         control_text(reply, "password"))
                                                : cli_fail("JOIN", status, join->why.text);

    json_decref(reply);
    return rc;
}

static void print_result(const struct join *join, const struct host_roles *roles, const struct host_progress *progress)
{
    const int missing = CONTROL_HOSTS_MIN - progress->control_hosts;

    if (join->cli->json) {
        cli_print_json(json_pack("{s:s, s:b, s:b, s:o, s:b, s:O}", "name", join->name, "control", roles->is_control,
                                 "gateway", roles->is_gateway, "disks", host_disks_json(&join->disks), "working",
                                 progress->is_working, "start", progress->to_start));
        return;
    }
    host_progress_print(progress, "repeat this command, which checks that they work");
    if (!progress->is_working)
        return;
    (void)printf("%s has joined, and is working:%s%s%s\n", join->name, roles->is_control ? " control" : "",
                 join->disks.count > 0 ? " data" : "", roles->is_gateway ? " gateway" : "");
    if (join->adds_control && missing > 0)
        (void)printf("For failover, %d more control host%s must join.\n", missing, cli_plural((uint64_t)missing));
}

static enum dfs_status run(struct join *join)
{
    const enum dfs_status status = check(join);
    struct host_progress progress = {0};
    enum dfs_status rc = status == DFS_OK ? DFS_OK : cli_fail("JOIN", status, join->why.text);

    /* The control role comes first, because it is the one that the cluster may still refuse. */
    if (rc == DFS_OK && join->adds_control)
        rc = add_control(join);
    if (rc == DFS_OK)
        rc = add_disks(join);
    if (rc == DFS_OK && join->adds_gateway)
        rc = add_gateway(join);
    if (rc != DFS_OK)
        return rc;
    const struct host_roles roles = {.config_dir = join->config_dir,
                                     .is_control =
                                         join->adds_control || (join->standing == CONTROL_MEMBER && !join->is_witness),
                                     .is_gateway = host_gateway_is_configured(join->config_dir) &&
                                                   (has_gateway_options(join) || join->disks.count == 0),
                                     .disks = &join->disks};

    if (!join->cli->json)
        host_disks_print(&join->disks);
    rc = host_progress_await(&roles, join->given.start, &join->agent, &progress);
    if (rc == DFS_OK)
        print_result(join, &roles, &progress);
    json_decref(progress.to_start);
    return rc;
}

/* The command line ------------------------------------------------------------------------------------------------- */

static const struct cli_option option_list[] = {
    CLI_TEXT(join, given.token, "token", 0, "TOKEN", "the token, from dfs cluster init or dfs host token on HOST"),
    CLI_TEXT(join, given.token_file, "token-file", 0, "FILE", "read the token from FILE; default: standard input"),
    CLI_READ(join, disks, struct host_disks, host_option_disk, "disk", 0, "DIR",
             "an empty directory on a disk, or a disk of this cluster; can be repeated"),
    CLI_READ(join, disks, struct host_disks, host_option_fast_disk, "fast-disk", 0, "DIR",
             "the same for a disk, usually an SSD, that is kept for the storage label fast"),
    CLI_FLAG(join, given.start, "start", 0, "enable and start the servers with systemd, and wait until they work"),
    CLI_FLAG(join, given.no_control, "no-control", 0, "do not become a control host, even if the token admits one"),
    CLI_TEXT(join, given.name, "name", 0, "NAME", "this host's name in the cluster; default: its host name"),
    CLI_TEXT(join, given.zone, "zone", 0, "ZONE", "failure domain, such as a rack"),
    CLI_TEXT(join, given.host, "host", 0, "NAME", "the physical machine, if other hosts share it; default: this host"),
    CLI_TEXT(join, given.address, "address", 0, "HOST[:PORT]",
             "where others reach this host; default: the address of its route to the cluster.\n"
             "A control host uses the ports from PORT-3 to PORT+1 (default PORT: " DFS_PORT_AUTH ")"),
    CLI_TEXT(join, given.tls_certificate, "tls-certificate", 0, "FILE",
             "gateway: the certificate for HTTPS, with its chain"),
    CLI_TEXT(join, given.tls_key, "tls-key", 0, "FILE", "gateway: its private key"),
    CLI_FLAG(join, given.allow_http, "allow-http", 0, "gateway: serve unencrypted HTTP, as behind a proxy"),
    CLI_TEXT(join, given.domain, "domain", 0, "NAME", "gateway: BUCKET.NAME selects a bucket"),
    CLI_TEXT(join, given.s3_listen, "s3-listen", 0, "HOST:PORT", "gateway: its address; default: 0.0.0.0:7480"),
    CLI_TEXT(join, given.config_dir, "config-dir", 0, "DIR",
             "directory for the configuration; default: " SERVICE_CONFIG_DIR),
    CLI_TEXT(join, given.data_dir, "data-dir", 0, "DIR",
             "directory for a control host's data; default: " SERVICE_DATA_DIR),
};

static enum dfs_status run_join(struct cli *cli, struct join *join)
{
    join->cli = cli;
    const enum dfs_status status = take_options(join);

    (void)signal(SIGPIPE, SIG_IGN);
    return status == DFS_OK ? run(join) : status;
}

static void close_join(void *given)
{
    struct join *join = given;

    host_disks_close(&join->disks);
    dfs_cert_close(&join->identity);
    dfs_free(join->ca.certificate);
    dfs_wipe(join, sizeof *join);
}

CLI_COMMAND_WITH(join, run_join, join, option_list, .close = close_join,
                 .required = {"argument HOST (on which the token was created)"});
