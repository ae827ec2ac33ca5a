/*
 * copy_xattrs.h - after a recursive copy, gives each target exactly the "user." attributes of its source, and its ACLs.
 *
 * A mode without its ACL can grant more than the source does, because the group bits are the ACL's mask. A target whose
 * source may have an ACL is therefore created with rights only for its owner.
 *
 * No ACL is removed: the target may have inherited it, and its mask would become the rights of the group.
 */
#ifndef DFS_APPS_CLI_COPY_XATTRS_H
#define DFS_APPS_CLI_COPY_XATTRS_H

#include "apps/cli/transfer/transfer.h"

#define COPY_MODE_PRIVATE 07700u

/* Adds the pair to the list if either side has any. `has_xattrs`: the cluster's side. */
void copy_xattrs_add(struct transfer *list, const char *local, const char *path, bool is_directory, bool has_xattrs);

/* The same for a download. If `source` has extended attributes, the local entry is private so far, and gets `mode`. */
void copy_xattrs_add_local(struct transfer *list, const char *local, const char *path, const struct dfs_entry *source,
                           uint32_t mode);

/* These close the list and return the exit code. A target that supports no extended attributes causes one warning, and
 * so does one without ACLs, unless *has_warned_acls. */
int copy_xattrs_put(struct cli_session *session, struct transfer *take_list, bool *has_warned_acls);
int copy_xattrs_get(struct cli_session *session, struct transfer *take_list);
/* Sets only the modes and access ACLs. Local errors are left for copy_xattrs_get to report. */
int copy_xattrs_get_permissions(struct cli_session *session, struct transfer *take_list);

/* Whether this result of storing an ACL means that the cluster has none. Warns once. */
bool copy_xattrs_lacks_acls(const struct dfs_fault *fault, bool *has_warned);

#endif
