#include "core/wire/acl.h"

#include <string.h>

/* A version of 4 bytes, then entries: a tag and permissions of 2 bytes each, and an ID of 4. All are little endian. */
#define VERSION 2
#define HEADER_BYTES 4
#define ENTRY_BYTES 8
#define NO_ID UINT32_MAX

#define SET_USER 04000u
#define GROUP_EXECUTES 010u

/* Entries are sorted by these. */
enum tag { TAG_OWNER = 1, TAG_USER = 2, TAG_OWNING_GROUP = 4, TAG_GROUP = 8, TAG_MASK = 16, TAG_OTHER = 32 };
#define TAGS_NAMED (TAG_USER | TAG_GROUP)
#define TAGS_REQUIRED (TAG_OWNER | TAG_OWNING_GROUP | TAG_OTHER)

static_assert(sizeof DFS_XATTR_ACCESS_ACL + sizeof DFS_XATTR_DEFAULT_ACL - 2 +
                      (size_t)2 * (HEADER_BYTES + ENTRY_BYTES * DFS_ACL_DEFAULT_ENTRIES_MAX) <=
                  DFS_XATTRS_BYTES_MAX,
              "a new directory must have room for both ACLs that it inherits");

struct entry {
    uint32_t tag;
    uint32_t permissions;
    uint32_t id;
};

static uint32_t little_endian(const uint8_t *bytes, size_t count)
{
    uint32_t value = 0;

    while (count-- > 0)
        value = value << 8 | bytes[count];
    return value;
}

static struct entry entry_at(const struct dfs_xattr *acl, size_t index)
{
    const uint8_t *bytes = acl->value + HEADER_BYTES + index * ENTRY_BYTES;

    return (struct entry){little_endian(bytes, 2), little_endian(bytes + 2, 2), little_endian(bytes + 4, 4)};
}

size_t dfs_acl_entries(const struct dfs_xattr *acl)
{
    return (acl->value_bytes - HEADER_BYTES) / ENTRY_BYTES;
}

bool dfs_acl_is_valid(const struct dfs_xattr *acl)
{
    uint32_t seen = 0;
    uint32_t previous = 0;

    if (acl->value_bytes % ENTRY_BYTES != HEADER_BYTES || little_endian(acl->value, HEADER_BYTES) != VERSION)
        return false;
    for (size_t i = 0; i < dfs_acl_entries(acl); i++) {
        const struct entry entry = entry_at(acl, i);
        const bool is_known = entry.tag != 0 && entry.tag <= TAG_OTHER && (entry.tag & (entry.tag - 1)) == 0;
        const bool is_named = (entry.tag & TAGS_NAMED) != 0;

        if (!is_known || entry.permissions > 7 || entry.tag < previous)
            return false;
        if (is_named ? entry.id == NO_ID : entry.tag == previous)
            return false;
        previous = entry.tag;
        seen |= entry.tag;
    }
    return (seen & TAGS_REQUIRED) == TAGS_REQUIRED && ((seen & TAGS_NAMED) == 0 || (seen & TAG_MASK) != 0);
}

bool dfs_acl_is_minimal(const struct dfs_xattr *acl)
{
    return dfs_acl_entries(acl) == 3;
}

/* The mode's three digits are the first entry and the last two: the mask, or else the owning group, and other. */
uint32_t dfs_acl_mode(const struct dfs_xattr *acl, uint32_t mode, bool clears_set_group)
{
    const size_t last = dfs_acl_entries(acl) - 1;

    return (mode & 07000 & ~(clears_set_group ? DFS_MODE_SET_GROUP : 0)) | entry_at(acl, 0).permissions << 6 |
           entry_at(acl, last - 1).permissions << 3 | entry_at(acl, last).permissions;
}

uint32_t dfs_acl_mode_of_group(const struct dfs_xattr *acl, uint32_t mode)
{
    size_t group = 0;

    while (entry_at(acl, group).tag != TAG_OWNING_GROUP)
        group++;
    return mode & (07707 | entry_at(acl, group).permissions << 3);
}

uint32_t dfs_acl_mode_without(const struct dfs_xattr *acl, uint32_t mode)
{
    const uint32_t mask = mode >> 3 & 7;

    /* Without its entry, a named user counts as a member of the group or as other, and a named group as other. */
    for (size_t i = 0; i < dfs_acl_entries(acl); i++) {
        const struct entry entry = entry_at(acl, i);
        const uint32_t denied = 7 & ~(entry.permissions & mask);

        if (entry.tag == TAG_USER)
            mode &= ~(denied << 3);
        if ((entry.tag & TAGS_NAMED) != 0)
            mode &= ~denied;
    }
    return dfs_acl_mode_of_group(acl, mode);
}

