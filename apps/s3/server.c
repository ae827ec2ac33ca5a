#include "apps/s3/server.h"

#include "apps/common/daemon/http.h"
#include "apps/common/daemon/orders.h"
#include "apps/s3/exchange.h"
#include "apps/s3/tls.h"
#include "core/base/assert.h"
#include "core/base/mem.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <unistd.h>

/* For each connection. libmicrohttpd reads into half of it, and clears all of it after each request. */
#define MEMORY_BYTES ((size_t)64 << 10)

/* One round of libmicrohttpd reads or writes once on each connection. After this many, the cluster gets a turn. */
#define ROUNDS_MAX 8

/*
 * libmicrohttpd 0.9.75 claims to have work for as long as a chunk header fills a connection's buffer. After this many
 * rounds without a callback, it therefore runs only at the next event or timer. A response's block takes 16 with TLS.
 */
#define QUIET_ROUNDS_MAX 64

/* A client has this long to send its request before its connection may be closed for another one. */
#define EVICTION_AGE_NS DFS_SECONDS

#define HANGUPS_MAX 64

/* Connections ------------------------------------------------------------------------------------------------------ */

/* libmicrohttpd accepts nothing at its limit, so one place is kept free if possible. */
static void make_room(struct server *server)
{
    struct connection *oldest = NULL;
    dfs_time_ns oldest_since = DFS_NEVER;

    for (size_t i = 0; i < SERVER_CONNECTIONS_MAX && server->count == SERVER_CONNECTIONS_MAX; i++) {
        struct connection *connection = &server->connections[i];
        const dfs_time_ns since = dfs_time_min(connection->expendable_since, exchange_stalled_at(connection));

        if (since < oldest_since) {
            oldest = connection;
            oldest_since = since;
        }
    }
    if (oldest != NULL && dfs_real_mono() >= oldest_since + EVICTION_AGE_NS) {
        server->evicted++;
        connection_drop(oldest);
    }
}

static struct connection *add_connection(struct server *server, struct MHD_Connection *http)
{
    DFS_ASSERT(!dfs_list_empty(&server->unused));
    struct connection *connection = dfs_container_of(dfs_list_pop(&server->unused), struct connection, link);
    struct epoll_event event = {.events = EPOLLRDHUP | EPOLLONESHOT, .data.ptr = connection};

