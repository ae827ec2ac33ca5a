#include "apps/common/control/primary.h"

#include "apps/common/auth/stored_rank.h"
#include "apps/common/control/call.h"
#include "apps/common/daemon/line_socket.h"

struct view {
    struct control_local local;
    struct control_hosts hosts;
    int primary; /* -1: this host, or not known */
    struct dfs_why why;
};

static enum dfs_status look(const char *directory, struct view *view, struct dfs_why *ret_why)
{
    const enum dfs_status status = control_local_read(directory, &view->local, ret_why);

    view->primary = -1;
    if (status != DFS_OK || !control_has_peers(directory) || control_has(directory, CONTROL_RESTORED_FILE))
        return status;
    control_cached_hosts(directory, &view->hosts);
    /* Without a leader, the cached list may be older than the local server's promotion. */
    if (control_fetch_hosts(&view->local, &view->hosts, NULL) != DFS_OK &&
        dfs_stored_rank(&view->local.auth).place == DFS_AUTH_FIRST)
        return DFS_OK;
    view->primary = control_find_flag(&view->hosts, DFS_HOST_PRIMARY);
    if (view->primary == control_find_node(&view->hosts, &view->local.node))
        view->primary = -1;
    return DFS_OK;
}

bool control_primary_is_elsewhere(const char *directory)
{
    struct view view = {};

    return control_has_peers(directory) && look(directory, &view, &view.why) == DFS_OK && view.primary >= 0;
}

static struct control_route route_to_primary(const struct view *view)
{
    struct control_route route = control_route_to(&view->local, nullptr);

    if (view->primary >= 0)
        route = control_route_to(&view->local, &view->hosts.at[view->primary]);
    route.timeout_ns = CONTROL_COMMAND_NS;
    return route;
}

/* Returns the status of a request to the primary. */
static enum dfs_status explain(const struct view *view, enum dfs_status status, struct dfs_why *ret_why)
{
    const char *name = view->local.name;
    const char *advice = "";

    if (status == DFS_OK)
        return status;
    if (view->primary >= 0)
        name = view->hosts.at[view->primary].name;
    if (status == DFS_BAD_REQUEST)
        advice = ", or run this command there";
    if (status == DFS_UNREACHABLE)
        advice = "; if that host is down, retry once another has taken over";
    dfs_why_set(ret_why, "the primary auth server is on %s: %.300s%s", name, view->why.text, advice);
    return status;
}

enum dfs_status control_create_secret(const char *directory, uint32_t *ret_number, struct dfs_why *ret_why)
{
    struct view view = {};
    CONTROL_SCOPED(secret_reply) reply = {};
    enum dfs_status status = look(directory, &view, ret_why);

    if (status != DFS_OK)
        return status;
    const struct control_route route = route_to_primary(&view);

    status = control_ask_secret(&route, nullptr, &reply, &view.why);
    *ret_number = (uint32_t)reply.number;
    return explain(&view, status, ret_why);
}

enum dfs_status control_change_accounts(const char *directory, const char *line, struct dfs_conf_text *ret_reply,
                                        struct dfs_why *ret_why)
{
    struct view view = {};
    CONTROL_SCOPED(accounts_reply) reply = {};
    enum dfs_status status = look(directory, &view, ret_why);

    if (status != DFS_OK)
        return status;
    if (view.primary < 0)
        return dfs_line_socket_ask(view.local.auth.control, line, CONTROL_ACCOUNTS_MS, ret_reply, ret_why);
    const struct control_route route = route_to_primary(&view);

    status = control_ask_accounts(&route, &(struct control_accounts_request){.line = line}, &reply, &view.why);
    dfs_conf_text_add(ret_reply, "%s", reply.line);
    return explain(&view, status, ret_why);
}
