#include "core/s3/format/controls.h"

#include "core/base/limits.h"
#include "core/base/minmax.h"
#include "core/base/utf8.h"

#include <string.h>

#define ESCAPE_BYTES 4
#define BELOW_ESCAPES "\xf4\x8f\xbc\x80" /* U+10FF00 */

static bool is_among(char c, const char *controls)
{
    return c != '\0' && strchr(controls, c) != NULL;
}

/* The character of the set whose escape begins here; 0: none. */
static char escaped_at(const char *text, const char *controls)
{
    const uint8_t *at = (const uint8_t *)text;

    if (at[0] != 0xf4 || at[1] != 0x8f || (at[2] & 0xfe) != 0xbc || (at[3] & 0xc0) != 0x80)
        return '\0';
    const char c = (char)((at[2] & 1) << 6 | (at[3] & 0x3f));

    return (char)(is_among(c, controls) ? c : '\0');
}

const char *s3_key_escape(struct s3_text *text, const char *key)
{
    for (;;) {
        const size_t count = strcspn(key, S3_CONTROLS);

        s3_text_add_bytes(text, key, count);
        if (key[count] == '\0')
            return text->at;
        s3_text_add_escape(text, key[count]);
        key += count + 1;
    }
}

char *s3_key_unescape(char *key, const char *controls)
{
    char *to = key;

    for (const char *from = key; *from != '\0';) {
        const char c = escaped_at(from, controls);

        *to++ = (char)(c != '\0' ? c : *from);
        from += c != '\0' ? ESCAPE_BYTES : 1;
    }
    *to = '\0';
    return key;
}

void s3_controls_remove_escaped(char *controls, const char *text)
{
    for (; *text != '\0'; text++) {
        char *at = strchr(controls, escaped_at(text, controls));

        memmove(at, at + 1, strlen(at));
    }
}

/* Seeking ---------------------------------------------------------------------------------------------------------- */

static size_t character_start(const char *text, size_t index)
{
    while (index > 0 && dfs_utf8_continues(text[index]))
        index--;
    return index;
}

/* Of the whole characters that both begin with. */
static size_t shared_bytes(const char *a, const char *b)
{
    size_t count = 0;

    while (a[count] != '\0' && a[count] == b[count])
        count++;
    return character_start(a, count);
}

/* The place in the cursor that is shown at this index. */
static char *stored_at(const struct s3_key_range *range, const struct s3_key_cursor *cursor, size_t index)
{
    char *at = cursor->after;

    for (; index > 0; index--)
        at += escaped_at(at, range->controls) != '\0' ? ESCAPE_BYTES : 1;
    return at;
}

static void skip_character(struct s3_key_cursor *cursor, char *at)
{
    while (dfs_utf8_continues(*++at))
        continue;
    *at = '\0';
    cursor->skips_below = true;
}

/* The cursor is before the range, and first differs from its start at `index`. */
static void approach(const struct s3_key_range *range, struct s3_key_cursor *cursor, size_t index)
{
    char *at = stored_at(range, cursor, index);
    const char *rest = range->after + index;
    const size_t room = cursor->bytes_max - (size_t)(at - cursor->after);
    /* Keys that differ at a control character of the start are stored before it, and shown after it. */
    const size_t count = character_start(rest, dfs_min(strcspn(rest, range->controls), room));

    if (*at != '\0' && (count == 0 || escaped_at(at, range->controls) != '\0')) {
        skip_character(cursor, at);
    } else if (*at != '\0' || !cursor->skips_below) {
        memcpy(at, rest, count);
        at[count] = '\0';
        cursor->skips_below = false;
    }
}

/* The cursor is beyond the range from `index` on. Only an escape, there or further left, can lead back into it. */
static void skip_to_escapes(const struct s3_key_range *range, struct s3_key_cursor *cursor, size_t index)
{
    char *at = stored_at(range, cursor, index);

    if (strcmp(at, BELOW_ESCAPES) < 0 && (size_t)(at - cursor->after) + ESCAPE_BYTES <= cursor->bytes_max)
        strcpy(at, BELOW_ESCAPES);
    if (strcmp(at, BELOW_ESCAPES) < 0) /* no escape fits */
        *at = '\0';
    else
        skip_character(cursor, at);
    cursor->skips_below = true;
}

enum s3_key_outlook s3_key_seek(const struct s3_key_range *range, struct s3_key_cursor *cursor)
{
    char shown[DFS_PATH_BYTES_MAX + 1];

    (void)s3_key_unescape(strcpy(shown, cursor->after), range->controls);
    if (range->last != NULL && shared_bytes(shown, range->last) < shared_bytes(range->after, range->last))
        return S3_KEYS_NONE; /* it has left the prefix of the whole range */
    if (strcmp(shown, range->after) < 0)
        approach(range, cursor, shared_bytes(shown, range->after));
    if (range->last == NULL || strcmp(shown, range->last) < 0)
        return S3_KEYS_LIKELY;
    skip_to_escapes(range, cursor,
                    character_start(shown, dfs_min(shared_bytes(shown, range->last), strlen(range->last) - 1)));
    return S3_KEYS_UNLIKELY;
}
