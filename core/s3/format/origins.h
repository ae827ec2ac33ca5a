/* origins.h - matches the Origin of a request against a list. */
#ifndef DFS_CORE_S3_FORMAT_ORIGINS_H
#define DFS_CORE_S3_FORMAT_ORIGINS_H

#include "core/s3/format/text.h"

enum s3_origin_match { S3_ORIGIN_REFUSED, S3_ORIGIN_WILDCARD, S3_ORIGIN_NAMED };

/* The list has spaces between origins, SCHEME://HOST:* for any port, or *. Either argument may be NULL. */
enum s3_origin_match s3_origin_match(const char *list, const char *origin);

#endif
