#include "apps/common/daemon/http.h"

#include "apps/common/address.h"
#include "core/base/assert.h"
#include "core/base/mem.h"

#include <errno.h>
#include <microhttpd.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <unistd.h>

/* The loop's thread must answer within this time, otherwise the answer is 503. */
#define ANSWER_MS 2000

struct listener {
    struct dfs_http *http;
    bool is_shared;
    struct MHD_Daemon *daemon; /* NULL: it is closed */
    int fd;
};

struct dfs_http {
    struct dfs_real *real;
    dfs_ask_start make_answer;
    void *ctx;
    const struct dfs_http_site *site;
    struct listener own;
    struct listener shared;
};

static const char *const common_headers[][2] = {
    {"Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; "
                                "connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
                                "require-trusted-types-for 'script'; trusted-types 'none'"},
    {"X-Content-Type-Options", "nosniff"},
    {"Referrer-Policy", "no-referrer"},
    {"Cache-Control", "no-store"},
};

static enum MHD_Result answer(struct MHD_Connection *connection, unsigned code, const char *type, const char *text)
{
    union {
        const char *lent;
        void *any;
    } bytes = {.lent = text};
    struct MHD_Response *response = MHD_create_response_from_buffer(strlen(text), bytes.any, MHD_RESPMEM_MUST_COPY);
    enum MHD_Result result;

    if (response == NULL)
        return MHD_NO;
    (void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, type);
    for (size_t i = 0; i < sizeof common_headers / sizeof common_headers[0]; i++)
        (void)MHD_add_response_header(response, common_headers[i][0], common_headers[i][1]);
    if (code == MHD_HTTP_METHOD_NOT_ALLOWED)
        (void)MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, "GET, HEAD");
    result = MHD_queue_response(connection, code, response);
    MHD_destroy_response(response);
    return result;
}

static bool is_known(const char *path)
{
    static const char *const paths[] = {"/livez", "/readyz", "/healthz", "/metrics"};

    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
        if (strcmp(path, paths[i]) == 0)
            return true;
    return false;
}

static const struct dfs_http_route *find_route(const struct listener *listener, const char *path)
{
    const struct dfs_http_site *site = listener->http->site;

    for (size_t i = 0; site != NULL && site->routes[i].path != NULL; i++)
        if (strcmp(path, site->routes[i].path) == 0 && (site->routes[i].is_shared || !listener->is_shared))
            return &site->routes[i];
    return NULL;
}

/* Never from the URL, which proxies and browsers record. */
static const char *bearer_token(struct MHD_Connection *connection)
{
    static const char scheme[] = "Bearer ";
    const char *value = MHD_lookup_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_AUTHORIZATION);

    return value != NULL && strncasecmp(value, scheme, strlen(scheme)) == 0 ? value + strlen(scheme) : "";
}

static const char *local_address(struct MHD_Connection *connection, char ret_text[DFS_ADDRESS_TEXT_BYTES])
{
    const union MHD_ConnectionInfo *info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    union {
        struct sockaddr any;
        struct sockaddr_in in;
        struct sockaddr_in6 in6;
    } local = {.in6 = {.sin6_family = AF_INET6}};
    struct dfs_addr addr = {.ip = {[10] = 0xff, [11] = 0xff}};

    if (info != NULL)
        (void)getsockname(info->connect_fd, &local.any, &(socklen_t){sizeof local});
    if (local.any.sa_family == AF_INET)
        memcpy(addr.ip + 12, &local.in.sin_addr, 4);
    else
        memcpy(addr.ip, &local.in6.sin6_addr, 16);
    addr.port = ntohs(local.any.sa_family == AF_INET ? local.in.sin_port : local.in6.sin6_port);
    dfs_address_print(&addr, ret_text);
    return ret_text;
}

static enum MHD_Result ask_loop(const struct dfs_http *http, struct MHD_Connection *connection, dfs_ask_start start,
                                const char *line, const char *type)
{
    struct dfs_conf_text text = {0};
    const bool has_answer = dfs_ask_run(http->real, start, http->ctx, line, ANSWER_MS, &text) && text.count >= 4;
    const unsigned code = has_answer ? (unsigned)strtoul(text.bytes, NULL, 10) : MHD_HTTP_SERVICE_UNAVAILABLE;
    const enum MHD_Result result = answer(connection, code, code == MHD_HTTP_OK ? type : "text/plain",
                                          has_answer ? text.bytes + 4 : "the event loop is not responding\n");

    dfs_conf_text_close(&text);
    return result;
}

static enum MHD_Result on_request(void *ctx, struct MHD_Connection *connection, const char *url, const char *method,
                                  const char *version, const char *upload, size_t *upload_bytes, void **state)
{
    const struct listener *listener = ctx;
    const struct dfs_http *http = listener->http;
    char address[DFS_ADDRESS_TEXT_BYTES];

    (void)version;
    (void)upload;
    if (*state == NULL) { /* only the headers have arrived: answer when the request is complete */
        *state = ctx;
        return MHD_YES;
    }
    *upload_bytes = 0;
    if (strcmp(method, "GET") != 0 && strcmp(method, "HEAD") != 0)
        return answer(connection, MHD_HTTP_METHOD_NOT_ALLOWED, "text/plain", "method not allowed; use GET or HEAD\n");
    const struct dfs_http_route *route = find_route(listener, url);

    if (route != NULL && route->text != NULL)
        return answer(connection, MHD_HTTP_OK, route->type, route->text);
    if (route != NULL)
        return ask_loop(http, connection, route->answer,
                        route->is_shared ? local_address(connection, address) : bearer_token(connection), route->type);
    if (!is_known(url))
        return answer(connection, MHD_HTTP_NOT_FOUND, "text/plain",
                      "not found; the endpoints are /livez, /readyz, /healthz and /metrics; "
                      "metadata servers have /targets, and at the address in their \"http\" key a status page at /\n");
    return ask_loop(http, connection, http->make_answer, url,
                    strcmp(url, "/metrics") == 0 ? "text/plain; version=0.0.4" : "text/plain");
}

