#include "net_real/crowd.h"

#include "core/base/mem.h"
#include "net_real/endpoint.h"
#include "net_real/host.h"
#include "net_real/limits.h"
#include "net_real/net_conn_inside.h"

#include <stdlib.h>
#include <string.h>

#define WARNED_AGAIN_NS (60 * DFS_SECONDS)

static bool is_client(const struct dfs_net_conn *conn)
{
    return conn->is_client && !conn->close_pending && conn->phase == DFS_CONN_OPEN;
}

static struct dfs_net_conn *oldest_stranger(struct dfs_net *net)
{
    dfs_list_each(link, &net->conns)
    {
        struct dfs_net_conn *conn = dfs_container_of(link, struct dfs_net_conn, link);

        if (is_client(conn) && conn->peer.kind == DFS_PEER_NONE)
            return conn;
    }
    return NULL;
}

static int compare(const void *a, const void *b)
{
    return memcmp(a, b, sizeof((struct dfs_addr *)NULL)->ip);
}

struct crowd {
    struct dfs_net_conn *oldest; /* of the address with the most connections; NULL: there are none */
    unsigned count;              /* how many that address has */
    unsigned own;                /* how many the newcomer's address has */
};

static struct crowd look(struct dfs_net *net, const struct dfs_net_conn *newcomer)
{
    uint8_t (*ips)[16] = dfs_alloc_zero_array(net->clients, sizeof *ips);
    struct crowd crowd = {.count = 0};
    const uint8_t *most = NULL;
    unsigned count = 0;
    unsigned run = 0;

    dfs_list_each(link, &net->conns)
    {
        const struct dfs_net_conn *conn = dfs_container_of(link, struct dfs_net_conn, link);

        if (is_client(conn) && count < net->clients) {
            memcpy(ips[count++], conn->addr.ip, sizeof *ips);
            crowd.own += memcmp(conn->addr.ip, newcomer->addr.ip, sizeof *ips) == 0;
        }
    }
    qsort(ips, count, sizeof *ips, compare);
    for (unsigned i = 0; i < count; i++) {
        run = i > 0 && compare(ips[i - 1], ips[i]) == 0 ? run + 1 : 1;
        if (run > crowd.count) {
            crowd.count = run;
            most = ips[i];
        }
    }
    dfs_list_each(link, &net->conns)
    {
        struct dfs_net_conn *conn = dfs_container_of(link, struct dfs_net_conn, link);

        if (crowd.oldest == NULL && is_client(conn) && most != NULL && compare(conn->addr.ip, most) == 0)
            crowd.oldest = conn;
    }
    dfs_free(ips);
    return crowd;
}

/* Once a minute: somebody has to find out what the connections are for. */
static void warn(struct dfs_net *net, const struct crowd *crowd)
{
    const dfs_time_ns now = dfs_real_mono();
    char text[DFS_ENDPOINT_TEXT_BYTES] = "?";

    if (net->crowd_said_at != 0 && now < dfs_time_add(net->crowd_said_at, WARNED_AGAIN_NS))
        return;
    net->crowd_said_at = now;
    if (crowd->oldest != NULL)
        dfs_endpoint_print(&crowd->oldest->addr, text);
    dfs_real_log(net->real, DFS_REAL_WARNING,
                 "net: all %u client connections are in use, %u of them from the same host as %s; check that host, or "
                 "raise conns_max",
                 net->clients, crowd->count, text);
}

/* A place for a client that is only told why there is none. */
static bool refuse(struct dfs_net_conn *conn, const char *words)
{
    struct dfs_net *net = conn->net;

    net->real->stats.refused++;
    if (net->refused >= net->real->config.connections_max / DFS_REAL_REFUSED_PART)
        return false;
    net->refused++;
    conn->is_refused = true;
    conn->peer.refused = words;
    return true;
}

bool dfs_crowd_admit(struct dfs_net_conn *conn)
{
    struct dfs_net *net = conn->net;
    const unsigned most = net->real->config.connections_max;

    if (conn->outgoing || conn->peer.kind == DFS_PEER_NODE)
        return true;
    if (net->clients >= most - most / DFS_REAL_REFUSED_PART) {
        const struct crowd crowd = look(net, conn);
        struct dfs_net_conn *leaves = oldest_stranger(net);

        warn(net, &crowd);
        if (conn->peer.kind == DFS_PEER_NONE)
            return refuse(conn,
                          "all client connections are in use, and clients without a certificate are rejected first");
        if (leaves == NULL && crowd.count > crowd.own + 1)
            leaves = crowd.oldest;
        if (leaves == NULL)
            return refuse(
                conn, "all client connections are in use; close some connections from this host, or try again later");
        dfs_conn_close_later(leaves, DFS_UNAVAILABLE);
    }
    conn->is_client = true;
    net->clients++;
    return true;
}
