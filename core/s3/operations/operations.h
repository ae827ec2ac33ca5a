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
void s3_list_buckets(struct s3_exchange *exchange);

/* bucket_settings.c */
void s3_get_bucket_setting(struct s3_exchange *exchange);
void s3_put_bucket_setting(struct s3_exchange *exchange);
void s3_delete_bucket_setting(struct s3_exchange *exchange);

/* setting_restore.c */
void s3_restore_bucket_settings(struct s3_exchange *exchange);

/* absent.c, with the parameters that select a setting */
#define S3_DELETABLE_SETTINGS "encryption ownershipControls replication website"
#define S3_ABSENT_SETTINGS S3_DELETABLE_SETTINGS " accelerate logging notification requestPayment"
void s3_get_absent_setting(struct s3_exchange *exchange);
void s3_delete_absent_setting(struct s3_exchange *exchange);

/* versioning.c. */
void s3_get_bucket_versioning(struct s3_exchange *exchange);
void s3_put_bucket_versioning(struct s3_exchange *exchange);
void s3_get_lock_configuration(struct s3_exchange *exchange);
void s3_put_lock_configuration(struct s3_exchange *exchange);
/* Changes the bucket as VERSIONING does, and then its copy. After any error but S3_INTERNAL, nothing has changed. */
void s3_set_versioning(struct s3_exchange *exchange, struct dfs_w_versioning wanted,
                       void (*done)(struct s3_exchange *exchange, struct s3_error error));

/* locks.c, for the retention and the legal hold */
void s3_get_object_lock(struct s3_exchange *exchange);
void s3_put_object_lock(struct s3_exchange *exchange);

/* acls.c, for buckets and objects */
void s3_get_acl(struct s3_exchange *exchange);
void s3_put_acl(struct s3_exchange *exchange);

/* attributes.c */
void s3_get_object_attributes(struct s3_exchange *exchange);

/* list.c */
void s3_list_objects(struct s3_exchange *exchange);
void s3_list_objects_v2(struct s3_exchange *exchange);
void s3_list_object_versions(struct s3_exchange *exchange);

/* get.c */
void s3_get_object(struct s3_exchange *exchange); /* also HEAD */

/* put.c */
void s3_put_object(struct s3_exchange *exchange);
void s3_upload_part(struct s3_exchange *exchange);

/* post.c. The first replaces the head with the fields of the form, once any signature is verified. */
struct s3_error s3_post_adopt_fields(struct s3_exchange *exchange);
void s3_post_object(struct s3_exchange *exchange);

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
