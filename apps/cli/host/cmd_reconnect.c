/* dfs host reconnect: tells all servers of this host where a control host is now. */
#include "apps/cli/host/gateway.h"
#include "apps/cli/host/options.h"
#include "apps/cli/host/step.h"
#include "apps/cli/host/units.h"
#include "apps/cli/setup/join_token.h"
#include "apps/cli/setup/neighbors.h"
#include "apps/common/control/moves.h"
#include "apps/common/daemon/orders.h"
#include "apps/common/os/file.h"
#include "apps/common/os/owner.h"
#include "apps/common/own_address.h"
#include "net_real/ca_fetch.h"

#include <stdio.h>
#include <string.h>

#define WHAT "RECONNECT"

/* The options; nullptr: not given. */
struct given {
    const char *address;
    const char *config_dir;
};

struct reconnect {
    struct given given;
    const char *directory;
    char auth[DFS_ADDRESS_LIST_BYTES];
    char metadata[DFS_ADDRESS_LIST_BYTES];
    struct dfs_addr peer;
    char *profile; /* the path of the gateway's; NULL: there is none */
    struct dfs_why why;
};

/* A host with only a gateway has the CA in its profile. */
static enum dfs_status find_fingerprint(struct reconnect *reconnect, uint8_t ret_fingerprint[DFS_FINGERPRINT_BYTES])
{
    char text[FINGERPRINT_TEXT_BYTES];

    if (fingerprint_of_file(control_path(reconnect->directory, "ca.pem").text, text, NULL) == DFS_OK &&
        fingerprint_parse(text, ret_fingerprint))
        return DFS_OK;
    struct dfs_profile *profile = dfs_alloc_zero(sizeof *profile);
    struct dfs_conf_error error;
    const bool has_profile =
        reconnect->profile != NULL && dfs_profile_read(reconnect->profile, profile, &error) == DFS_OK;
    const struct dfs_real_pem ca = dfs_profile_pem(profile->ca);
    const bool is_found = has_profile && (ca.path != NULL ? fingerprint_of_file(ca.path, text, NULL) == DFS_OK &&
                                                                fingerprint_parse(text, ret_fingerprint)
                                                          : dfs_cert_fingerprint(ca.text, ret_fingerprint) == DFS_OK);

    dfs_profile_close(profile);
    dfs_free(profile);
    dfs_why_set(&reconnect->why,
                "cannot read a server's configuration in %.200s; run this command as root on a server. "
                "On a client, use dfs login --cluster HOST",
                reconnect->directory);
    return is_found ? DFS_OK : DFS_BAD_CONFIG;
}

/* The auth server shows the CA also while the cluster has no leader. */
static enum dfs_status check(struct reconnect *reconnect, const char *typed)
{
    uint8_t fingerprint[DFS_FINGERPRINT_BYTES];
    struct dfs_ca_fetched ca = {.certificate = NULL};
    char text[DFS_ADDRESS_TEXT_BYTES];
    enum dfs_status status = cluster_address(typed, 0, reconnect->auth, &reconnect->why);

    if (status == DFS_OK && reconnect->given.address != NULL)
        status = cluster_address(reconnect->given.address, 0, text, &reconnect->why);
    if (status == DFS_OK)
        status = cluster_address(typed, 1, reconnect->metadata, &reconnect->why);
    if (status == DFS_OK)
        status = find_fingerprint(reconnect, fingerprint);
    if (status == DFS_OK)
        status = dfs_address_resolve(reconnect->auth, &reconnect->peer, &reconnect->why);
    if (status == DFS_OK)
        status = cluster_ca(reconnect->auth, fingerprint, &ca, &reconnect->why);
    dfs_free(ca.certificate);
    return status;
}

static void update_advertise(const struct reconnect *reconnect, const struct control_config *old, json_t *config)
{
    const unsigned advertised = neighbors_port_of(old->advertise);
    char text[DFS_ADDRESS_TEXT_BYTES];
    struct dfs_addr addr;
    struct dfs_why why;

    if (reconnect->given.address != NULL && cluster_address(reconnect->given.address, 0, text, &why) == DFS_OK) {
        *strrchr(text, ':') = '\0';
        (void)json_object_set_new(
            config, "advertise",
            json_sprintf("%s:%u", text, advertised != 0 ? advertised : neighbors_port_of(old->listen)));
    } else if (dfs_address_resolve(old->advertise, &addr, NULL) != DFS_OK || !dfs_address_is_own(&addr)) {
        (void)json_object_del(config, "advertise");
    }
}

