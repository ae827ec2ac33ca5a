/*
 * pages.h - keeps the kernel's page cache in step with changes that did not go through it.
 */
#ifndef DFS_CORE_FILES_DIRTY_PAGES_H
#define DFS_CORE_FILES_DIRTY_PAGES_H

#include "core/files/state/request.h"

/* The node's bytes have changed. If it is open, its pages are invalidated now; otherwise by the next open. */
void dfs_files_pages_stale(struct dfs_files *files, struct files_node *node);

/* The same if only bytes from this offset on have changed. Without readers, the next open for reading invalidates. */
void dfs_files_pages_stale_from(struct dfs_files *files, struct files_node *node, uint64_t from);

/* The node's attributes have changed, but not its bytes. */
void dfs_files_pages_stale_attributes(struct dfs_files *files, struct files_node *node);

/* The node has followed another host's edit of this version, which it showed without changes of its own. If a large
 * file is open for reading, the server is asked which ranges differ, and only these are invalidated. */
void dfs_files_pages_stale_since(struct dfs_files *files, struct files_node *node, const struct dfs_id *before,
                                 uint64_t size_before);

/* The kernel drops all pages when a reply shows another size than it has. false: it is about to learn the size in a way
 * that keeps them, and request->go is called soon. The request must have a use of the node. */
bool dfs_files_pages_admit_size(struct files_request *request, struct files_node *node);

/* true: the pages of request->node are valid. Otherwise request->go is called when they are. */
bool dfs_files_pages_are_valid(struct files_request *request);

/* Whether programs may have changed pages that the kernel has not written back yet. */
bool dfs_files_pages_may_be_modified(const struct dfs_files *files, const struct files_node *node);

/* Invalidates the pages of request->node, so that the kernel writes back those that programs have modified. true: there
 * is no kernel. Otherwise request->go is called when the machine has all of them. */
bool dfs_files_pages_are_written(struct files_request *request);

/* As dfs_files_pages_are_valid for its siblings, which a commit through it has changed. request->go must ask again. */
bool dfs_files_sibling_pages_are_valid(struct files_request *request);

/* If these fences stop one of the node's openers, its modified pages are discarded: the kernel is made to write them
 * back, and node->discards refuses that even if the fences are lifted meanwhile. */
void dfs_files_pages_discard(struct dfs_files *files, struct files_node *node, const struct files_fences *fences);
void dfs_files_pages_discard_all(struct dfs_files *files, const struct files_fences *fences); /* of all open files */

/* true: no pages are being discarded. Otherwise request->go is called when that has ended. */
bool dfs_files_pages_await_discards(struct files_request *request);

/* The handle has read, so the kernel has finished opening it. */
void dfs_files_pages_note_read(const struct files_handle *handle);

void dfs_files_on_invalidated(struct dfs_files *files, const struct dfs_files_node *wanted);

/* The kernel is gone: nothing waits for it any more. */
void dfs_files_pages_abandon(struct dfs_files *files);

#endif
