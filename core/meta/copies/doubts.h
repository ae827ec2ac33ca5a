/*
 * doubts.h - complaints about a copy. A complaint alone proves nothing: the data server reads the copy, and until then readers use it last.
 */
#ifndef DFS_CORE_META_COPIES_DOUBTS_H
#define DFS_CORE_META_COPIES_DOUBTS_H

#include "core/base/list.h"
#include "core/meta/copies/rejected.h"
#include "core/meta/server/server.h"
#include "core/meta/state/blockmap.h"

/* So often is a data server asked about one complaint. */
#define META_DOUBT_TRIES 5

struct meta_doubts {
    struct dfs_list all; /* in order of time */
    uint32_t count;
    struct meta_rejected rejected; /* complaints that no data server can check */
};

/* Has the copy of the block on this data server read there. The caller has flagged it DOUBTED. Repeated complaints are one; beyond the limit they are dropped,
 * and the flag with them. */
void meta_copy_doubted(struct dfs_meta *meta, meta_block_no number, uint16_t index);

/* If this is a corrupt replica of a lost block, has it verified again. It counts as good if it passes. */
void meta_copy_recheck(struct dfs_meta *meta, meta_copy_no number);

#endif
