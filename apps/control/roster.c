/* The requests of dfs control list and dfs control remove. */
#include "apps/control/etcd_admin.h"
#include "apps/control/request.h"

struct auth_state {
    bool responds; /* its agent does */
    bool is_primary;
    uint64_t edition; /* of its accounts */
};

/* A host without an auth server does not respond. */
static struct auth_state auth_state_of(const struct request *request, const struct control_host *host)
{
    const struct control_route route = control_route_to(request->local, host);
    CONTROL_SCOPED(state_reply) state = {};

    if (!control_serves(host))
        return (struct auth_state){};
    if (dfs_id_equal(&host->meta_node, &request->local->node))
        state = request_auth_state(request->local);
    else if (control_ask_state(&route, nullptr, &state, nullptr) != DFS_OK)
        return (struct auth_state){};
    return (struct auth_state){true, state.primary, state.accounts};
}

/* A member that has started without a majority answers no request. */
static const char *trouble_of_voter(const struct request *request, const struct control_members *members, int index)
{
    if (members->at[index].size_bytes > 0)
        return "no majority";
    if (!auth_state_of(request, &request->hosts.at[index]).responds)
        return CONTROL_TROUBLE_DOWN;
    if (!members->is_known)
        return "no majority";
    return "not ready";
}

/* What the list does not tell about a host; nullptr: nothing is wrong. */
static const char *trouble_of(const struct request *request, const struct control_members *members, int index)
{
    const struct control_host *host = &request->hosts.at[index];
    const bool is_healthy = members->at[index].is_healthy;

    if (control_is(host, CONTROL_HOST_VOTER) && !is_healthy)
        return trouble_of_voter(request, members, index);
    if (host->member != 0 && (!is_healthy || !etcd_admin_keeps_up(request->local, host, members)))
        return "not ready";
    if (!control_serves(host))
        return nullptr;
    const struct auth_state state = auth_state_of(request, host);

    if (!state.responds)
        return CONTROL_TROUBLE_DOWN;
    if (control_is(host, DFS_HOST_PRIMARY) && !state.is_primary)
        return CONTROL_TROUBLE_PROMOTING;
    return nullptr;
}

struct control_list_reply request_survey(struct request *request)
{
    struct control_hosts *hosts = &request->hosts;
    struct control_list_reply reply = {};
    struct control_members members;

    if (request_refresh(request) != DFS_OK) {
        hosts->leader = (struct dfs_id){};
        reply.stale = request->why.text;
    }
    etcd_admin_observe(request->local, hosts, &members, nullptr);
    for (int i = 0; i < hosts->count; i++)
        CONTROL_ADD(reply.troubles, (struct control_text_entry){hosts->at[i].name, trouble_of(request, &members, i)});
    reply.list = *hosts;
    return reply;
}

enum dfs_status request_on_list(struct request *request, const struct control_list_request *)
{
    CONTROL_SCOPED(list_reply) reply = request_survey(request);

    return REQUEST_REPLY(request, list, &reply);
}

/* Removal ---------------------------------------------------------------------------------------------------------- */

/* The responding secondary with the newest accounts, preferably this host; -1: none. */
static int next_primary(const struct request *request, uint64_t *ret_edition)
{
    const int own = control_find_node(&request->hosts, &request->local->node);
    int best = -1;

    *ret_edition = 0;
    for (int i = 0; i < request->hosts.count; i++) {
        const struct auth_state state = auth_state_of(request, &request->hosts.at[i]);
        const bool wins_tie = state.edition == *ret_edition && state.edition > 0 && i == own;

        if (state.edition > *ret_edition || wins_tie) {
            *ret_edition = state.edition;
            best = i;
        }
    }
    return best;
}

static enum dfs_status check_removal(struct request *request, int at)
{
    const struct control_hosts *hosts = &request->hosts;
    struct control_members members;

    etcd_admin_observe(request->local, hosts, &members, nullptr);
    const char *obstacle = control_removal_obstacle(hosts, &members, at);

    if (obstacle == nullptr && dfs_id_equal(&hosts->at[at].meta_node, &request->local->node))
        obstacle = "it is this host; run the command on a control host that stays";
    if (obstacle != nullptr)
        return REQUEST_REFUSE(request, DFS_REFUSED, "cannot remove %s: %s", hosts->at[at].name, obstacle);
    return DFS_OK;
}

enum dfs_status request_on_removable(struct request *request, const struct control_removable_request *ask)
{
    const enum dfs_status status = request_refresh(request);
    const int at = control_find_name(&request->hosts, ask->name);

    if (status != DFS_OK || at < 0 || control_is(&request->hosts.at[at], CONTROL_HOST_LEAVING))
        return status;
    return check_removal(request, at);
}

static enum dfs_status begin_removal(struct request *request, int at, bool *ret_loses_accounts)
{
    struct control_hosts *hosts = &request->hosts;
    struct control_host *host = &hosts->at[at];

    if (check_removal(request, at) != DFS_OK)
        return DFS_REFUSED;
    host->flags |= CONTROL_HOST_LEAVING;
    if (control_is(host, DFS_HOST_PRIMARY)) {
        uint64_t edition;
        const int next = next_primary(request, &edition);

        if (next < 0)
            return REQUEST_REFUSE(
                request, DFS_REFUSED,
                "cannot remove %s: no other running host has a copy of the accounts; start dfs-auth here", host->name);
        *ret_loses_accounts = edition < hosts->auth_edition;
        host->flags &= ~DFS_HOST_PRIMARY;
        hosts->at[next].flags |= DFS_HOST_PRIMARY;
    }
    const enum dfs_status status = control_store_hosts(request->local, hosts, &request->why);

    if (status == DFS_OK)
        dfs_log(DFS_LOG_INFO, "audit", "removal of the control host %s requested", host->name);
    return status;
}

enum dfs_status request_on_remove(struct request *request, const struct control_remove_request *ask)
{
    enum dfs_status status = request_refresh(request);
    const int at = control_find_name(&request->hosts, ask->name);
    struct control_remove_reply reply = {.cancelled = at < 0,
                                         .witness = at >= 0 && control_is(&request->hosts.at[at], DFS_HOST_WITNESS)};

    if (status == DFS_OK && at < 0)
        status = request_cancel_token(request, ask->name);
    else if (status == DFS_OK && !control_is(&request->hosts.at[at], CONTROL_HOST_LEAVING))
        status = begin_removal(request, at, &reply.loses_accounts);
    if (status != DFS_OK)
        return status;
    return REQUEST_REPLY(request, remove, &reply);
}
