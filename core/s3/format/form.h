/*
 * form.h - decodes multipart/form-data (RFC 7578) as it arrives. It keeps the fields before the part named "file",
 * passes that part on, and ignores later fields.
 */
#ifndef DFS_CORE_S3_FORMAT_FORM_H
#define DFS_CORE_S3_FORMAT_FORM_H

#include "core/s3/format/head.h"
#include "core/s3/format/text.h"

#define S3_FORM_BYTES_MAX (20u << 10) /* of all but the file */
#define S3_FORM_FIELDS_MAX 128
#define S3_FORM_DELIMITER_BYTES (sizeof "\r\n--" + 70)

enum s3_form_state { S3_FORM_IGNORED, S3_FORM_DELIMITER, S3_FORM_HEADER, S3_FORM_VALUE, S3_FORM_FILE, S3_FORM_CLOSED };

struct s3_form_field {
    struct s3_text name; /* in lowercase */
    struct s3_text value;
};

struct s3_form {
    bool has_file; /* it has begun, so the fields are complete, and ${filename} in them is replaced */
    struct s3_form_field fields[S3_FORM_FIELDS_MAX]; /* with distinct names */
    size_t fields_count;

    /* Private */
    enum s3_form_state state;
    char delimiter[S3_FORM_DELIMITER_BYTES];
    size_t matched; /* the input ends in so many bytes of the delimiter */
    size_t bytes;   /* outside the file */
    struct s3_text line;
    struct s3_form_field part;
    struct s3_text filename;
};

typedef struct s3_error (*s3_form_take)(void *ctx, const uint8_t *bytes, size_t count);

/* Whether this Content-Type, which may be NULL, is that of a form. */
bool s3_is_form(const char *type);

/* Free *ret_form in any case. */
struct s3_error s3_form_new(const char *type, struct s3_form **ret_form);
void s3_form_free(struct s3_form *form); /* NULL is fine */

/* Advances *bytes and *count to the end, but stops once, where the file begins. From then on `take` gets the file: at
 * most *count bytes and those that were held. Do not call it again after an error. */
struct s3_error s3_form_add(struct s3_form *form, const uint8_t **bytes, size_t *count, s3_form_take take, void *ctx);
/* Bytes of the input that belong either to the file or to the delimiter after it. */
size_t s3_form_held_bytes(const struct s3_form *form);
/* Fails unless the form is complete and has a file. */
struct s3_error s3_form_end(const struct s3_form *form);

/* The name may be in any case. NULL: absent. */
const char *s3_form_value(const struct s3_form *form, const char *name);

#endif
