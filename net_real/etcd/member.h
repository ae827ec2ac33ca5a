/*
 * member.h - finds out how one member of etcd is. Nothing here sends or waits.
 *
 * A member is present if it serves a linearizable read. A learner does not, nor does a member without contact to a
 * majority, although both answer Status. Status adds size and alarms, but some releases refuse it to users other than
 * root, and it has the quota only from 3.6 on. What it lacks is taken from the member's page of metrics.
 */
#ifndef DFS_NET_REAL_ETCD_MEMBER_H
#define DFS_NET_REAL_ETCD_MEMBER_H

#include "net_real/etcd/verbs.h"

enum dfs_etcd_member_step {
    DFS_ETCD_MEMBER_READ,
    DFS_ETCD_MEMBER_LIST,
    DFS_ETCD_MEMBER_STATUS,
    DFS_ETCD_MEMBER_METRICS
};

/* Starts zeroed, and keeps size and quota from one round of calls to the next. */
struct dfs_etcd_member {
    const char *url;
    enum dfs_etcd_member_step step;
    bool is_present;
    char words[DFS_WORDS_BYTES_MAX]; /* why it is not */
    uint64_t bytes;                  /* 0: not known */
    uint64_t quota_bytes;            /* 0: not known */
    dfs_time_ns metrics_due;
    dfs_time_ns begun_at;
    dfs_time_ns silent_at; /* when the last read timed out; 0: it did not */
    uint64_t id;           /* 0: not known */
    uint64_t cluster;
    bool is_leader;
    char flawed_release[DFS_ETCD_RELEASE_BYTES]; /* its version, if that has known consistency bugs; else "" */
    Etcd__MemberListResponse *list;              /* of this round, or NULL; current, because it follows the read */
};

/* Begins a round. `url` must outlive it. */
void dfs_etcd_member_begin(struct dfs_etcd_member *member, const char *url, dfs_time_ns now);

/* Makes the request of the next call. */
struct dfs_etcd_message dfs_etcd_member_ask(const struct dfs_etcd_member *member,
                                            const struct dfs_etcd_journal *journal);

/* Takes the answer of a call. true: the round is over. false: another call is needed. */
bool dfs_etcd_member_take(struct dfs_etcd_member *member, const struct dfs_etcd_outcome *outcome, dfs_time_ns now);

void dfs_etcd_member_close(struct dfs_etcd_member *member);

#endif
