/*
 * rejected.h - replicas that a reader could not decrypt, although their checksums are right.
 *
 * Only metadata can tell this server of such a replica. An empty file "NAME.rejected" beside the block keeps the report
 * across restarts and failovers. The replica is still served, because the report may be false, but a write of the
 * block replaces it.
 */
#ifndef DFS_CORE_DATA_STORE_REJECTED_H
#define DFS_CORE_DATA_STORE_REJECTED_H

#include "core/data/server/server.h"

/* Creates the file durably. A failure is ignored: the next reader reports the replica again. */
void data_rejected_store(struct data_server *server, const struct dfs_block_id *block);
void data_rejected_remove(struct data_server *server, const struct dfs_block_id *block);

/* Is this the name of such a file? */
bool data_rejected_parse(const char *name, struct dfs_block_id *ret_block);

#endif
