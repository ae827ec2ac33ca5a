/*
 * link.h - latency, loss and bandwidth between two hosts.
 *
 * There is one link for each ordered pair of hosts, made when it is first used. A link has the options of the world
 * until it gets its own. Options may change while the world runs, but messages on their way keep their times. faults.h
 * lists the faults.
 */
#ifndef DFS_NET_SIM_LINK_H
#define DFS_NET_SIM_LINK_H

#include "net_sim/prf.h"

#include "core/env/env.h"

#include <stdint.h>

struct sim_world;
struct sim_host;

struct sim_link_options {
    struct sim_range latency; /* one way, drawn for every datagram and segment */
    const int64_t *latencies; /* if given, one of these is drawn; all lie in the range; the caller keeps them */
    uint32_t latencies_count;
    uint32_t loss_ppb;              /* a datagram is lost; a packet of a stream is sent again some round trips later */
    bool slows_streams;             /* losses also slow a stream down, as the congestion control of TCP does */
    uint32_t duplicate_ppb;         /* datagrams: a second copy with a latency of its own */
    uint32_t reorder_ppb;           /* datagrams: held back by up to reorder_max_ns more */
    dfs_duration_ns reorder_max_ns; /* 0: ten times the largest latency */
    uint64_t bytes_per_second;      /* 0: without limit. Messages leave in the order of sending */
    dfs_duration_ns queue_max_ns;   /* a datagram that would wait longer is dropped */
    uint32_t cut_ppb;               /* a segment of a stream is received in pieces */
    uint32_t dribble_ppb;           /* a segment of a stream is received byte by byte */
};

/* 0.5 ms, no faults, no bandwidth limit, a queue of 100 ms. */
struct sim_link_options sim_link_options_default(void);

/* Changes the options of the world from now on, and of all links without options of their own. */
void sim_world_link_set(struct sim_world *world, const struct sim_link_options *options);
const struct sim_link_options *sim_world_link_get(const struct sim_world *world);

/* The options of a link that has none of its own: those of the world, or those between sites. */
const struct sim_link_options *sim_link_plain(const struct sim_host *from, const struct sim_host *to);

/* Gives the link from -> to its own options. NULL gives it those of the world again. */
void sim_link_set(struct sim_host *from, struct sim_host *to, const struct sim_link_options *options);

/* The present options of the link. */
const struct sim_link_options *sim_link_get(struct sim_host *from, struct sim_host *to);

/* Sends a datagram that no machine has made (faults `forge` and `replay`) over the link from -> to. It shows the
 * address `shown_from`, or that of `from` if this is NULL. Observers see it as injected; their verdict is ignored. */
void sim_datagram_inject(struct sim_host *from, struct sim_host *to, const struct dfs_addr *shown_from,
                         const void *bytes, size_t count);

/* Streams between two hosts, in both directions, with connects that have not finished ------------------------------ */

/* Gives both ends EV_CLOSED with UNREACHABLE at once. Returns the number of connections. */
uint64_t sim_streams_reset(struct sim_host *a, struct sim_host *b);

/* On the present streams, nothing from -> to arrives for `length`. Nothing is lost. Returns the number of streams. */
uint64_t sim_streams_stall(struct sim_host *from, struct sim_host *to, dfs_duration_ns length);

/* On the present streams, nothing from -> to arrives from now on, and neither end learns of it. Returns the number of
 * streams. */
uint64_t sim_streams_mute(struct sim_host *from, struct sim_host *to);

#endif
