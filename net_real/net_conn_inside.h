/*
 * net_conn_inside.h - the inside of a connection, for net_open.c, net_read.c, net_write.c, net_loan.c and net_conn.c.
 *
 * CONNECTING --> HANDSHAKING --> OPEN --> DRAINING --> LINGERING --> GONE, and from each phase to GONE. An accepted
 * connection begins with HANDSHAKING.
 *
 * The machine knows a connection until it calls close() or gets EV_CLOSED. DRAINING sends the queue, and LINGERING
 * waits for the peer's end; both happen without the machine.
 *
 * Functions that may step the machine or end the connection say so. After dfs_conn_destroy the memory stays valid until
 * the loop has closed the handles, and at least until the running callback ends.
 */
#ifndef DFS_NET_REAL_NET_CONN_INSIDE_H
#define DFS_NET_REAL_NET_CONN_INSIDE_H

#include "net_real/net_conn.h"
#include "net_real/net_loan.h"

/* A clause such as "its certificate expired on ...". */
#define DFS_CONN_WHY_BYTES 192

enum dfs_conn_phase {
    DFS_CONN_CONNECTING,
    DFS_CONN_HANDSHAKING,
    DFS_CONN_OPEN,
    DFS_CONN_DRAINING,
    DFS_CONN_LINGERING,
    DFS_CONN_GONE
};

/* An entry of the queue: a chunk of control bytes or a bulk. */
struct dfs_net_item {
    struct dfs_list link;
    dfs_time_ns not_before; /* a fault delays it until then; 0: send at once */
    size_t at;
    size_t count;
    struct dfs_buf *bulk; /* NULL: control bytes follow this struct */
    size_t bulk_offset;
    bool is_sealed; /* what the buffer said when it was queued */
    bool is_checked;
    bool is_marked; /* its head has the mark (net_clear.h), if it needs one */
    uint8_t bytes[];
};

struct dfs_net_conn {
    struct dfs_net *net;
    struct dfs_list link;
    struct dfs_list due;     /* in net->now or net->later */
    struct dfs_list shaking; /* in net->shaking while an accepted connection is in its handshake */
    dfs_conn id;
    enum dfs_conn_phase phase;
    bool outgoing;
    bool announced;  /* the machine got EV_OPEN or EV_ACCEPT */
    bool released;   /* the machine called close() */
    bool dropped;    /* a fault lets the connect get no answer */
    bool is_client;  /* counted in net->clients */
    bool is_refused; /* counted in net->refused */

    int fd; /* -1: none yet */
    uv_poll_t poll;
    uv_timer_t timer; /* timeout of the phase; in OPEN for a delayed frame */
    bool has_poll;
    int watched;      /* events for which uv_poll waits */
    unsigned handles; /* libuv handles and loans that must end before the memory is freed */

    struct dfs_addr addr;
    struct dfs_name *name; /* of the host to which it connects; NULL: the machine gave a number */
    bool awaits_name;      /* the name has no address yet */
    struct dfs_peer peer;
    enum dfs_role role; /* the role that connect asked for */
    struct dfs_id node;
    bool has_node;
    struct dfs_tls_stream tls;
    struct dfs_lending lending;

    struct dfs_sink *sink;
    void *user;
    bool paused;     /* the sink has no room, or too many replies wait */
    bool peer_ended; /* the peer's end was seen while paused; it is read when the sink goes on */
    bool read_due;
    bool write_due;
    bool blocked; /* the kernel takes no more output for now */
    bool cut_in;
    bool cut_out;
    bool close_pending; /* will be closed with `close_status` as soon as no step runs */
    bool reset;         /* close it with RST */
    enum dfs_status close_status;
    bool wrong_host;              /* its certificate was refused */
    char why[DFS_CONN_WHY_BYTES]; /* why it could not be opened, for people; "": the status says it */

