/*
 * xattrs.h - the extended attributes of a file or directory, as messages and journal records hold them.
 *
 * Each is "NAME=VALUE;" with both parts in hexadecimal, because they are arbitrary bytes and texts must be UTF-8.
 */
#ifndef DFS_CORE_WIRE_XATTRS_H
#define DFS_CORE_WIRE_XATTRS_H

#include "core/wire/message.h"

/* Only this namespace is stored. The others have access rules that the metadata server cannot enforce. */
#define DFS_XATTR_PREFIX "user."

struct dfs_xattr {
    char name[DFS_XATTR_NAME_BYTES_MAX + 1];
    uint8_t value[DFS_XATTRS_BYTES_MAX];
    size_t value_bytes;
};

struct dfs_xattrs_text {
    char at[DFS_XATTRS_TEXT_BYTES];
    uint32_t count;
};

/* Encodes one attribute. BAD_REQUEST: the name lacks the prefix, or has nothing after it. TOO_LARGE: the name is too
 * long. NO_SPACE: name and value exceed DFS_XATTRS_BYTES_MAX. */
enum dfs_status dfs_xattr_encode(const char *name, const void *value, size_t value_bytes,
                                 struct dfs_xattrs_text *ret_text) DFS_MUST_CHECK;

/* Decodes the first attribute of *rest and advances past it. false: there is none, or it is malformed. */
bool dfs_xattrs_next(struct dfs_text *rest, struct dfs_xattr *ret_xattr) DFS_MUST_CHECK;
bool dfs_xattrs_find(struct dfs_text all, const char *name, struct dfs_xattr *ret_xattr) DFS_MUST_CHECK;

/* Applies a change of one encoded attribute to `all`. EXISTS, NO_XATTR: as the action demands. NO_SPACE: the result
 * would exceed a limit. BAD_REQUEST: `one` is malformed. */
enum dfs_status dfs_xattrs_change(struct dfs_text all, struct dfs_text one, enum dfs_xattr_action action,
                                  struct dfs_xattrs_text *ret_all) DFS_MUST_CHECK;

#endif
