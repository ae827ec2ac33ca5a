#include "core/s3/format/conditions.h"

#include "core/base/minmax.h"
#include "core/s3/format/date.h"
#include "core/s3/format/text.h"

#include <string.h>

#define UNIT "bytes="

/* Some clients put quotes around the asterisk too. Taken for an ETag, it would let a write replace the object. */
static const char *etags_of(const struct s3_head *head, const char *name)
{
    const char *list = s3_head_field(head, name);

    return list != NULL && strcmp(list, "\"*\"") == 0 ? "*" : list;
}

struct s3_conditions s3_conditions_of(const struct s3_head *head)
{
    return (struct s3_conditions){etags_of(head, "if-match"), etags_of(head, "if-none-match"),
                                  s3_head_field(head, "if-modified-since"), s3_head_field(head, "if-unmodified-since")};
}

struct s3_conditions s3_conditions_of_source(const struct s3_head *head)
{
    return (struct s3_conditions){etags_of(head, "x-amz-copy-source-if-match"),
                                  etags_of(head, "x-amz-copy-source-if-none-match"),
                                  s3_head_field(head, "x-amz-copy-source-if-modified-since"),
                                  s3_head_field(head, "x-amz-copy-source-if-unmodified-since")};
}

static void unquote(const char **at, size_t *count)
{
    if (*count >= 2 && (*at)[0] == '"' && (*at)[*count - 1] == '"') {
        ++*at;
        *count -= 2;
    }
}

bool s3_etag_matches(const char *list, const char *etag)
{
    size_t etag_bytes = strlen(etag);
    const char *item;
    size_t count;

    if (strcmp(list, "*") == 0)
        return true;
    unquote(&etag, &etag_bytes);
    while (s3_list_next(&list, ',', &item, &count)) {
        if (count > 2 && s3_starts_with(item, "W/")) { /* a proxy that compresses makes an ETag weak */
            item += 2;
            count -= 2;
        }
        unquote(&item, &count);
        if (count == etag_bytes && memcmp(item, etag, count) == 0)
            return true;
    }
    return false;
}

enum s3_code s3_conditions_check(const struct s3_conditions *conditions, const char *etag, uint64_t modified_s)
{
    const char *unmodified = conditions->unmodified_since;
    const char *modified = conditions->modified_since;
    uint64_t time_s;

    if (conditions->match != NULL ? !s3_etag_matches(conditions->match, etag)
                                  : unmodified != NULL && s3_date_parse(unmodified, &time_s) && modified_s > time_s)
        return S3_PRECONDITION_FAILED;
    if (conditions->none_match != NULL ? s3_etag_matches(conditions->none_match, etag)
                                       : modified != NULL && s3_date_parse(modified, &time_s) && modified_s <= time_s)
        return S3_NOT_MODIFIED;
    return S3_OK;
}

/* An end that is left out is UINT64_MAX. */
static bool read_ends(const char *text, uint64_t *ret_first, uint64_t *ret_last)
{
    if (text == NULL || !s3_starts_with(text, UNIT))
        return false;
    const char *at = text + strlen(UNIT);

    *ret_first = *ret_last = UINT64_MAX;
    if (*at != '-')
        at = s3_digits_parse(at, ret_first);
    if (at == NULL || *at != '-' || (at[1] != '\0' && !s3_number_parse(at + 1, ret_last)))
        return false;
    return *ret_first == UINT64_MAX ? *ret_last != UINT64_MAX : *ret_first <= *ret_last;
}

bool s3_range_parse(const char *text, uint64_t size, struct s3_range *ret_range)
{
    uint64_t first;
    uint64_t last;

    *ret_range = (struct s3_range){0, size, false};
    if (!read_ends(text, &first, &last))
        return true;
    if (first == UINT64_MAX) {
        first = size - dfs_min(last, size);
        last = UINT64_MAX;
    }
    if (first >= size)
        return false;
    *ret_range = (struct s3_range){first, dfs_min(last, size - 1) - first + 1, true};
    return true;
}

struct s3_error s3_range_parse_exact(const char *text, uint64_t size, struct s3_range *ret_range)
{
    uint64_t first;
    uint64_t last;

    if (!read_ends(text, &first, &last) || first == UINT64_MAX || last == UINT64_MAX)
        return s3_error(S3_INVALID_ARGUMENT, "x-amz-copy-source-range must have the form bytes=FIRST-LAST.");
    *ret_range = (struct s3_range){first, last - first + 1, true};
    return last < size ? S3_FINE : s3_error(S3_INVALID_RANGE, NULL);
}
