/* dfs host remove: removes a dead or running host with all its roles. ../plans/removal.c decides how. */
#include "apps/cli/admin/drain.h"
#include "apps/cli/host/inventory.h"
#include "apps/cli/host/options.h"
#include "apps/cli/host/step.h"
#include "apps/cli/plans/plan.h"
#include "apps/cli/setup/control_remove.h"
#include "apps/common/control/call.h"
#include "apps/common/control/host_token.h"

#include <stdio.h>
#include <unistd.h>

#define WHAT "REMOVE"

#define POLL_NS (200 * DFS_MILLISECONDS)
#define DRAIN_POLL_NS DFS_SECONDS
/* Much longer than the leader takes to evict a silent server. */
#define HEARTBEAT_NS (120 * DFS_SECONDS)
/* The leader lists a removed control host until it next hears from etcd. */
#define STATUS_NS (15 * DFS_SECONDS)

struct removal {
    struct cli *cli;
    const char *config_dir; /* as given */
    const char *directory;
    const struct host *host;
    struct removal_facts facts;
    struct cli_stopping stopping;          /* the host's data servers, in their order */
    bool is_marked[DFS_WITHOUT_NODES_MAX]; /* as draining, by this command or an interrupted one */
    struct control_local local;            /* if it is a control host, this other one */
};

[[gnu::format(printf, 2, 3)]] static void tell(const struct removal *removal, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    if (!removal->cli->json)
        (void)vfprintf(stderr, format, arguments);
    va_end(arguments);
}

static enum dfs_status pause_for(struct cli_session *session, dfs_duration_ns pause_ns)
{
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), pause_ns);

    while (dfs_real_mono() < until && session->interrupts == 0)
        cli_session_poll(session, (int)(POLL_NS / DFS_MILLISECONDS));
    if (session->interrupts > 0)
        return DFS_ABORTED;
    return DFS_OK;
}

/* Facts ------------------------------------------------------------------------------------------------------------ */

/* *ret_is_known: each server has either stopped, or sent a heartbeat after `since`. */
static enum dfs_status read_heartbeats(struct removal *removal, dfs_time_ns since, bool *ret_is_known)
{
    const uint64_t waited_ms = (dfs_real_mono() - since) / DFS_MILLISECONDS;
    CLI_SCOPED(control_servers) servers = {};
    const enum dfs_status status = host_servers_read(&removal->cli->session, WHAT, &servers);

    removal->facts.is_running = false;
    *ret_is_known = true;
    for (uint32_t i = 0; i < removal->stopping.count; i++) {
        const struct control_server *server = control_servers_find(&servers, &removal->stopping.nodes[i].node);

        if (server == nullptr || server->is_stopped)
            continue;
        removal->facts.is_running = true;
        *ret_is_known &= server->silent_ms > 0 && server->silent_ms < waited_ms;
    }
    return status;
}

/* Updates `is_running` and `left`. The leader lists a host that has just died as active, so only a new heartbeat
 * counts. The first question waits until a new leader has heard from the servers. */
static enum dfs_status look(struct removal *removal)
{
    struct cli_session *session = &removal->cli->session;
    const dfs_time_ns began = dfs_real_mono();
    bool is_known = false;

    if (removal->stopping.count == 0)
        return DFS_OK;
    enum dfs_status status = cli_without_ask(session, WHAT, &removal->stopping, &removal->facts.left);
    const dfs_time_ns asked = dfs_real_mono();

    while (status == DFS_OK && (status = read_heartbeats(removal, began, &is_known)) == DFS_OK && !is_known) {
        if (dfs_real_mono() - asked >= HEARTBEAT_NS)
            return cli_fail(WHAT, DFS_UNAVAILABLE, "this host's data servers neither work nor stop; see dfs status");
        status = pause_for(session, POLL_NS);
    }
    if (status != DFS_OK || removal->facts.is_running)
        return status;
    return cli_without_ask(session, WHAT, &removal->stopping, &removal->facts.left);
}

/* The agent decides whether the cluster can spare a control host. */
static enum dfs_status check_control(struct removal *removal)
{
    struct dfs_why why;

    if (access(control_path(removal->directory, "meta.json").text, R_OK) != 0)
        return cli_fail(WHAT, DFS_DENIED, "this is a control host; run the command as root on another control host");
    if (!control_has_peers(removal->directory))
        return cli_fail(WHAT, DFS_REFUSED, "this is the cluster's only control host; add two more first");
    enum dfs_status status = control_local_read(removal->directory, &removal->local, &why);
    struct control_route route = control_route_to(&removal->local, nullptr);

    route.patience = CONTROL_THROUGH_FAILOVER;
    if (status == DFS_OK)
        status = control_ask_removable(&route, &(struct control_removable_request){.name = removal->host->name},
                                       nullptr, &why);
    return cli_report(WHAT, status, &why);
}

