/* tree_internal.h - shared by the files of the tree only. */
#ifndef DFS_SIM_MODEL_TREE_INTERNAL_H
#define DFS_SIM_MODEL_TREE_INTERNAL_H

#include "core/base/minmax.h"
#include "sim/model/tree.h"

#include <string.h>

struct sim_tree_holder {
    uint64_t session; /* 0: it has left */
    struct sim_tree_holder *next;
};

/* A version of a key in a versioned bucket. */
struct sim_tree_version {
    struct dfs_text key; /* its whole path */
    struct sim_tree_inode *inode;
    struct dfs_id file;
    uint64_t order; /* a null version has one only in the history */
    struct dfs_retention retention;
    bool has_hold;
    bool is_null;
    bool is_marker;
    bool is_adopted; /* it was there before the bucket was versioned */
    struct sim_tree_version *next;
};

/* One request while it is judged. */
struct sim_tree_step {
    struct sim_tree *tree;
    struct sim_tree_request request; /* with whole paths */
    enum dfs_status told;
    uint64_t newest;             /* of the tree, before this request */
    struct sim_tree_node *about; /* what the reply must describe; NULL: nothing that has a name */
    uint64_t version;            /* that the reply must have if `about` is NULL; 0: any */
    const char *wrong_choice;    /* NULL: the server's choices were valid */
    bool is_unlinked;            /* it addresses a file without names, of which the model knows nothing */
};

#define SIM_TREE_USER_PREFIX "757365722e" /* "user." in hexadecimal */
#define SIM_TREE_SETS_OWNER (DFS_SETS_MODE | DFS_SETS_UID | DFS_SETS_GID)

static inline void *sim_tree_alloc(struct sim_tree *tree, size_t bytes)
{
    return dfs_arena_take(&tree->names.arena, 1, bytes);
}

static inline int sim_tree_compare(struct dfs_text a, struct dfs_text b)
{
    const size_t common = dfs_min(a.count, b.count);
    const int order = common == 0 ? 0 : memcmp(a.at, b.at, common);

    return order != 0 ? order : (a.count > b.count) - (a.count < b.count);
}

static inline bool sim_tree_begins_with(struct dfs_text text, struct dfs_text prefix)
{
    return text.count >= prefix.count && sim_tree_compare((struct dfs_text){text.at, prefix.count}, prefix) == 0;
}

static inline struct sim_tree_node *sim_tree_first_name(const struct sim_tree_inode *inode)
{
    return inode == NULL || inode->names_count == 0
               ? NULL
               : dfs_container_of(inode->names.next, struct sim_tree_node, of_inode);
}

/* tree.c */
struct sim_tree_node *sim_tree_node_new(struct sim_tree *tree, struct sim_tree_inode *inode);
struct sim_tree_inode *sim_tree_inode_new(struct sim_tree *tree, struct sim_tree_choice choice);
/* Returns the deepest existing directory above the path, and leaves the rest of the path. */
struct sim_tree_node *sim_tree_follow(const struct sim_tree *tree, struct dfs_text *path);
/* The first node whose path is not less than `from`; the first one after all that is below `node`. */
struct sim_tree_node *sim_tree_seek(const struct sim_tree *tree, struct dfs_text from);
struct sim_tree_node *sim_tree_skip(const struct sim_tree_node *top, const struct sim_tree_node *node);
/* Session 0: by any. */
bool sim_tree_is_held(const struct sim_tree *tree, const struct sim_tree_inode *inode, uint64_t session);
/* The node, or NULL if that is NULL or reserved by others. */
struct sim_tree_node *sim_tree_visible(const struct sim_tree_step *step, struct sim_tree_node *node);