    struct dfs_list queue;
    size_t control_bytes; /* control bytes in the queue */
    uint64_t turn;        /* the turn to which the two counts belong */
    size_t turn_read;
    size_t turn_written;
    uint64_t sent;      /* plain bytes since the start */
    uint64_t sent_seen; /* value of `sent` at the last check of the drain */
    size_t discarded;
};

/* Whether reading must wait until the peer has taken more of its replies. */
static inline bool dfs_conn_has_backlog(const struct dfs_net_conn *conn)
{
    return !conn->outgoing && conn->control_bytes >= DFS_REPLY_BACKLOG_BYTES;
}

/* net_conn.c -------------------------------------------------------------------------------------------------------- */

struct dfs_net_conn *dfs_conn_new(struct dfs_net *net, const struct dfs_addr *addr, bool outgoing);

/* NULL: the handle is not valid any more. */
struct dfs_net_conn *dfs_conn_find(struct dfs_net *net, dfs_conn id);

/* Gives the connection its socket, which it then owns. Returns 0, or errno: the descriptor is still the caller's. */
[[nodiscard]] int dfs_conn_use(struct dfs_net_conn *conn, int fd);

/* The first handles the connection before the loop goes on, the second in the next turn of the loop. */
void dfs_conn_make_due(struct dfs_net_conn *conn);
void dfs_conn_wait_for_turn(struct dfs_net_conn *conn);
void dfs_conn_refresh_turn(struct dfs_net_conn *conn);

/* Notes why the connection cannot be opened. The first reason counts. */
void dfs_conn_blame(struct dfs_net_conn *conn, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Closes the connection with this status as soon as no step runs. */
void dfs_conn_close_later(struct dfs_net_conn *conn, enum dfs_status status);

/* Waits for the events that the connection needs now. Call it after every change that may affect them. */
void dfs_conn_watch(struct dfs_net_conn *conn);

void dfs_conn_start_timer(struct dfs_net_conn *conn, uint64_t ms);

/* One of `handles` has ended. May free the memory. */
void dfs_conn_drop_handle(struct dfs_net_conn *conn);

/* Ends the connection and frees all but its memory. The machine gets no event. */
void dfs_conn_destroy(struct dfs_net_conn *conn);

/* Ends the connection, and tells the machine if it knows the connection. */
void dfs_conn_fail(struct dfs_net_conn *conn, enum dfs_status status);

/* Returns TIMEOUT or UNREACHABLE. */
enum dfs_status dfs_conn_status(int error);
int dfs_conn_socket_error(const struct dfs_net_conn *conn);

/* net_open.c -------------------------------------------------------------------------------------------------------- */

/* Opens the socket and begins to connect. Does nothing if that was done, or if a fault forbids it. */
void dfs_conn_try_connect(struct dfs_net_conn *conn);

/* The name of the host was looked up: connects, or fails. */
void dfs_conn_named(struct dfs_net_conn *conn);

/* Called when the socket is writable: the connect has succeeded or failed. May end the connection. */
void dfs_conn_finish_connect(struct dfs_net_conn *conn);

/* Continues the handshake. May step the machine, may end the connection. */
void dfs_conn_shake_hands(struct dfs_net_conn *conn);

/* Returns the node of the peer's certificate, or the node that connect asked for; NULL: not known. */
const struct dfs_id *dfs_conn_node(const struct dfs_net_conn *conn);
void dfs_conn_find_cuts(struct dfs_net_conn *conn);

/* net_read.c -------------------------------------------------------------------------------------------------------- */

/* Steps the machine, may end the connection. */
void dfs_conn_read(struct dfs_net_conn *conn);

/* After close(): reads input and drops it, so that the kernel does not answer with RST. May end the connection. */
void dfs_conn_discard(struct dfs_net_conn *conn);

/* net_write.c ------------------------------------------------------------------------------------------------------- */

/* Call it in OPEN or DRAINING. Steps the machine, may end the connection. */
void dfs_conn_write(struct dfs_net_conn *conn);

/* Frees the frames of the queue. */
void dfs_conn_purge(struct dfs_net_conn *conn);

#endif
