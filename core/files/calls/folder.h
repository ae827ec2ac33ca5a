/*
 * folder.h - directory listings, page by page.
 *
 * An open directory keeps one page, and the name of every entry that it has returned. A cookie is an index into those
 * names, and the listing resumes after that name. So no other name is left out or listed twice, whatever comes and goes.
 */
#ifndef DFS_CORE_FILES_CALLS_FOLDER_H
#define DFS_CORE_FILES_CALLS_FOLDER_H

#include "core/files/state/request.h"

void dfs_files_on_open_folder(struct dfs_files *files, uint64_t id, const struct dfs_files_node *wanted);
void dfs_files_on_read_folder(struct dfs_files *files, uint64_t id, const struct dfs_files_read_folder *wanted);
void dfs_files_listing_free(struct files_listing *listing); /* NULL is fine */

#endif
