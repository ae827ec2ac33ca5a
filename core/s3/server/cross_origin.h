/* cross_origin.h - the CORS headers of a response. A bucket's rules replace the gateway's cors_origins. */
#ifndef DFS_CORE_S3_SERVER_CROSS_ORIGIN_H
#define DFS_CORE_S3_SERVER_CROSS_ORIGIN_H

#include "core/s3/server/exchange.h"

/* Whether the request, or the one that this preflight announces, is allowed for its Origin. */
bool s3_origin_is_allowed(const struct s3_exchange *exchange);
/* Call it after all other headers were added. */
void s3_add_cors_fields(struct s3_exchange *exchange);

#endif
