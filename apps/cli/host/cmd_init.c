/*
 * dfs cluster init: creates a cluster (../plans/init.c). With --disk or --start, it sets up this whole host, and prints
 * a line for dfs join instead of a token for dfs node join.
 */
#include "apps/cli/admin/recommend.h"
#include "apps/cli/host/invite.h"
#include "apps/cli/host/options.h"
#include "apps/cli/host/progress.h"
#include "apps/cli/host/step.h"
#include "apps/cli/local/local.h"
#include "apps/cli/plans/plan.h"
#include "apps/cli/setup/first_servers.h"
#include "apps/cli/setup/neighbors.h"
#include "apps/common/auth/authority.h"
#include "apps/common/backup/recipient.h"
#include "apps/common/control/call.h"
#include "apps/common/control/etcd_program.h"
#include "apps/common/os/file.h"
#include "apps/common/own_address.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

struct init {
    const struct cli *cli;
    struct host_disks disks;
    bool starts;
    const char *recipient;
    const char *typed_address;
    const char *typed_data_dir;
    const char *life; /* of the token */
    struct first_servers first;

    struct init_facts facts;
    char *data_dir;
    char backup_keys[DFS_RECIPIENT_BYTES_MAX + 1];
    struct dfs_backup_key backup_key;     /* empty with --backup-recipient */
    char address[DFS_ADDRESS_TEXT_BYTES]; /* HOST[:PORT], for the other hosts */
    uint64_t life_s;
    struct control_local local;
    json_t *result;
    struct dfs_why why;
};

/* Facts ------------------------------------------------------------------------------------------------------------ */

/* A loopback address is used only if it was typed as such. */
static enum dfs_status choose_address(struct init *init)
{
    const char *typed = init->typed_address;
    char name[DFS_ADDRESS_TEXT_BYTES] = "";
    struct dfs_addr auth;

    if (typed == nullptr)
        (void)gethostname(name, DFS_SERVER_NAME_BYTES_MAX);
    if (cluster_address(cli_given_or(typed, "localhost"), 0, init->address, &init->why) != DFS_OK ||
        dfs_address_resolve(init->address, &auth, &init->why) != DFS_OK)
        return DFS_BAD_USAGE;
    const bool names_loopback =
        typed != nullptr && (strncmp(typed, "127.", 4) == 0 || strncmp(typed, "localhost", strlen("localhost")) == 0 ||
                             strstr(typed, "::1") != nullptr);

    if (typed == nullptr || (dfs_address_is_loopback(&auth) && !names_loopback))
        host_invite_address(name, auth.port, init->address);
    else
        (void)snprintf(init->address, sizeof init->address, "%s", typed);
    init->typed_address = init->address;
    if (dfs_address_is_own(&auth) && !dfs_address_is_wildcard(&auth))
        return DFS_OK;
    dfs_why_set(&init->why, "--address %.200s is not an address of this host", cli_given_or(typed, name));
    return DFS_BAD_USAGE;
}

static enum dfs_status take_options(struct init *init)
{
    struct first_servers *first = &init->first;
    char auth[DFS_ADDRESS_TEXT_BYTES];
    enum dfs_status status = DFS_OK;

    if (init->recipient != nullptr && dfs_recipient_parse(init->recipient, init->backup_keys, &init->why) != DFS_OK)
        return cli_bad_usage(init->cli, "--backup-recipient: %s", init->why.text);
    if (init->disks.count == 0 && (init->disks.zone != nullptr || init->disks.machine != nullptr))
        return cli_bad_usage(init->cli, "--zone and --host require --disk");
    if ((first->ca == nullptr) != (first->ca_key == nullptr))
        return cli_bad_usage(init->cli, "--ca and --ca-key must be used together");
    init->facts.sets_up_host = init->disks.count > 0 || init->starts;
    if (init->facts.sets_up_host) {
        init->life = cli_given_or(init->life, HOST_INVITE_CONTROL_LIFE);
        status = host_invite_read_life(init->cli, init->life, &init->life_s);
        if (status == DFS_OK)
            status = cli_report("INIT", choose_address(init), &init->why);
    } else {
        first->token_life = cli_given_or(init->life, CLUSTER_TOKEN_LIFE);
    }
    if (status != DFS_OK || (status = cluster_take_address(init->cli, init->typed_address, auth)) != DFS_OK)
        return status;
    init->data_dir = dfs_path_absolute(cli_given_or(init->typed_data_dir, SERVICE_DATA_DIR));
    first->config_dir = cli_given_or(first->config_dir, SERVICE_CONFIG_DIR);
    first->options.backup_recipient = init->backup_keys;
    first->place = (struct server_place){
        .is_ipv6 = making_wildcard(auth)[0] == '[', .auth_port = neighbors_port_of(auth), .data_dir = init->data_dir};
    if (init->facts.sets_up_host)
        return DFS_OK;
    memcpy(init->address, auth, sizeof auth);
    if (first->place.auth_port == neighbors_port_of(":" DFS_PORT_AUTH)) /* the port that others assume */
        *strrchr(init->address, ':') = '\0';
    return DFS_OK;
}

