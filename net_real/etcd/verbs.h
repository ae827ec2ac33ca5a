/*
 * verbs.h - the verbs of core/env/log.h as calls to etcd. Nothing here sends or waits.
 *
 * Below dfs/CLUSTER/ are the keys
 *
 *     term                             who may append
 *     beat                             its newest sign of life
 *     j/NUMBER, 16 hex digits          the batches
 *     m/SERVER                         what each server tells about itself
 *
 * A verb that writes is one transaction, except that a TRIM removes batches in pieces. Conditions compare values and never
 * revisions: an etcd that was put back from a snapshot gives revisions a second time. No verb needs history.
 */
#ifndef DFS_NET_REAL_ETCD_VERBS_H
#define DFS_NET_REAL_ETCD_VERBS_H

#include "core/base/list.h"
#include "core/env/log.h"
#include "net_real/etcd/txn.h"
#include "net_real/log_servers.h"

/* What is remembered between two operations, to spare etcd work. */
struct dfs_etcd_journal {
    char prefix[DFS_ETCD_KEY_BYTES]; /* "dfs/CLUSTER/" */

    /* The oldest and newest batch that the last READ showed; 0: not known. etcd counts keys one by one, and there may be
     * millions. So the next READ counts from the newest on, if both are still there. */
    uint64_t first;
    uint64_t last;
    uint64_t trimmed; /* the oldest batch after this server's last TRIM; 0: there was none */
    uint64_t stride;  /* batches that one call may search or remove */
    unsigned batches; /* that the next READ asks for */
};

enum dfs_etcd_step {
    DFS_ETCD_STEP_FIRST,
    DFS_ETCD_STEP_COUNT,  /* TRIM, if it knows neither end of the journal without counting all batches */
    DFS_ETCD_STEP_REMOVE, /* TRIM, after it has found the oldest batch */
    DFS_ETCD_STEP_PROBE   /* COMPACT, after a refusal: has etcd compacted by itself? */
};

#define DFS_ETCD_RELEASE_BYTES 24

/* What a TELL has found out about the members. */
struct dfs_etcd_report {
    struct dfs_log_member members[DFS_LOG_SERVERS_MAX];
    char names[DFS_LOG_SERVERS_MAX][DFS_WORDS_BYTES_MAX];
    char failures[DFS_LOG_SERVERS_MAX][DFS_WORDS_BYTES_MAX];
    char releases[DFS_LOG_SERVERS_MAX][DFS_ETCD_RELEASE_BYTES];
    char servers[DFS_LOG_SERVERS_BYTES]; /* for `learned` of struct dfs_log_start */
};

struct dfs_etcd_verb {
    struct dfs_list link;
    struct dfs_log_op op;     /* with records of its own */
    struct dfs_log_done done; /* its records lie in `response` or in `told` */
    char words[DFS_WORDS_BYTES_MAX];
    char notice[DFS_WORDS_BYTES_MAX]; /* for the log; "": nothing */
    Etcd__TxnResponse *response;
    struct dfs_log_told *told;
    struct dfs_etcd_report *report;
    enum dfs_etcd_step step;

    /* TRIM */
    uint64_t trim_from; /* 0 for the first piece, because trim_at may be a guess */
    uint64_t trim_to;
    uint64_t trim_at;  /* the oldest batch that is left */
    uint8_t records[]; /* copies */
};

void dfs_etcd_journal_init(struct dfs_etcd_journal *journal, const struct dfs_id *cluster);

/* A linearizable read that the user of dfs is allowed to make. */
struct dfs_etcd_message dfs_etcd_term_ask(const struct dfs_etcd_journal *journal);

/* Copies the operation with its records. */
struct dfs_etcd_verb *dfs_etcd_verb_new(const struct dfs_log_op *op);
void dfs_etcd_verb_free(struct dfs_etcd_verb *verb);

/* Makes the request of the next call. */
struct dfs_etcd_message dfs_etcd_verb_ask(const struct dfs_etcd_verb *verb, const struct dfs_etcd_journal *journal);

/* Takes the answer of a call. true: `done` is complete. false: another call is needed. */
bool dfs_etcd_verb_take(struct dfs_etcd_verb *verb, struct dfs_etcd_journal *journal,
                        const struct dfs_etcd_outcome *outcome);

#endif