static void set_permissions(struct dfs_xattr *acl, size_t index, uint32_t digits)
{
    acl->value[HEADER_BYTES + index * ENTRY_BYTES + 2] = (uint8_t)(digits & 7);
}

static void fill_in(struct dfs_xattr *acl, uint32_t mode)
{
    const size_t last = dfs_acl_entries(acl) - 1;

    set_permissions(acl, 0, mode >> 6);
    set_permissions(acl, last - 1, mode >> 3);
    set_permissions(acl, last, mode);
}

uint32_t dfs_mode_without_set_id(uint32_t mode)
{
    return mode & ~(SET_USER | ((mode & GROUP_EXECUTES) != 0 ? DFS_MODE_SET_GROUP : 0));
}

enum other_groups { IN_NO_OTHER_GROUP, IN_ANY_OTHER_GROUPS };

static bool is_granted(const struct dfs_xattr *acl, uint32_t file_gid, uint32_t uid, uint32_t gid,
                       enum other_groups groups, uint32_t wanted)
{
    const uint32_t mode = dfs_acl_mode(acl, 0, false);
    bool grants_all = (mode & wanted) == wanted;

    for (size_t i = 0; i < dfs_acl_entries(acl); i++) {
        const struct entry entry = entry_at(acl, i);
        const bool grants = (entry.permissions & mode >> 3 & wanted) == wanted;

        if (entry.tag == TAG_USER && entry.id == uid)
            return grants;
        if (entry.tag != TAG_OWNING_GROUP && entry.tag != TAG_GROUP)
            continue;
        const bool is_member = (entry.tag == TAG_GROUP ? entry.id : file_gid) == gid;

        if (grants && is_member)
            return true;
        if (is_member || groups == IN_ANY_OTHER_GROUPS)
            grants_all = grants_all && grants;
    }
    return grants_all;
}

bool dfs_acl_surely_grants(const struct dfs_xattr *acl, uint32_t file_gid, uint32_t uid, uint32_t gid, uint32_t wanted)
{
    return is_granted(acl, file_gid, uid, gid, IN_ANY_OTHER_GROUPS, wanted);
}

bool dfs_acl_grants(const struct dfs_xattr *acl, uint32_t file_gid, uint32_t uid, uint32_t gid, uint32_t wanted)
{
    return is_granted(acl, file_gid, uid, gid, IN_NO_OTHER_GROUP, wanted);
}

void dfs_xattrs_select(struct dfs_text all, unsigned classes, uint32_t mode, struct dfs_xattrs_text *ret_selected)
{
    struct dfs_xattr xattr;

    ret_selected->count = 0;
    while (dfs_xattrs_next(&all, &xattr)) {
        if ((dfs_xattr_class(xattr.name) & classes) == 0)
            continue;
        if (strcmp(xattr.name, DFS_XATTR_ACCESS_ACL) == 0 && dfs_acl_is_valid(&xattr))
            fill_in(&xattr, mode);
        dfs_xattrs_append(ret_selected, &xattr);
    }
}

bool dfs_acl_inherit(struct dfs_text parent, enum dfs_kind kind, uint32_t umasked, uint32_t *mode,
                     struct dfs_xattrs_text *ret_xattrs)
{
    struct dfs_xattr acl;

    ret_xattrs->count = 0;
    if (kind == DFS_KIND_LINK || !dfs_xattrs_find(parent, DFS_XATTR_DEFAULT_ACL, &acl) || !dfs_acl_is_valid(&acl) ||
        dfs_acl_entries(&acl) > DFS_ACL_DEFAULT_ENTRIES_MAX)
        return false;
    *mode = (*mode | umasked) & dfs_acl_mode(&acl, *mode, false);
    if (kind == DFS_KIND_FOLDER)
        dfs_xattrs_append(ret_xattrs, &acl);
    memcpy(acl.name, DFS_XATTR_ACCESS_ACL, sizeof DFS_XATTR_ACCESS_ACL);
    if (!dfs_acl_is_minimal(&acl))
        dfs_xattrs_append(ret_xattrs, &acl);
    return true;
}
