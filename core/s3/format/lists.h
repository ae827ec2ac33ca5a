/* lists.h - the items of the lists in dfs_s3_config, from the text that an administrator writes. */
#ifndef DFS_CORE_S3_FORMAT_LISTS_H
#define DFS_CORE_S3_FORMAT_LISTS_H

#include "core/s3/format/text.h"

/* Appends a valid item to the list, without a separator, or returns false. */
typedef bool (*s3_list_add)(struct s3_text *list, const char *item);

bool s3_list_add_domain(struct s3_text *list, const char *item);
bool s3_list_add_public(struct s3_text *list, const char *item);
bool s3_list_add_origin(struct s3_text *list, const char *item);

#endif
