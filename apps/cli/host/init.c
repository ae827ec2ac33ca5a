#include "apps/cli/host/init.h"

#include "apps/cli/admin/recommend.h"
#include "apps/cli/host/invite.h"
#include "apps/cli/host/progress.h"
#include "apps/cli/host/step.h"
#include "apps/cli/setup/join_token.h"
#include "apps/common/auth/authority.h"
#include "apps/common/control/call.h"
#include "apps/common/control/etcd_program.h"
#include "apps/common/os/file.h"
#include "apps/common/os/owner.h"
#include "apps/common/own_address.h"
#include "core/base/mem.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

struct first_host {
    const struct host_init *init;
    char address[DFS_ADDRESS_TEXT_BYTES]; /* HOST[:PORT], for the other hosts */
    struct dfs_addr auth;
    uint64_t life_s;
    struct control_local local;
    json_t *result;
    struct dfs_why why;
};

/* Checks, which change nothing ------------------------------------------------------------------------------------- */

/* A loopback address is used only if it was typed as such. */
static enum dfs_status choose_address(struct first_host *first)
{
    const char *typed = first->init->address;
    char name[DFS_ADDRESS_TEXT_BYTES] = "";
    char full[DFS_ADDRESS_TEXT_BYTES];

    if (typed == NULL)
        (void)gethostname(name, DFS_SERVER_NAME_BYTES_MAX);
    if (cluster_address(typed != NULL ? typed : "localhost", 0, full, &first->why) != DFS_OK ||
        dfs_address_resolve(full, &first->auth, &first->why) != DFS_OK)
        return DFS_BAD_USAGE;
    const bool is_own_name = typed != NULL && dfs_address_is_loopback(&first->auth) && strncmp(typed, "127.", 4) != 0 &&
                             strncmp(typed, "localhost", strlen("localhost")) != 0 && strstr(typed, "::1") == NULL;

    if (typed == NULL || is_own_name)
        host_invite_address(name, first->auth.port, first->address);
    else
        (void)snprintf(first->address, sizeof first->address, "%s", typed);
    if (dfs_address_is_own(&first->auth) && !dfs_address_is_wildcard(&first->auth))
        return DFS_OK;
    dfs_why_set(&first->why, "--address %.200s is not an address of this host", typed);
    return DFS_BAD_USAGE;
}

static enum dfs_status check_ports(struct first_host *first)
{
    struct dfs_addr any = {.ip = {[10] = 0xff, [11] = 0xff}};

    for (int port = first->auth.port - CONTROL_PORT_AGENT; port <= first->auth.port + 1; port++) {
        any.port = (uint16_t)port;
        if (dfs_address_bind_error(&any) == EADDRINUSE) {
            dfs_why_set(&first->why,
                        "port %d is in use; stop its server, or choose other ports with --address HOST:PORT", port);
            return DFS_BAD_CONFIG;
        }
    }
    return DFS_OK;
}

static enum dfs_status check_existing(struct first_host *first)
{
    const struct host_init *init = first->init;
    enum dfs_status status = control_check_member(init->config_dir, &first->why);

    if (status == DFS_OK)
        status = control_local_read(init->config_dir, &first->local, &first->why);
    if (status == DFS_OK && (control_has_peers(init->config_dir) || control_has_external_etcd(init->config_dir))) {
        dfs_why_set(&first->why,
                    "%.200s belongs to a cluster with several hosts; to add a disk or a host, see dfs host token",
                    init->config_dir);
        return DFS_BAD_USAGE;
    }
    for (int i = 0; i < init->disks->count && status == DFS_OK; i++) {
        const struct host_disk *disk = &init->disks->at[i];

        if (disk->kind == HOST_DISK_ADOPTED || disk->kind == HOST_DISK_EMPTY) {
            dfs_why_set(&first->why,
                        "%.200s belongs to an existing data server; mount its disk, or see dfs host token --replace",
                        disk->path);
            status = DFS_REFUSED;
        }
    }
    return status;
}

static enum dfs_status check(struct first_host *first)
{
    const struct host_init *init = first->init;
    enum dfs_status status = choose_address(first);

    if (status == DFS_OK)
        status = host_disks_examine(init->disks, init->config_dir, &first->why);
    if (status == DFS_OK && !init->exists)
        status = host_disks_check_cluster(init->disks, &first->local.meta.cluster, &first->why);
    if (status == DFS_OK && !init->exists && control_has(init->config_dir, "ca.pem") &&
        !control_has(init->config_dir, "ca.key") && !init->disks->is_fresh) {
        dfs_why_set(&first->why, "this host already has data servers of a cluster, in %.200s", init->config_dir);
        return DFS_BAD_USAGE;
    }
    if (status == DFS_OK)
        status = init->exists ? check_existing(first) : check_ports(first);
    return status;
}

/* Steps ------------------------------------------------------------------------------------------------------------ */

static enum dfs_status create(void *ctx)
{
    const struct first_host *first = ctx;

    return first->init->create(first->init->ctx, first->address);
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

static enum dfs_status configure_disks(struct first_host *first)
{
    const struct host_init *init = first->init;
    json_t *ca = control_read_text(control_path(init->config_dir, "ca.pem").text);
    const struct node_join_options options = {
        .config_dir = init->config_dir,
        .cluster = first->address,
        .zone = init->zone,
        .host = init->machine,
        .certifier = {.ca = ca != NULL ? json_string_value(ca) : "", .issue = issue, .ctx = &first->local.auth}};
    enum dfs_status rc = DFS_OK;

