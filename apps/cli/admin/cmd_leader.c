/* dfs meta leader: shows the leader, or moves the leadership to a standby. */
#include "apps/cli/admin/servers.h"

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
    struct cli_session session;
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
    const char *name = dfs_profile_name(&view->session.profile, node);

    server->node = *node;
    dfs_id_print(node, server->id);
    dfs_id_print(node, server->name);
    if (name != NULL)
        (void)snprintf(server->name, sizeof server->name, "%s", name);
    return server;
}

static void describe(struct server *server, struct dfs_text name, const struct dfs_addr *addr)
{
    if (name.count > 0)
        (void)snprintf(server->name, sizeof server->name, "%.*s", (int)name.count, name.at);
    (void)dfs_addr_text(addr, server->address);
}

static void take_leader(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_hosts_done *done = result->message;
    struct view *view = ctx;

    if (result->status == DFS_OK && result->number == DFS_MSG_HOSTS_DONE)
        view->leader = done->leader;
}

static void take_hosts(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_hosts_done *done = result->message;
    struct view *view = ctx;

    if (result->status != DFS_OK || result->number != DFS_MSG_HOSTS_DONE)
        return;
    view->leader = server_of(view, &done->leader)->node;
    view->is_shared = done->is_shared != 0;
    for (uint32_t i = 0; i < done->hosts_count; i++)
        if (done->hosts[i].meta.port != 0)
            describe(server_of(view, &done->hosts[i].meta_node), done->hosts[i].name, &done->hosts[i].meta);
}

static void take_health(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_health_done *done = result->message;

    if (result->status != DFS_OK || result->number != DFS_MSG_HEALTH_DONE)
        return;
    for (uint32_t i = 0; i < done->metadata_count && i < done->metadata_names_count; i++)
        describe(server_of(ctx, &done->metadata[i].node), done->metadata_names[i].words, &done->metadata[i].addr);
}

/* NULL: there is not exactly one, which was printed. */
static const struct server *find(const struct view *view, const char *typed)
{
    const struct server *found = NULL;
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
    dfs_why_set(&why, "%s called \"%s\"; %s %s",
                matches == 0 ? "no metadata server is" : "several metadata servers are", dfs_quote_text(typed).text,
                matches == 0 ? "the cluster has" : "use an ID:", all.bytes);
    dfs_conf_text_close(&all);
    if (matches == 1)
        return found;
    (void)cli_fail(WHAT, DFS_NOT_FOUND, why.text);
    return NULL;
}

static enum dfs_status hand_over(struct view *view, const struct server *target)
{
    struct cli_session *session = &view->session;

    if (!view->is_shared)
        return cli_fail(WHAT, DFS_REFUSED, "there is no standby until the cluster has three control hosts");
    enum dfs_status rc = cli_session_do(session, WHAT, DFS_CLIENT_HAND_OVER,
                                        &(struct dfs_m_hand_over){.node = target->node}, NULL, NULL);
    const dfs_time_ns until = dfs_time_add(dfs_real_mono(), PATIENCE_NS);

    if (rc == DFS_OK && isatty(STDERR_FILENO) == 1)
        (void)fprintf(stderr, "waiting for %s to take over\n", dfs_quote_text(target->name).text);
    session->reported_at = dfs_real_mono(); /* a moment without a leader is expected */
    while (rc == DFS_OK && !dfs_id_equal(&view->leader, &target->node)) {
        if (session->interrupts > 0)
            return cli_fail(WHAT, DFS_ABORTED, "interrupted; the transfer continues");
        if (dfs_real_mono() >= until)
            return cli_fail(WHAT, DFS_TIMEOUT, "that server did not take over, and another one leads; see dfs status");
        cli_session_poll(session, POLL_MS);
        rc = cli_session_do(session, WHAT, DFS_CLIENT_HOSTS, NULL, take_leader, view);
    }
    return rc;
}

static enum dfs_status run(const struct cli *cli, struct view *view)
{
    enum dfs_status rc = cli_session_do(&view->session, WHAT, DFS_CLIENT_HOSTS, NULL, take_hosts, view);

    if (rc == DFS_OK)
        rc = cli_session_do(&view->session, WHAT, DFS_CLIENT_HEALTH, NULL, take_health, view);
    if (rc != DFS_OK)
        return rc;
    const bool is_named = cli->operands_count > 1;
    const struct server *server = is_named ? find(view, cli->operands[1]) : server_of(view, &view->leader);

    if (server == NULL)
        return DFS_NOT_FOUND;
    const bool moves = !dfs_id_equal(&server->node, &view->leader);

    rc = moves ? hand_over(view, server) : DFS_OK;
    if (rc == DFS_OK && cli->json)
        cli_print_json(json_pack("{s:o, s:s, s:s?, s:b}", "name", cli_json_name(server->name), "node", server->id,
                                 "address", server->address[0] != '\0' ? server->address : NULL, "moved", moves));
    else if (rc == DFS_OK)
        (void)printf("%s%s\n", dfs_quote_text(server->name).text,
                     moves      ? " is now the leader"
                     : is_named ? " is already the leader"
                                : "");
    return rc;
}

enum dfs_status cli_meta_leader(const struct cli *cli)
{
    struct view view = {.count = 0};
    enum dfs_status rc = cli_check_arguments(cli, 1, 2, "argument NAME");

    if (rc != DFS_OK)
        return rc;
    rc = cli_session_open(&view.session, cli, true, WHAT);
    if (rc != DFS_OK)
        return rc;
    rc = run(cli, &view);
    cli_session_close(&view.session);
    return rc;
}
