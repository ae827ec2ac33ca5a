#include "core/data/member/reach.h"

#include "core/base/mem.h"

#include <string.h>

#define PROBES_MAX 32

struct reach {
    struct data_control *control;
    struct data_peer *standby; /* NULL: the target is a data server */
    struct dfs_m_probed result;
};

static void report(struct data_control *control, const struct dfs_m_probed *result)
{
    if (data_control_serves(control) && !control->peers->closed)
        dfs_link_send(&control->peer->link, 0, DFS_MSG_PROBED, result);
}

/* For a data server, the timeout for connecting keeps running until the answer. */
static void on_opened(void *owner)
{
    struct reach *reach = owner;

    if (reach->standby == NULL)
        return;
    reach->result.status = DFS_OK;
    data_peer_close(reach->standby, DFS_OK);
}

static void on_ended(void *owner, struct data_peer *peer)
{
    struct reach *reach = owner;

    if (peer->hello == DFS_OK)
        reach->result.status = DFS_OK;
    else if (peer->lost_status != DFS_OK)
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
    struct data_peer *target =
        data_peer_probe(control->peers, order->is_standby ? DFS_ROLE_META : DFS_ROLE_DATA, &order->node, &order->addr);

    result.status = DFS_TIMEOUT;
    *reach = (struct reach){.control = control, .standby = order->is_standby ? target : NULL, .result = result};
    target->owner = reach;
    target->opened = on_opened;
    target->ended = on_ended;
    if (order->is_standby)
        return;
    memset(padding, '.', sizeof padding);
    dfs_link_send(&target->link, dfs_link_request(&target->link), DFS_MSG_HELLO,
                  &(struct dfs_m_hello){.version = DFS_PROTOCOL_LEAST, .token = {padding, sizeof padding}});
}
