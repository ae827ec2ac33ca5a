#include "core/s3/format/lists.h"

#include "core/s3/format/names.h"

#include <string.h>

#define LOWERCASE "abcdefghijklmnopqrstuvwxyz"
#define HOST_CHARACTERS LOWERCASE "0123456789-._"

bool s3_list_add_domain(struct s3_text *list, const char *item)
{
    const size_t count = strlen(item);

    if (count == 0 || strspn(item, HOST_CHARACTERS) != count || item[0] == '.' || item[count - 1] == '.')
        return false;
    s3_text_add(list, item);
    return true;
}

bool s3_list_add_public(struct s3_text *list, const char *item)
{
    const size_t count = strcspn(item, "/");
    struct s3_text bucket = {0};

    s3_text_add_bytes(&bucket, item, count);
    const bool is_valid = count > 0 && s3_bucket_name_is_usable(s3_text_string(&bucket)) &&
                          (item[count] == '\0' || s3_prefix_is_possible(item + count + 1));

    s3_text_close(&bucket);
    if (is_valid)
        s3_text_add_percent(list, item, true);
    return is_valid;
}

/* Browsers send an origin in lowercase and without a path, so anything else would never match. */
bool s3_list_add_origin(struct s3_text *list, const char *item)
{
    const char *rest = item + strspn(item, LOWERCASE "0123456789+-.");
    const char *host = rest > item && s3_starts_with(rest, "://") ? rest + strlen("://") : "";
    const char *end = host + strspn(host, HOST_CHARACTERS ":[]");

    if (strcmp(item, "*") != 0 && (end == host || (*end != '\0' && strcmp(end - 1, ":*") != 0)))
        return false;
    s3_text_add(list, item);
    return true;
}
