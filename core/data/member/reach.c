#include "core/data/member/reach.h"

#include "core/base/mem.h"
#include "core/wire/probe.h"
#include "core/wire/version.h"

#include <string.h>

#define PROBES_MAX 32

struct reach {
    struct data_control *control;
    struct data_peer *metadata; /* NULL: the target is a data server */
    struct dfs_m_probed result;
};

static void report(struct data_control *control, const struct dfs_m_probed *result)
{
    const bool is_member = control->phase == DATA_NODE_REPORTING || control->phase == DATA_NODE_SERVING;

    if (is_member && control->peer != NULL && !control->peers->closed)
        dfs_link_send(&control->peer->link, 0, DFS_MSG_PROBED, result);
}

/* For a data server, the timeout for connecting keeps running until the answer. */
static void on_opened(void *owner)
{
    struct reach *reach = owner;

    if (reach->metadata == NULL)
        return;
    /* A server that closes the connection now is stopping, or has too many. */
    reach->result.status = DFS_UNAVAILABLE;
    dfs_echo_send(&reach->metadata->link);
}

static void on_echo_late(struct data_peer *peer)
{
    struct reach *reach = peer->owner;

    reach->result.status = peer->was_open ? DFS_TOO_LARGE : DFS_TIMEOUT;
    data_peer_close(peer, DFS_TIMEOUT);
}

void data_on_echo(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in)
{
    (void)control, (void)in;
    peer->hello = DFS_OK;
    data_peer_close(peer, DFS_OK);
}

static void on_ended(void *owner, struct data_peer *peer)
{
    struct reach *reach = owner;

    if (peer->hello == DFS_OK)
        reach->result.status = DFS_OK;
    else if (peer->lost_status != DFS_OK && reach->result.status != DFS_UNAVAILABLE)
        reach->result.status = (uint8_t)peer->lost_status;
    report(reach->control, &reach->result);
    dfs_free(reach);
}

void data_on_probe(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_probe *order = in->body;
    struct dfs_m_probed result = {.node = order->node, .serial = order->serial, .status = DFS_UNAVAILABLE};
    char padding[DFS_TOKEN_BYTES_MAX];

    (void)peer;
    if (control->peers->count[DATA_PEER_PROBE] >= PROBES_MAX) {
        report(control, &result);
        return;
    }
    struct reach *reach = dfs_alloc(sizeof *reach);
    const bool is_leader = order->is_standby && order->addr.port == 0;
    struct data_peer *target = is_leader
                                   ? data_peer_probe(control->peers, DFS_ROLE_META, NULL, &control->joined_at)
                                   : data_peer_probe(control->peers, order->is_standby ? DFS_ROLE_META : DFS_ROLE_DATA,
                                                     &order->node, &order->addr);

    result.status = DFS_TIMEOUT;
    *reach = (struct reach){.control = control, .metadata = order->is_standby ? target : NULL, .result = result};
    target->owner = reach;
    target->opened = on_opened;
    target->ended = on_ended;
    if (order->is_standby) {
        target->hello_late = on_echo_late;
        data_timeout_set(control->server, &target->timer,
                         dfs_probe_timeout(control->server->config.connect_timeout_ns));
        return;
    }
    memset(padding, '.', sizeof padding);
    const struct dfs_m_hello hello =
        dfs_version_hello((struct dfs_text){padding, sizeof padding}, control->server->config.protocol_cap);

    dfs_link_send(&target->link, dfs_link_request(&target->link), DFS_MSG_HELLO, &hello);
}
