/* put.h - stores the body of a request as an object. */
#ifndef DFS_CORE_S3_OPERATIONS_PUT_H
#define DFS_CORE_S3_OPERATIONS_PUT_H

#include "core/s3/server/exchange.h"

struct s3_write_rules {
    uint64_t bytes_min;
    uint64_t bytes_max;
    void (*respond)(struct s3_exchange *exchange, const char *etag); /* NULL: with 200. Not for directories */
};

void s3_write_object(struct s3_exchange *exchange, const struct s3_write_rules *rules);

#endif
