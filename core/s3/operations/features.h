/* features.h - which headers and parameters ask for something that the gateway lacks. */
#ifndef DFS_CORE_S3_OPERATIONS_FEATURES_H
#define DFS_CORE_S3_OPERATIONS_FEATURES_H

#include "core/s3/format/head.h"

/* An x-amz- header is supported only if it is known. `seals`: every object is stored encrypted. */
bool s3_field_is_supported(const struct dfs_s3_field *field, bool seals);
/* Checks the values of the headers for ACLs and owners. Every account sees itself as the owner of all buckets. */
struct s3_error s3_check_access_fields(const struct s3_head *head, const char *account);
/* Whether its canned ACL is one that a public access block refuses. */
bool s3_has_public_acl(const struct s3_head *head);

/* Any request may have it, since it belongs to a signature or has no meaning. */
bool s3_parameter_is_general(const char *name);
/* It selects an operation on an object. */
bool s3_parameter_is_subresource(const char *name);

#endif
