/* dfs meta leader: shows the leader, or moves the leadership to a standby. */
#include "apps/cli/calls.h"
#include "core/conf/text.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#define WHAT "LEADER"
#define POLL_MS 100
/* Requests wait for a leader by themselves. This limits how long another server may keep responding as the leader. */
#define PATIENCE_NS (30 * DFS_SECONDS)
#define ID_DIGITS_MIN 8

struct server {
    struct dfs_id node;
    char id[DFS_ID_TEXT_BYTES];
    char name[DFS_SERVER_NAME_BYTES_MAX + 1];
    char address[DFS_HOST_TEXT_BYTES];
};

struct view {
    struct cli_session *session;
    struct dfs_id leader;
    bool is_shared;
    uint32_t count;
    struct server servers[2 * DFS_METADATA_MAX + 1]; /* the leader, the control hosts, and those that report */
};

static struct server *server_of(struct view *view, const struct dfs_id *node)
{
    for (uint32_t i = 0; i < view->count; i++)
        if (dfs_id_equal(&view->servers[i].node, node))
            return &view->servers[i];
    struct server *server = &view->servers[view->count++];
    const char *name = dfs_profile_name(&view->session->profile, node);

    server->node = *node;
    dfs_id_print(node, server->id);
    dfs_id_print(node, server->name);
    if (name != nullptr)
        (void)snprintf(server->name, sizeof server->name, "%s", name);
    return server;
}

static void describe(struct server *server, struct dfs_text name, const struct dfs_addr *addr)
{
    if (name.count > 0)
        (void)snprintf(server->name, sizeof server->name, "%s", name.at);
    (void)dfs_addr_text(addr, server->address);
}

static enum dfs_status read_view(struct view *view)
{
    DFS_OWNED struct dfs_m_hosts_done *hosts = nullptr;
    DFS_OWNED struct dfs_m_health_done *health = nullptr;
    enum dfs_status status = cli_call_hosts(view->session, WHAT, nullptr, &hosts);

    if (status == DFS_OK)
        status = cli_call_health(view->session, WHAT, nullptr, &health);
    if (status != DFS_OK)
        return status;
    view->leader = server_of(view, &hosts->leader)->node;
    view->is_shared = hosts->is_shared != 0;
    for (const struct dfs_w_host *host = hosts->hosts; host < hosts->hosts + hosts->hosts_count; host++)
        if (host->meta.port != 0)
            describe(server_of(view, &host->meta_node), host->name, &host->meta);
    for (uint32_t i = 0; i < health->metadata_count && i < health->metadata_names_count; i++)
        describe(server_of(view, &health->metadata[i].node), health->metadata_names[i].words,
                 &health->metadata[i].addr);
    return DFS_OK;
}

/* nullptr: there is not exactly one, which was printed. */
static const struct server *find(const struct view *view, const char *typed)
{
    const struct server *found = nullptr;
    struct dfs_conf_text all = {0};
    struct dfs_why why;
    unsigned matches = 0;

    for (uint32_t i = 0; i < view->count; i++) {
        const struct server *server = &view->servers[i];

        dfs_conf_text_add(&all, "%s%s (%.*s)", i > 0 ? ", " : "", dfs_quote_text(server->name).text, ID_DIGITS_MIN,
                          server->id);
        if (strcasecmp(typed, server->name) == 0 || (typed[0] != '\0' && strcmp(typed, server->address) == 0) ||
            (strlen(typed) >= ID_DIGITS_MIN && strncasecmp(typed, server->id, strlen(typed)) == 0)) {
            found = server;
            matches++;
        }
    }
    if (matches == 0)
        dfs_why_set(&why, "no metadata server is called \"%s\"; the cluster has %s", dfs_quote_text(typed).text,
                    all.bytes);
    else
        dfs_why_set(&why, "several metadata servers are called \"%s\"; use an ID: %s", dfs_quote_text(typed).text,
                    all.bytes);
    dfs_conf_text_close(&all);
    if (matches == 1)
        return found;
    (void)cli_fail(WHAT, DFS_NOT_FOUND, why.text);
    return nullptr;
}

static enum dfs_status hand_over(const struct view *view, const struct server *target)
{
    struct cli_session *session = view->session;
    DFS_OWNED struct dfs_m_hosts_done *hosts = nullptr;

    if (!view->is_shared)
        return cli_fail(WHAT, DFS_REFUSED, "there is no standby until the cluster has three control hosts");
    enum dfs_status status =
        cli_call_hand_over(session, WHAT, &(struct dfs_m_hand_over){.node = target->node}, nullptr);
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), PATIENCE_NS);

    if (status == DFS_OK && isatty(STDERR_FILENO) == 1)
        (void)fprintf(stderr, "waiting for %s to take over\n", dfs_quote_text(target->name).text);
    session->reported_at = dfs_real_mono(); /* a moment without a leader is expected */
    while (status == DFS_OK && (hosts == nullptr || !dfs_id_equal(&hosts->leader, &target->node))) {
        if (session->interrupts > 0)
            return cli_fail(WHAT, DFS_ABORTED, "interrupted; the transfer continues");
        if (dfs_real_mono() >= until)
            return cli_fail(WHAT, DFS_TIMEOUT, "that server did not take over, and another one leads; see dfs status");
        cli_session_poll(session, POLL_MS);
        status = cli_call_hosts(session, WHAT, nullptr, &hosts);
    }
    return status;
}

static enum dfs_status lead(struct cli *cli)
{
    struct view view = {.session = &cli->session};
    enum dfs_status status = cli_connect(cli, WHAT);

    if (status == DFS_OK)
        status = read_view(&view);
    if (status != DFS_OK)
        return status;
    const struct server *server = server_of(&view, &view.leader);
    const char *outcome = "";

    if (cli->operands_count > 0) {
        server = find(&view, cli->operands[0]);
        outcome = " is already the leader";
    }
    if (server == nullptr)
        return DFS_NOT_FOUND;
    const bool moves = !dfs_id_equal(&server->node, &view.leader);

    if (moves) {
        status = hand_over(&view, server);
        outcome = " is now the leader";
    }
    if (status == DFS_OK && cli->json)
        cli_print_json(json_pack("{s:o, s:s, s:s?, s:b}", "name", cli_json_name(server->name), "node", server->id,
                                 "address", server->address[0] != '\0' ? server->address : nullptr, "moved", moves));
    else if (status == DFS_OK)
        (void)printf("%s%s\n", dfs_quote_text(server->name).text, outcome);
    return status;
}

CLI_COMMAND(meta_leader, lead, .optional = 1);