static enum dfs_status update_server(struct reconnect *reconnect, const char *name, const struct control_config *old)
{
    json_auto_t *config = json_copy(old->source);
    struct dfs_conf_text file = {0};
    enum dfs_status status = DFS_OK;

    (void)json_object_update_new(config,
                                 json_pack("{s:s, s:s}", "auth", reconnect->auth, "metadata", reconnect->metadata));
    update_advertise(reconnect, old, config);
    if (json_equal(old->source, config))
        return DFS_OK;
    dfs_conf_text_add(&file, "%s.json", name);
    if (!dfs_directory_is_locked(old->data_dir))
        status = control_write_json(reconnect->directory, file.bytes, json_incref(config), &reconnect->why);
    /* A server may have started meanwhile. One that takes its lock later notices the new file by itself. */
    dfs_conf_text_add(&file, DFS_ORDER_NEXT);
    if (status == DFS_OK && dfs_directory_is_locked(old->data_dir))
        status = control_write_json(reconnect->directory, file.bytes, json_incref(config), &reconnect->why);
    dfs_conf_text_close(&file);
    return status;
}

static enum dfs_status update_servers(void *ctx)
{
    struct reconnect *reconnect = ctx;
    const struct control_path ca = control_path(reconnect->directory, "ca.pem");
    CONTROL_SCOPED(configs) servers = neighbors_data_servers(reconnect->directory);
    enum dfs_status status = dfs_become_owner(ca.text, ca.text, &reconnect->why);

    if (status == DFS_OK && control_has(reconnect->directory, CONTROL_HOST_FILE))
        status = control_write_text(reconnect->directory, CONTROL_HINT_FILE, control_address_text(reconnect->peer).text,
                                    &reconnect->why);
    for (size_t i = 0; i < servers.by_name.count && status == DFS_OK; i++)
        status = update_server(reconnect, servers.by_name.at[i].key, &servers.by_name.at[i].value);
    return cli_report(WHAT, status, &reconnect->why);
}

static enum dfs_status update_gateway(void *ctx)
{
    struct reconnect *reconnect = ctx;
    const char *profile = reconnect->profile;
    enum dfs_status status = dfs_become_owner(profile, profile, &reconnect->why);

    if (status == DFS_OK)
        status = dfs_profile_change(profile,
                                    json_pack("{s:s, s:s}", "auth", reconnect->auth, "metadata", reconnect->metadata),
                                    &reconnect->why);
    return cli_report(WHAT, status, &reconnect->why);
}

static enum dfs_status run(struct reconnect *reconnect, const struct cli *cli)
{
    const bool has_systemd = host_units_apply(reconnect->directory);
    enum dfs_status rc = cli_report(WHAT, check(reconnect, cli->operands[0]), &reconnect->why);

    if (rc == DFS_OK && control_has(reconnect->directory, "ca.pem"))
        rc = host_step(update_servers, reconnect);
    if (rc == DFS_OK && reconnect->profile != NULL)
        rc = host_step(update_gateway, reconnect);
    if (rc == DFS_OK && reconnect->profile != NULL && has_systemd)
        rc = host_systemctl((const char *const[]){"try-restart", "dfs-s3", NULL});
    if (rc == DFS_OK && cli->json)
        cli_print_json(json_pack("{s:s, s:s}", "auth", reconnect->auth, "metadata", reconnect->metadata));
    else if (rc == DFS_OK)
        (void)printf("This host's servers now look for the cluster at %s.%s\n"
                     "Once you have run this command on all hosts, check the result with dfs status.\n",
                     cli->operands[0], reconnect->profile != NULL && !has_systemd ? " Restart dfs-s3." : "");
    return rc;
}

static const struct cli_option option_list[] = {
    CLI_TEXT(reconnect, given.address, "address", 0, "HOST",
             "where others reach this host's data servers, as behind NAT; default: found"),
    HOST_CONFIG_DIR(reconnect, given.config_dir),
};

static enum dfs_status run_reconnect(struct cli *cli, struct reconnect *reconnect)
{
    (void)signal(SIGPIPE, SIG_IGN);
    reconnect->directory = cli_given_or(reconnect->given.config_dir, SERVICE_CONFIG_DIR);
    if (host_gateway_is_configured(reconnect->directory))
        reconnect->profile = host_gateway_profile(reconnect->directory);
    const enum dfs_status status = run(reconnect, cli);

    dfs_free(reconnect->profile);
    return status;
}

CLI_COMMAND_WITH(host_reconnect, run_reconnect, reconnect, option_list,
                 .required = {"argument HOST (the present name or address of a control host)"});
