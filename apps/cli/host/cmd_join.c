/* dfs join: adds this host to a cluster, with its disks and all roles that its token admits (../plans/join.c). */
#include "apps/cli/host/gateway.h"
#include "apps/cli/host/options.h"
#include "apps/cli/host/progress.h"
#include "apps/cli/host/step.h"
#include "apps/cli/plans/plan.h"
#include "apps/cli/setup/join_token.h"
#include "apps/cli/setup/neighbors.h"
#include "apps/common/control/call.h"
#include "apps/common/control/etcd_program.h"
#include "apps/common/control/host_token.h"
#include "apps/common/os/file.h"
#include "apps/common/os/password.h"
#include "net_real/ca_fetch.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

struct join {
    struct cli *cli;
    const char *typed; /* the token */
    const char *token_file;
    const char *typed_name;
    const char *config_dir;
    bool starts;
    struct host_disks disks;
    struct host_gateway gateway;
    struct control_join_options control;

    char name[DFS_SERVER_NAME_BYTES_MAX + 1];
    char address[DFS_ADDRESS_TEXT_BYTES]; /* --address without its port */
    char token_text[DFS_PASSWORD_BYTES_MAX + 1];
    struct join_token token;
    struct join_facts facts;
    bool is_witness;
    struct control_etcd etcd;
    struct dfs_why lacks_etcd; /* "": this host has it */
    struct dfs_ca_fetched ca;
    struct dfs_cert identity; /* for the connections; the token authorizes them */
    struct control_route agent;
    struct dfs_why waiting;
    const struct host_disk *disk; /* that is being set up */
    struct dfs_why why;
};

/* The command line ------------------------------------------------------------------------------------------------- */

static enum dfs_status take_token(struct join *join)
{
    if (join->typed != nullptr && join->token_file != nullptr)
        return cli_bad_usage(join->cli, "--token and --token-file cannot be combined");
    if (join->typed != nullptr) {
        (void)snprintf(join->token_text, sizeof join->token_text, "%s", join->typed);
    } else if (dfs_password_read(join->token_file, "token: ", false, join->token_text, &join->why) != DFS_OK) {
        if (join->token_file != nullptr)
            return cli_bad_usage(join->cli, "--token-file: %s", join->why.text);
        return cli_bad_usage(join->cli, "missing option --token; on a control host, run: dfs host token");
    }
    if (join_token_parse(join->token_text, &join->token, nullptr) != DFS_OK)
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
    CONTROL_SCOPED(identity) own = control_load_identity(join->config_dir, CONTROL_HOST_FILE);
    char host_name[2 * sizeof join->name] = "";
    const char *name = host_name;

    (void)gethostname(host_name, sizeof host_name - 1);
    if (own.source != nullptr && !control_has(join->config_dir, CONTROL_REMOVED_FILE)) {
        name = own.name;
        join->is_witness = own.witness;
    }
    name = cli_given_or(join->typed_name, name);
    if (!control_name_is_valid(name))
        return cli_bad_usage(
            join->cli,
            "invalid host name \"%s\"; use --name, with up to %d letters, digits, dots, hyphens and underscores",
            dfs_quote_text(name).text, DFS_SERVER_NAME_BYTES_MAX);
    (void)snprintf(join->name, sizeof join->name, "%.*s", DFS_SERVER_NAME_BYTES_MAX, name);
    return DFS_OK;
}

static enum dfs_status take_options(struct join *join)
{
    if (join->control.address != nullptr) {
        if (cluster_address(join->control.address, 0, join->address, &join->why) != DFS_OK)
            return cli_bad_usage(join->cli, "--address: %s", join->why.text);
        *strrchr(join->address, ':') = '\0';
    }
    const enum dfs_status status = take_token(join);

    if (status != DFS_OK)
        return status;
    join->config_dir = cli_given_or(join->config_dir, SERVICE_CONFIG_DIR);
    join->control.config_dir = join->gateway.config_dir = join->config_dir;
    join->control.host = join->gateway.cluster = join->cli->operands[0];
    join->control.token = join->token_text;
    join->gateway.fingerprint = strrchr(join->token_text, '.') + 1;
    return take_name(join);
}

/* Facts ------------------------------------------------------------------------------------------------------------ */

static enum dfs_status check_privileges(struct join *join)
{
    DFS_OWNED char *parent = dfs_path_beside(join->config_dir, ".");
    const char *existing = dfs_directory_exists(join->config_dir) ? join->config_dir : parent;

    if (access(existing, R_OK | W_OK | X_OK) == 0 || errno == ENOENT)
        return DFS_OK;
    dfs_why_set(&join->why, "cannot write to %.200s; run this command as root", existing);
    return DFS_DENIED;
}

