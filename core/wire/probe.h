/*
 * probe.h - regularly tests the path to a server, as a restart or failover would use it.
 *
 * A probe opens a new connection, because a firewall may spare established ones. It then exchanges an ECHO of many
 * packets, because a path may drop only large ones. All times are fair.
 */
#ifndef DFS_CORE_WIRE_PROBE_H
#define DFS_CORE_WIRE_PROBE_H

#include "core/wire/link.h"

/* The results of the probes of one path. All zeros: there are none. */
struct dfs_reach {
    uint32_t failures;     /* consecutive ones */
    enum dfs_status cause; /* of the last one; TOO_LARGE: the connection opened */
    dfs_time_ns since;     /* the first of these failures, or of the successes after them */
    dfs_time_ns last;      /* the last result */
};

#define DFS_PROBE_RETRY_NS (3 * DFS_SECONDS)

/* UNAVAILABLE is no evidence, and forgets the earlier results, except that large messages fail. That fault itself makes
 * a server refuse connections, because it never learns that those of earlier probes were closed. */
void dfs_reach_note(struct dfs_reach *reach, enum dfs_status status, dfs_time_ns now);
/* It has failed for longer than it takes to notice that a server is down. */
bool dfs_reach_is_broken(const struct dfs_reach *reach);
/* It has worked for so long that other probers must have noticed. */
bool dfs_reach_is_steady(const struct dfs_reach *reach);
/* "cannot open a new connection to" or "cannot exchange large messages with" */
const char *dfs_reach_words(const struct dfs_reach *reach);

/* A short connect_timeout suits callers that try elsewhere, but would make a busy server look unreachable. */
static inline dfs_duration_ns dfs_probe_timeout(dfs_duration_ns connect_timeout_ns)
{
    return dfs_time_max(connect_timeout_ns, 5 * DFS_SECONDS);
}

void dfs_echo_send(struct dfs_link *link);

struct dfs_probe_target {
    struct dfs_addr addr;
    enum dfs_role role; /* NONE: there is no target */
    struct dfs_id node; /* zero: any server of the role */
};

/* All zeros has no target. It is the `user` of its connection, so it must not move. */
struct dfs_probe {
    struct dfs_probe_target target;
    struct dfs_link link;
    dfs_time_ns due; /* of the next attempt, or the timeout of this one */
    bool has_sent;   /* the large ECHO */
    bool has_echoed; /* in the last attempt, so an auth server need not be asked */
    struct dfs_reach reach;
    struct dfs_obstacle reported; /* by the auth server that is the target */
};

/* Starts afresh if the target has changed. NULL: none. */
void dfs_probe_aim(struct dfs_probe *probe, const struct dfs_probe_target *target, dfs_time_ns now);
/* Returns the next deadline. */
dfs_time_ns dfs_probe_step(struct dfs_probe *probe, const struct dfs_env *env, struct dfs_links *links, dfs_time_ns now,
                           dfs_duration_ns connect_timeout_ns);
/* For OPEN, RECV and CLOSED. false: the event belongs to another connection. */
bool dfs_probe_on_event(struct dfs_probe *probe, const struct dfs_event *event, dfs_time_ns now);
/* Closes nothing in the env. */
void dfs_probe_close(struct dfs_probe *probe);

static inline struct dfs_obstacle dfs_obstacle_received(uint8_t kind, struct dfs_text words)
{
    return dfs_obstacle_make(kind, "%.*s", (int)words.count, words.count > 0 ? words.at : "");
}

#endif
