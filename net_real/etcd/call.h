/*
 * call.h - one gRPC call to one etcd server: a message there, a message back, over HTTP/2.
 *
 * A call is used again and again, but by one request at a time. So each has its connection, and a small request never waits
 * behind a large one.
 *
 * All belongs to the thread of log_etcd.c.
 */
#ifndef DFS_NET_REAL_ETCD_CALL_H
#define DFS_NET_REAL_ETCD_CALL_H

#include "core/base/limits.h"
#include "core/base/status.h"
#include "core/base/time.h"
#include "net_real/etcd/identity.h"

#include <curl/curl.h>
#include <stddef.h>
#include <stdint.h>

/* A gRPC message has its length in front: a byte without meaning for us, and four of the number. */
#define DFS_ETCD_HEAD_BYTES 5

/* A request with its head. Without bytes it is a plain HTTP GET of the page `method`. */
struct dfs_etcd_message {
    const char *method; /* "etcdserverpb.KV/Txn" */
    uint8_t *bytes;     /* to be freed */
    size_t count;
    bool names_revision; /* only then can the outcome be EXISTS or NOT_FOUND */
};

struct dfs_etcd_call {
    CURL *easy;
    struct curl_slist *headers;
    bool running;
    dfs_time_ns heard; /* when the last bytes went or came */

    const struct dfs_etcd_message *request;
    size_t sent;
    const char *server;
    uint8_t *answer;
    size_t answer_count;
    size_t answer_room;
    int grpc_status; /* -1: not told */
    char grpc_words[160];
    char curl_words[CURL_ERROR_SIZE];
};

struct dfs_etcd_outcome {
    /* OK, NO_SPACE, TOO_LARGE, DENIED. EXISTS: the revision is compacted already. NOT_FOUND: it is a future one.
     * UNAVAILABLE: it is not known whether the request was done. */
    enum dfs_status status;
    bool not_sent;        /* UNAVAILABLE, and certainly not done: the server could not be reached */
    const uint8_t *bytes; /* OK: the message, valid until the next begin */
    size_t count;
    char words[DFS_WORDS_BYTES_MAX]; /* not OK */
};

/* Initializes libcurl. Call it before any other function of it, and before a second thread uses one. */
void dfs_etcd_calls_prepare(void);

void dfs_etcd_call_init(struct dfs_etcd_call *call);
void dfs_etcd_call_close(struct dfs_etcd_call *call);

/* `server`, `identity` (NULL: plain HTTP) and `request` must live until the end. */
void dfs_etcd_call_begin(struct dfs_etcd_call *call, CURLM *multi, const char *server,
                         const struct dfs_etcd_identity *identity, const struct dfs_etcd_message *request);

/* Ends the call and says what came of it. `code` is libcurl's result; CURLE_OPERATION_TIMEDOUT also ends one that is still
 * under way, with its connection. */
void dfs_etcd_call_end(struct dfs_etcd_call *call, CURLM *multi, CURLcode code,
                       const struct dfs_etcd_identity *identity, struct dfs_etcd_outcome *ret_outcome);

#endif
