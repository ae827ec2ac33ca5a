#include "core/wire/xattrs.h"

#include "core/base/assert.h"
#include "core/base/hex.h"

#include <string.h>

static bool is_in_namespace(const char *name, const char *prefix)
{
    return strlen(name) > strlen(prefix) && strncmp(name, prefix, strlen(prefix)) == 0;
}

unsigned dfs_xattr_class(const char *name)
{
    if (is_in_namespace(name, DFS_XATTR_PREFIX))
        return DFS_XATTRS_USER;
    if (is_in_namespace(name, DFS_XATTR_TRUSTED_PREFIX))
        return DFS_XATTRS_TRUSTED;
    if (strcmp(name, DFS_XATTR_CAPABILITY) == 0)
        return DFS_XATTRS_CAPABILITY;
    return strcmp(name, DFS_XATTR_ACCESS_ACL) == 0 || strcmp(name, DFS_XATTR_DEFAULT_ACL) == 0 ? DFS_XATTRS_ACL : 0;
}

static void put_part(struct dfs_xattrs_text *text, const uint8_t *bytes, size_t count, char end)
{
    for (size_t i = 0; i < count; i++, text->count += 2)
        dfs_hex_print_byte(bytes[i], text->at + text->count);
    text->at[text->count++] = end;
}

static void put(struct dfs_xattrs_text *text, const char *name, const void *value, size_t value_bytes)
{
    put_part(text, (const uint8_t *)name, strlen(name), '=');
    put_part(text, value, value_bytes, ';');
}

void dfs_xattrs_append(struct dfs_xattrs_text *text, const struct dfs_xattr *xattr)
{
    DFS_ASSERT(2 * (strlen(xattr->name) + xattr->value_bytes + 1) <= sizeof text->at - text->count);
    put(text, xattr->name, xattr->value, xattr->value_bytes);
}

enum dfs_status dfs_xattr_encode(const char *name, const void *value, size_t value_bytes,
                                 struct dfs_xattrs_text *ret_text)
{
    if (dfs_xattr_class(name) == 0)
        return DFS_BAD_REQUEST;
    if (strlen(name) > DFS_XATTR_NAME_BYTES_MAX)
        return DFS_TOO_LARGE;
    if (value_bytes > DFS_XATTRS_BYTES_MAX - strlen(name))
        return DFS_NO_SPACE;
    ret_text->count = 0;
    put(ret_text, name, value, value_bytes);
    return DFS_OK;
}

static bool take_part(struct dfs_text *rest, char end, uint8_t *ret_bytes, size_t room, size_t *ret_count)
{
    for (*ret_count = 0; rest->count > 2 && rest->at[0] != end && *ret_count < room; rest->at += 2, rest->count -= 2) {
        const char digits[DFS_HEX_DIGITS] = {'0', '0', '0', '0', '0', '0', rest->at[0], rest->at[1]};
        uint32_t byte;

        if (!dfs_hex_parse(digits, &byte))
            return false;
        ret_bytes[(*ret_count)++] = (uint8_t)byte;
    }
    if (rest->count == 0 || rest->at[0] != end)
        return false;
    rest->at++;
    rest->count--;
    return true;
}

bool dfs_xattrs_next(struct dfs_text *rest, struct dfs_xattr *ret_xattr)
{
    size_t name_bytes;

    if (!take_part(rest, '=', (uint8_t *)ret_xattr->name, DFS_XATTR_NAME_BYTES_MAX, &name_bytes))
        return false;
    ret_xattr->name[name_bytes] = '\0';
    return strlen(ret_xattr->name) == name_bytes && dfs_xattr_class(ret_xattr->name) != 0 &&
           take_part(rest, ';', ret_xattr->value, sizeof ret_xattr->value, &ret_xattr->value_bytes);
}

bool dfs_xattrs_find(struct dfs_text all, const char *name, struct dfs_xattr *ret_xattr)
{
    while (dfs_xattrs_next(&all, ret_xattr)) {
        if (strcmp(ret_xattr->name, name) == 0)
            return true;
    }
    return false;
}

enum dfs_status dfs_xattrs_change(struct dfs_text all, struct dfs_text one, enum dfs_xattr_action action,
                                  struct dfs_xattrs_text *ret_all)
{
    struct dfs_xattr wanted;
    struct dfs_xattr each;
    bool exists = false;
    size_t count = 0;

    if (!dfs_xattrs_next(&one, &wanted) || one.count > 0)
        return DFS_BAD_REQUEST;
    size_t bytes = strlen(wanted.name) + wanted.value_bytes;

    ret_all->count = 0;
    while (dfs_xattrs_next(&all, &each)) {
        if (strcmp(each.name, wanted.name) == 0) {
            exists = true;
            continue;
        }
        put(ret_all, each.name, each.value, each.value_bytes);
        bytes += strlen(each.name) + each.value_bytes;
        count++;
    }
    if (exists && action == DFS_XATTR_CREATE)
        return DFS_EXISTS;
    if (!exists && (action == DFS_XATTR_REPLACE || action == DFS_XATTR_REMOVE))
        return DFS_NO_XATTR;
    if (action == DFS_XATTR_REMOVE)
        return DFS_OK;
    if (count >= DFS_XATTRS_MAX || bytes > DFS_XATTRS_BYTES_MAX)
        return DFS_NO_SPACE;
    put(ret_all, wanted.name, wanted.value, wanted.value_bytes);
    return DFS_OK;
}