    for (int i = 0; i < init->disks->count && rc == DFS_OK; i++)
        rc = host_disk_configure(init->cli, &init->disks->at[i], first->local.name, options);
    json_decref(ca);
    return rc;
}

static enum dfs_status invite(void *ctx)
{
    struct first_host *first = ctx;
    const struct control_local *local = &first->local;
    json_t *invitation = NULL;
    enum dfs_status status = dfs_become_owner(local->key.text, local->key.text, &first->why);

    if (status == DFS_OK)
        status =
            host_invite(local, first->address, json_pack("{s:b, s:i}", "disks", true, "control", CONTROL_HOSTS_MIN - 1),
                        first->life_s, &invitation, &first->why);
    if (status != DFS_OK)
        return cli_fail("INIT", status, first->why.text);
    cli_print_json(invitation);
    return DFS_OK;
}

/* Printing --------------------------------------------------------------------------------------------------------- */

/* They come first, because a later step may fail or be interrupted. */
static void print_secrets(const struct first_host *first)
{
    if (first->init->exists) {
        (void)printf(
            "The cluster in %s exists already. If you lack its password, run: dfs-auth user passwd " MAKING_ADMIN "\n",
            first->init->config_dir);
        return;
    }
    cli_recommend_print_stored(json_object_get(first->result, "recommended"));
    (void)printf("The cluster is set up in %s. Save these values; the password will not be shown again:\n\n"
                 "  fingerprint of the CA   %s\n"
                 "  password of " MAKING_ADMIN "       %s\n\n",
                 first->init->config_dir, control_text(first->result, "fingerprint"),
                 control_text(first->result, "password"));
}

static void print_next(const struct first_host *first, const struct host_progress *progress)
{
    const char *life = first->init->life != NULL ? first->init->life : HOST_INVITE_CONTROL_LIFE;
    struct control_etcd etcd;
    char word[CLI_SHOWN_BYTES];

    if (progress->is_working)
        (void)printf("%s is working.\n", first->local.name);
    host_progress_print(progress, "continue below");
    (void)printf("\nOn each other host, run this line within %s, with that host's disks. Keep it secret.\n"
                 "The next two hosts also become control hosts, which gives the cluster failover.\n\n  %s\n\n"
                 "On a client:\n\n  dfs login " MAKING_ADMIN " --cluster %s --fingerprint %s\n",
                 life, control_text(first->result, "join"), cli_shell_word(first->address, word),
                 control_text(first->result, "fingerprint"));
    if (control_find_etcd(&etcd, NULL) != DFS_OK)
        (void)fprintf(stderr, "dfs: warning: failover needs etcd on all three hosts; install etcd-server here first\n");
}

static enum dfs_status complete(struct first_host *first)
{
    const struct host_init *init = first->init;
    const struct host_roles roles = {.config_dir = init->config_dir, .is_control = true, .disks = init->disks};
    struct host_progress progress = {0};
    json_t *invitation = NULL;
    const enum dfs_status status = control_local_read(init->config_dir, &first->local, &first->why);
    enum dfs_status rc = status == DFS_OK ? configure_disks(first) : cli_fail("INIT", status, first->why.text);

    if (rc == DFS_OK && !init->cli->json)
        host_disks_print(init->disks);
    if (rc == DFS_OK)
        rc = host_step(invite, first, &invitation);
    if (rc == DFS_OK) {
        const struct control_route own = control_route_to(&first->local, NULL);

        (void)json_object_update(first->result, invitation);
        rc = host_progress_await(&roles, init->starts, &own.to, &progress);
    }
    (void)json_object_update_new(first->result, json_pack("{s:o, s:b, s:O?}", "disks", host_disks_json(init->disks),
                                                          "working", progress.is_working, "start", progress.to_start));
    if (rc == DFS_OK && !init->cli->json)
        print_next(first, &progress);
    json_decref(progress.to_start);
    json_decref(invitation);
    return rc;
}

static enum dfs_status run(struct first_host *first)
{
    const struct host_init *init = first->init;
    enum dfs_status rc =
        host_invite_read_life(init->cli, init->life != NULL ? init->life : HOST_INVITE_CONTROL_LIFE, &first->life_s);

    if (rc != DFS_OK)
        return rc;
    const enum dfs_status status = check(first);

    if (status != DFS_OK)
        return cli_fail("INIT", status, first->why.text);
    if (init->exists)
        first->result = json_pack("{s:o}", "cluster", making_id_json(&first->local.meta.cluster));
    else if ((rc = host_step(create, first, &first->result)) != DFS_OK)
        return rc;
    if (!init->cli->json)
        print_secrets(first);
    rc = complete(first);
    if (init->cli->json) /* also after a failure, for the password */
        cli_print_json(json_incref(first->result));
    return rc;
}

enum dfs_status host_init(const struct host_init *init)
{
    struct first_host *first = dfs_alloc_zero(sizeof *first);

    first->init = init;
    (void)signal(SIGPIPE, SIG_IGN);
    const enum dfs_status rc = run(first);

    json_decref(first->result);
    dfs_free(first);
    return rc;
}