    connection->http = http;
    connection->fd = MHD_get_connection_info(http, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
    connection->certificate = tls_hold();
    connection->phase = PHASE_IDLE;
    connection_enter(connection, PHASE_IDLE);
    server->count++;
    server->accepted++;
    if (epoll_ctl(server->hangups, EPOLL_CTL_ADD, connection->fd, &event) != 0)
        connection_drop(connection);
    make_room(server);
    return connection;
}

static void remove_connection(struct connection *connection)
{
    struct server *server = connection->server;

    exchange_end(connection, false); /* after some parse errors, on_completed is not called */
    (void)epoll_ctl(server->hangups, EPOLL_CTL_DEL, connection->fd, NULL);
    tls_release(connection->certificate);
    connection->http = NULL;
    dfs_list_push_front(&server->unused, &connection->link);
    /* Only the next round makes libmicrohttpd listen again. */
    server->has_work = server->has_work || server->count == SERVER_CONNECTIONS_MAX;
    server->count--;
}

/* Callbacks of libmicrohttpd --------------------------------------------------------------------------------------- */

static void on_connection(void *ctx, struct MHD_Connection *http, void **state,
                          enum MHD_ConnectionNotificationCode code)
{
    if (code == MHD_CONNECTION_NOTIFY_STARTED)
        *state = add_connection(ctx, http);
    else if (*state != NULL)
        remove_connection(*state);
}

/* Only this callback sees the target before it is decoded. Its result is the state of the next two. */
static void *on_target(void *ctx, const char *target, struct MHD_Connection *http)
{
    struct connection *connection = MHD_get_connection_info(http, MHD_CONNECTION_INFO_SOCKET_CONTEXT)->socket_context;

    (void)ctx;
    exchange_begin(connection, target != NULL ? target : "");
    return connection;
}

static enum MHD_Result on_request(void *ctx, struct MHD_Connection *http, const char *url, const char *method,
                                  const char *version, const char *bytes, size_t *count, void **state)
{
    (void)http;
    (void)url;
    ((struct server *)ctx)->quiet_rounds = 0;
    return exchange_handle(*state, method, version, bytes, count);
}

static void on_completed(void *ctx, struct MHD_Connection *http, void **state, enum MHD_RequestTerminationCode code)
{
    const struct server *server = ctx;
    struct connection *connection = *state;

    (void)http;
    if (connection == NULL)
        return;
    exchange_end(connection, code == MHD_REQUEST_TERMINATED_COMPLETED_OK);
    connection_enter(connection, PHASE_IDLE);
    if (server->is_draining)
        connection_drop(connection);
}

/* The loop --------------------------------------------------------------------------------------------------------- */

void server_changed(struct server *server, uint64_t exchange)
{
    struct connection *connection = &server->connections[exchange % SERVER_CONNECTIONS_MAX];

    if (exchange != 0 && connection->request.exchange == exchange && !dfs_list_linked(&connection->changed_link))
        dfs_list_push(&server->changed, &connection->changed_link);
}

static void review(struct server *server)
{
    struct dfs_list *link;

    while ((link = dfs_list_pop(&server->changed)) != NULL)
        exchange_review(dfs_container_of(link, struct connection, changed_link));
}

static void run(struct server *server)
{
    review(server);
    for (unsigned round = 0; round < ROUNDS_MAX && server->has_work; round++) {
        MHD_UNSIGNED_LONG_LONG wait_ms;

        server->has_work = false;
        (void)MHD_run(server->daemon);
        if (MHD_get_timeout(server->daemon, &wait_ms) == MHD_YES && wait_ms == 0 &&
            ++server->quiet_rounds < QUIET_ROUNDS_MAX)
            server->has_work = true;
        review(server);
    }
}

static void on_readable(void *ctx)
{
    struct server *server = ctx;

    server->has_work = true;
    server->quiet_rounds = 0;
    run(server);
}

static void on_scheduled(void *ctx)
{
    struct server *server = ctx;

    server->is_scheduled = false;
    if (server->daemon != NULL)
        run(server);
}

/* In a call from the loop, the requests of all connections reach the cluster in one write. */
void server_tend(struct server *server)
{
    if (server->is_scheduled || (!server->has_work && dfs_list_empty(&server->changed)))
        return;
    server->is_scheduled = true;
    dfs_real_call(server->real, on_scheduled, server);
}

/* As in other HTTP servers, a client that closes its side has abandoned its request. */
static void on_hangups(void *ctx)
{
    const struct server *server = ctx;
    struct epoll_event events[HANGUPS_MAX];
    const int count = epoll_wait(server->hangups, events, HANGUPS_MAX, 0);

    for (int i = 0; i < count; i++)
        connection_drop(events[i].data.ptr);
}

static void on_timer(void *ctx)
{
    struct server *server = ctx;
    const dfs_time_ns now = dfs_real_mono();

    for (size_t i = 0; i < SERVER_CONNECTIONS_MAX && server->count > 0; i++) {
        struct connection *connection = &server->connections[i];

        /* Once its buffer is full, libmicrohttpd 0.9.75 no longer reads the socket, and misses the shutdown. */
        if (connection->http != NULL && connection->phase == PHASE_DROPPED)
            (void)MHD_set_connection_option(connection->http, MHD_CONNECTION_OPTION_TIMEOUT, 1u);
        if (connection->http == NULL || now < connection->deadline)
            continue;
        if (connection->phase == PHASE_DISCARD) {
            exchange_interrupt(connection);
        } else {
            server->expired++;
            connection_drop(connection);
        }
    }
    make_room(server);
    server->quiet_rounds = 0;
    server->has_work = true; /* it may have stopped listening for lack of descriptors */
}

/* Start and end ---------------------------------------------------------------------------------------------------- */

static uint16_t port_of(int fd)
{
    union {
        struct sockaddr any;
        struct sockaddr_in in;
        struct sockaddr_in6 in6;
    } local = {.in6 = {.sin6_family = AF_INET6}};

    (void)getsockname(fd, &local.any, &(socklen_t){sizeof local});
    return ntohs(local.any.sa_family == AF_INET ? local.in.sin_port : local.in6.sin6_port);
}

/* The daemon takes the socket. */
static bool start(struct server *server, int fd)
{
    const unsigned flags = MHD_USE_EPOLL | MHD_ALLOW_SUSPEND_RESUME | (tls_is_loaded() ? MHD_USE_TLS : 0);

    (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int)); /* connections inherit it */
    server->port = port_of(fd);
    server->hangups = epoll_create1(EPOLL_CLOEXEC);
    server->daemon = MHD_start_daemon(
        flags, 0, NULL, NULL, on_request, server, MHD_OPTION_LISTEN_SOCKET, fd, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
        MEMORY_BYTES, MHD_OPTION_CONNECTION_LIMIT, (unsigned)SERVER_CONNECTIONS_MAX, MHD_OPTION_NOTIFY_CONNECTION,
        on_connection, server, MHD_OPTION_URI_LOG_CALLBACK, on_target, server, MHD_OPTION_NOTIFY_COMPLETED,
        on_completed, server, tls_is_loaded() ? MHD_OPTION_HTTPS_CERT_CALLBACK : MHD_OPTION_END, tls_select,
        MHD_OPTION_HTTPS_PRIORITIES, TLS_PRIORITIES, MHD_OPTION_END);
    if (server->daemon == NULL || server->hangups < 0)
        return false;
    const int events = MHD_get_daemon_info(server->daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;

    server->daemon_watch = dfs_real_watch(server->real, events, on_readable, server);
    server->hangups_watch = dfs_real_watch(server->real, server->hangups, on_hangups, server);
    server->timer = dfs_orders_timer_new(server->real, on_timer, server);
    return server->daemon_watch != NULL && server->hangups_watch != NULL && server->timer != NULL;
}

static struct server *new_server(struct dfs_real *real, const struct dfs_s3 *s3)
{
    struct server *server = dfs_alloc_zero(sizeof *server);

