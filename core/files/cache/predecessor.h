/*
 * predecessor.h - ends the session of the mount that used this cache directory before, so that its locks and reserved
 * names do not outlast a crash by a minute.
 *
 * The server needs a few seconds to tell a dead mount from a live one, of which this host may be a clone. Locks and
 * changes wait for its decision, because they would conflict with what the dead mount holds.
 */
#ifndef DFS_CORE_FILES_CACHE_PREDECESSOR_H
#define DFS_CORE_FILES_CACHE_PREDECESSOR_H

#include "core/files/state/request.h"

void dfs_files_predecessor_init(struct dfs_files *files);

/* Asks the server, unless that is settled or in progress. Each command calls it, which also retries after an outage. */
void dfs_files_predecessor_ask(struct dfs_files *files);

/* true: the request need not wait. Otherwise request->go is called: with OK to try again, or with an error. */
bool dfs_files_predecessor_admits(struct files_request *request);

/* Stops asking. The requests that wait are left to the caller. */
void dfs_files_predecessor_stop(struct dfs_files *files);

#endif
