#include "apps/common/control/primary.h"

#include "apps/common/auth/stored_rank.h"
#include "apps/common/control/call.h"
#include "apps/common/daemon/line_socket.h"
#include "core/base/mem.h"

struct view {
    struct control_local local;
    struct control_hosts hosts;
    int primary; /* -1: this host, or not known */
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
    if (!control_has_peers(directory))
        return false;
    struct view *view = dfs_alloc_zero(sizeof *view);
    struct dfs_why why;
    const bool is_elsewhere = look(directory, view, &why) == DFS_OK && view->primary >= 0;

    dfs_free(view);
    return is_elsewhere;
}

static enum dfs_status ask(const struct view *view, json_t *take_request, json_t **ret_reply, struct dfs_why *ret_why)
{
    const struct control_host *primary = view->primary >= 0 ? &view->hosts.at[view->primary] : NULL;
    struct control_route route = control_route_to(&view->local, primary);
    struct dfs_why why;

    route.timeout_ns = CONTROL_COMMAND_NS;
    const enum dfs_status status = control_ask(&route, take_request, ret_reply, &why);

    if (status != DFS_OK)
        dfs_why_set(ret_why, "the primary auth server is on %s: %.300s%s",
                    primary != NULL ? primary->name : view->local.name, why.text,
                    status == DFS_BAD_REQUEST   ? ", or run this command there"
                    : status == DFS_UNREACHABLE ? "; if that host is down, retry once another has taken over"
                                                : "");
    return status;
}

enum dfs_status control_ask_primary(const char *directory, json_t *take_request, json_t **ret_reply,
                                    struct dfs_why *ret_why)
{
    struct view *view = dfs_alloc_zero(sizeof *view);
    enum dfs_status status = look(directory, view, ret_why);

    if (status == DFS_OK)
        status = ask(view, json_incref(take_request), ret_reply, ret_why);
    json_decref(take_request);
    dfs_free(view);
    return status;
}

enum dfs_status control_change_accounts(const char *directory, const char *line, struct dfs_conf_text *ret_reply,
                                        struct dfs_why *ret_why)
{
    struct view *view = dfs_alloc_zero(sizeof *view);
    json_t *reply = NULL;
    enum dfs_status status = look(directory, view, ret_why);

    if (status == DFS_OK && view->primary < 0)
        status = dfs_line_socket_ask(view->local.auth.control, line, CONTROL_ACCOUNTS_MS, ret_reply, ret_why);
    else if (status == DFS_OK)
        status = ask(view, json_pack("{s:s, s:s}", "verb", "accounts", "line", line), &reply, ret_why);
    if (reply != NULL)
        dfs_conf_text_add(ret_reply, "%s", control_text(reply, "line"));
    json_decref(reply);
    dfs_free(view);
    return status;
}
