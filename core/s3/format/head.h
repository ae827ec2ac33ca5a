/* head.h - the head of a request: its target and header fields, checked and decoded. */
#ifndef DFS_CORE_S3_FORMAT_HEAD_H
#define DFS_CORE_S3_FORMAT_HEAD_H

#include "core/base/status.h"
#include "core/s3/format/error.h"

#define DFS_S3_HEAD_BYTES_MAX 16384
#define S3_FIELDS_MAX 256 /* of the header, and parameters of the query */

struct dfs_s3_field {
    const char *name;
    const char *value;
};

/* As it arrived. Nothing is decoded, since HTTP libraries cut a path at %00 and hide repeated fields. */
struct dfs_s3_head {
    const char *method;
    const char *target; /* path and query */
    const struct dfs_s3_field *fields;
    size_t fields_count;
};

struct s3_head {
    const char *method;
    const char *raw_path;
    const char *path;   /* decoded */
    const char *bucket; /* from the host name or the path; "": none */
    const char *key;    /* decoded and trimmed; "": none */
    bool has_bucket_in_host;
    /* Names are in lowercase and distinct; the values of a repeated field are joined with commas. */
    struct dfs_s3_field *fields;
    size_t fields_count;
    struct dfs_s3_field *parameters; /* decoded, in the order of the query; only unused names repeat */
    size_t parameters_count;
    uint64_t length; /* of the body; UINT64_MAX: it comes in HTTP chunks */
    void *memory;
};

/* Copies the head. `domains`: as in dfs_s3_config. Close *ret_head in any case; after an error it has the method, and
 * possibly nothing else. */
struct s3_error s3_head_parse(const struct dfs_s3_head *raw, const char *domains, struct s3_head *ret_head);
void s3_head_close(struct s3_head *head);

/* NULL: absent. */
const char *s3_head_field(const struct s3_head *head, const char *name);
const char *s3_head_parameter(const struct s3_head *head, const char *name);

/* A presigned URL may have header fields in its query. */
bool s3_parameter_is_field(const char *name);
/* Adds those to the fields, which have precedence, and turns their names to lowercase. The checksum of an empty body is
 * left out, because it says nothing about the body that the URL is used with. */
struct s3_error s3_head_adopt_parameters(struct s3_head *head);

/* Whether these are valid in an HTTP header. */
bool s3_field_name_is_valid(const char *name);
bool s3_field_value_is_valid(const char *value);

#endif
