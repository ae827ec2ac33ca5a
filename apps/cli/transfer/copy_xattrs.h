/*
 * copy_xattrs.h - after a recursive copy, gives each target exactly the "user." attributes of its source, and its ACLs.
 *
 * No ACL is removed: the target may have inherited it, and its mask would become the rights of the group.
 */
#ifndef DFS_APPS_CLI_COPY_XATTRS_H
#define DFS_APPS_CLI_COPY_XATTRS_H

#include "apps/cli/transfer/transfer.h"

/* Adds the pair to the list if either side has any. `has_xattrs`: the cluster's side. */
void copy_xattrs_add(struct transfer *list, const char *local, const char *path, bool is_directory, bool has_xattrs);

/* These close the list and return the exit code. A target that supports no extended attributes causes one warning. */
int copy_xattrs_put(struct cli_session *session, struct transfer *take_list);
int copy_xattrs_get(struct cli_session *session, struct transfer *take_list);

#endif
