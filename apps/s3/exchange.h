/* exchange.h - passes the current request of a connection to the machine, and its response to libmicrohttpd. */
#ifndef DFS_APPS_S3_EXCHANGE_H
#define DFS_APPS_S3_EXCHANGE_H

#include "apps/s3/connection.h"

/* The request line has arrived. `target` is not decoded. */
void exchange_begin(struct connection *connection, const char *target);

/* The access handler of libmicrohttpd. *count becomes the number of bytes that it has to offer again. */
enum MHD_Result exchange_handle(struct connection *connection, const char *method, const char *version,
                                const char *bytes, size_t *count);

/* Acts on a changed view, outside libmicrohttpd. */
void exchange_review(struct connection *connection);

/* Sends the response that the view has, without waiting for the rest of the body. */
void exchange_interrupt(struct connection *connection);

/* Logs the request and releases it. Harmless if there is none. */
void exchange_end(struct connection *connection, bool is_complete);

/* From this time on, the request may be dropped to make room for another connection; DFS_NEVER: it may not. */
dfs_time_ns exchange_stalled_at(const struct connection *connection);

#endif