/* tree_nodes.c. A change first takes names away, then gives names, and last prunes the directories that it has left. */
void sim_tree_set(struct sim_tree_inode *inode, uint32_t sets, const struct dfs_w_attributes *attributes);
void sim_tree_inherit(struct sim_tree_inode *inode, const struct sim_tree_node *directory);
void sim_tree_touch(const struct sim_tree_node *directory, uint64_t wall_ns);
void sim_tree_changed(const struct sim_tree_step *step, struct sim_tree_inode *inode);
struct sim_tree_choice sim_tree_choose(struct sim_tree_step *step, struct dfs_text path, bool is_folder);
void sim_tree_renumber(struct sim_tree_step *step, struct sim_tree_inode *inode, struct dfs_text path);
void sim_tree_announce(const struct sim_tree_step *step, const struct sim_tree_node *node, bool has_name);
void sim_tree_detach(struct sim_tree_step *step, struct sim_tree_node *node);
void sim_tree_attach(struct sim_tree_step *step, struct sim_tree_node *node, struct dfs_text path);
void sim_tree_unlink(struct sim_tree_step *step, struct sim_tree_node *node); /* detaches it permanently */
void sim_tree_prune(struct sim_tree_step *step, struct sim_tree_node *directory);
/* Gives a path a new inode, or the inode there new content. */
struct sim_tree_node *sim_tree_add(struct sim_tree_step *step, struct dfs_text path, struct sim_tree_choice choice);
void sim_tree_replace(struct sim_tree_step *step, struct sim_tree_inode *inode, struct sim_tree_choice choice);

/* tree_dates.c */
void sim_tree_date_content(const struct sim_tree_step *step, struct sim_tree_inode *inode);
void sim_tree_date_name(const struct sim_tree_step *step, struct sim_tree_node *node, bool is_moved);
const char *sim_tree_date_misfit(const struct sim_tree_node *node, uint64_t date_ns); /* NULL: it fits */

/* tree_exact.c. The first applies the request's `exact`, after its other effects. The second returns what is wrong. */
void sim_tree_set_exact(const struct sim_tree_step *step, struct sim_tree_inode *inode);
const char *sim_tree_details_misfit(struct sim_tree *tree, const struct sim_tree_inode *inode,
                                    const struct dfs_w_details *details);

/* tree_versions.c. The first returns the versioned bucket above a path, or NULL. */
const struct sim_tree_node *sim_tree_bucket(const struct sim_tree *tree, struct dfs_text path);
bool sim_tree_is_history(const struct sim_tree *tree, struct dfs_text path); /* or lies in it */
/* With the code 0, the latest. NULL: there is none. */
struct sim_tree_version *sim_tree_version(const struct sim_tree *tree, struct dfs_text key, uint64_t code);
/* The newest version of the key that is no delete marker. NULL: there is none. */
struct sim_tree_inode *sim_tree_behind_markers(const struct sim_tree *tree, struct dfs_text key);
const struct sim_tree_version *sim_tree_version_of(const struct sim_tree *tree, const struct sim_tree_inode *inode);
uint64_t sim_tree_version_code(const struct sim_tree *tree, const struct sim_tree_version *version);
struct sim_tree_node *sim_tree_version_node(const struct sim_tree *tree, const struct sim_tree_version *version);
/* Whether the request is about the versions of a key. The functions below then apply. */
bool sim_tree_has_versions(const struct sim_tree_step *step);
/* Before a commit, this makes room at the key. After it, the second adds the version. */
void sim_tree_keep_version(struct sim_tree_step *step);
void sim_tree_push_version(struct sim_tree_step *step, bool is_marker);
enum dfs_status sim_tree_delete_status(struct sim_tree_step *step);
void sim_tree_delete(struct sim_tree_step *step);
/* These handle their verbs. */
enum dfs_status sim_tree_lock_status(struct sim_tree_step *step);
void sim_tree_lock(struct sim_tree_step *step);
enum dfs_status sim_tree_versioning_status(struct sim_tree_step *step);
void sim_tree_versioning(struct sim_tree_step *step);
/* After any change: what is wrong with the files of the versioned buckets, or NULL. */
const char *sim_tree_buckets_misfit(const struct sim_tree_step *step);

/* tree_version_pages.c */
bool sim_tree_versions_page_fits(const struct sim_tree_step *step, const struct sim_tree_answer *page,
                                 struct dfs_why *ret_why);

/* tree_changes.c. Returns the right status, and changes the tree only if that and `told` are OK. */
enum dfs_status sim_tree_change(struct sim_tree_step *step);
/* The "NAME=VALUE;" that begins with these bytes, or the end of `all`. */
const char *sim_tree_xattr(const char *all, const char *begin, size_t bytes);

#endif