static enum dfs_status gather(struct init *init)
{
    const char *directory = init->first.config_dir;
    CONTROL_SCOPED(creation) created = control_load_creation(directory, FIRST_OPTIONS_FILE);
    const bool is_begun = control_has(directory, FIRST_BEGUN_FILE);
    struct init_facts *facts = &init->facts;

    facts->config_dir = directory;
    facts->exists = control_has(directory, "meta.json") && !is_begun;
    facts->has_other_hosts = control_has_peers(directory) || control_has_external_etcd(directory);
    facts->adds_recommended = init->first.options.recommended && !created.recommended;
    facts->adds_recipient = init->backup_keys[0] != '\0' && strcmp(init->backup_keys, created.backup_recipient) != 0;
    facts->has_secrets = control_has(directory, "data.secrets") && !is_begun;
    facts->has_foreign_ca = control_has(directory, "ca.pem") && !control_has(directory, "ca.key");
    facts->disks = &init->disks;
    if (!facts->sets_up_host)
        return DFS_OK;
    enum dfs_status status = host_disks_examine(&init->disks, directory, &init->why);

    if (status == DFS_OK && facts->exists)
        status = control_check_member(directory, &init->why);
    if (status == DFS_OK && facts->exists)
        status = control_local_read(directory, &init->local, &init->why);
    return status;
}

/* Steps ------------------------------------------------------------------------------------------------------------ */

static enum dfs_status check_ports(struct init *init)
{
    const unsigned auth = init->first.place.auth_port;
    struct dfs_addr any = {.ip = {[10] = 0xff, [11] = 0xff}};

    for (unsigned port = auth - CONTROL_PORT_AGENT; port <= auth + 1; port++) {
        any.port = (uint16_t)port;
        if (dfs_address_bind_error(&any) == EADDRINUSE) {
            dfs_why_set(&init->why,
                        "port %u is in use; stop its server, or choose other ports with --address HOST:PORT", port);
            return cli_fail("INIT", DFS_BAD_CONFIG, init->why.text);
        }
    }
    return DFS_OK;
}

/* They are printed at once, because a later step may fail or be interrupted. */
static void print_secrets(const struct init *init, const char *fingerprint)
{
    const struct first_servers *first = &init->first;
    const char *directory = first->config_dir;

    (void)printf("The cluster is set up in %s. Save these values outside it; the secrets will not be shown again:\n\n"
                 "  fingerprint of the CA   %s\n"
                 "  password of " MAKING_ADMIN "       %s\n",
                 directory, fingerprint, first->password);
    if (init->recipient == nullptr)
        (void)printf("  backup key              %s\n", init->backup_key.identity);
    if (init->facts.sets_up_host) {
        (void)printf("\n");
        return;
    }
    (void)printf("  join token (%s)        %s\n\n"
                 "Next, on this host:     systemctl enable --now dfs-auth dfs-meta\n"
                 "or, without systemd:    dfs-auth --config %s/auth.json\n"
                 "                        dfs-meta --config %s/meta.json\n"
                 "                        dfs-control --config-dir %s\n"
                 "on each data host:      dfs node join %s --disk DIR --token TOKEN\n"
                 "on a client:            dfs login " MAKING_ADMIN " --cluster %s --fingerprint FINGERPRINT\n",
                 first->token_life, first->token, directory, directory, directory, init->address, init->address);
}

