/* gaps.h - warns that the trash may lack part of a deleted tree. The cluster does not record what has expired. */
#ifndef DFS_APPS_CLI_TRASH_GAPS_H
#define DFS_APPS_CLI_TRASH_GAPS_H

#include "apps/cli/cli.h"

/* For the files below `path` that were deleted at or after since_ms. Prints nothing if the server does not tell. */
void trash_warn_of_gaps(struct cli_session *session, const char *path, uint64_t since_ms);

#endif
