/*
 * operations.h - the entry points of the operations. route.c calls one when the request is authenticated, its place is
 * valid, and its body, unless the operation reads that itself, is verified.
 */
#ifndef DFS_CORE_S3_OPERATIONS_OPERATIONS_H
#define DFS_CORE_S3_OPERATIONS_OPERATIONS_H

#include "core/s3/server/exchange.h"

/* buckets.c */
void s3_create_bucket(struct s3_exchange *exchange);
void s3_head_bucket(struct s3_exchange *exchange);
void s3_delete_bucket(struct s3_exchange *exchange);
void s3_get_bucket_location(struct s3_exchange *exchange);
void s3_get_bucket_versioning(struct s3_exchange *exchange);
void s3_list_buckets(struct s3_exchange *exchange);

/* list.c */
void s3_list_objects(struct s3_exchange *exchange);
void s3_list_objects_v2(struct s3_exchange *exchange);
void s3_list_object_versions(struct s3_exchange *exchange);

/* get.c */
void s3_get_object(struct s3_exchange *exchange); /* also HEAD */

/* put.c */
void s3_put_object(struct s3_exchange *exchange);
void s3_upload_part(struct s3_exchange *exchange);

/* copy.c */
void s3_copy_object(struct s3_exchange *exchange);
void s3_upload_part_copy(struct s3_exchange *exchange);

/* delete.c */
void s3_delete_object(struct s3_exchange *exchange);
void s3_delete_objects(struct s3_exchange *exchange);

/* tags.c */
void s3_get_object_tagging(struct s3_exchange *exchange);
void s3_put_object_tagging(struct s3_exchange *exchange);
void s3_delete_object_tagging(struct s3_exchange *exchange);

/* multipart.c, multipart_list.c and complete.c */
void s3_create_multipart_upload(struct s3_exchange *exchange);
void s3_abort_multipart_upload(struct s3_exchange *exchange);
void s3_list_parts(struct s3_exchange *exchange);
void s3_list_multipart_uploads(struct s3_exchange *exchange);
void s3_complete_multipart_upload(struct s3_exchange *exchange);

#endif