static enum dfs_status find_agent(struct join *join)
{
    struct dfs_addr to = {};
    enum dfs_status status =
        join_token_find_agent(&join->token, join->control.host, "dfs-control runs there", &to, &join->ca, &join->why);

    if (status == DFS_OK)
        status = dfs_cert_self_signed("dfs join", &join->identity);
    dfs_why_set(&join->waiting, "dfs: join: waiting for dfs-control on %s", join->control.host);
    join->agent = (struct control_route){.ca.text = join->ca.certificate,
                                         .certificate.text = join->identity.certificate,
                                         .key.text = join->identity.key,
                                         .to = to,
                                         .timeout_ns = CONTROL_COMMAND_NS,
                                         .token = join->token.name,
                                         .secret = join->token.secret,
                                         .patience = CONTROL_THROUGH_FAILOVER,
                                         .waiting = join->waiting.text};
    return status;
}

/* What a request for a disk points to. */
struct disk_texts {
    struct host_server_name server;
    struct dfs_why advice;
};

static struct control_disk_request describe(const struct join *join, const struct host_disk *disk,
                                            struct disk_texts *texts)
{
    struct control_disk_request request = {.path = disk->path, .empty = host_disk_has_lost_store(disk)};

    if (disk->kind == HOST_DISK_NEW) {
        texts->server = host_disk_server_name(disk, join->name, join->disks.is_fresh && disk == join->disks.at);
        request.server = texts->server.text;
    } else {
        request.node = disk->node;
    }
    if (request.empty) {
        texts->advice = host_units_stop_advice(join->config_dir, disk);
        request.advice = texts->advice.text;
        request.stops = join->facts.controls_units;
    }
    return request;
}

static void get_offer(struct join *join)
{
    struct join_facts *facts = &join->facts;
    const bool is_member = facts->standing == CONTROL_MEMBER;
    CONTROL_SCOPED(offer_request)
    ask = {.name = join->name,
           .etcd = join->etcd.release.text,
           .control = !is_member && !facts->declines_control,
           .member = is_member,
           .fresh = join->disks.is_fresh};
    CONTROL_SCOPED(offer_reply) offer = {};
    struct disk_texts texts[HOST_DISKS_MAX] = {};

    for (int i = 0; i < join->disks.count; i++) {
        if (host_disk_needs_certificate(&join->disks.at[i]))
            CONTROL_ADD(ask.disks, describe(join, &join->disks.at[i], &texts[i]));
        else
            CONTROL_ADD(ask.kept, describe(join, &join->disks.at[i], &texts[i]));
    }
    facts->offer = control_ask_offer(&join->agent, &ask, &offer, &join->why);
    facts->denial = join->why.text;
    facts->cluster = offer.cluster;
    facts->admits_control = offer.control;
    facts->admits_gateway = offer.gateway;
    /* A new disk takes the place of the dead server whose name it would get, if the agent offers that. */
    for (int i = 0; i < join->disks.count; i++) {
        const struct dfs_id *dead = control_id_at(&offer.replaces, texts[i].server.text);
        struct host_disk *disk = &join->disks.at[i];

        if (disk->kind == HOST_DISK_NEW && dead != nullptr) {
            disk->kind = HOST_DISK_EMPTY;
            disk->is_successor = true;
            disk->node = *dead;
        }
    }
}

static bool has_name(const struct join *join)
{
    CONTROL_SCOPED(identity) own = control_load_identity(join->config_dir, CONTROL_HOST_FILE);
    CONTROL_SCOPED(configs) servers = neighbors_data_servers(join->config_dir);
    const size_t bytes = strlen(join->name);

    if (join->facts.standing == CONTROL_MEMBER)
        return strcmp(own.name, join->name) == 0;
    for (size_t i = 0; i < servers.by_name.count; i++) {
        const char *name = servers.by_name.at[i].value.name;

        if (strncmp(name, join->name, bytes) == 0 && (name[bytes] == '\0' || name[bytes] == '-'))
            return true;
    }
    return false;
}

static enum dfs_status gather(struct join *join)
{
    const struct host_gateway *gateway = &join->gateway;
    const bool has_tls = gateway->tls_certificate != nullptr || gateway->tls_key != nullptr;
    struct join_facts *facts = &join->facts;
    enum dfs_status status = check_privileges(join);

