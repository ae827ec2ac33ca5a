/* tree_internal.h - what the files of the tree share: tree.c makes changes, tree_answers.c compares answers with it. */
#ifndef DFS_SIM_MODEL_TREE_INTERNAL_H
#define DFS_SIM_MODEL_TREE_INTERNAL_H

#include "sim/model/tree.h"

/* Is something at this place, and shown? */
static inline bool sim_tree_is_there(const struct sim_tree_node *node)
{
    return node->birth != 0 && !node->is_gone;
}

/* Sets those that `sets` names. They are known from now on. */
void sim_tree_attributes_set(struct sim_tree_node *node, uint32_t sets, const struct dfs_w_attributes *attributes);

/* The upload of this request becomes the file's version. */
void sim_tree_store(struct sim_tree_node *node, const struct sim_tree_request *request);
void sim_tree_remove(struct sim_tree *tree, uint32_t place);

/* The folder that is there again where this one was. */
uint32_t sim_tree_come_back(const struct sim_tree *tree, uint32_t place);

/* tree_links.c */

static inline bool sim_tree_is_other_name(const struct sim_tree_node *node, const struct sim_tree_node *other)
{
    return other != node && other->birth != 0 && node->inode != 0 && other->inode == node->inode;
}

uint32_t sim_tree_other_names(const struct sim_tree *tree, const struct sim_tree_node *node);
/* Copies what is known of a file to its other names. */
void sim_tree_share(struct sim_tree *tree, const struct sim_tree_node *node);
void sim_tree_link(struct sim_tree *tree, struct sim_tree_node *node, struct sim_tree_node *added);
/* A change by path makes that the main name. The directory of the previous one then counts as made. */
void sim_tree_prefer(struct sim_tree *tree, struct sim_tree_node *node);
/* The name no longer leads to the same file as the others. */
void sim_tree_detach(struct sim_tree *tree, struct sim_tree_node *node);

enum dfs_status sim_tree_set_xattr(struct sim_tree_node *node, struct sim_tree_names *names,
                                   const struct sim_tree_request *request, enum dfs_status told);
bool sim_tree_xattrs_fit(struct sim_tree_node *node, struct sim_tree_names *names, struct dfs_text told);

/* tree_entries.c */

static inline bool sim_tree_is_shown(const struct sim_tree_node *node, const struct sim_tree_request *request)
{
    return node->holders == 0 || (node->holders & request->holder) != 0;
}

/* Finds the request's path, unless it is reserved by others. */
uint32_t sim_tree_find_for(const struct sim_tree *tree, struct sim_tree_names *names,
                           const struct sim_tree_request *request, enum dfs_kind kind);

/* A request whose paths begin at the root. */
struct sim_tree_resolved {
    struct sim_tree_request request;
    char path[2 * DFS_PATH_BYTES_MAX + 2];
    char to_path[2 * DFS_PATH_BYTES_MAX + 2];
};

/* Returns false if an entry that the request names is not in the tree. */
bool sim_tree_resolve(const struct sim_tree *tree, const struct sim_tree_request *request, enum dfs_status told,
                      struct sim_tree_resolved *ret);

/* Whether the request can address a file that has lost its name. The tree does not know how long that is kept. */
bool sim_tree_may_be_removed(const struct sim_tree_request *request);

enum dfs_status sim_tree_edit(struct sim_tree *tree, struct sim_tree_names *names,
                              const struct sim_tree_request *request, enum dfs_status told, uint32_t *ret_place);
void sim_tree_leave(struct sim_tree *tree, struct sim_tree_names *names, const struct sim_tree_request *request);

#endif
