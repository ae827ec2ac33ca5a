/*
 * fault.h - lets a test disturb the network of a real host: a filter decides on each frame, datagram and connect, and
 * cuts stop all traffic with a host.
 *
 * Absent in production: with no filter and no cut, each costs one branch.
 */
#ifndef DFS_NET_REAL_FAULT_H
#define DFS_NET_REAL_FAULT_H

#include "core/env/env.h"

#include <stddef.h>
#include <stdint.h>

enum dfs_fault_passing {
    DFS_FAULT_FRAME_OUT,    /* bytes: the head given to net.send, which begins with the frame's header */
    DFS_FAULT_DATAGRAM_OUT, /* bytes: the whole datagram */
    DFS_FAULT_DATAGRAM_IN,
    DFS_FAULT_CONNECT /* no bytes */
};

enum dfs_fault_verdict {
    DFS_FAULT_PASS,
    DFS_FAULT_DROP, /* a frame or datagram vanishes; a connect never completes */
    DFS_FAULT_CUT,  /* the stream is reset, the connect refused; a datagram vanishes */
    DFS_FAULT_DELAY /* a frame or datagram is sent *ret_delay_ns later; the frames after it wait too */
};

struct dfs_fault_subject {
    enum dfs_fault_passing passing;
    const struct dfs_addr *addr; /* address of the other end */
    const struct dfs_peer *peer; /* the peer of an established stream, otherwise NULL */
    const uint8_t *bytes;
    size_t count;
};

/* Called on the loop's thread, also during a step. It must call nothing of the host. */
typedef enum dfs_fault_verdict (*dfs_fault_filter)(void *ctx, const struct dfs_fault_subject *subject,
                                                   dfs_duration_ns *ret_delay_ns);

/* Selects the hosts of a cut or reset. By address: `addr`, with any port if its port is 0. By node: the node's
 * certificate, or the node that a connect asked for, whatever its address. Only streams can be selected by node,
 * because datagrams carry no certificate. */
struct dfs_fault_match {
    bool by_node;
    struct dfs_addr addr;
    struct dfs_id node;
};

/* A cut that is in force. */
struct dfs_fault_cut {
    struct dfs_fault_match whom;
    bool in;
    bool out;
};

struct dfs_fault_table {
    dfs_fault_filter filter;
    void *ctx;
    struct dfs_fault_cut *cuts;
    size_t cut_count;
    size_t cut_capacity;
};

void dfs_fault_close(struct dfs_fault_table *table);

/* `node` may be NULL when it is not known (yet). */
bool dfs_fault_matches(const struct dfs_fault_match *match, const struct dfs_addr *addr, const struct dfs_id *node);

/* Returns PASS when there is no filter. */
enum dfs_fault_verdict dfs_fault_judge(const struct dfs_fault_table *table, const struct dfs_fault_subject *subject,
                                       dfs_duration_ns *ret_delay_ns);

/* Replaces the cut of the hosts that `whom` selects. false: there are DFS_REAL_CUTS_MAX already. */
bool dfs_fault_cut(struct dfs_fault_table *table, const struct dfs_fault_match *whom, bool in, bool out);

/* Joins all cuts that select this address or node. */
void dfs_fault_find(const struct dfs_fault_table *table, const struct dfs_addr *addr, const struct dfs_id *node,
                    bool *ret_in, bool *ret_out);

#endif