    if (status == DFS_OK)
        status = join_token_check_cluster(&join->token, join->config_dir, &join->why);
    if (status == DFS_OK)
        status = host_disks_examine(&join->disks, join->config_dir, &join->why);
    if (status == DFS_OK)
        status = find_agent(join);
    if (status == DFS_OK)
        status = control_join_standing(&join->control, &facts->standing, &join->why);
    if (status != DFS_OK)
        return status;
    if (control_find_etcd(&join->etcd, &join->lacks_etcd) == DFS_OK)
        join->lacks_etcd.text[0] = '\0';
    else
        join->etcd.release.text[0] = '\0';
    facts->has_gateway_options =
        has_tls || gateway->allows_http || gateway->domain != nullptr || gateway->listen != nullptr;
    facts->gives_name = join->typed_name != nullptr;
    facts->controls_units = join->starts && host_units_apply(join->config_dir);
    facts->was_joining = control_has(join->config_dir, CONTROL_JOIN_FILE);
    facts->has_gateway = host_gateway_is_configured(join->config_dir);
    facts->has_name = has_name(join);
    facts->disks = &join->disks;
    get_offer(join);
    return DFS_OK;
}

/* Steps ------------------------------------------------------------------------------------------------------------ */

static enum dfs_status redeem_control_token(void *options)
{
    return control_join(options);
}

static enum dfs_status add_control(struct join *join)
{
    static const char *const stop[] = {"stop", "dfs-auth", "dfs-meta", "dfs-control", nullptr};
    const struct control_admit_request ask = {.name = join->name, .etcd = join->etcd.release.text};
    CONTROL_SCOPED(admit_reply) reply = {};
    struct control_join_options options = join->control;
    enum dfs_status status = DFS_OK;

    if (join->lacks_etcd.text[0] != '\0') {
        dfs_why_set(&join->why, "%s. To join only as a data host, add --no-control", join->lacks_etcd.text);
        return cli_fail("JOIN", DFS_BAD_CONFIG, join->why.text);
    }
    if (join->facts.standing == CONTROL_FORMER && join->facts.controls_units &&
        (status = host_systemctl(stop)) != DFS_OK)
        return status;
    status = control_join_check(&options, join->facts.standing, &join->why);
    if (status != DFS_OK || (status = control_ask_admit(&join->agent, &ask, &reply, &join->why)) != DFS_OK)
        return cli_fail("JOIN", status, join->why.text);
    json_auto_t *token = nullptr;

    if (reply.by_name.count == 1)
        token = json_sprintf("%s.%s", reply.by_name.at[0].value, join->gateway.fingerprint);
    options.token = cli_given_or(json_string_value(token), "");
    return host_step(redeem_control_token, &options);
}

static enum dfs_status issue(void *ctx, const char *public_key, char **ret_certificate, struct dfs_why *ret_why)
{
    const struct join *join = ctx;
    struct disk_texts texts;
    struct control_disk_request ask = describe(join, join->disk, &texts);
    CONTROL_SCOPED(disk_reply) reply = {};
    struct dfs_conf_text text = {};

    ask.public_key = public_key;
    const enum dfs_status status = control_ask_disk(&join->agent, &ask, &reply, ret_why);

    dfs_conf_text_add(&text, "%s", reply.certificate);
    *ret_certificate = dfs_conf_text_take(&text);
    return status;
}

static enum dfs_status set_up_disk(struct join *join, int index)
{
    struct node_join_options options = {.config_dir = join->config_dir,
                                        .cluster = join->control.host,
                                        .certifier = {.ca = join->ca.certificate, .issue = issue, .ctx = join}};

    if (join->control.address != nullptr)
        options.address = join->address;
    join->disk = &join->disks.at[index];
    return host_disk_configure(join->cli, &join->disks, index, join->name, options);
}

static enum dfs_status add_gateway(struct join *join)
{
    CONTROL_SCOPED(gateway_reply) reply = {};
    const enum dfs_status status = control_ask_gateway(&join->agent, nullptr, &reply, &join->why);

    if (status != DFS_OK)
        return cli_fail("JOIN", status, join->why.text);
    return host_gateway_configure(&join->gateway, reply.account, reply.password);
}

static enum dfs_status apply(struct join *join, struct plan_step step)
{
    switch ((enum join_action)step.action) {
    case JOIN_ADD_CONTROL:
        return add_control(join);
    case JOIN_STOP_DISK:
        return host_units_stop_disk(&join->disks.at[step.disk]);
    case JOIN_SET_UP_DISK:
        return set_up_disk(join, step.disk);
    case JOIN_ADD_GATEWAY:
        break;
    }
    return add_gateway(join);
}

/* The result ------------------------------------------------------------------------------------------------------- */

