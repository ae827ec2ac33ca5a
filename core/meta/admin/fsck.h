/* fsck.h - the files that a prefix names, for FSCK and the requests that complement it. */
#ifndef DFS_CORE_META_ADMIN_FSCK_H
#define DFS_CORE_META_ADMIN_FSCK_H

#include "core/meta/access/request.h"
#include "core/meta/copies/deep.h"

/* The prefix names neither a file nor a directory, so it stands for all paths that begin with it. */
bool meta_fsck_is_stem(const struct dfs_meta *meta, struct dfs_text prefix);

/* Fills one page, and selects its files for `deep` unless that is NULL. false: a path is too long for the reply. */
[[nodiscard]] bool meta_fsck_page(struct dfs_meta *meta, const struct meta_request *request,
                                  const struct dfs_m_fsck *body, struct meta_deep_check *deep,
                                  struct dfs_m_fsck_page *ret_page);

#endif
