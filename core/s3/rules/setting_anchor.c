#include "core/s3/rules/setting_anchor.h"

#include "core/base/assert.h"

#include <stdio.h>
#include <string.h>

#define PREFIX "user.dfs.s3.anchor."
#define VALUE_BYTES 21

bool s3_anchor_is_needed(enum s3_setting_kind kind)
{
    return kind == S3_POLICY || kind == S3_LIFECYCLE;
}

static size_t print_value(uint64_t inode, char ret_value[VALUE_BYTES])
{
    return (size_t)snprintf(ret_value, VALUE_BYTES, "%llu", (unsigned long long)inode);
}

void s3_anchor_make(struct s3_setting *setting, const struct dfs_id *file, struct dfs_xattrs_text *ret_xattr)
{
    char id[DFS_ID_TEXT_BYTES];
    char value[VALUE_BYTES];

    dfs_id_print(file, id);
    (void)snprintf(setting->anchor, sizeof setting->anchor, PREFIX "%s.%s", s3_setting_word(setting->name.kind), id);
    const enum dfs_status status =
        dfs_xattr_encode(setting->anchor, value, print_value(setting->inode, value), ret_xattr);

    DFS_ASSERT(status == DFS_OK);
}

const char *s3_anchor_property(uint64_t version, char ret_name[S3_ANCHOR_PROPERTY_BYTES])
{
    (void)snprintf(ret_name, S3_ANCHOR_PROPERTY_BYTES, "anchor-%llu", (unsigned long long)version);
    return ret_name;
}

void s3_anchor_read(const struct dfs_m_looked *file, char ret_anchor[S3_ANCHOR_BYTES])
{
    char room[S3_ANCHOR_PROPERTY_BYTES];
    const struct dfs_text name = dfs_text_of(s3_anchor_property(file->item.version, room));

    ret_anchor[0] = '\0';
    for (uint32_t i = 0; i < file->properties_count; i++) {
        const struct dfs_w_property *property = &file->properties[i];

        if (dfs_text_equal(property->name, name))
            (void)snprintf(ret_anchor, S3_ANCHOR_BYTES, "%.*s", (int)property->value.count, property->value.at);
    }
}

static bool is_of_kind(const char *name, enum s3_setting_kind kind)
{
    return s3_starts_with(name, PREFIX) && s3_starts_with(name + strlen(PREFIX), s3_setting_word(kind));
}

bool s3_anchor_is_lost(const struct s3_setting *setting, const struct dfs_m_looked *bucket)
{
    struct dfs_text rest = bucket->details_count > 0 ? bucket->details->xattrs : dfs_text_of("");
    struct dfs_xattr xattr;
    bool has_other = false;

    while (setting->anchor[0] != '\0' && dfs_xattrs_next(&rest, &xattr)) {
        if (strcmp(xattr.name, setting->anchor) == 0)
            return false;
        has_other |= is_of_kind(xattr.name, setting->name.kind);
    }
    return has_other;
}

bool s3_anchor_next_outdated(struct dfs_text *rest, enum s3_setting_kind kind, uint64_t inode,
                             struct s3_outdated_anchor *ret_outdated)
{
    char value[VALUE_BYTES];
    const size_t value_bytes = print_value(inode, value);
    struct dfs_xattr xattr;

    while (dfs_xattrs_next(rest, &xattr)) {
        const enum s3_setting_kind its_kind = is_of_kind(xattr.name, S3_POLICY) ? S3_POLICY : S3_LIFECYCLE;
        const bool is_copied = xattr.value_bytes != value_bytes || memcmp(xattr.value, value, value_bytes) != 0;
        char ended[S3_ANCHOR_BYTES];

        (void)snprintf(ended, sizeof ended, PREFIX "%s.ended", s3_setting_word(its_kind));
        if (!is_of_kind(xattr.name, its_kind) || strcmp(xattr.name, ended) == 0 || (!is_copied && its_kind != kind))
            continue;
        return dfs_xattr_encode(xattr.name, "", 0, &ret_outdated->anchor) == DFS_OK &&
               dfs_xattr_encode(ended, "", 0, &ret_outdated->mark) == DFS_OK;
    }
    return false;
}
