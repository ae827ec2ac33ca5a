/*
 * net_conn.h - the env's connections: TLS streams with queues, back-pressure and an orderly end.
 *
 * The machine calls dfs_net_connect ... dfs_net_close in its step. They only note the request; dfs_net_pump carries it
 * out afterwards. All limits are in limits.h.
 */
#ifndef DFS_NET_REAL_NET_CONN_H
#define DFS_NET_REAL_NET_CONN_H

#include "net_real/fault.h"
#include "net_real/net_tls.h"

#include <uv.h>

struct dfs_real;
struct dfs_name;
struct dfs_net_conn;
struct dfs_net_item;

struct dfs_net {
    struct dfs_real *real;
    struct dfs_tls tls;

    struct dfs_net_conn **slots; /* indexed by the low bits of a dfs_conn; NULL: free */
    uint32_t *free_slots;        /* a stack */
    uint32_t slot_count;
    uint32_t free_count;
    uint64_t made; /* the high bits of the next dfs_conn */

    struct dfs_list conns;
    struct dfs_list now;   /* connections to handle before the loop goes on */
    struct dfs_list later; /* connections that have used their share of this turn */
    uint64_t turn;
    unsigned handles;        /* libuv handles of connections that are not closed yet */
    struct dfs_list shaking; /* accepted connections during their handshake, oldest first */
    unsigned shaking_count;
    unsigned clients; /* accepted connections that are not nodes of the cluster */
    unsigned refused; /* those that are only told that there is no room (crowd.h) */
    dfs_time_ns crowd_said_at;

    int listener; /* -1: none */
    uint16_t port;
    uv_poll_t *listener_poll; /* on the heap, because an old one may still be closing when the next is bound */
    uv_timer_t accept_pause;
    bool listening;

    struct dfs_net_item *spare_chunk; /* a free control chunk for the next connection that needs one */
};

void dfs_net_init(struct dfs_net *net, struct dfs_real *real);

/* Binds the address without listening yet. Returns 0 or errno. */
int dfs_net_bind(struct dfs_net *net, const struct dfs_addr *addr);

/* Closes the bound socket. */
void dfs_net_unbind(struct dfs_net *net);

void dfs_net_listen(struct dfs_net *net);

/* Resets all connections at once; no events follow. The handles close in the next turns of the loop (`handles`). */
void dfs_net_abort(struct dfs_net *net);

/* Call it after abort, when `handles` is 0. */
void dfs_net_close_all(struct dfs_net *net);

/* Handles all connections that have work to do now. May step the machine. */
void dfs_net_pump(struct dfs_net *net);

/* Begins a new turn of the loop for connections that have used their share. */
void dfs_net_next_turn(struct dfs_net *net);

/* The name was looked up: connections that wait for its address go on. */
void dfs_net_named(struct dfs_net *net, const struct dfs_name *name);

/* Applies the new cuts to every connection. */
void dfs_net_recut(struct dfs_net *net);

unsigned dfs_net_reset(struct dfs_net *net, const struct dfs_fault_match *whom);

/* The functions of struct dfs_net_ops; ctx is the struct dfs_real. */
dfs_conn dfs_net_connect(void *ctx, const struct dfs_addr *to, enum dfs_role role, const struct dfs_id *node,
                         void *user);
void dfs_net_attach(void *ctx, dfs_conn id, struct dfs_sink *sink, void *user);
void dfs_net_resume(void *ctx, dfs_conn id);
void dfs_net_send(void *ctx, dfs_conn id, const void *head, size_t head_bytes, struct dfs_buf *bulk, size_t bulk_offset,
                  size_t bulk_bytes);
size_t dfs_net_backlog(void *ctx, dfs_conn id);
void dfs_net_close(void *ctx, dfs_conn id);

#endif
