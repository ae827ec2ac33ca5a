/*
 * object.h - what S3 knows of an object beyond its bytes, as properties of the file's version.
 *
 *     s3.etag      32 hex digits, and -PARTS after a multipart upload
 *     s3.checksum  ALGORITHM:BASE64, and -PARTS if it is composite
 *     s3.headers   NAME=VALUE&..., with percent escapes
 *     s3.tags      likewise
 *     s3.parts     UPLOAD_ID, and ",SIZE*COUNT" for each run of equal parts if those fit
 *     s3.key       of the file that stands for a multipart upload; its s3.checksum is ALGORITHM:TYPE
 *
 * core/wire/object_version.h has those of object lock.
 *
 * A directory has no versions, so its extended attribute S3_XATTR holds s3.headers, a line feed and s3.tags.
 *
 * Anyone with write access can set properties, so each is validated when it is read.
 */
#ifndef DFS_CORE_S3_FORMAT_OBJECT_H
#define DFS_CORE_S3_FORMAT_OBJECT_H

#include "core/s3/format/checksum.h"
#include "core/s3/format/conditions.h"
#include "core/wire/message.h"
#include "core/wire/object_version.h"
#include "core/wire/xattrs.h"

#define S3_ETAG_BYTES 48 /* with its quotes */
#define S3_PARTS_MAX 10000
#define S3_TAGS_MAX 10
#define S3_GUESSED_TYPE "x-dfs-guessed-type" /* in s3.headers of a copy of a file that was not stored through S3 */
#define S3_XATTR "user.dfs.s3"

enum s3_property {
    S3_ETAG,
    S3_CHECKSUM,
    S3_HEADERS,
    S3_TAGS,
    S3_PARTS,
    S3_KEY,
    S3_RETENTION,
    S3_HOLD,
    S3_PROPERTY_COUNT
};

const char *s3_property_name(enum s3_property property);

/* All zeros has no properties. */
struct s3_object {
    struct s3_text values[S3_PROPERTY_COUNT];
    char md5[2 * S3_MD5_BYTES + 1]; /* in hex, if the gateway has calculated it; it is never stored */
};

void s3_object_close(struct s3_object *object);
/* Replaces all values by copies of these. */
void s3_object_read(struct s3_object *object, const struct dfs_w_property *properties, uint32_t count);
/* Returns how many it wrote. They point into the object. */
uint32_t s3_object_write(const struct s3_object *object, struct dfs_w_property ret_properties[S3_PROPERTY_COUNT]);
/* The same for a directory. The object must fit with the attribute's name. false: only that name was encoded. */
void s3_object_read_xattrs(struct s3_object *object, struct dfs_text xattrs);
bool s3_object_write_xattr(const struct s3_object *object, struct dfs_xattrs_text *ret_xattr);
const char *s3_object_get(const struct s3_object *object, enum s3_property property); /* "": none */
void s3_object_set(struct s3_object *object, enum s3_property property, const char *value);
/* Whether a version can hold all of it, and `more` bytes. */
bool s3_object_fits(const struct s3_object *object, size_t more);
/* The most that the ETag, the checksum and an upload's ID add. */
#define S3_OBJECT_SUMS_BYTES 176

/* In quotes. Without a valid property or an MD5 it is "FILEID-1", which nobody takes for an MD5. */
void s3_object_etag(const struct s3_object *object, const struct dfs_w_item *item, char ret_etag[S3_ETAG_BYTES]);
bool s3_object_has_etag(const struct s3_object *object);              /* a valid property */
void s3_object_set_md5(struct s3_object *object, const uint8_t *md5); /* NULL: that of no bytes */
void s3_object_set_etag(struct s3_object *object, const uint8_t md5[S3_MD5_BYTES], uint32_t parts);
/* Its algorithm is S3_NO_ALGORITHM if there is none. */
struct s3_checksum s3_object_checksum(const struct s3_object *object);
void s3_object_set_checksum(struct s3_object *object, const struct s3_checksum *checksum);

/* Set the headers that are stored, or the tags of x-amz-tagging. */
struct s3_error s3_object_take_headers(struct s3_object *object, const struct s3_head *head);
struct s3_error s3_object_take_tags(struct s3_object *object, const struct s3_head *head);
struct s3_error s3_object_add_tag(struct s3_object *object, const char *key, const char *value);
/* The same for any list with the encoding of s3.tags. */
struct s3_error s3_tags_add(struct s3_text *tags, size_t count_max, const char *key, const char *value);
/* The type that a file without a stored one is served with. */
const char *s3_object_guess_type(const struct s3_object *object, const char *key);
/* Makes a copy of the object with this key keep that type under any other. */
void s3_object_keep_type(struct s3_object *object, const char *key);
/* Whether a header of this lowercase name is stored with an object. */
bool s3_header_is_stored(const char *name);

/* Reads the pairs of S3_HEADERS or S3_TAGS. Name and value are valid until the next call. */
struct s3_pairs {
    const char *rest;
    const char *name;
    const char *value;
    char item[DFS_S3_HEAD_BYTES_MAX + 1];
};

void s3_pairs_init(struct s3_pairs *pairs, const char *list);
bool s3_pairs_next(struct s3_pairs *pairs); /* skips what is malformed */

/* Records the upload, and the sizes of its parts if there is room. Call it last. */
void s3_object_set_parts(struct s3_object *object, const char *upload, const struct dfs_w_source *parts,
                         uint32_t count);
bool s3_object_is_of_upload(const struct s3_object *object, const char *upload);
/* *ret_parts: how many the object has; 0: it was not uploaded in parts, and part 1 is all of it. */
struct s3_error s3_object_find_part(const struct s3_object *object, uint64_t size, uint64_t number,
                                    struct s3_range *ret_range, uint32_t *ret_parts);

#endif
