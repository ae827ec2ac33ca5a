/*
 * lease.h - until when metadata counts on this server.
 *
 * The lease ends two intervals after the first sending of the newest acknowledged heartbeat, which is before metadata gives the server up. After it
 * the server is fenced: it refuses writes from clients. It still serves reads, since a block never changes, and takes blocks that other servers forward. Our
 * own stalls are not subtracted: a machine that slept past its lease is fenced.
 */
#ifndef DFS_CORE_DATA_MEMBER_LEASE_H
#define DFS_CORE_DATA_MEMBER_LEASE_H

#include "core/base/gate.h"
#include "core/data/server/server.h"

#define DATA_LEASE_STATES(X) X(NONE) X(HELD) X(FENCED)
enum data_lease_state {
#define X(name) DATA_LEASE_##name,
    DATA_LEASE_STATES(X)
#undef X
        DATA_LEASE_COUNT
};
extern const struct dfs_gate data_lease_gate;

struct data_lease {
    struct data_server *server;
    enum data_lease_state state;
    dfs_time_ns end;
    dfs_duration_ns interval_ns; /* of heartbeats, given by metadata */
    struct data_timer timer;
    void (*fenced_long)(struct data_lease *lease); /* for an interval: heartbeats do not help */
};

void data_lease_init(struct data_lease *lease, struct data_server *server,
                     void (*fenced_long)(struct data_lease *lease));

void data_lease_test(struct data_lease *lease); /* first in every step: fences if the lease is over */

/* An answer came to what was sent at `sent`. It may be too late to mean anything. */
void data_lease_extend(struct data_lease *lease, dfs_time_ns sent, const char *why);

/* The same for the reply to a JOIN. If it is too late, `fenced_long` follows unless a heartbeat is acknowledged. */
void data_lease_joined(struct data_lease *lease, dfs_time_ns sent);

/* Metadata is in reach again: a fenced server gets another interval for its heartbeats. */
void data_lease_resumed(struct data_lease *lease);

#endif
