/*
 * access.h - chooses the account with which a request runs: that of its key, the gateway's own for the setting
 * `public`, or the author's for the bucket's policy.
 */
#ifndef DFS_CORE_S3_OPERATIONS_ACCESS_H
#define DFS_CORE_S3_OPERATIONS_ACCESS_H

#include "core/s3/server/exchange.h"

/* Whether the setting `public` allows exchange->action. */
bool s3_is_listed_as_public(const struct s3_exchange *exchange);

/* Sets exchange->account and calls `then`, or fails. A signed request must be verified, and one that is listed as
 * public must use the empty key. */
void s3_authorize(struct s3_exchange *exchange, s3_then then);

#endif
