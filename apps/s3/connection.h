/* connection.h - the state that server.c, connection.c and exchange.c share. */
#ifndef DFS_APPS_S3_CONNECTION_H
#define DFS_APPS_S3_CONNECTION_H

#include "apps/s3/server.h"
#include "core/base/list.h"

#include <microhttpd.h>

enum phase {
    PHASE_IDLE,      /* before the end of a request line */
    PHASE_HEAD,      /* the header fields arrive */
    PHASE_ADMISSION, /* the machine has the head; the client may be waiting for 100 Continue */
    PHASE_BODY,
    PHASE_DISCARD, /* the response is ready, but libmicrohttpd sends none before the body ends */
    PHASE_LINGER,  /* it was sent anyway; closing now could destroy it before the client reads it */
    PHASE_STATUS,  /* the request is complete */
    PHASE_RESPONSE,
    PHASE_DROPPED, /* until libmicrohttpd notices that the socket is shut down */
};

struct request {
    uint64_t exchange; /* 0: the machine has none */
    char *target;
    char method[16];
    char host[DFS_QUOTED_BYTES];
    dfs_time_ns began;
    dfs_time_ns sent_at; /* the last time that libmicrohttpd asked for a part of the response */
    bool expects_continue;
    bool lacks_continue; /* the client expects 100 Continue, but libmicrohttpd will not send it */
    bool is_chunked;
    bool is_ambiguous; /* a proxy might disagree on where it ends, so no other request may follow */
    uint64_t received_bytes;
    uint64_t discarded_bytes;
    uint64_t sent_bytes;
};

struct connection {
    struct server *server;
    struct MHD_Connection *http; /* NULL: this slot is free */
    int fd;
    struct tls_certificate *certificate;
    enum phase phase;
    bool is_suspended;
    dfs_time_ns deadline;         /* DFS_NEVER while the machine's time limits apply */
    dfs_time_ns expendable_since; /* DFS_NEVER: it has an accepted request */
    struct dfs_list link;         /* in `unused` */
    struct dfs_list changed_link; /* in `changed` */
    struct request request;
};

struct server {
    struct dfs_real *real;
    const struct dfs_s3 *s3;
    struct MHD_Daemon *daemon; /* NULL after server_stop */
    uint16_t port;
    int hangups; /* an epoll set of all connections; libmicrohttpd does not watch suspended ones */
    struct dfs_real_watch *daemon_watch;
    struct dfs_real_watch *hangups_watch;
    struct dfs_orders_timer *timer;
    enum dfs_log_level request_level;
    bool is_draining;
    bool has_work; /* for libmicrohttpd, although its descriptor may not be readable */
    bool is_scheduled;
    unsigned quiet_rounds; /* of libmicrohttpd, since its last event or callback */
    uint64_t exchanges;
    uint64_t accepted;
    uint64_t evicted;
    uint64_t expired;
    size_t count; /* of connections */
    struct dfs_list unused;
    struct dfs_list changed; /* their views may show something new */
    struct connection connections[SERVER_CONNECTIONS_MAX];
};

/* Sets the phase and its time limit. A dropped connection stays dropped. */
void connection_enter(struct connection *connection, enum phase phase);
/* For a response that is out of the machine's hands: from now on, the client has a limited time to read it. */
void connection_limit_response(struct connection *connection, bool is_expendable);

/* Only in a callback of libmicrohttpd for this connection. */
void connection_suspend(struct connection *connection);
void connection_resume(struct connection *connection); /* harmless if it is not suspended */

/* Shuts the socket down. libmicrohttpd then ends the request and the connection. */
void connection_drop(struct connection *connection);

/* Writes to the socket behind the back of libmicrohttpd, as far as that is possible without waiting. Returns whether
 * that was all. */
bool connection_send(const struct connection *connection, const char *bytes, size_t count);

void connection_peer(const struct connection *connection, char ret_text[DFS_ADDRESS_TEXT_BYTES]);

#endif