static enum dfs_status create(struct init *init)
{
    struct first_servers *first = &init->first;
    char fingerprint[FINGERPRINT_TEXT_BYTES];
    json_auto_t *stored = nullptr;
    enum dfs_status status;

    first->cluster = making_id();
    making_password(first->password);
    if (init->recipient == nullptr) {
        status = dfs_backup_key_create(&init->backup_key, &init->why);
        if (status != DFS_OK)
            return cli_fail("INIT", status, init->why.text);
        first->options.backup_recipient = init->backup_key.recipient;
    }
    if (!init->facts.sets_up_host)
        status = first_servers_create(first);
    else if ((status = check_ports(init)) == DFS_OK)
        status = host_step(first_servers_create, first);
    if (status != DFS_OK)
        return status;
    status = fingerprint_of_file(control_path(first->config_dir, "ca.pem").text, fingerprint, &init->why);
    if (status != DFS_OK)
        return cli_fail("INIT", status, init->why.text);
    if (first->options.recommended)
        stored = cli_recommend_initial();
    init->result = json_pack("{s:o, s:s, s:s, s:s, s:s, s:s, s:O*}", "cluster", making_id_json(&first->cluster),
                             "address", init->address, "fingerprint", fingerprint, "user", MAKING_ADMIN, "password",
                             first->password, "token", first->token, "recommended", stored);
    if (init->recipient == nullptr)
        (void)json_object_set_new(init->result, "backup_key", json_string(init->backup_key.identity));
    if (!init->cli->json) {
        cli_recommend_print_stored(stored);
        print_secrets(init, fingerprint);
    }
    if (!init->facts.sets_up_host)
        return DFS_OK;
    return cli_report("INIT", control_local_read(first->config_dir, &init->local, &init->why), &init->why);
}

static enum dfs_status issue(void *ctx, const char *public_key, char **ret_certificate, struct dfs_why *ret_why)
{
    const struct dfs_daemon_config *auth = ctx;
    const struct dfs_id node = making_id();
    struct dfs_cert ca = {0};
    enum dfs_status status = dfs_authority_read(auth, &ca, ret_why);

    if (status == DFS_OK && (status = dfs_ca_sign(&ca, public_key, DFS_ROLE_DATA, &auth->cluster, &node,
                                                  dfs_authority_lifetime_s(auth), ret_certificate)) != DFS_OK)
        dfs_why_set(ret_why, "cannot sign with the cluster's CA: %s", dfs_ca_reason());
    dfs_cert_close(&ca);
    return status;
}

static enum dfs_status set_up_disk(struct init *init, int index)
{
    json_auto_t *ca = control_read_text(control_path(init->first.config_dir, "ca.pem").text);
    const struct node_join_options options = {
        .config_dir = init->first.config_dir,
        .cluster = init->address,
        .certifier = {.ca = cli_given_or(json_string_value(ca), ""), .issue = issue, .ctx = &init->local.auth}};

    return host_disk_configure(init->cli, &init->disks, index, init->local.name, options);
}

/* The result ------------------------------------------------------------------------------------------------------- */

static void print_next(const struct init *init, const struct host_invitation *invitation,
                       const struct host_progress *progress)
{
    struct control_etcd etcd;
    char word[CLI_SHOWN_BYTES];

    if (progress->is_working)
        (void)printf("%s is working.\n", init->local.name);
    host_progress_print(progress, "continue below");
    (void)printf("\nOn each other host, run this line within %s, with that host's disks. Keep it secret.\n"
                 "The next two hosts also become control hosts, which gives the cluster failover.\n\n  %s\n\n"
                 "On a client:\n\n  dfs login " MAKING_ADMIN " --cluster %s --fingerprint %s\n",
                 init->life, invitation->line.bytes, cli_shell_word(init->address, word), invitation->fingerprint);
    if (control_find_etcd(&etcd, nullptr) != DFS_OK)
        (void)fprintf(stderr, "dfs: warning: failover needs etcd on all three hosts; install etcd-server here first\n");
}

