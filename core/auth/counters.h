/*
 * counters.h - what all modules of the authorization server use: the time of the step, and the counters for /metrics.
 */
#ifndef DFS_CORE_AUTH_COUNTERS_H
#define DFS_CORE_AUTH_COUNTERS_H

#include "core/auth/auth.h"

/* Set at the beginning of each step. */
struct dfs_auth_clock {
    dfs_time_ns now;  /* monotonic; it stands still while the host does not run auth */
    dfs_time_ns mono; /* the same, and never stands still */
    dfs_wall_ns wall;
};

/* Events since the start: name, help for /metrics. */
#define DFS_AUTH_COUNTERS(X) \
    X(logins, "Successful logins") \
    X(logins_failed, "Logins with a wrong user name or password") \
    X(logins_limited, "Logins rejected by the rate limit") \
    X(refreshes, "Tokens renewed") \
    X(refreshes_refused, "Token renewals rejected") \
    X(access_keys_served, "S3 access keys given to gateways") \
    X(certificates, "Certificates issued to servers") \
    X(keys_served, "Requests for the public keys that verify tokens") \
    X(frames_bad, "Malformed or unexpected messages") \
    X(conns_accepted, "Connections accepted") \
    X(conns_refused, "Connections rejected at the connection limit") \
    X(conns_idle, "Idle connections closed") \
    X(saves, "Account and key changes written to disk") \
    X(saves_failed, "Account and key changes that could not be written to disk") \
    X(stalls, "Times that this process was unable to run, for example because it was suspended or swapped out")

struct dfs_auth_counters {
#define X(name, help) uint64_t name;
    DFS_AUTH_COUNTERS(X)
#undef X
};

#endif
