/* route.h - takes a request from its head through authentication to its operation. */
#ifndef DFS_CORE_S3_OPERATIONS_ROUTE_H
#define DFS_CORE_S3_OPERATIONS_ROUTE_H

#include "core/s3/server/exchange.h"

void s3_route(struct s3_exchange *exchange, const struct dfs_s3_head *head);

/* The name for an index of the counters; NULL: there are no more. The first stands for requests that were refused
 * before their operation was known. */
const char *s3_operation_name(uint32_t index);

#endif