    server->real = real;
    server->s3 = s3;
    server->request_level = DFS_LOG_DEBUG;
    dfs_list_init(&server->unused);
    dfs_list_init(&server->changed);
    for (size_t i = 0; i < SERVER_CONNECTIONS_MAX; i++) {
        server->connections[i].server = server;
        dfs_list_init(&server->connections[i].changed_link);
        dfs_list_push(&server->unused, &server->connections[i].link);
    }
    return server;
}

enum dfs_status server_open(const struct dfs_addr *addr, struct dfs_real *real, const struct dfs_s3 *s3,
                            struct server **ret_server, struct dfs_why *ret_why)
{
    int fd;
    const enum dfs_status status = dfs_http_listen(addr, false, &fd, ret_why);

    if (status != DFS_OK)
        return status;
    struct server *server = new_server(real, s3);

    if (!start(server, fd)) {
        dfs_why_set(ret_why, "cannot start the HTTP server; check the limit on open files");
        server_stop(server);
        server_free(server);
        return DFS_IO;
    }
    *ret_server = server;
    return DFS_OK;
}

static void drop_connections(struct server *server, bool only_idle)
{
    for (size_t i = 0; i < SERVER_CONNECTIONS_MAX; i++) {
        struct connection *connection = &server->connections[i];

        if (connection->http != NULL && (!only_idle || connection->phase == PHASE_IDLE))
            connection_drop(connection);
    }
}

void server_drain(struct server *server)
{
    server->is_draining = true;
    on_readable(server); /* for requests that have already arrived */
    const int fd = MHD_quiesce_daemon(server->daemon);

    if (fd >= 0)
        (void)close(fd);
    drop_connections(server, true);
}

void server_stop(struct server *server)
{
    if (server == NULL)
        return;
    dfs_orders_timer_free(server->timer);
    dfs_real_unwatch(server->daemon_watch);
    dfs_real_unwatch(server->hangups_watch);
    drop_connections(server, false); /* libmicrohttpd cannot stop with suspended ones */
    if (server->daemon != NULL)
        MHD_stop_daemon(server->daemon);
    server->daemon = NULL;
    if (server->hangups >= 0)
        (void)close(server->hangups);
}

void server_free(struct server *server)
{
    dfs_free(server);
}

/* Facts ------------------------------------------------------------------------------------------------------------ */

uint16_t server_port(const struct server *server)
{
    return server->port;
}

void server_log_requests(struct server *server, enum dfs_log_level level)
{
    server->request_level = level;
}

size_t server_connections(const struct server *server)
{
    return server->count;
}

void server_metrics(const struct server *server, dfs_daemon_emit emit, void *ctx)
{
    emit(ctx, "dfs_s3_http_connections", "Open connections of S3 clients", server->count);
    emit(ctx, "dfs_s3_http_accepted_total", "Connections accepted from S3 clients", server->accepted);
    emit(ctx, "dfs_s3_http_evicted_total", "Idle or stalled connections closed because of the connection limit",
         server->evicted);
    emit(ctx, "dfs_s3_http_expired_total", "Connections closed because they were idle or too slow", server->expired);
    if (tls_is_loaded())
        emit(ctx, "dfs_s3_certificate_end_seconds", "Expiry time of the HTTPS certificate, in seconds since 1970",
             tls_expires_s());
}
