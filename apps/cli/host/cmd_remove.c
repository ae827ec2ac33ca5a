/*
 * dfs host remove: removes a dead or running host with all its roles.
 *
 * All checks come before the first change. The roles that give the host its name go last, so the same command finds
 * it again after an interruption.
 */
#include "apps/cli/admin/drain.h"
#include "apps/cli/admin/servers.h"
#include "apps/cli/host/commands.h"
#include "apps/cli/host/inventory.h"
#include "apps/cli/host/step.h"
#include "apps/common/control/call.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define WHAT "REMOVE"

enum { OPTION_FORCE, OPTION_REVOKE, OPTION_CONFIG_DIR, OPTION_COUNT };

static const struct dfs_option option_list[] = {
    [OPTION_FORCE] = {"force", 0, NULL, "remove a dead host even if it has the last replicas of some blocks"},
    [OPTION_REVOKE] = {"revoke", 0, NULL, "also revoke the stopped data servers, so that their disks cannot return"},
    [OPTION_CONFIG_DIR] = HOST_OPTION_CONFIG_DIR,
    CLI_OPTIONS,
};

struct removal {
    struct cli_options cli;
    const char *given[OPTION_COUNT];
    struct cli_session session;
    json_t *host;
    json_t *servers;
    const char *control; /* its name as a control host; NULL: it is none */
    struct cli_stopping stopping;
    struct cli_without left;
    bool is_running; /* one of its data servers is */
    json_t *secrets; /* that it knew */
    struct dfs_why why;
};

static const char *directory_of(const struct removal *removal)
{
    return removal->given[OPTION_CONFIG_DIR] != NULL ? removal->given[OPTION_CONFIG_DIR] : SERVICE_CONFIG_DIR;
}

/* All functions return 0, or the exit code. */

/* Checks ----------------------------------------------------------------------------------------------------------- */

static int check_control(struct removal *removal)
{
    const char *directory = directory_of(removal);

    if (access(control_path(directory, "meta.json").text, R_OK) != 0)
        return cli_fail(WHAT, DFS_DENIED, "this is a control host; run the command as root on another control host");
    if (!control_has_peers(directory))
        return cli_fail(WHAT, DFS_REFUSED, "this is the cluster's only control host; add two more first");
    struct control_local *local = dfs_alloc_zero(sizeof *local);
    const dfs_time_ns began = dfs_real_mono();
    json_t *reply = NULL;
    enum dfs_status status = control_local_read(directory, local, &removal->why);

    for (bool asks = status == DFS_OK; asks; asks = control_pause_for_retry(status, began)) {
        const struct control_route route = control_route_to(local, NULL);

        status = control_ask(&route, json_pack("{s:s, s:s}", "verb", "removable", "name", removal->control), &reply,
                             &removal->why);
    }
    json_decref(reply);
    dfs_free(local);
    return status == DFS_OK ? 0 : cli_fail(WHAT, status, removal->why.text);
}

/* Whether removing the servers now would lose anything. */
static int check_loss(struct removal *removal)
{
    const struct cli_without *left = &removal->left;
    const uint64_t last = left->nowhere_else > left->unreadable ? left->nowhere_else : left->unreadable;

    if (removal->given[OPTION_FORCE] != NULL && !removal->is_running)
        return 0;
    if (last > 0)
        dfs_why_set(&removal->why,
                    "no other running host has a replica of %llu block%s. Start the missing servers, or move this "
                    "host's disks with dfs host token --replace; to give the blocks up, add --force",
                    (unsigned long long)last, cli_plural(last));
    else if (left->disputed > 0)
        dfs_why_set(&removal->why,
                    "this host's replicas differ from others, and may be the only intact ones; see dfs fsck");
    else if (left->orphans > 0)
        dfs_why_set(&removal->why, "this host holds %llu block%s that only a newer backup knows; see dfs lost ls",
                    (unsigned long long)left->orphans, cli_plural(left->orphans));
    else
        return 0;
    return cli_fail(WHAT, DFS_REFUSED, removal->why.text);
}