static enum dfs_status gather(struct removal *removal)
{
    const struct control_servers *servers = &removal->host->servers;
    struct removal_facts *facts = &removal->facts;
    enum dfs_status status = DFS_OK;

    facts->is_control = removal->host->control != HOST_NOT_CONTROL;
    facts->has_gateways = removal->host->gateways.count > 0;
    facts->has_servers = servers->count > 0;
    if (facts->is_control && (status = check_control(removal)) != DFS_OK)
        return status;
    if (servers->count > DFS_WITHOUT_NODES_MAX)
        return cli_fail(WHAT, DFS_TOO_LARGE,
                        "this host has too many data servers; remove some with dfs node drain and dfs node forget");
    /* An interrupted removal has left all of them draining. */
    facts->has_own_drain = facts->has_servers;
    for (size_t i = 0; i < servers->count; i++) {
        removal->stopping.nodes[removal->stopping.count++].node = servers->at[i].node;
        facts->has_own_drain &= servers->at[i].is_draining;
    }
    for (size_t i = 0; i < servers->count; i++)
        removal->is_marked[i] = facts->has_own_drain;
    return look(removal);
}

/* The drain -------------------------------------------------------------------------------------------------------- */

static enum dfs_status set_drain(struct removal *removal, uint32_t index, bool is_on)
{
    const struct dfs_m_drain order = {.node = removal->stopping.nodes[index].node, .on = is_on};

    return cli_call_drain(&removal->cli->session, WHAT, &order, nullptr);
}

static enum dfs_status undrain(struct removal *removal)
{
    for (uint32_t i = 0; i < removal->stopping.count; i++) {
        enum dfs_status status;

        if (removal->is_marked[i] && (status = set_drain(removal, i, false)) != DFS_OK)
            return status;
        removal->is_marked[i] = false;
    }
    removal->facts.has_own_drain = false;
    return DFS_OK;
}

/* A drain cannot copy a block that no server has, and would wait for it without end. */
static enum dfs_status check_progress(struct removal *removal)
{
    struct cli_stopping none = {};
    struct cli_without now = {};
    struct dfs_why why;
    enum dfs_status status = cli_without_ask(&removal->cli->session, WHAT, &none, &now);

    if (status != DFS_OK || now.nowhere_else == 0 || (status = look(removal)) != DFS_OK || !removal->facts.is_running)
        return status;
    dfs_why_set(&why,
                "the drain cannot complete: no running server has a replica of %llu block%s. Start the missing "
                "servers, or delete the files that dfs fsck lists",
                (unsigned long long)now.nowhere_else, cli_plural(now.nowhere_else));
    return cli_fail(WHAT, DFS_REFUSED, why.text);
}

/* It also ends when the host has died. */
static enum dfs_status await_drain(struct removal *removal)
{
    const struct removal_facts *facts = &removal->facts;
    const bool shows = isatty(STDERR_FILENO) != 0;
    char words[CLI_WORDS_BYTES];
    enum dfs_status status = DFS_OK;

    while (status == DFS_OK && facts->is_running && cli_drain_blocks_left(&facts->left) > 0) {
        const uint64_t before = cli_drain_blocks_left(&facts->left);

        if (cli_drain_obstacle(&facts->left, words)[0] != '\0') {
            const struct plan plan = plan_removal(facts);

            if (plan.status != DFS_OK)
                return plan_report(&plan, removal->cli, WHAT);
            return cli_fail(WHAT, DFS_REFUSED, words);
        }
        if (shows)
            (void)fprintf(stderr, "%s\033[K\r", cli_drain_left(&facts->left, words));
        status = pause_for(&removal->cli->session, DRAIN_POLL_NS);
        if (status == DFS_OK)
            status = look(removal);
        if (shows)
            (void)fprintf(stderr, "\033[K");
        if (status == DFS_OK && facts->is_running && cli_drain_blocks_left(&facts->left) >= before)
            status = check_progress(removal);
    }
    return status;
}

static enum dfs_status drain(struct removal *removal)
{
    struct removal_facts *facts = &removal->facts;
    char words[CLI_WORDS_BYTES];
    enum dfs_status status = DFS_OK;

