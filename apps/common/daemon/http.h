/*
 * http.h - GET /livez, /readyz, /healthz and /metrics of a daemon, by libmicrohttpd in a thread of its own.
 *
 * The loop's thread makes each answer. If it hangs, all of them are 503. There is no authentication: keep it on a loopback
 * address, or behind something that asks. A second, shared listener serves only what a monitoring system needs.
 */
#ifndef DFS_APPS_COMMON_HTTP_H
#define DFS_APPS_COMMON_HTTP_H

#include "apps/common/daemon/ask.h"

/* Connections at a time. A monitor needs one or two; the others are for clients that connect and say nothing. */
#define DFS_HTTP_CONNECTIONS_MAX 512

/* Memory for each: a request line and its headers, which may include a page token. */
#define DFS_HTTP_MEMORY_BYTES 16384

/* An idle or slow client is dropped after this. */
#define DFS_HTTP_TIMEOUT_S 10

struct dfs_http;

struct dfs_http_route {
    const char *path;
    const char *type;
    const char *text;     /* a constant body, or NULL */
    dfs_ask_start answer; /* otherwise: like make_answer, but the line is the request's bearer token, or "" */
    /* The shared listener has it too. The line is then the local address of the connection, as "IP:PORT". */
    bool is_shared;
};

/* Further pages of a role. `open` and `close` run on the loop's thread. *machine is NULL after the daemon has stopped. */
struct dfs_http_site {
    const struct dfs_http_route *routes; /* up to one without a path */
    void (*open)(struct dfs_real *real, void *const *machine);
    void (*close)(void);
};

/*
 * `make_answer` runs on the loop's thread. The line is the path; its text begins with the three digits of
 * the HTTP status and a blank. `site` may be NULL.
 *
 * BAD_CONFIG: the address cannot be bound.
 */
enum dfs_status dfs_http_open(const struct dfs_addr *addr, struct dfs_real *real, dfs_ask_start make_answer, void *ctx,
                              const struct dfs_http_site *site, void *const *machine, struct dfs_http **ret_http,
                              struct dfs_why *ret_why);

/*
 * Opens the shared listener, on the same port at another or a wildcard address. UNAVAILABLE: ret_why has the reason.
 * Closing it drops its connections, and waits for their requests: never do that on the thread of a running loop.
 * One thread at a time may call these two.
 */
enum dfs_status dfs_http_share(struct dfs_http *http, const struct dfs_addr *addr, struct dfs_why *ret_why);
void dfs_http_unshare(struct dfs_http *http);

/* Opens a listening socket for libmicrohttpd. UNAVAILABLE: the address is in use. BAD_CONFIG: it cannot be bound. */
enum dfs_status dfs_http_listen(const struct dfs_addr *addr, bool may_overlap, int *ret_fd, struct dfs_why *ret_why);

void dfs_http_close(struct dfs_http *http); /* NULL is fine; call it after dfs_real_end */

#endif
