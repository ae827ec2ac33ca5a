/* overwrites.h - the risks of a transfer of single files, which no survey of a tree sees. */
#ifndef DFS_APPS_CLI_TRANSFER_OVERWRITES_H
#define DFS_APPS_CLI_TRANSFER_OVERWRITES_H

#include "apps/cli/transfer/transfer.h"

/* Each reports its risk as a tree copy does, and fails unless the transfer may continue. `target` is the operand.
 * A file that cannot be looked up is no risk, but counts as failed if the cluster does not respond. */

/* Local files that are newer than those that would replace them. */
enum dfs_status overwrites_check_get(struct cli_session *session, struct transfer *transfer, const char *target);

/* Stored files that would get another owner, although they or their replacements are private. */
enum dfs_status overwrites_check_put(struct cli_session *session, struct transfer *transfer, const char *target);

#endif