    /* A second Ctrl-C, or one during the removal of the control role, ends this process before back_out. */
    tell(removal, "draining the host; after an interruption, that continues until you repeat this command, "
                  "or run dfs node undrain\n");
    for (uint32_t i = 0; i < removal->stopping.count && status == DFS_OK; i++) {
        removal->is_marked[i] |= !removal->host->servers.at[i].is_draining;
        facts->has_own_drain |= removal->is_marked[i];
        status = set_drain(removal, i, true);
    }
    if (status == DFS_OK)
        status = look(removal);
    if (status == DFS_OK && cli_drain_blocks_left(&facts->left) > 0)
        tell(removal, "moving the host's blocks: %s...\n", cli_drain_left(&facts->left, words));
    if (status == DFS_OK)
        status = await_drain(removal);
    if (status == DFS_OK && !facts->is_running)
        tell(removal, "the host has stopped responding, and is treated as dead\n");
    facts->is_drained = facts->is_running;
    return status;
}

/* After a failure. An interrupted drain continues, so that its work is not lost. */
static void back_out(struct removal *removal)
{
    const struct cli_session *session = &removal->cli->session;
    char word[CLI_SHOWN_BYTES];
    bool has_marks = false;

    for (uint32_t i = 0; i < removal->stopping.count; i++)
        has_marks |= removal->is_marked[i];
    if (removal->host->control != HOST_NOT_CONTROL && !removal->facts.is_control)
        (void)fprintf(stderr, "dfs: the host is no longer a control host; repeat this command for its other roles\n");
    if (!has_marks)
        return;
    if (session->dfs != nullptr && session->interrupts == 0 && undrain(removal) == DFS_OK) {
        (void)fprintf(stderr, "dfs: the drain was cancelled, and the host's data servers stay in the cluster\n");
        return;
    }
    (void)fprintf(stderr, "dfs: the host was not removed, and its drain continues in the background.\n"
                          "To finish the removal, repeat this command. To cancel the drain, run:\n");
    for (uint32_t i = 0; i < removal->stopping.count; i++)
        if (removal->is_marked[i])
            (void)fprintf(stderr, "    dfs node undrain %s\n", cli_shell_word(removal->host->servers.at[i].name, word));
}

/* The other steps -------------------------------------------------------------------------------------------------- */

static enum dfs_status remove_control(void *ctx)
{
    const struct removal *removal = ctx;

    return control_remove_quietly(removal->directory, removal->host->name);
}

static enum dfs_status leave_control(struct removal *removal)
{
    tell(removal, "removing the control host, which takes up to a minute after a failure...\n");
    cli_session_close(&removal->cli->session);
    const enum dfs_status removed = host_step(remove_control, removal);
    const enum dfs_status status = host_connect(removal->cli, removal->config_dir);

    if (removed != DFS_OK)
        return removed;
    removal->facts.is_control = false;
    if (status != DFS_OK)
        return status;
    return look(removal);
}

static enum dfs_status forget_gateways(struct removal *removal)
{
    enum dfs_status status = DFS_OK;

    for (size_t i = 0; i < removal->host->gateways.count && status == DFS_OK; i++) {
        const struct dfs_m_forget order = {.service = removal->host->gateways.at[i]->report.name};

        status = cli_call_forget(&removal->cli->session, WHAT, &order, nullptr);
    }
    removal->facts.has_gateways = false;
    return status;
}

static enum dfs_status forget_servers(struct removal *removal, bool revokes)
{
    enum dfs_status status = DFS_OK;

    for (uint32_t i = 0; i < removal->stopping.count && status == DFS_OK; i++) {
        const struct dfs_m_forget order = {
            .node = removal->stopping.nodes[i].node, .force = true, .stays_out = true, .revoke = revokes};

        status = cli_call_forget(&removal->cli->session, WHAT, &order, nullptr);
        removal->is_marked[i] &= status != DFS_OK;
    }
    removal->facts.has_servers = false;
    return status;
}

/* Each step updates the facts that it changes. */
static enum dfs_status apply(struct removal *removal, enum removal_action action)
{
    switch (action) {
    case REMOVAL_DRAIN:
        return drain(removal);
    case REMOVAL_LEAVE_CONTROL:
        return leave_control(removal);
    case REMOVAL_UNDRAIN:
        return undrain(removal);
    case REMOVAL_FORGET_GATEWAYS:
        return forget_gateways(removal);
    case REMOVAL_FORGET_SERVERS:
    case REMOVAL_REVOKE_SERVERS:
        break;
    }
    return forget_servers(removal, action == REMOVAL_REVOKE_SERVERS);
}

static enum dfs_status remove_host(struct removal *removal)
{
    enum dfs_status status = gather(removal);

    while (status == DFS_OK) {
        const struct plan plan = plan_removal(&removal->facts);

        if (plan.count == 0)
            return plan_report(&plan, removal->cli, WHAT);
        status = apply(removal, plan.at[0].action);
    }
    return status;
}

/* The result ------------------------------------------------------------------------------------------------------- */

