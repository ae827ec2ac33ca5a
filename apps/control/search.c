#include "apps/control/search.h"

#include "apps/common/control/call.h"
#include "apps/common/control/moves.h"
#include "apps/common/own_address.h"

#include <pthread.h>

#define SUGGESTIONS_MAX (4 * DFS_METADATA_MAX)
#define CANDIDATES_MAX (SUGGESTIONS_MAX + DFS_METADATA_MAX + 2)

struct suggestion {
    struct dfs_id node; /* zero: the place is free */
    struct dfs_addr addr;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct suggestion suggestions[SUGGESTIONS_MAX];
static unsigned suggested;

struct candidates {
    struct dfs_addr listed; /* which has already failed */
    int count;
    struct dfs_addr at[CANDIDATES_MAX];
};

void search_suggest(const struct dfs_id *auth_node, const struct dfs_addr *addr)
{
    bool is_known = false;

    (void)pthread_mutex_lock(&lock);
    for (int i = 0; i < SUGGESTIONS_MAX; i++)
        is_known |= dfs_id_equal(&suggestions[i].node, auth_node) && dfs_address_has_ip_of(&suggestions[i].addr, addr);
    if (!is_known)
        suggestions[suggested++ % SUGGESTIONS_MAX] = (struct suggestion){*auth_node, *addr};
    (void)pthread_mutex_unlock(&lock);
}

void search_suggest_all(const struct control_hosts *hosts, const struct control_hosts *theirs)
{
    for (int i = 0; i < theirs->count; i++) {
        const int at = control_find_node(hosts, &theirs->at[i].auth_node);

        if (at >= 0 && !dfs_address_has_ip_of(&hosts->at[at].etcd, &theirs->at[i].etcd))
            search_suggest(&theirs->at[i].auth_node, &theirs->at[i].etcd);
    }
}

static void add(struct candidates *candidates, const struct dfs_addr *addr)
{
    for (int i = 0; i < candidates->count; i++)
        if (dfs_address_has_ip_of(&candidates->at[i], addr))
            return;
    if (!dfs_address_has_ip_of(&candidates->listed, addr) && !dfs_address_is_own(addr))
        candidates->at[candidates->count++] = *addr;
}

/* Each suggestion is tried once. A host that is really there keeps renewing it. */
static void add_suggestions(struct candidates *candidates, const struct control_host *peer)
{
    (void)pthread_mutex_lock(&lock);
    for (int i = 0; i < SUGGESTIONS_MAX; i++) {
        if (dfs_id_equal(&suggestions[i].node, &peer->auth_node)) {
            add(candidates, &suggestions[i].addr);
            suggestions[i] = (struct suggestion){0};
        }
    }
    (void)pthread_mutex_unlock(&lock);
}

static bool read_hint(const char *directory, struct dfs_addr *ret_addr)
{
    json_t *text = control_read_text(control_path(directory, CONTROL_HINT_FILE).text);
    const bool has_hint = text != NULL && dfs_address_resolve(json_string_value(text), ret_addr, NULL) == DFS_OK;

    json_decref(text);
    return has_hint;
}

struct dfs_addr search_own_address(const struct control_host *own, const struct dfs_addr *to)
{
    struct dfs_addr present;

    return !dfs_address_is_own(&own->etcd) && dfs_address_towards(to, &present) && !dfs_address_is_loopback(&present)
               ? dfs_address_with_ip_of(own->etcd, &present)
               : own->etcd;
}

/* A host that does not know its own address yet learns it from this request, so a later one succeeds. */
static bool try_address(const struct control_local *local, const struct control_hosts *hosts,
                        const struct control_host *own, const struct control_host *peer, const struct dfs_addr *addr)
{
    struct control_route route = control_route_to(local, peer);
    struct dfs_addr named;
    struct dfs_why why;
    CONTROL_SCOPED(state_reply) reply = {};

    route.to = dfs_address_with_ip_of(route.to, addr);
    const struct dfs_addr present = search_own_address(own, &route.to);
    const struct control_address_text address = control_address_text(present);

    if (control_ask_state(&route, &(struct control_state_request){.address = address.text}, &reply, nullptr) != DFS_OK)
        return false;
    const bool is_named = dfs_address_resolve(reply.address, &named, NULL) == DFS_OK;

    search_suggest_all(hosts, &reply.list);
    if (!is_named)
        search_suggest(&peer->auth_node, addr);
    return control_moves_record(local->directory, own, &present, &why) == DFS_OK && is_named &&
           control_moves_record(local->directory, peer, &named, &why) == DFS_OK;
}

static bool has_address_of_other(const struct control_hosts *hosts, int own)
{
    for (int i = 0; i < hosts->count; i++)
        if (i != own && dfs_address_is_own(&hosts->at[i].etcd))
            return true;
    return false;
}

bool search_peer(const struct control_local *local, const struct control_hosts *hosts, int own, int peer,
                 bool is_thorough)
{
    const struct control_host *host = &hosts->at[peer];
    struct candidates candidates = {.listed = host->etcd};
    struct dfs_addr addr;

    if (dfs_address_is_loopback(&host->etcd))
        return false;
    add_suggestions(&candidates, host);
    if (read_hint(local->directory, &addr))
        add(&candidates, &addr);
    if (is_thorough && control_resolve_name(host->name, &addr))
        add(&candidates, &addr);
    /* If this host has another one's address, they may have exchanged them. */
    for (int i = 0; i < hosts->count && is_thorough && has_address_of_other(hosts, own); i++)
        add(&candidates, &hosts->at[i].etcd);
    for (int i = 0; i < candidates.count; i++)
        if (try_address(local, hosts, &hosts->at[own], host, &candidates.at[i]))
            return true;
    return false;
}

bool search_own_alone(const struct control_local *local, const struct control_host *own)
{
    struct dfs_addr addr;
    struct dfs_why why;
    const bool is_hinted =
        read_hint(local->directory, &addr) && dfs_address_is_own(&addr) && !dfs_address_is_loopback(&addr);

    return (is_hinted || control_present_address(own->name, &addr)) &&
           control_moves_record(local->directory, own, &addr, &why) == DFS_OK;
}
