#include "core/s3/rules/setting_copy.h"

#include "core/base/assert.h"
#include "core/wire/object_version.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The rest is left for ACLs and other attributes, and for the overhead of a local mirror on ext4. */
#define ROOM_BYTES (DFS_XATTRS_BYTES_MAX / 4 * 3)

#define VERSIONING_NAME "user.dfs.s3.versioning"
#define VERSIONING_BYTES 64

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

/* As in "Suspended" or "Enabled lock COMPLIANCE 30 days". */
static void print_versioning(const struct dfs_w_versioning *versioning, char ret_text[VERSIONING_BYTES])
{
    if (versioning->has_lock == 0)
        strcpy(ret_text, versioning->state == DFS_VERSIONING_ENABLED ? "Enabled" : "Suspended");
    else if (versioning->mode == DFS_RETENTION_NONE)
        strcpy(ret_text, "Enabled lock");
    else
        (void)snprintf(ret_text, VERSIONING_BYTES, "Enabled lock %s %u %s",
                       dfs_retention_mode_name((enum dfs_retention_mode)versioning->mode),
                       (unsigned)versioning->days + versioning->years, versioning->days != 0 ? "days" : "years");
}

bool s3_versioning_copy_find(struct dfs_text all, struct dfs_w_versioning *ret_versioning)
{
    char text[VERSIONING_BYTES];
    char again[VERSIONING_BYTES];
    struct dfs_xattr xattr;

    if (!dfs_xattrs_find(all, VERSIONING_NAME, &xattr) || xattr.value_bytes >= sizeof text)
        return false;
    memcpy(text, xattr.value, xattr.value_bytes);
    text[xattr.value_bytes] = '\0';
    const unsigned long period = strtoul(text + strcspn(text, "0123456789"), NULL, 10);
    const bool has_days = strstr(text, "days") != NULL;

    if (period > (has_days ? DFS_RETENTION_DAYS_MAX : DFS_RETENTION_DAYS_MAX / 365))
        return false;
    *ret_versioning =
        (struct dfs_w_versioning){.state = text[0] == 'E' ? DFS_VERSIONING_ENABLED : DFS_VERSIONING_SUSPENDED,
                                  .has_lock = strstr(text, "lock") != NULL,
                                  .days = has_days ? (uint16_t)period : 0,
                                  .years = has_days ? 0 : (uint8_t)period};
    if (period > 0)
        ret_versioning->mode = strstr(text, "COMPLIANCE") != NULL ? DFS_RETENTION_COMPLIANCE : DFS_RETENTION_GOVERNANCE;
    print_versioning(ret_versioning, again);
    return strcmp(text, again) == 0;
}

void s3_versioning_copy_encode(const struct dfs_w_versioning *versioning, struct dfs_xattrs_text *ret_xattr)
{
    char text[VERSIONING_BYTES];

    print_versioning(versioning, text);
    const enum dfs_status status = dfs_xattr_encode(VERSIONING_NAME, text, strlen(text), ret_xattr);

    DFS_ASSERT(status == DFS_OK);
}
