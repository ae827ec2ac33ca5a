/*
 * lookup.h - LOOKUP, GET_ATTRIBUTES and READ_LINK, and the attributes that programs see.
 */
#ifndef DFS_CORE_FILES_CALLS_LOOKUP_H
#define DFS_CORE_FILES_CALLS_LOOKUP_H

#include "core/files/state/request.h"

void dfs_files_on_lookup(struct dfs_files *files, uint64_t id, const struct dfs_files_name *wanted);
void dfs_files_on_get_attributes(struct dfs_files *files, uint64_t id, const struct dfs_files_node *wanted);
void dfs_files_on_read_link(struct dfs_files *files, uint64_t id, const struct dfs_files_node *wanted);

void dfs_files_attributes(const struct dfs_files *files, const struct files_node *node,
                          struct dfs_files_attributes *ret_attributes);

/* Answers with the node's attributes, and frees the request. `looks`: the answer holds the node once more. */
void dfs_files_end_node(struct files_request *request, struct files_node *node, bool looks);

/* The attributes of something new in a directory. If that is set-group-ID, it passes on its group, and the bit to
 * subdirectories. */
struct dfs_w_attributes dfs_files_attributes_new(const struct files_node *folder, const struct dfs_files_make *wanted,
                                                 bool is_folder);

#define FILES_TOO_MANY_NODES "this client has reached its limit of files and directories in use; close some, then retry"

/* The bits that the umask has removed from the mode in those attributes. */
static inline uint16_t dfs_files_umasked(const struct dfs_files_make *wanted)
{
    return (uint16_t)(wanted->mode & wanted->umask & 0777);
}

uint64_t dfs_files_inode_number(const struct files_node *node); /* st_ino */

#endif
