/*
 * server.h - the HTTP server in front of the gateway's machine. Everything runs on the loop's thread.
 */
#ifndef DFS_APPS_S3_SERVER_H
#define DFS_APPS_S3_SERVER_H

#include "apps/common/daemon/daemon.h"
#include "core/s3/s3.h"

#define SERVER_CONNECTIONS_MAX 1024

struct server;

/* Serves HTTPS if a certificate is loaded (tls.h). UNAVAILABLE: the address is in use. BAD_CONFIG, IO: see ret_why. */
enum dfs_status server_open(const struct dfs_addr *addr, struct dfs_real *real, const struct dfs_s3 *s3,
                            struct server **ret_server, struct dfs_why *ret_why);

/* Closes all connections. Call it before dfs_real_end, and server_free after that. NULL is fine for both. */
void server_stop(struct server *server);
void server_free(struct server *server);

uint16_t server_port(const struct server *server);

/* The level at which requests are logged; initially debug. */
void server_log_requests(struct server *server, enum dfs_log_level level);

/* For the machine's local.answer. */
void server_changed(struct server *server, uint64_t exchange);

/* Call it before each dfs_real_poll. */
void server_tend(struct server *server);

/* Stops listening, and closes each connection as soon as it has no request. */
void server_drain(struct server *server);
size_t server_connections(const struct server *server);

void server_metrics(const struct server *server, dfs_daemon_emit emit, void *ctx);

#endif
