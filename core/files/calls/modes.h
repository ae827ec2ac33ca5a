/*
 * modes.h - the modes that a mount shows to a kernel that does not enforce ACLs.
 *
 * Such a kernel takes the mask of an ACL for the rights of the whole group. So it gets the mode of
 * dfs_acl_mode_without, which grants nobody a right that the ACL denies. A chmod then sets the mask as on any host, and
 * cannot grant more than the entries do.
 */
#ifndef DFS_CORE_FILES_CALLS_MODES_H
#define DFS_CORE_FILES_CALLS_MODES_H

#include "core/files/state/request.h"

static inline bool dfs_files_narrows_modes(const struct dfs_files *files)
{
    return dfs_files_has_kernel(files) && !files->config.has_acls;
}

/* Whether the kernel can be given the node's mode without asking the server for its ACL. */
bool dfs_files_modes_are_known(const struct dfs_files *files, const struct files_node *node);

/* Adapts the node's attributes. If its ACL is not known, only the owner has rights until the kernel asks again. */
void dfs_files_modes_narrow(const struct dfs_files *files, const struct files_node *node,
                            struct dfs_files_attributes *attributes);

/* Ends the request with a result that has the node's attributes, and adapts them. The answer may have to wait for the
 * ACL. `looks`: the caller has counted the answer as a lookup of the node. */
void dfs_files_modes_end(struct files_request *request, struct files_node *node, struct dfs_files_result *result,
                         bool looks);

#endif
