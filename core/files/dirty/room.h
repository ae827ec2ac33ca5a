/* room.h - what is known of the room that a file's quotas leave, and the uncommitted writes that will use it. */
#ifndef DFS_CORE_FILES_DIRTY_ROOM_H
#define DFS_CORE_FILES_DIRTY_ROOM_H

#include "core/files/dirty/dirty.h"

/* Takes the field quota_size of a reply, after the node has taken the size in it. */
void dfs_files_room_note(struct dfs_files *files, struct files_node *node, uint64_t quota_size);

/* Lists the most recent files that uncommitted writes have extended, except `but`, and returns their number. */
uint32_t dfs_files_room_growths(const struct dfs_files *files, const struct files_node *but,
                                struct dfs_w_growth ret_growths[DFS_GROWTHS_MAX]);

#endif
