#include "core/wire/object_version.h"

#include "core/base/hex.h"

#include <stdio.h>
#include <string.h>

#define UNTIL_DIGITS_MAX 12 /* beyond the year 9999 */

const char *dfs_object_id_print(uint64_t code, char ret_text[DFS_OBJECT_ID_BYTES])
{
    if (dfs_object_has_id(code))
        (void)snprintf(ret_text, DFS_OBJECT_ID_BYTES, "%016llx", (unsigned long long)~dfs_object_order(code));
    else
        strcpy(ret_text, "null");
    return ret_text;
}

uint64_t dfs_object_id_parse(struct dfs_text text)
{
    uint64_t value;

    if (dfs_text_equal(text, dfs_text_of("null")))
        return dfs_object_code(0, DFS_OBJECT_NULL);
    if (text.count != DFS_OBJECT_ID_DIGITS || !dfs_hex_parse_wide(text.at, text.count, &value))
        return 0;
    return ~value <= DFS_OBJECT_ORDER_MAX ? dfs_object_code(~value, 0) : 0;
}

const char *dfs_retention_mode_name(enum dfs_retention_mode mode)
{
    return mode == DFS_RETENTION_COMPLIANCE ? "COMPLIANCE" : mode == DFS_RETENTION_GOVERNANCE ? "GOVERNANCE" : "";
}

enum dfs_retention_mode dfs_retention_mode_find(struct dfs_text name)
{
    if (dfs_text_equal(name, dfs_text_of(dfs_retention_mode_name(DFS_RETENTION_COMPLIANCE))))
        return DFS_RETENTION_COMPLIANCE;
    return dfs_text_equal(name, dfs_text_of(dfs_retention_mode_name(DFS_RETENTION_GOVERNANCE)))
               ? DFS_RETENTION_GOVERNANCE
               : DFS_RETENTION_NONE;
}

const char *dfs_retention_print(struct dfs_retention retention, char ret_text[DFS_RETENTION_BYTES])
{
    ret_text[0] = '\0';
    if (retention.mode != DFS_RETENTION_NONE)
        (void)snprintf(ret_text, DFS_RETENTION_BYTES, "%s,%llu", dfs_retention_mode_name(retention.mode),
                       (unsigned long long)retention.until_s);
    return ret_text;
}

struct dfs_retention dfs_retention_parse(struct dfs_text text)
{
    const struct dfs_retention none = {DFS_RETENTION_NONE, 0};
    const char *comma = text.count > 0 ? memchr(text.at, ',', text.count) : NULL;

    if (comma == NULL || text.at + text.count - comma > 1 + UNTIL_DIGITS_MAX)
        return none;
    struct dfs_retention retention = {dfs_retention_mode_find((struct dfs_text){text.at, (uint32_t)(comma - text.at)}),
                                      0};

    for (const char *at = comma + 1; at < text.at + text.count; at++) {
        if (*at < '0' || *at > '9')
            return none;
        retention.until_s = retention.until_s * 10 + (uint64_t)(*at - '0');
    }
    return retention.mode != DFS_RETENTION_NONE ? retention : none;
}
