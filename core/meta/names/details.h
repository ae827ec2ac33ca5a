/*
 * details.h - the part DETAILS of LOOK and READ_FOLDER. Its texts and lists are in the scratch arena or the namespace.
 */
#ifndef DFS_CORE_META_NAMES_DETAILS_H
#define DFS_CORE_META_NAMES_DETAILS_H

#include "core/meta/tree/item.h"
#include "core/meta/tree/view.h"

/* Both take time in proportion to the item's `blocks`. `is_readable` false: the client may only pass through this
 * directory, and gets only its ACLs. */
struct dfs_w_details meta_details_of(struct dfs_meta *meta, const struct meta_found *found, bool is_readable);
struct dfs_w_details meta_details_of_seen(struct dfs_meta *meta, const struct meta_seen *seen, bool is_readable);

/* What they take of a page. */
size_t meta_details_bytes(const struct dfs_w_details *details);

/* Adds the work for an item to that of its page. false: the item must begin the next page. */
bool meta_details_afford(const struct dfs_meta *meta, const struct dfs_w_item *item, uint64_t *work);

#endif
