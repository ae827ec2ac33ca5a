/*
 * restored.h - what the first start after the restore of a backup changes.
 */
#ifndef DFS_CORE_META_PERSIST_RESTORED_H
#define DFS_CORE_META_PERSIST_RESTORED_H

#include "core/meta/server/server.h"

/*
 * Call this before any data server has reported its blocks. It forgets the hidden versions, and leaves their blocks as
 * orphans. Their sessions went on after the backup, so a newer backup may list files that consist of those blocks.
 * Returns whether it has appended records.
 */
bool meta_restored_orphan_hidden(struct dfs_meta *meta);

#endif
