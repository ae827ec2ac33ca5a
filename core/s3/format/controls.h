/*
 * controls.h - keys with control characters.
 *
 * Such a character is stored as its escape, U+10FF00 + byte, as a mount does (core/base/escape.h). A request may use
 * either form. Each character is converted on its own, so a prefix of a key stays a prefix.
 *
 * Escapes sort after nearly all other characters, so raw keys have another order than their paths.
 */
#ifndef DFS_CORE_S3_FORMAT_CONTROLS_H
#define DFS_CORE_S3_FORMAT_CONTROLS_H

#include "core/s3/format/text.h"

/* A set of control characters, as a string. */
#define S3_CONTROLS "\1\2\3\4\5\6\7\10\11\12\13\14\15\16\17\20\21\22\23\24\25\26\27\30\31\32\33\34\35\36\37\177"
#define S3_XML_CONTROLS "\t\n\r\177" /* XML cannot contain the others */

/* Appends the stored form of a key or a part of one, and returns the whole text. */
const char *s3_key_escape(struct s3_text *text, const char *key);
/* Restores the characters of this set, in place. Returns `key`. */
char *s3_key_unescape(char *key, const char *controls);
/* Removes those from the set that this text has as escapes. */
void s3_controls_remove_escaped(char *controls, const char *text);

/* The keys of a page, in the form and order that the page shows. */
struct s3_key_range {
    const char *controls; /* that are shown raw */
    const char *after;
    const char *last; /* a key that the scan has passed; NULL: there is no upper bound yet */
};

/* Where a scan in the order of the stored keys continues. */
struct s3_key_cursor {
    char *after;
    size_t bytes_max; /* of `after`, without its terminator; no stored key is longer */
    bool skips_below; /* also after all keys that begin with `after` */
};

enum s3_key_outlook {
    S3_KEYS_LIKELY,
    S3_KEYS_UNLIKELY, /* only keys with control characters can still be in the range */
    S3_KEYS_NONE
};

/* Advances the cursor, but past no key of the range. A scan begins with an empty cursor. */
enum s3_key_outlook s3_key_seek(const struct s3_key_range *range, struct s3_key_cursor *cursor);

#endif
