/* directory.h - stores the key `d/`, which is a directory. */
#ifndef DFS_CORE_S3_OPERATIONS_DIRECTORY_H
#define DFS_CORE_S3_OPERATIONS_DIRECTORY_H

#include "core/s3/server/exchange.h"

/* Creates it at the exchange's place if the conditions hold, and then gives it the target's headers and tags. */
void s3_make_directory(struct s3_exchange *exchange, s3_then then);

#endif
