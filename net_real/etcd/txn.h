/*
 * txn.h - transactions of etcd, put together part by part.
 *
 * All conditions hold: the parts of DFS_ETCD_THEN are done, in their order. Otherwise those of DFS_ETCD_ELSE. Either happens
 * at one moment.
 */
#ifndef DFS_NET_REAL_ETCD_TXN_H
#define DFS_NET_REAL_ETCD_TXN_H

#include "core/env/log.h"
#include "net_real/etcd/call.h"

#include <etcd.pb-c.h>

/* "dfs/CLUSTER/m/SERVER" */
#define DFS_ETCD_KEY_BYTES 84

/* The most that a transaction of verbs.c has of each. */
#define DFS_ETCD_CONDITIONS_MAX 4
#define DFS_ETCD_PARTS_MAX 4

struct dfs_etcd_key {
    char text[DFS_ETCD_KEY_BYTES];
};

enum dfs_etcd_branch { DFS_ETCD_THEN, DFS_ETCD_ELSE, DFS_ETCD_BRANCH_COUNT };

/* What a range shows of its keys. */
enum dfs_etcd_show { DFS_ETCD_VALUES, DFS_ETCD_FIRST_KEY, DFS_ETCD_COUNT };

struct dfs_etcd_part {
    Etcd__RequestOp op;
    struct dfs_etcd_key from;
    struct dfs_etcd_key to;
    union {
        Etcd__RangeRequest range;
        Etcd__PutRequest put;
        Etcd__DeleteRangeRequest remove;
    };
};

struct dfs_etcd_condition {
    Etcd__Compare compare;
    struct dfs_etcd_key key;
    struct dfs_etcd_key to;
};

/* It points into itself, so it cannot be copied. */
struct dfs_etcd_txn {
    Etcd__TxnRequest request;
    struct dfs_etcd_condition conditions[DFS_ETCD_CONDITIONS_MAX];
    Etcd__Compare *condition_list[DFS_ETCD_CONDITIONS_MAX];
    struct dfs_etcd_part parts[DFS_ETCD_BRANCH_COUNT][DFS_ETCD_PARTS_MAX];
    Etcd__RequestOp *part_list[DFS_ETCD_BRANCH_COUNT][DFS_ETCD_PARTS_MAX];
};

void dfs_etcd_txn_init(struct dfs_etcd_txn *txn);

/* Conditions. Records must live until the transaction is packed. */
void dfs_etcd_txn_if_value(struct dfs_etcd_txn *txn, struct dfs_etcd_key key,
                           struct dfs_log_record value); /* none: there is no such key */
void dfs_etcd_txn_if_key(struct dfs_etcd_txn *txn, struct dfs_etcd_key key, bool is_there);
void dfs_etcd_txn_if_none(struct dfs_etcd_txn *txn, struct dfs_etcd_key from, struct dfs_etcd_key to);

/* Parts. `to` is the first key behind the range. */
void dfs_etcd_txn_put(struct dfs_etcd_txn *txn, struct dfs_etcd_key key, struct dfs_log_record value);
void dfs_etcd_txn_remove(struct dfs_etcd_txn *txn, struct dfs_etcd_key from, struct dfs_etcd_key to);
void dfs_etcd_txn_get(struct dfs_etcd_txn *txn, enum dfs_etcd_branch branch, struct dfs_etcd_key key);
void dfs_etcd_txn_range(struct dfs_etcd_txn *txn, enum dfs_etcd_branch branch, struct dfs_etcd_key from,
                        struct dfs_etcd_key to, enum dfs_etcd_show show);

/* A request for the call KV/Txn. */
struct dfs_etcd_message dfs_etcd_txn_pack(const struct dfs_etcd_txn *txn);

/* A request for the call KV/Range: a linearizable read of one key, which etcd also serves while it is full. revision:
 * as the key was then; 0: as it is now. */
struct dfs_etcd_message dfs_etcd_get_pack(struct dfs_etcd_key key, uint64_t revision);

/* The same for another message. `method` is static. */
struct dfs_etcd_message dfs_etcd_pack(const char *method, const ProtobufCMessage *message);

/* What part `at` of the branch that was done has found; an empty range for any other part. */
const Etcd__RangeResponse *dfs_etcd_found(const Etcd__TxnResponse *response, size_t at);

/* The value of a single key; none: there is no such key. */
struct dfs_log_record dfs_etcd_value(const Etcd__TxnResponse *response, size_t at);

#endif
