/*
 * dfs host remove: removes a dead or running host with all its roles.
 *
 * All checks come before the first change. Then follows the drain, which is undone after a failure, and the control
 * role, which another removal may still block. The data servers go last, because a revocation is permanent.
 */
#include "apps/cli/admin/drain.h"
#include "apps/cli/admin/servers.h"
#include "apps/cli/host/inventory.h"
#include "apps/cli/host/options.h"
#include "apps/cli/host/step.h"
#include "apps/common/control/call.h"
#include "apps/common/control/host_token.h"
#include "apps/common/control/plan.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define WHAT "REMOVE"

#define POLL_NS (200 * DFS_MILLISECONDS)
#define DRAIN_POLL_NS DFS_SECONDS
/* Much longer than the leader takes to evict a silent server. */
#define HEARTBEAT_NS (120 * DFS_SECONDS)
/* The leader lists a removed control host until it next hears from etcd. */
#define STATUS_NS (15 * DFS_SECONDS)

/* The options; nullptr: not given. */
struct given {
    bool force;
    bool revoke;
    const char *config_dir;
};

struct removal {
    struct cli *cli;
    struct given given;
    json_t *host;
    json_t *servers;
    const char *control; /* its name as a control host; NULL: it is none */
    struct cli_stopping stopping;
    struct cli_without left;
    bool is_running;                        /* one of its data servers has sent a heartbeat since the last look began */
    bool is_drained[DFS_WITHOUT_NODES_MAX]; /* by this command, or an interrupted one; in the order of `stopping` */
    bool has_left_control;
    bool is_listed;    /* in the status, as a control host */
    int control_hosts; /* before the removal */
    json_t *secrets;   /* that it knew */
    struct dfs_why why;
};

static const char *directory_of(const struct removal *removal)
{
    return cli_given_or(removal->given.config_dir, SERVICE_CONFIG_DIR);
}

/* Running or dead -------------------------------------------------------------------------------------------------- */

static enum dfs_status pause_for(struct removal *removal, dfs_duration_ns pause_ns)
{
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), pause_ns);

    while (dfs_real_mono() < until && removal->cli->session.interrupts == 0)
        cli_session_poll(&removal->cli->session, (int)(POLL_NS / DFS_MILLISECONDS));
    return removal->cli->session.interrupts > 0 ? DFS_ABORTED : DFS_OK;
}

static bool is_own(const struct removal *removal, json_t *server)
{
    for (size_t i = 0; i < json_array_size(removal->servers); i++)
        if (strcmp(cli_text_of(json_array_get(removal->servers, i), "node"), cli_text_of(server, "node")) == 0)
            return true;
    return false;
}

/* *ret_is_known: each server has either stopped, or sent a heartbeat after `since`. */
static enum dfs_status read_heartbeats(struct removal *removal, dfs_time_ns since, bool *ret_is_known)
{
    const uint64_t waited_ms = (dfs_real_mono() - since) / DFS_MILLISECONDS;
    CLI_SCOPED(cli_servers) listed = {};
    const enum dfs_status rc = cli_servers_fetch(&removal->cli->session, WHAT, &listed);
    json_t *servers = cli_servers_json(&listed);

    removal->is_running = false;
    *ret_is_known = true;
    for (size_t i = 0; i < json_array_size(servers); i++) {
        json_t *server = json_array_get(servers, i);
        const uint64_t silent_ms = cli_number_of(server, "last_heartbeat_ms"); /* 0 also stands for never */

        if (!is_own(removal, server) || host_server_is_stopped(server))
            continue;
        removal->is_running = true;
        *ret_is_known &= silent_ms > 0 && silent_ms < waited_ms;
    }
    json_decref(servers);
    return rc;
}

/* Updates `is_running` and `left`. The leader lists a host that has just died as active, so only a new heartbeat
 * counts. The first question waits until a new leader has heard from the servers. */
static enum dfs_status look(struct removal *removal)
{
    const dfs_time_ns began = dfs_real_mono();
    bool is_known = false;

    if (removal->stopping.count == 0)
        return DFS_OK;
    enum dfs_status rc = cli_without_ask(&removal->cli->session, WHAT, &removal->stopping, &removal->left);
    const dfs_time_ns asked = dfs_real_mono();

