/*
 * xattrs.h - the extended attributes of a file or directory, as messages and journal records hold them.
 *
 * Each is "NAME=VALUE;" with both parts in hexadecimal, because they are arbitrary bytes and texts must be UTF-8.
 */
#ifndef DFS_CORE_WIRE_XATTRS_H
#define DFS_CORE_WIRE_XATTRS_H

#include "core/wire/message.h"

#define DFS_XATTR_PREFIX "user."
#define DFS_XATTR_TRUSTED_PREFIX "trusted."
#define DFS_XATTR_CAPABILITY "security.capability"
#define DFS_XATTR_ACCESS_ACL "system.posix_acl_access"
#define DFS_XATTR_DEFAULT_ACL "system.posix_acl_default"

/* The kinds of name that are stored, as bits. Hosts enforce their access rules; the cluster checks only scopes. */
#define DFS_XATTRS_USER 1u
#define DFS_XATTRS_ACL 2u /* acl.h */
#define DFS_XATTRS_TRUSTED 4u
#define DFS_XATTRS_CAPABILITY 8u /* any change of the content removes it */
#define DFS_XATTRS_ALL 15u

/* The bit of this name; 0: it cannot be stored. */
unsigned dfs_xattr_class(const char *name);

struct dfs_xattr {
    char name[DFS_XATTR_NAME_BYTES_MAX + 1];
    uint8_t value[DFS_XATTRS_BYTES_MAX];
    size_t value_bytes;
};

struct dfs_xattrs_text {
    char at[DFS_XATTRS_TEXT_BYTES];
    uint32_t count;
};

static inline struct dfs_text dfs_xattrs_view(const struct dfs_xattrs_text *text)
{
    return (struct dfs_text){text->at, text->count};
}

/* Encodes one attribute. BAD_REQUEST: the name has no class. TOO_LARGE: the name is too
 * long. NO_SPACE: name and value exceed DFS_XATTRS_BYTES_MAX. */
enum dfs_status dfs_xattr_encode(const char *name, const void *value, size_t value_bytes,
                                 struct dfs_xattrs_text *ret_text);

/* Decodes the first attribute of *rest and advances past it. false: there is none, or it is malformed. */
[[nodiscard]] bool dfs_xattrs_next(struct dfs_text *rest, struct dfs_xattr *ret_xattr);
[[nodiscard]] bool dfs_xattrs_find(struct dfs_text all, const char *name, struct dfs_xattr *ret_xattr);

/* Appends an attribute, which must fit. */
void dfs_xattrs_append(struct dfs_xattrs_text *text, const struct dfs_xattr *xattr);

/* Applies a change of one encoded attribute to `all`. EXISTS, NO_XATTR: as the action demands. NO_SPACE: the result
 * would exceed a limit. BAD_REQUEST: `one` is malformed. After NO_XATTR, the result equals `all`. */
enum dfs_status dfs_xattrs_change(struct dfs_text all, struct dfs_text one, enum dfs_xattr_action action,
                                  struct dfs_xattrs_text *ret_all);

#endif
