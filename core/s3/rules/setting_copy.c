#include "core/s3/rules/setting_copy.h"

#include "core/base/assert.h"

#include <stdio.h>
#include <string.h>

/* The rest is left for ACLs and other attributes, and for the overhead of a local mirror on ext4. */
#define ROOM_BYTES (DFS_XATTRS_BYTES_MAX / 4 * 3)

static const char *name_of(enum s3_setting_kind kind, char ret_name[DFS_XATTR_NAME_BYTES_MAX + 1])
{
    (void)snprintf(ret_name, DFS_XATTR_NAME_BYTES_MAX + 1, "user.dfs.s3.%s", s3_setting_word(kind));
    return ret_name;
}

bool s3_setting_copy_find(struct dfs_text all, enum s3_setting_kind kind, struct s3_text *document)
{
    char name[DFS_XATTR_NAME_BYTES_MAX + 1];
    struct dfs_xattr xattr;

    if (!dfs_xattrs_find(all, name_of(kind, name), &xattr))
        return false;
    s3_text_add_bytes(document, xattr.value, xattr.value_bytes);
    return true;
}

bool s3_setting_copy_encode(struct dfs_text all, enum s3_setting_kind kind, const struct s3_text *document,
                            struct dfs_xattrs_text *ret_xattr)
{
    char name[DFS_XATTR_NAME_BYTES_MAX + 1];
    size_t bytes = strlen(name_of(kind, name)) + document->count;
    struct dfs_xattr other;

    while (dfs_xattrs_next(&all, &other))
        bytes += strcmp(other.name, name) != 0 ? strlen(other.name) + other.value_bytes : 0;
    const bool fits = bytes <= ROOM_BYTES;
    const enum dfs_status status =
        dfs_xattr_encode(name, s3_text_string(document), fits ? document->count : 0, ret_xattr);

    DFS_ASSERT(status == DFS_OK);
    return fits;
}