static enum dfs_status await_roles(struct join *join, bool has_added_control)
{
    const struct host_roles roles = {.config_dir = join->config_dir,
                                     .is_control = has_added_control ||
                                                   (join->facts.standing == CONTROL_MEMBER && !join->is_witness),
                                     .is_gateway = host_gateway_is_configured(join->config_dir) &&
                                                   (join->facts.has_gateway_options || join->disks.count == 0),
                                     .disks = &join->disks};
    struct host_progress progress;

    if (!join->cli->json)
        host_disks_print(&join->disks);
    const enum dfs_status status = host_progress_await(&roles, join->starts, &join->agent.to, &progress);
    json_auto_t *to_start = progress.to_start;
    const int missing = CONTROL_HOSTS_MIN - progress.control_hosts;

    if (status != DFS_OK)
        return status;
    if (join->cli->json) {
        cli_print_json(json_pack("{s:s, s:b, s:b, s:o, s:b, s:O}", "name", join->name, "control", roles.is_control,
                                 "gateway", roles.is_gateway, "disks", host_disks_json(&join->disks), "working",
                                 progress.is_working, "start", to_start));
        return DFS_OK;
    }
    host_progress_print(&progress, "repeat this command, which checks that they work");
    if (!progress.is_working)
        return DFS_OK;
    (void)printf("%s has joined, and is working:", join->name);
    if (roles.is_control)
        (void)printf(" control");
    if (join->disks.count > 0)
        (void)printf(" data");
    if (roles.is_gateway)
        (void)printf(" gateway");
    (void)printf("\n");
    if (has_added_control && missing > 0)
        (void)printf("For failover, %d more control host%s must join.\n", missing, cli_plural((uint64_t)missing));
    return DFS_OK;
}

static enum dfs_status run_join(struct cli *cli, struct join *join)
{
    join->cli = cli;
    enum dfs_status status = take_options(join);

    (void)signal(SIGPIPE, SIG_IGN);
    if (status != DFS_OK || (status = cli_report("JOIN", gather(join), &join->why)) != DFS_OK)
        return status;
    const struct plan plan = plan_join(&join->facts);

    status = plan_report(&plan, cli, "JOIN");
    if (plan_has(&plan, JOIN_ADD_GATEWAY))
        status = cli_report("JOIN", host_gateway_check(&join->gateway, &join->why), &join->why);
    for (int i = 0; i < plan.count && status == DFS_OK; i++)
        status = apply(join, plan.at[i]);
    if (status != DFS_OK)
        return status;
    return await_roles(join, plan_has(&plan, JOIN_ADD_CONTROL));
}

static const struct cli_option option_list[] = {
    CLI_TEXT(join, typed, "token", 0, "TOKEN", "the token, from dfs cluster init or dfs host token on HOST"),
    CLI_TEXT(join, token_file, "token-file", 0, "FILE", "read the token from FILE; default: standard input"),
    HOST_DISK_OPTIONS(join, "an empty directory on a disk, or a disk of this cluster; can be repeated"),
    HOST_START_OPTION(join, starts),
    CLI_FLAG(join, facts.declines_control, "no-control", 0,
             "do not become a control host, even if the token admits one"),
    CLI_TEXT(join, typed_name, "name", 0, "NAME", "this host's name in the cluster; default: its host name"),
    CLI_TEXT(join, disks.zone, "zone", 0, "ZONE", "failure domain, such as a rack"),
    CLI_TEXT(join, disks.machine, "host", 0, "NAME",
             "the physical machine, if other hosts share it; default: this host"),
    CLI_TEXT(join, control.address, "address", 0, "HOST[:PORT]",
             "where others reach this host; default: the address of its route to the cluster.\n"
             "A control host uses the ports from PORT-3 to PORT+1 (default PORT: " DFS_PORT_AUTH ")"),
    CLI_TEXT(join, gateway.tls_certificate, "tls-certificate", 0, "FILE",
             "gateway: the certificate for HTTPS, with its chain"),
    CLI_TEXT(join, gateway.tls_key, "tls-key", 0, "FILE", "gateway: its private key"),
    CLI_FLAG(join, gateway.allows_http, "allow-http", 0, "gateway: serve unencrypted HTTP, as behind a proxy"),
    CLI_TEXT(join, gateway.domain, "domain", 0, "NAME", "gateway: BUCKET.NAME selects a bucket"),
    CLI_TEXT(join, gateway.listen, "s3-listen", 0, "HOST:PORT", "gateway: its address; default: 0.0.0.0:7480"),
    CLI_TEXT(join, config_dir, "config-dir", 0, "DIR", "directory for the configuration; default: " SERVICE_CONFIG_DIR),
    CLI_TEXT(join, control.data_dir, "data-dir", 0, "DIR",
             "directory for a control host's data; default: " SERVICE_DATA_DIR),
};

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
