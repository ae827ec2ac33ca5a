/* names.h - bucket names and keys, and the paths that they stand for. */
#ifndef DFS_CORE_S3_FORMAT_NAMES_H
#define DFS_CORE_S3_FORMAT_NAMES_H

#include "core/base/limits.h"
#include "core/base/status.h"
#include "core/s3/format/error.h"

/* A path, and room for a '/' after it. */
#define S3_PATH_BYTES (DFS_PATH_BYTES_MAX + 2)

struct s3_place {
    char path[S3_PATH_BYTES]; /* ROOT/BUCKET/KEY, without a '/' at the end */
    size_t bucket_bytes;      /* of ROOT/BUCKET */
    bool is_directory;        /* the key ends in '/' */
};

/* Whether a new bucket may have this name. */
bool s3_bucket_name_is_valid(const char *name);
/* Whether a directory of this name is a bucket, although S3 could not have created it. */
bool s3_bucket_name_is_usable(const char *name);

/* Skips leading slashes, unless nothing follows them. */
const char *s3_key_trim(const char *key);
/* Keys are not otherwise normalized: one that is no path is refused. It may end in '/'. This and the next
 * take the stored form (controls.h). */
struct s3_error s3_key_check(const char *key);
/* Whether some valid key begins with this. */
bool s3_prefix_is_possible(const char *prefix);

/* `root` may be empty. With an empty key, the place is the bucket's directory. The key may have either form. */
struct s3_error s3_place_of(const char *root, const char *bucket, const char *key, struct s3_place *ret_place);
/* The stored form of the key of a file. */
const char *s3_place_key(const struct s3_place *place);
/* ROOT/BUCKET, with or without a '/' after it. */
void s3_place_bucket(const struct s3_place *place, bool has_slash, char ret_path[S3_PATH_BYTES]);

#endif
