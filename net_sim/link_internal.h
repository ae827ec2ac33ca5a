/*
 * link_internal.h - structs of links between hosts and of the datagrams on them. Only files of net_sim include it.
 */
#ifndef DFS_NET_SIM_LINK_INTERNAL_H
#define DFS_NET_SIM_LINK_INTERNAL_H

#include "net_sim/host_internal.h"

/* A link fits into one cache line, because a world of a thousand hosts has up to a million links. */
struct sim_link {
    struct sim_host *from;
    struct sim_host *to;
    uint64_t key;
    struct sim_link_options *options; /* points to the world's options, or to its own, which it owns */
    dfs_time_ns busy_until;
    uint64_t datagrams; /* sent so far; the last one's number */
    uint64_t injected;
    uint64_t conns;
};
static_assert(sizeof(struct sim_link) <= SIM_POOL_STEP, "a link is one piece of the pool");

struct sim_datagram {
    struct sim_item item;
    struct sim_host *from;
    struct dfs_addr shown_from;
    dfs_time_ns sent_at;
    uint64_t number;
    uint32_t count;
    uint8_t pool_class;
    bool injected;
    uint8_t bytes[];
};

struct sim_link *sim_link_between(struct sim_host *from, struct sim_host *to);
void sim_links_free(struct sim_host *host);

/* Reserves the link for `bytes` after all earlier ones. Returns the time at which the last byte has left. */
dfs_time_ns sim_link_reserve(struct sim_link *link, size_t bytes);
dfs_duration_ns sim_link_latency(struct sim_link *link, uint64_t key, uint64_t stream, uint64_t number);

void sim_datagram_send(void *ctx, const struct dfs_addr *to, const void *bytes, size_t count);
void sim_datagram_on_arrive(struct sim_world *world, struct sim_datagram *datagram);
void sim_datagram_drop(struct sim_world *world, struct sim_datagram *datagram);

#endif
