/* date.h - dates in headers, signatures and XML. Times are seconds since 1970 UTC, unless they are called ns. */
#ifndef DFS_CORE_S3_FORMAT_DATE_H
#define DFS_CORE_S3_FORMAT_DATE_H

#include "core/base/status.h"
#include "core/base/time.h"

#define S3_DATE_BYTES 40

void s3_date_print_http(uint64_t time_s, char ret_text[S3_DATE_BYTES]);    /* Sun, 06 Nov 1994 08:49:37 GMT */
void s3_date_print_compact(uint64_t time_s, char ret_text[S3_DATE_BYTES]); /* 19941106T084937Z */
/* 1994-11-06T08:49:37.000Z. It has whole seconds, so that a listing agrees with Last-Modified. */
void s3_date_print_xml(dfs_wall_ns time_ns, char ret_text[S3_DATE_BYTES]);
void s3_date_print_until(uint64_t time_s, char ret_text[S3_DATE_BYTES]); /* the same, also beyond 2554 */

/* Accepts the first two forms, and "+0000" or "UTC" for "GMT". Earlier times than 1970 become 0. */
[[nodiscard]] bool s3_date_parse(const char *text, uint64_t *ret_time_s);
/* Accepts the third form, with any fraction or none, and "+00:00" for "Z". */
[[nodiscard]] bool s3_date_parse_iso(const char *text, uint64_t *ret_time_s);

#endif