static int check_drain(struct removal *removal)
{
    const struct cli_without *left = &removal->left;
    char needed[CLI_SIZE_BYTES];
    char room[CLI_SIZE_BYTES];

    if (left->thin > 0 && left->keepers < left->wanted)
        dfs_why_set(&removal->why,
                    "blocks need %u replicas, but only %u other data server%s can hold them; first add a host",
                    left->wanted, left->keepers, cli_plural(left->keepers));
    else if (left->thin > 0 && left->room_bytes < left->thin_bytes)
        dfs_why_set(&removal->why,
                    "%s must be copied, but the other hosts have only %s free; first add a host or a disk",
                    cli_size(left->thin_bytes, needed), cli_size(left->room_bytes, room));
    else if (left->refusal[0] != '\0')
        dfs_why_set(&removal->why, "without this host, %s; first add a host", left->refusal);
    else if (left->orphans > 0)
        dfs_why_set(&removal->why, "this host holds %llu block%s that only a newer backup knows; see dfs lost ls",
                    (unsigned long long)left->orphans, cli_plural(left->orphans));
    else
        return 0;
    return cli_fail(WHAT, DFS_REFUSED, removal->why.text);
}

static int check_servers(struct removal *removal)
{
    struct cli_stopping *stopping = &removal->stopping;
    json_t *server;
    size_t index;

    if (json_array_size(removal->servers) > DFS_WITHOUT_NODES_MAX)
        return cli_fail(WHAT, DFS_TOO_LARGE,
                        "this host has too many data servers; remove some with dfs node drain and "
                        "dfs node forget");
    json_array_foreach(removal->servers, index, server)
    {
        stopping->count += dfs_id_parse(cli_text_of(server, "node"), &stopping->nodes[stopping->count].node);
        removal->is_running |= !host_server_is_stopped(server);
    }
    if (stopping->count == 0)
        return 0;
    const int rc = cli_without_ask(&removal->session, WHAT, stopping, &removal->left);

    if (rc != 0)
        return rc;
    return removal->is_running ? check_drain(removal) : check_loss(removal);
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

static int drain(struct removal *removal)
{
    char words[CLI_WORDS_BYTES];
    int rc = 0;

    for (uint32_t i = 0; i < removal->stopping.count && rc == 0; i++) {
        const struct dfs_m_drain order = {.node = removal->stopping.nodes[i].node, .on = true};

        rc = cli_session_do(&removal->session, WHAT, DFS_CLIENT_DRAIN, &order, NULL, NULL);
    }
    if (rc == 0)
        rc = cli_without_ask(&removal->session, WHAT, &removal->stopping, &removal->left);
    if (rc == 0 && cli_drain_blocks_left(&removal->left) > 0 && !removal->cli.json)
        (void)fprintf(stderr, "moving the host's blocks: %s...\n", cli_drain_left(&removal->left, words));
    if (rc == 0)
        rc = cli_drain_wait(&removal->session, WHAT, &removal->stopping, &removal->left);
    if (rc == 1)
        return cli_fail(WHAT, DFS_REFUSED, cli_drain_obstacle(&removal->left, words));
    if (removal->session.interrupts > 0)
        (void)fprintf(stderr,
                      "dfs: the host's servers continue to drain; repeat this command, or run dfs node undrain\n");
    return rc == 0 ? check_loss(removal) : rc;
}

/* Only a revocation keeps a running server from joining again. */
static int forget_servers(struct removal *removal)
{
    int rc = 0;

    for (uint32_t i = 0; i < removal->stopping.count && rc == 0; i++) {
        const struct dfs_m_forget order = {.node = removal->stopping.nodes[i].node,
                                           .force = true,
                                           .revoke = removal->is_running || removal->given[OPTION_REVOKE] != NULL};

        rc = cli_session_do(&removal->session, WHAT, DFS_CLIENT_FORGET, &order, NULL, NULL);
    }
    return rc;
}

static int forget_gateways(struct removal *removal)
{
    json_t *gateways = json_object_get(removal->host, "gateways");
    int rc = 0;

    for (size_t i = 0; i < json_array_size(gateways) && rc == 0; i++) {
        const struct dfs_m_forget order = {.service = dfs_text_of(cli_text_of(json_array_get(gateways, i), "name"))};

        rc = cli_session_do(&removal->session, WHAT, DFS_CLIENT_FORGET, &order, NULL, NULL);
    }
    return rc;
}

static int remove_control(struct removal *removal)
{
    const char *const words[] = {"control", "remove", removal->control, "--json", "--config-dir", directory_of(removal),
                                 NULL};
    json_t *result = NULL;

    if (!removal->cli.json)
        (void)fprintf(stderr, "removing the control host, which takes up to a minute after a failure...\n");
    const int rc = host_step_command(cli_control, words, &result);

    removal->secrets = json_incref(json_object_get(result, "secrets"));
    json_decref(result);
    return rc;
}

static void print_result(const struct removal *removal)
{
    const bool keeps_disks =
        removal->stopping.count > 0 && !removal->is_running && removal->given[OPTION_REVOKE] == NULL;
    const char *name = cli_text_of(removal->host, "name");
    char shown[CLI_SHOWN_BYTES];

    if (removal->cli.json) {
        cli_print_json(json_pack("{s:s, s:b, s:i, s:b, s:O?}", "removed", name, "control", removal->control != NULL,
                                 "disks", removal->stopping.count, "disks_can_return", keeps_disks, "secrets",
                                 removal->secrets));
        return;
    }
    (void)printf("%s was removed from the cluster.\n", cli_shown(name, shown));
    if (removal->is_running)
        (void)printf(
            "Its blocks are on other hosts. Switch it off, or uninstall dfs there; erase its disks before reuse.\n");
    if (keeps_disks)
        (void)printf("Its intact disks keep their blocks if a host joins with them.\n");
    if (json_array_size(json_object_get(removal->host, "gateways")) > 0)
        (void)printf("Its gateway works for as long as it runs, and its account exists.\n");
    if (removal->control != NULL)
        (void)printf("Its system disk has secrets of the cluster; erase it, or see \"After a leak\" in SECURITY.md.\n");
    if (!removal->is_running && removal->left.refusal[0] != '\0')
        (void)printf("Until another host joins, %s.\n", cli_shown(removal->left.refusal, shown));
    (void)printf("To add a host in its place, run: dfs host token%s\n", removal->control != NULL ? " --control" : "");
}

static int remove_host(struct removal *removal)
{
    json_t *control = json_object_get(removal->host, "control");
    int rc = 0;

    removal->servers = json_object_get(removal->host, "servers");
    removal->control = json_is_null(control) ? NULL : cli_text_of(control, "name");
    if (removal->control != NULL)
        rc = check_control(removal);
    if (rc == 0)
        rc = check_servers(removal);
    if (rc == 0 && removal->is_running)
        rc = drain(removal);
    if (rc == 0)
        rc = forget_gateways(removal);
    if (rc == 0)
        rc = forget_servers(removal);
    cli_session_close(&removal->session);
    if (rc == 0 && removal->control != NULL)
        rc = remove_control(removal);
    if (rc == 0)
        print_result(removal);
    return rc;
}

int cli_host_remove(int argc, char **argv)
{
    struct removal removal = {.host = NULL};
    struct cli_options *cli = &removal.cli;
    json_t *hosts = NULL;
    int rc;

    cli_options_init(cli, "host remove", option_list, sizeof option_list / sizeof option_list[0]);
    while ((rc = cli_options_next(cli, argc, argv)) >= 0)
        removal.given[rc] = option_list[rc].value != NULL ? cli->options.value : "";
    if (rc == DFS_OPTIONS_BAD)
        return dfs_status_exit_code(DFS_BAD_USAGE);
    if ((rc = cli_check_arguments(cli, 1, 1, "argument NAME")) >= 0 ||
        (rc = host_session_open(cli, removal.given[OPTION_CONFIG_DIR], &removal.session)) != 0)
        return rc;
    rc = host_inventory_read(&removal.session, removal.given[OPTION_CONFIG_DIR], &hosts);
    if (rc == 0)
        rc = host_inventory_find(hosts, cli->options.arguments[0], &removal.host);
    if (rc == 0)
        rc = remove_host(&removal);
    cli_session_close(&removal.session);
    json_decref(removal.secrets);
    json_decref(hosts);
    return rc;
}
