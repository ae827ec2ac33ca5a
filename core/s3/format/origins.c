#include "core/s3/format/origins.h"

#include <string.h>

static bool has_any_port(const char *origin, const char *item, size_t count)
{
    uint64_t port;

    if (count < 2 || !s3_starts_with(item + count - 2, ":*") || strncmp(origin, item, count - 2) != 0)
        return false;
    const char *rest = origin + count - 2;

    return rest[0] == '\0' || (rest[0] == ':' && s3_number_parse(rest + 1, &port));
}

enum s3_origin_match s3_origin_match(const char *list, const char *origin)
{
    const char *item;
    size_t count;

    if (list == NULL || origin == NULL)
        return S3_ORIGIN_REFUSED;
    if (strchr(origin, '*') == NULL && s3_list_has(list, ' ', origin))
        return S3_ORIGIN_NAMED;
    while (s3_list_next(&list, ' ', &item, &count)) {
        if ((count == 1 && item[0] == '*') || has_any_port(origin, item, count))
            return S3_ORIGIN_WILDCARD;
    }
    return S3_ORIGIN_REFUSED;
}
