/* body.h - receives a request body into the exchange's spool. */
#ifndef DFS_CORE_S3_SERVER_BODY_H
#define DFS_CORE_S3_SERVER_BODY_H

#include "core/s3/format/xml.h"
#include "core/s3/server/exchange.h"

/* Checks what the head says of the body. false: the exchange has failed. */
[[nodiscard]] bool s3_body_prepare(struct s3_exchange *exchange, const struct s3_payload_rules *rules);

/* After s3_body_prepare. Calls `then` once the whole body is verified. With `progress`, the body may exceed the
 * window. That is called after bytes have arrived, and in each step while the window is full; it makes room with
 * s3_body_release. */
void s3_body_receive(struct s3_exchange *exchange, s3_then then, s3_progress progress);
/* The window is full, and cannot grow now. */
bool s3_body_is_full(const struct s3_exchange *exchange);
void s3_body_release(struct s3_exchange *exchange, uint64_t offset);

/* Calls `then` when the fields of a form have arrived. The functions above then apply to its file. */
void s3_body_receive_fields(struct s3_exchange *exchange, s3_then then);
/* No more of the body is wanted. */
void s3_body_stop(struct s3_exchange *exchange);

/* The most that a body without `progress` may have. */
uint64_t s3_body_xml_max(const struct dfs_s3 *s3);
/* Parses a body that was received. false: the exchange has failed. */
[[nodiscard]] bool s3_body_parse(struct s3_exchange *exchange, const char *root, s3_xml_visit visit, void *ctx);

/* For the host's commands and view. */
size_t s3_body_room(const struct s3_exchange *exchange);
void s3_body_on_bytes(struct s3_exchange *exchange, const struct dfs_s3_bytes *bytes);
void s3_body_on_end(struct s3_exchange *exchange);

/* In each step, for the exchanges of s3->streams. */
void s3_body_advance(struct s3_exchange *exchange);
/* For the EV_SOURCE of a hasher's job. */
void s3_body_on_hashed(struct dfs_s3 *s3, uint64_t token);

#endif