    while (rc == DFS_OK && (rc = read_heartbeats(removal, began, &is_known)) == DFS_OK && !is_known)
        rc = dfs_real_mono() - asked < HEARTBEAT_NS
                 ? pause_for(removal, POLL_NS)
                 : cli_fail(WHAT, DFS_UNAVAILABLE, "this host's data servers neither work nor stop; see dfs status");
    if (rc != DFS_OK || removal->is_running)
        return rc;
    return cli_without_ask(&removal->cli->session, WHAT, &removal->stopping, &removal->left);
}

/* Checks ----------------------------------------------------------------------------------------------------------- */

static enum dfs_status check_control(struct removal *removal)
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
    return status == DFS_OK ? DFS_OK : cli_fail(WHAT, status, removal->why.text);
}

/* Orphans hold up only a running host, whose disks must be erased afterward. A dead host's removal leaves them as they
 * are. */
static void explain_orphans(struct removal *removal)
{
    const uint64_t count = removal->left.orphans;

    dfs_why_set(&removal->why,
                "this host holds %llu orphaned block%s, such as those of files newer than a restored backup, "
                "and a drain does not copy orphans. Unless you have a newer backup to restore, list them with "
                "dfs lost ls, delete them with dfs lost rm, and repeat this command",
                (unsigned long long)count, cli_plural(count));
}

/* Whether removing the servers now would lose anything. */
static enum dfs_status check_loss(struct removal *removal)
{
    const struct cli_without *left = &removal->left;
    const uint64_t last = left->nowhere_else > left->unreadable ? left->nowhere_else : left->unreadable;

    if (removal->given.force && !removal->is_running)
        return DFS_OK;
    if (last > 0)
        dfs_why_set(&removal->why,
                    "no other running host has a replica of %llu block%s. Start the missing servers, or move this "
                    "host's disks with dfs host token --replace; to give the blocks up, add --force",
                    (unsigned long long)last, cli_plural(last));
    else if (left->disputed > 0)
        dfs_why_set(&removal->why,
                    "this host's replicas differ from others, and may be the only intact ones; see dfs fsck");
    else if (removal->is_running && left->orphans > 0)
        explain_orphans(removal);
    else
        return DFS_OK;
    return cli_fail(WHAT, DFS_REFUSED, removal->why.text);
}

static enum dfs_status check_drain(struct removal *removal)
{
    const struct cli_without *left = &removal->left;
    char needed[CLI_SIZE_BYTES];
    char room[CLI_SIZE_BYTES];

    if (left->thin > 0 && left->keepers < left->wanted)
        dfs_why_set(&removal->why,
                    "blocks need %u different data servers, but only %u other%s can hold them; first add a host",
                    left->wanted, left->keepers, cli_plural(left->keepers));
    else if (left->thin > 0 && left->room_bytes < left->thin_bytes)
        dfs_why_set(&removal->why,
                    "%s must be copied, but the other hosts have only %s free; first add a host or a disk",
                    cli_size(left->thin_bytes, needed), cli_size(left->room_bytes, room));
    else if (left->refusal[0] != '\0')
        dfs_why_set(&removal->why, "without this host, %s; first add a host", left->refusal);
    else if (left->orphans > 0)
        explain_orphans(removal);
    else
        return DFS_OK;
    return cli_fail(WHAT, DFS_REFUSED, removal->why.text);
}

static enum dfs_status check_servers(struct removal *removal)
{
    struct cli_stopping *stopping = &removal->stopping;
    uint32_t draining = 0;
    json_t *server;
    size_t index;

    if (json_array_size(removal->servers) > DFS_WITHOUT_NODES_MAX)
        return cli_fail(WHAT, DFS_TOO_LARGE,
                        "this host has too many data servers; remove some with dfs node drain and "
                        "dfs node forget");
    json_array_foreach(removal->servers, index, server)
    {
        stopping->count += dfs_id_parse(cli_text_of(server, "node"), &stopping->nodes[stopping->count].node);
        draining += json_is_true(json_object_get(server, "draining"));
    }
    /* An interrupted removal has left them so. */
    for (uint32_t i = 0; i < stopping->count; i++)
        removal->is_drained[i] = draining == stopping->count;
    const enum dfs_status rc = look(removal);

