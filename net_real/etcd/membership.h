/*
 * membership.h - which URLs reach the voting members of etcd. Nothing here sends or waits.
 *
 * Configured URLs are trusted. A URL that a member advertises may be unreachable from here, or lead to another etcd, so
 * it is only probed, and only if no other URL reaches that member. It is used once a voter of this etcd has responded
 * there. Without a member list, the configured or remembered URLs stay in use.
 */
#ifndef DFS_NET_REAL_ETCD_MEMBERSHIP_H
#define DFS_NET_REAL_ETCD_MEMBERSHIP_H

#include "net_real/etcd/member.h"

/* Configured, learned and probed ones. */
#define DFS_ETCD_ENDPOINTS_MAX (3 * DFS_LOG_SERVERS_MAX)

enum dfs_etcd_use {
    DFS_ETCD_FREE,
    DFS_ETCD_ACTIVE,
    DFS_ETCD_PROBED, /* may reach a voter that no active endpoint reaches */
    DFS_ETCD_RETIRED /* configured, but now only a last resort */
};

struct dfs_etcd_endpoint {
    enum dfs_etcd_use use;
    bool is_configured;
    char url[DFS_LOG_SERVER_BYTES];
    struct dfs_etcd_member member;
};

/* An endpoint keeps its index. The configured ones come first. */
struct dfs_etcd_membership {
    struct dfs_etcd_endpoint at[DFS_ETCD_ENDPOINTS_MAX];
    Etcd__MemberListResponse *list; /* NULL: not known yet */
};

/* `learned` is from an earlier report, or NULL. */
void dfs_etcd_membership_init(struct dfs_etcd_membership *membership, const struct dfs_log_servers *configured,
                              const char *learned);
void dfs_etcd_membership_close(struct dfs_etcd_membership *membership);

/* The number of endpoints for requests, and the one after `index`. `is_desperate` includes all configured ones. */
unsigned dfs_etcd_membership_count(const struct dfs_etcd_membership *membership, bool is_desperate);
unsigned dfs_etcd_membership_next(const struct dfs_etcd_membership *membership, unsigned index, bool is_desperate);

/* Whether the round that begins now checks it. */
bool dfs_etcd_endpoint_is_due(const struct dfs_etcd_endpoint *endpoint, dfs_time_ns now);

/* After a round of checks. Prefers the member list of the endpoint `current`. */
void dfs_etcd_membership_update(struct dfs_etcd_membership *membership, unsigned current);

/* Adds the state of the members, and the URLs to remember, to the answer of a TELL. */
void dfs_etcd_membership_report(const struct dfs_etcd_membership *membership, struct dfs_etcd_verb *tell);

#endif