/* A standby reports for another moment that it cannot reach the removed host. */
static bool may_concern_host(const struct dfs_m_health_done *health)
{
    for (uint32_t i = 0; i < health->checks_count; i++)
        if (strcmp(health->checks[i].name.at, "CANNOT_RESTART") == 0)
            return true;
    return health->metadata_count > health->control_hosts_count || health->engine_members > health->control_hosts_count;
}

/* Otherwise the next dfs status would advise to remove the host. */
static void await_status(struct cli_session *session)
{
    const dfs_time_ns began = dfs_real_mono();
    DFS_OWNED struct dfs_m_health_done *health = nullptr;

    session->quiet = true;
    while (cli_call_health(session, WHAT, &(struct dfs_m_health){}, &health) == DFS_OK && may_concern_host(health))
        if (dfs_real_mono() - began >= STATUS_NS || pause_for(session, POLL_NS) != DFS_OK)
            return;
}

static void print_result(const struct removal *removal, const struct host_inventory *before)
{
    const struct removal_facts *facts = &removal->facts;
    const struct host *host = removal->host;
    const bool was_control = host->control != HOST_NOT_CONTROL;
    const bool keeps_disks = host->servers.count > 0 && !facts->is_running && !facts->revokes;
    char shown[CLI_SHOWN_BYTES];
    int control_hosts = 0;

    for (size_t i = 0; i < before->count; i++)
        control_hosts += before->at[i].control != HOST_NOT_CONTROL;
    if (was_control && control_hosts <= CONTROL_HOSTS_MIN)
        (void)fprintf(stderr, "dfs: warning: the cluster has no failover until it has %d control hosts again\n",
                      CONTROL_HOSTS_MIN);
    if (facts->left.orphans > 0)
        (void)fprintf(stderr,
                      "dfs: warning: the host's disks hold %llu orphaned block%s, such as those of files newer "
                      "than a restored backup; keep the disks if you might restore a newer one\n",
                      (unsigned long long)facts->left.orphans, cli_plural(facts->left.orphans));
    if (removal->cli->json) {
        cli_print_json(json_pack("{s:s, s:b, s:i, s:b, s:o?}", "removed", host->name, "control", was_control, "disks",
                                 removal->stopping.count, "disks_can_return", keeps_disks, "secrets",
                                 was_control ? control_secrets_known(&removal->local, host->is_witness) : nullptr));
        return;
    }
    (void)printf("%s was removed from the cluster.\n", cli_shown(host->name, shown));
    if (facts->is_running)
        (void)printf(
            "Its blocks are on other hosts. Switch it off, or uninstall dfs there; erase its disks before reuse.\n");
    if (keeps_disks)
        (void)printf("Its intact disks keep their blocks if a host joins with them.\n");
    if (host->gateways.count > 0)
        (void)printf("Its gateway works for as long as it runs, and its account exists.\n");
    if (was_control)
        (void)printf("Its system disk has secrets of the cluster; erase it, or see \"After a leak\" in SECURITY.md.\n");
    if (!facts->is_running && facts->left.refusal[0] != '\0')
        (void)printf("Until another host joins, %s.\n", cli_shown(facts->left.refusal, shown));
    if (host_token_count(removal->directory) > 0)
        (void)printf(
            "A join token is still valid, and the host may have it; to cancel it, run: dfs host token --revoke\n");
    (void)printf("To add a host in its place, run: dfs host token%s\n", was_control ? " --control" : "");
}

/* The command line ------------------------------------------------------------------------------------------------- */

static const struct cli_option option_list[] = {
    CLI_FLAG(removal, facts.forces, "force", 0, "remove a dead host even if it has the last replicas of some blocks"),
    CLI_FLAG(removal, facts.revokes, "revoke", 0,
             "also revoke the stopped data servers, so that their disks cannot return"),
    HOST_CONFIG_DIR(removal, config_dir),
};

static enum dfs_status run_removal(struct cli *cli, struct removal *removal)
{
    CLI_SCOPED(host_inventory) hosts = {};
    enum dfs_status status = host_connect(cli, removal->config_dir);

    removal->cli = cli;
    removal->directory = cli_given_or(removal->config_dir, SERVICE_CONFIG_DIR);
    if (status == DFS_OK)
        status = host_inventory_read(&cli->session, removal->config_dir, &hosts);
    if (status == DFS_OK)
        status = host_inventory_find(&hosts, cli->operands[0], &removal->host);
    if (status != DFS_OK)
        return status;
    status = remove_host(removal);
    if (status != DFS_OK) {
        back_out(removal);
        return status;
    }
    if (removal->host->control != HOST_NOT_CONTROL)
        await_status(&cli->session);
    print_result(removal, &hosts);
    return DFS_OK;
}

CLI_COMMAND_WITH(host_remove, run_removal, removal, option_list, .required = {"argument NAME"});