    if (rc != DFS_OK || stopping->count == 0)
        return rc;
    return removal->is_running ? check_drain(removal) : check_loss(removal);
}

/* A drain cannot copy a block that no server has, and would wait for it without end. */
static enum dfs_status check_progress(struct removal *removal)
{
    struct cli_stopping none = {.count = 0};
    struct cli_without now = {.paths = NULL};
    enum dfs_status rc = cli_without_ask(&removal->cli->session, WHAT, &none, &now);

    if (rc != DFS_OK || now.nowhere_else == 0 || (rc = look(removal)) != DFS_OK || !removal->is_running)
        return rc;
    dfs_why_set(&removal->why,
                "the drain cannot complete: no running server has a replica of %llu block%s. Start the missing "
                "servers, or delete the files that dfs fsck lists",
                (unsigned long long)now.nowhere_else, cli_plural(now.nowhere_else));
    return cli_fail(WHAT, DFS_REFUSED, removal->why.text);
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

static enum dfs_status set_drain(struct removal *removal, uint32_t index, bool is_on)
{
    const struct dfs_m_drain order = {.node = removal->stopping.nodes[index].node, .on = is_on};

    return cli_session_do(&removal->cli->session, WHAT, DFS_CLIENT_DRAIN, &order, NULL, NULL);
}

static enum dfs_status undrain(struct removal *removal)
{
    enum dfs_status rc = DFS_OK;

    for (uint32_t i = 0; i < removal->stopping.count && rc == DFS_OK; i++) {
        rc = removal->is_drained[i] ? set_drain(removal, i, false) : DFS_OK;
        removal->is_drained[i] = rc != DFS_OK;
    }
    return rc;
}

/* It also ends when the host has died. */
static enum dfs_status await_drain(struct removal *removal)
{
    const bool shows = isatty(STDERR_FILENO) != 0;
    char words[CLI_WORDS_BYTES];
    enum dfs_status rc = DFS_OK;

    while (rc == DFS_OK && removal->is_running && cli_drain_blocks_left(&removal->left) > 0) {
        const uint64_t before = cli_drain_blocks_left(&removal->left);

        if (cli_drain_obstacle(&removal->left, words)[0] != '\0')
            return check_drain(removal) != DFS_OK ? DFS_REFUSED : cli_fail(WHAT, DFS_REFUSED, words);
        if (shows)
            (void)fprintf(stderr, "%s\033[K\r", cli_drain_left(&removal->left, words));
        rc = pause_for(removal, DRAIN_POLL_NS);
        if (rc == DFS_OK)
            rc = look(removal);
        if (shows)
            (void)fprintf(stderr, "\033[K");
        if (rc == DFS_OK && removal->is_running && cli_drain_blocks_left(&removal->left) >= before)
            rc = check_progress(removal);
    }
    return rc;
}

static enum dfs_status drain(struct removal *removal)
{
    char words[CLI_WORDS_BYTES];
    enum dfs_status rc = DFS_OK;