static void allow_overlap(int fd, bool is_allowed)
{
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &(int){is_allowed}, sizeof(int));
}

/* Returns a listening socket, or -1 with errno. libmicrohttpd could open it, but does not keep errno. */
static int listen_at(const struct dfs_addr *addr, bool may_overlap)
{
    const bool v4 = dfs_address_is_ipv4(addr);
    struct sockaddr_in in = {.sin_family = AF_INET, .sin_port = htons(addr->port)};
    struct sockaddr_in6 in6 = {.sin6_family = AF_INET6, .sin6_port = htons(addr->port)};
    const void *bound = v4 ? (const void *)&in : (const void *)&in6;
    const int fd = socket(v4 ? AF_INET : AF_INET6, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

    if (fd < 0)
        return -1;
    memcpy(&in.sin_addr, addr->ip + 12, 4);
    memcpy(&in6.sin6_addr, addr->ip, 16);
    (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (!v4)
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){0}, sizeof(int));
    allow_overlap(fd, may_overlap);
    if (bind(fd, (const struct sockaddr *)bound, v4 ? sizeof in : sizeof in6) == 0 && listen(fd, SOMAXCONN) == 0)
        return fd;
    const int error = errno;

    (void)close(fd);
    errno = error;
    return -1;
}

enum dfs_status dfs_http_listen(const struct dfs_addr *addr, bool may_overlap, int *ret_fd, struct dfs_why *ret_why)
{
    *ret_fd = listen_at(addr, may_overlap);
    if (*ret_fd < 0) {
        const bool in_use = errno == EADDRINUSE;

        dfs_why_set(ret_why, "%s%s", strerror(errno),
                    in_use ? "; stop the process that uses this port, or choose another port" : "");
        return in_use ? DFS_UNAVAILABLE : DFS_BAD_CONFIG;
    }
    return DFS_OK;
}

static enum dfs_status start(struct listener *listener, const struct dfs_addr *addr, struct dfs_why *ret_why)
{
    const enum dfs_status status = dfs_http_listen(addr, listener->is_shared, &listener->fd, ret_why);

    if (status != DFS_OK)
        return status;
    /* "Auto" takes epoll or poll: select() knows no descriptor above 1,023. The daemon owns the socket. */
    listener->daemon =
        MHD_start_daemon(MHD_USE_AUTO_INTERNAL_THREAD, 0, NULL, NULL, on_request, listener, MHD_OPTION_LISTEN_SOCKET,
                         listener->fd, MHD_OPTION_CONNECTION_MEMORY_LIMIT, (size_t)DFS_HTTP_MEMORY_BYTES,
                         MHD_OPTION_CONNECTION_LIMIT, (unsigned)DFS_HTTP_CONNECTIONS_MAX, MHD_OPTION_CONNECTION_TIMEOUT,
                         (unsigned)DFS_HTTP_TIMEOUT_S, MHD_OPTION_END);
    if (listener->daemon == NULL) {
        dfs_why_set(ret_why, "cannot start the HTTP server; check the limits on threads and open files");
        return DFS_UNAVAILABLE;
    }
    return DFS_OK;
}

enum dfs_status dfs_http_open(const struct dfs_addr *addr, struct dfs_real *real, dfs_ask_start make_answer, void *ctx,
                              const struct dfs_http_site *site, void *const *machine, struct dfs_http **ret_http,
                              struct dfs_why *ret_why)
{
    struct dfs_http *http = dfs_alloc(sizeof *http);

    *http = (struct dfs_http){.real = real,
                              .make_answer = make_answer,
                              .ctx = ctx,
                              .site = site,
                              .own = {.http = http},
                              .shared = {.http = http, .is_shared = true}};
    const enum dfs_status status = start(&http->own, addr, ret_why);

    if (status != DFS_OK) {
        dfs_free(http);
        return status;
    }
    if (site != NULL)
        site->open(real, machine);
    *ret_http = http;
    return DFS_OK;
}

enum dfs_status dfs_http_share(struct dfs_http *http, const struct dfs_addr *addr, struct dfs_why *ret_why)
{
    DFS_ASSERT(http->shared.daemon == NULL);
    /* A wildcard address overlaps the loopback one, which Linux accepts only with SO_REUSEPORT on both sockets. The
     * more specific one keeps its connections. */
    allow_overlap(http->own.fd, true);
    const enum dfs_status status = start(&http->shared, addr, ret_why);

    allow_overlap(http->own.fd, false);
    if (status != DFS_OK)
        return DFS_UNAVAILABLE;
    allow_overlap(http->shared.fd, false);
    return DFS_OK;
}

void dfs_http_unshare(struct dfs_http *http)
{
    if (http->shared.daemon != NULL)
        MHD_stop_daemon(http->shared.daemon);
    http->shared.daemon = NULL;
}

void dfs_http_close(struct dfs_http *http)
{
    if (http == NULL)
        return;
    dfs_http_unshare(http);
    MHD_stop_daemon(http->own.daemon);
    if (http->site != NULL)
        http->site->close();
    dfs_free(http);
}
