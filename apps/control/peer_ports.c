#include "apps/control/peer_ports.h"

#include "apps/common/control/call.h"
#include "apps/common/daemon/orders.h"

#define CHECK_EVERY_NS (5 * DFS_SECONDS)
/* A restart of a member takes less. */
#define FAILING_NS (20 * DFS_SECONDS)
#define ORDER "meta.json" DFS_ORDER_UNREACHED

/* Port 0: there is none. */
static struct dfs_addr first_unreachable(const struct control_hosts *hosts, int own)
{
    for (int i = 0; i < hosts->count; i++) {
        const struct dfs_addr peer = control_address(&hosts->at[i], CONTROL_PORT_PEER);

        if (i == own || hosts->at[i].member == 0)
            continue;
        if (!control_port_accepts(&peer))
            return peer;
        if (!control_port_accepts(&hosts->at[i].etcd))
            return hosts->at[i].etcd;
    }
    return (struct dfs_addr){.port = 0};
}

enum dfs_status peer_ports_check(struct peer_ports *ports, const struct control_local *local,
                                 const struct control_hosts *hosts, int own, struct dfs_why *ret_why)
{
    const dfs_time_ns now = dfs_real_mono();
    char text[DFS_ADDRESS_TEXT_BYTES];

    if (now < ports->check_at)
        return DFS_OK;
    const struct dfs_addr addr = first_unreachable(hosts, own);

    ports->check_at = dfs_time_add(dfs_real_mono(), CHECK_EVERY_NS);
    if (addr.port == 0) {
        ports->failing_since = 0;
        control_remove(local->directory, ORDER);
        return DFS_OK;
    }
    if (ports->failing_since == 0)
        ports->failing_since = now;
    dfs_address_print(&addr, text);
    return now - ports->failing_since >= FAILING_NS ? control_write_text(local->directory, ORDER, text, ret_why)
                                                    : DFS_OK;
}
