/* tagging.h - reads the XML document Tagging. */
#ifndef DFS_CORE_S3_FORMAT_TAGGING_H
#define DFS_CORE_S3_FORMAT_TAGGING_H

#include "core/s3/format/object.h"

/* Starts as zeros, but for the first two members, which are for s3_tags_add. */
struct s3_tagging {
    struct s3_text *tags;
    size_t count_max;
    struct s3_text key;
    struct s3_text value;
};

/* An s3_xml_visit for a struct s3_tagging. */
struct s3_error s3_tagging_visit(void *ctx, const char *path, const char *text);
void s3_tagging_close(struct s3_tagging *tagging);

#endif