    /* A second Ctrl-C, or one during the removal of the control role, ends this process before back_out. */
    if (!removal->cli->json)
        (void)fprintf(stderr, "draining the host; after an interruption, that continues until you repeat this "
                              "command, or run dfs node undrain\n");
    for (uint32_t i = 0; i < removal->stopping.count && rc == DFS_OK; i++) {
        removal->is_drained[i] |= !json_is_true(json_object_get(json_array_get(removal->servers, i), "draining"));
        rc = set_drain(removal, i, true);
    }
    if (rc == DFS_OK)
        rc = look(removal);
    if (rc == DFS_OK && cli_drain_blocks_left(&removal->left) > 0 && !removal->cli->json)
        (void)fprintf(stderr, "moving the host's blocks: %s...\n", cli_drain_left(&removal->left, words));
    if (rc == DFS_OK)
        rc = await_drain(removal);
    if (rc == DFS_OK && !removal->is_running && !removal->cli->json)
        (void)fprintf(stderr, "the host has stopped responding, and is treated as dead\n");
    return rc == DFS_OK ? check_loss(removal) : rc;
}

static void explain_running_drain(const struct removal *removal)
{
    char word[CLI_SHOWN_BYTES];

    (void)fprintf(stderr, "dfs: the host was not removed, and its drain continues in the background.\n"
                          "To finish the removal, repeat this command. To cancel the drain, run:\n");
    for (uint32_t i = 0; i < removal->stopping.count; i++) {
        json_t *server = json_array_get(removal->servers, i);
        const char *name = cli_text_of(server, "name");

        if (removal->is_drained[i])
            (void)fprintf(stderr, "    dfs node undrain %s\n",
                          cli_shell_word(name[0] != '\0' ? name : cli_text_of(server, "node"), word));
    }
}

/* After a failure. An interrupted drain continues, so that its work is not lost. */
static void back_out(struct removal *removal)
{
    bool has_drained = false;

    for (uint32_t i = 0; i < removal->stopping.count; i++)
        has_drained |= removal->is_drained[i];
    if (removal->has_left_control)
        (void)fprintf(stderr, "dfs: the host is no longer a control host; repeat this command for its other roles\n");
    if (!has_drained)
        return;
    if (removal->cli->session.dfs != NULL && removal->cli->session.interrupts == 0 && undrain(removal) == DFS_OK)
        (void)fprintf(stderr, "dfs: the drain was cancelled, and the host's data servers stay in the cluster\n");
    else
        explain_running_drain(removal);
}

/* Only a revocation removes a running server. The others stay out until dfs join adopts their disks. */
static enum dfs_status forget_servers(struct removal *removal)
{
    enum dfs_status rc = DFS_OK;

    for (uint32_t i = 0; i < removal->stopping.count && rc == DFS_OK; i++) {
        const struct dfs_m_forget order = {.node = removal->stopping.nodes[i].node,
                                           .force = true,
                                           .stays_out = true,
                                           .revoke = removal->is_running || removal->given.revoke};

        rc = cli_session_do(&removal->cli->session, WHAT, DFS_CLIENT_FORGET, &order, NULL, NULL);
        removal->is_drained[i] &= rc != DFS_OK;
    }
    return rc;
}

static enum dfs_status forget_gateways(struct removal *removal)
{
    json_t *gateways = json_object_get(removal->host, "gateways");
    enum dfs_status rc = DFS_OK;

    for (size_t i = 0; i < json_array_size(gateways) && rc == DFS_OK; i++) {
        const struct dfs_m_forget order = {.service = dfs_text_of(cli_text_of(json_array_get(gateways, i), "name"))};

        rc = cli_session_do(&removal->cli->session, WHAT, DFS_CLIENT_FORGET, &order, NULL, NULL);
    }
    return rc;
}

static enum dfs_status remove_control(struct removal *removal)
{
    const char *const words[] = {"control", "remove", removal->control, "--json", "--config-dir", directory_of(removal),
                                 NULL};
    json_t *result = NULL;

    if (!removal->cli->json)
        (void)fprintf(stderr, "removing the control host, which takes up to a minute after a failure...\n");
    cli_session_close(&removal->cli->session);
    const enum dfs_status removed = host_step_command(words, &result);
    enum dfs_status rc = host_session_open(removal->cli, removal->given.config_dir, &removal->cli->session);

    removal->has_left_control = removed == DFS_OK;
    removal->secrets = json_incref(json_object_get(result, "secrets"));
    json_decref(result);
    if (removed != DFS_OK)
        return removed;
    /* That may have taken a minute. */
    const bool was_running = removal->is_running;

    if (rc != DFS_OK || removal->stopping.count == 0 || (rc = look(removal)) != DFS_OK)
        return rc;
    return removal->is_running && !was_running ? drain(removal) : check_loss(removal);
}

static void take_status(void *ctx, const struct dfs_client_result *result)
{
    struct removal *removal = ctx;
    const struct dfs_m_health_done *health = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_HEALTH_DONE)
        return;
    removal->is_listed =
        health->metadata_count > health->control_hosts_count || health->engine_members > health->control_hosts_count;
}

