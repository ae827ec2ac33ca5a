/*
 * net_loan.h - lends a connection to an I/O thread for the bulk of one frame.
 *
 * The thread does TLS and the socket calls until the bulk is done or the socket would block. It touches only the stream
 * and the lent bytes. Meanwhile the loop neither reads, writes nor polls the connection, but may queue frames for it.
 * All else stays on the loop's thread: frame heads, small frames, the queue, buffer references and every event.
 */
#ifndef DFS_NET_REAL_NET_LOAN_H
#define DFS_NET_REAL_NET_LOAN_H

#include "net_real/net_tls.h"
#include "net_real/pool.h"

#include <semaphore.h>
#include <stdatomic.h>

struct dfs_net_conn;

struct dfs_loan {
    /* Runs in the I/O thread, unless the loan is recalled first. */
    void (*work)(struct dfs_tls_stream *stream, struct dfs_loan *loan);
    /* Runs on the loop's thread afterwards, unless the connection has ended or is about to. May step the machine. */
    void (*returned)(struct dfs_net_conn *conn, const struct dfs_loan *loan);
    uint8_t *room;        /* of a read: the sink's memory; NULL: it is a write */
    const uint8_t *bytes; /* of a write */
    size_t count;
    bool is_clear; /* the bytes go through net_clear.h */

    /* The results of `work`. They begin as zeros. */
    size_t done;
    size_t partial; /* of a read that must wait: bytes beyond `done` that are here, but not authenticated yet */
    enum dfs_tls_result result;
};

struct dfs_lending {
    struct dfs_pool_job job;
    struct dfs_loan loan;
    bool is_open;         /* from dfs_conn_lend until `returned` is due */
    bool is_back;         /* the thread has finished, or will do nothing */
    atomic_bool is_taken; /* by the thread or by a recall, whichever is first */
    sem_t finished;
};

/* Whether so many bytes are worth a handover. */
bool dfs_conn_may_lend(const struct dfs_net_conn *conn, size_t count);
void dfs_conn_lend(struct dfs_net_conn *conn, const struct dfs_loan *loan);

/* Returns once no thread uses the stream or the lent bytes. That is soon, because the thread never waits for the
 * socket. Does nothing without a loan, and may be called during a step. */
void dfs_conn_recall(struct dfs_net_conn *conn);

#endif