/* Only a token's hash is stored, so a repeated command prints a line with a new one. */
static enum dfs_status invite_and_await(struct init *init, struct host_progress *progress)
{
    const struct host_roles roles = {.config_dir = init->first.config_dir, .is_control = true, .disks = &init->disks};
    const struct control_token admitted = {.disks = true, .control = CONTROL_HOSTS_MIN - 1};
    const struct control_route own = control_route_to(&init->local, nullptr);
    CLI_SCOPED(host_invitation) invitation = {.address = init->address};

    if (!init->cli->json)
        host_disks_print(&init->disks);
    enum dfs_status status = host_invite(&init->local, admitted, init->life_s, &invitation);

    if (status != DFS_OK)
        return status;
    (void)json_object_update_new(init->result, host_invitation_json(&invitation));
    status = host_progress_await(&roles, init->starts, &own.to, progress);
    if (status == DFS_OK && !init->cli->json)
        print_next(init, &invitation, progress);
    return status;
}

static enum dfs_status run_init(struct cli *cli, struct init *init)
{
    struct host_progress progress = {};

    init->cli = cli;
    (void)signal(SIGPIPE, SIG_IGN);
    enum dfs_status status = take_options(init);

    if (status != DFS_OK || (status = cli_report("INIT", gather(init), &init->why)) != DFS_OK)
        return status;
    const struct plan plan = plan_init(&init->facts);

    if (plan.status != DFS_OK)
        return plan_report(&plan, cli, "INIT");
    if (init->facts.exists)
        init->result = json_pack("{s:o}", "cluster", making_id_json(&init->local.meta.cluster));
    if (init->facts.exists && !cli->json)
        (void)printf(
            "The cluster in %s exists already. If you lack its password, run: dfs-auth user passwd " MAKING_ADMIN "\n"
            "If you lack its backup key, run: dfs cluster backup-key --replace\n",
            init->first.config_dir);
    for (int i = 0; i < plan.count && status == DFS_OK; i++) {
        if (plan.at[i].action == INIT_CREATE)
            status = create(init);
        else
            status = set_up_disk(init, plan.at[i].disk);
    }
    if (status == DFS_OK && init->facts.sets_up_host)
        status = invite_and_await(init, &progress);
    if (init->facts.sets_up_host)
        (void)json_object_update_new(init->result,
                                     json_pack("{s:o, s:b, s:o?}", "disks", host_disks_json(&init->disks), "working",
                                               progress.is_working, "start", progress.to_start));
    if (cli->json && init->result != nullptr) /* also after a failure, for the password */
        cli_print_json(json_incref(init->result));
    return status;
}

static void close_init(void *given)
{
    struct init *init = given;

    host_disks_close(&init->disks);
    dfs_free(init->data_dir);
    json_decref(init->result);
    dfs_wipe(&init->first, sizeof init->first);
    dfs_wipe(&init->backup_key, sizeof init->backup_key);
}

static const struct cli_option option_list[] = {
    HOST_DISK_OPTIONS(init, "an empty directory on a disk, for this host's blocks; can be repeated"),
    HOST_START_OPTION(init, starts),
    CLI_TEXT(init, recipient, "backup-recipient", 0, "KEY",
             "encrypt the nightly backups to this age or SSH public key, or to all keys in this file;\n"
             "default: create a key, and show it once"),
    CLI_TEXT(init, disks.zone, "zone", 0, "ZONE", "with --disk: failure domain, such as a rack"),
    CLI_TEXT(init, disks.machine, "host", 0, "NAME", "with --disk: the physical machine, if other hosts share it"),
    CLUSTER_ADDRESS(init, typed_address),
    CLUSTER_CONFIG_DIR(init, first.config_dir),
    CLUSTER_DATA_DIR(init, typed_data_dir),
    CLI_TEXT(init, first.ca, "ca", 0, "FILE",
             "use your own CA certificate chain, with the root last; default: create a CA"),
    CLI_TEXT(init, first.ca_key, "ca-key", 0, "FILE", "the private key of the first certificate in --ca"),
    CLI_RECOMMENDED(init, first.options.recommended),
    CLUSTER_EXPIRES(init, life),
};

CLI_COMMAND_WITH(cluster_init, run_init, init, option_list, .close = close_init);
