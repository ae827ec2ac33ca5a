/*
 * exact.h - which extended attributes can be stored, and the part EXACT, which sets many with another change.
 */
#ifndef DFS_CORE_META_CONTENT_EXACT_H
#define DFS_CORE_META_CONTENT_EXACT_H

#include "core/meta/server/server.h"
#include "core/meta/state/owners.h"
#include "core/wire/xattrs.h"

#define META_XATTRS_FULL "a file or directory can have at most 32 extended attributes, totalling 4096 bytes"

/* Whether an inode of this kind can get the attribute, or lose it (`sets` false). BAD_REQUEST, NO_SPACE, REFUSED. */
enum dfs_status meta_xattr_check(const struct dfs_meta *meta, const struct dfs_xattr *xattr, enum dfs_kind kind,
                                 bool sets, const char **ret_words);

/* Of a valid attribute. false: it is an access ACL that the mode can express. */
bool meta_xattr_is_stored(const struct dfs_xattr *xattr);

/* The attributes that an inode is about to get. `attributes` may point into `room`, so do not copy this. */
struct meta_draft {
    struct meta_attributes attributes;
    struct dfs_xattrs_text room;
    const struct dfs_w_exact *exact; /* of the request; NULL: none */
};

/* For a new inode: inherits the default ACL above `path`. That limits the mode, unless `exact` overrides the ACL. */
void meta_draft_inherit(const struct dfs_meta *meta, struct meta_draft *draft, struct dfs_text path, enum dfs_kind kind,
                        uint32_t umasked);

/* Removes the extended attributes of these classes. */
void meta_draft_drop(struct meta_draft *draft, unsigned classes);

/* Applies `exact`, if there is one. BAD_REQUEST, TOO_LARGE; REFUSED: ACLs are disabled. */
enum dfs_status meta_draft_finish(const struct dfs_meta *meta, struct meta_draft *draft, enum dfs_kind kind,
                                  const char **ret_words);

#endif
