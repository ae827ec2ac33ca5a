/* text.h - a growing string, and the encodings of S3: percent, XML, hexadecimal and base64. */
#ifndef DFS_CORE_S3_FORMAT_TEXT_H
#define DFS_CORE_S3_FORMAT_TEXT_H

#include "core/base/status.h"

#include <stddef.h>
#include <stdint.h>

/* All zeros is an empty text. `at` is terminated once anything was added. */
struct s3_text {
    char *at;
    size_t count;
    size_t room;
};

void s3_text_close(struct s3_text *text); /* it is empty afterwards */
void s3_text_cut(struct s3_text *text, size_t count);
const char *s3_text_string(const struct s3_text *text); /* never NULL */

void s3_text_add_escape(struct s3_text *text, char control); /* see controls.h */
void s3_text_set(struct s3_text *text, const char *string);
void s3_text_add(struct s3_text *text, const char *string);
void s3_text_add_bytes(struct s3_text *text, const void *bytes, size_t count);
void s3_text_format(struct s3_text *text, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Encodes all but the unreserved characters of RFC 3986, and optionally '/'. */
void s3_text_add_percent(struct s3_text *text, const char *string, bool keeps_slashes);
/* What XML 1.0 cannot represent becomes U+FFFD, or its escape if it is a control character. */
void s3_text_add_xml(struct s3_text *text, const char *string);
/* <name>value</name> */
void s3_text_element(struct s3_text *text, const char *name, const char *value);
void s3_text_number_element(struct s3_text *text, const char *name, uint64_t value);

/* Decodes in place. false: an escape is malformed or stands for NUL. */
[[nodiscard]] bool s3_percent_decode(char *string, bool plus_is_space);

#define S3_BASE64_BYTES(count) (((count) + 2) / 3 * 4 + 1)
#define S3_BASE64_DECODED_MAX 32
void s3_base64_print(const uint8_t *bytes, size_t count, char *ret_string);
/* false: the string is not what s3_base64_print writes for `count` bytes. */
[[nodiscard]] bool s3_base64_parse(const char *string, size_t count, uint8_t *ret_bytes);

/* Decodes any amount, which may have line breaks. false: it is malformed. */
[[nodiscard]] bool s3_text_add_from_base64(struct s3_text *text, const char *string);

/* Reads decimal digits. Returns what follows them; NULL: there are none. Values beyond INT64_MAX become INT64_MAX. */
const char *s3_digits_parse(const char *string, uint64_t *ret_value);
/* The same for a whole string. */
[[nodiscard]] bool s3_number_parse(const char *string, uint64_t *ret_value);

bool s3_starts_with(const char *string, const char *prefix);
bool s3_starts_ignoring_case(const char *string, const char *prefix);
void s3_lowercase(char *string);
bool s3_equal_ignoring_case(const char *a, const char *b);

/* Finds the next item of a list, without spaces around it, and moves *at past it. false: there is none. */
bool s3_list_next(const char **at, char separator, const char **ret_item, size_t *ret_count);
bool s3_list_has(const char *list, char separator, const char *item); /* `list` may be NULL */

#endif
