/*
 * upload.h - where a multipart upload is kept.
 *
 *     .s3/user-ACCOUNT/BUCKET_INODE/uploads/ID     an empty file, whose properties describe the object
 *     .s3/user-ACCOUNT/BUCKET_INODE/parts/ID/00001
 *
 * Each part requires the upload's file at its commit, and Complete and Abort remove that file. So an upload ends once,
 * and gains no part afterwards. The metadata server knows these paths too (core/meta/content/multipart.h).
 */
#ifndef DFS_CORE_S3_OPERATIONS_UPLOAD_H
#define DFS_CORE_S3_OPERATIONS_UPLOAD_H

#include "core/s3/server/exchange.h"

#define S3_UPLOADS_ROOT ".s3/"
#define S3_UPLOAD_FILES "uploads/"
#define S3_UPLOAD_PARTS "parts/"
#define S3_UPLOAD_ID_DIGITS 32 /* the time in ms, and random bits */
#define S3_UPLOAD_PATH_BYTES 384
#define S3_UPLOAD_MODE 0600 /* the users of a mount must not read what is meant for a private directory */
#define S3_PART_BYTES_MAX (UINT64_C(5) << 30)

struct s3_upload {
    char id[S3_UPLOAD_ID_DIGITS + 1];
    char file[S3_UPLOAD_PATH_BYTES];
    char parts[S3_UPLOAD_PATH_BYTES]; /* with its '/' */
    enum s3_algorithm algorithm;      /* of its checksums */
    bool is_composite;
};

bool s3_upload_id_is_valid(const char *id, size_t count);

/* After s3_look_bucket. With an empty ID, `file` is the directory of the bucket's uploads. */
void s3_upload_init(struct s3_upload *upload, const struct s3_exchange *exchange, const char *id);

/* Looks up the bucket and the upload that the request names. exchange->found is the upload's file afterwards; it does
 * not exist if that is for another key. The caller keeps `upload`. */
void s3_upload_find(struct s3_exchange *exchange, struct s3_upload *upload, s3_then then);

/* The value of s3.checksum in the upload's file. */
void s3_upload_describe_checksum(const struct s3_upload *upload, struct s3_object *object);

/* false: the exchange has failed. */
[[nodiscard]] bool s3_read_part_number(struct s3_exchange *exchange, uint32_t *ret_number);
/* A commit of the exchange's target as a part. It points into all arguments. */
struct dfs_client_put s3_upload_part_put(const struct s3_exchange *exchange, const struct s3_upload *upload,
                                         uint32_t number, char path[S3_PATH_BYTES],
                                         struct dfs_w_property properties[S3_PROPERTY_COUNT]);
/* The name of a part's file, and back; 0: the path is no part. */
void s3_part_name(uint32_t number, char ret_name[12]);
uint32_t s3_upload_part_number(const struct s3_upload *upload, const char *path);

#endif
