/*
 * look_past.h - LOOK and READ_FOLDER for a request that admission has resolved to a snapshot or an index.
 */
#ifndef DFS_CORE_META_NAMES_LOOK_PAST_H
#define DFS_CORE_META_NAMES_LOOK_PAST_H

#include "core/meta/admit/finish.h"

/* An item and its state on the wire, without their texts. */
#define META_ITEM_BYTES 109

struct meta_result meta_look_past(struct dfs_meta *meta, const struct meta_request *request,
                                  const struct dfs_m_look *body);
struct meta_result meta_read_past_folder(struct dfs_meta *meta, const struct meta_request *request,
                                         const struct dfs_m_read_folder *body);

#endif