/* Otherwise the next dfs status would advise to remove the host. */
static void await_status(struct removal *removal)
{
    const dfs_time_ns began = dfs_real_mono();

    removal->cli->session.quiet = true;
    while (cli_session_do(&removal->cli->session, WHAT, DFS_CLIENT_HEALTH, NULL, take_status, removal) == DFS_OK &&
           removal->is_listed && dfs_real_mono() - began < STATUS_NS && pause_for(removal, POLL_NS) == DFS_OK)
        continue;
}

static void print_result(const struct removal *removal)
{
    const bool keeps_disks = removal->stopping.count > 0 && !removal->is_running && !removal->given.revoke;
    const char *name = cli_text_of(removal->host, "name");
    char shown[CLI_SHOWN_BYTES];

    if (removal->control != NULL && removal->control_hosts <= CONTROL_HOSTS_MIN)
        (void)fprintf(stderr, "dfs: warning: the cluster has no failover until it has %d control hosts again\n",
                      CONTROL_HOSTS_MIN);
    if (removal->left.orphans > 0)
        (void)fprintf(stderr,
                      "dfs: warning: the host's disks hold %llu orphaned block%s, such as those of files newer "
                      "than a restored backup; keep the disks if you might restore a newer one\n",
                      (unsigned long long)removal->left.orphans, cli_plural(removal->left.orphans));
    if (removal->cli->json) {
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
    if (host_token_count(directory_of(removal)) > 0)
        (void)printf(
            "A join token is still valid, and the host may have it; to cancel it, run: dfs host token --revoke\n");
    (void)printf("To add a host in its place, run: dfs host token%s\n", removal->control != NULL ? " --control" : "");
}

static enum dfs_status remove_host(struct removal *removal)
{
    json_t *control = json_object_get(removal->host, "control");
    enum dfs_status rc = DFS_OK;

    removal->servers = json_object_get(removal->host, "servers");
    removal->control = json_is_null(control) ? NULL : cli_text_of(control, "name");
    if (removal->control != NULL)
        rc = check_control(removal);
    if (rc == DFS_OK)
        rc = check_servers(removal);
    if (rc == DFS_OK && removal->is_running)
        rc = drain(removal);
    if (rc == DFS_OK && removal->control != NULL)
        rc = remove_control(removal);
    if (rc == DFS_OK && !removal->is_running) /* its disks must accept blocks if they return */
        rc = undrain(removal);
    if (rc == DFS_OK)
        rc = forget_gateways(removal);
    if (rc == DFS_OK)
        rc = forget_servers(removal);
    if (rc == DFS_OK && removal->control != NULL)
        await_status(removal);
    if (rc == DFS_OK)
        print_result(removal);
    else
        back_out(removal);
    return rc;
}

/* The command line ------------------------------------------------------------------------------------------------- */

static const struct cli_option option_list[] = {
    CLI_FLAG(removal, given.force, "force", 0, "remove a dead host even if it has the last replicas of some blocks"),
    CLI_FLAG(removal, given.revoke, "revoke", 0,
             "also revoke the stopped data servers, so that their disks cannot return"),
    HOST_CONFIG_DIR(removal, given.config_dir),
};

static enum dfs_status run_removal(struct cli *cli, struct removal *removal)
{
    json_auto_t *hosts = nullptr;
    enum dfs_status status = host_session_open(cli, removal->given.config_dir, &cli->session);

    removal->cli = cli;
    if (status == DFS_OK)
        status = host_inventory_read(&cli->session, removal->given.config_dir, &hosts);
    if (status == DFS_OK)
        status = host_inventory_find(hosts, cli->operands[0], &removal->host);
    for (size_t i = 0; i < json_array_size(hosts); i++)
        removal->control_hosts += !json_is_null(json_object_get(json_array_get(hosts, i), "control"));
    if (status == DFS_OK)
        status = remove_host(removal);
    json_decref(removal->secrets);
    return status;
}

CLI_COMMAND_WITH(host_remove, run_removal, removal, option_list, .required = {"argument NAME"});
