/*
 * tree.h - reads a directory tree: the live one, or that of a snapshot.
 *
 * Paths are relative to the tree. That of a directory ends in '/', so it differs from a file of the same name and
 * sorts right before its contents. The root is "".
 */
#ifndef DFS_APPS_CLI_TREE_H
#define DFS_APPS_CLI_TREE_H

#include "apps/cli/snapshot/listing.h"
#include "apps/lib/lib.h"
#include "core/wire/xattrs.h"

struct tree_item {
    uint8_t kind; /* enum dfs_kind; ANY: there is nothing */
    bool has_xattrs;
    bool has_holes;
    bool is_implied; /* a directory that exists only while it is not empty; only listings say so */
    uint16_t other_names;
    struct dfs_w_past past; /* `entry` is always set; tick 0: it is live */
    struct dfs_w_attributes attributes;
    uint64_t size_bytes;
    uint64_t version;
    struct dfs_id file;
    char *target; /* of a symbolic link; the owner of the item frees it */
};

/* All zeros is the empty tree. */
struct tree {
    const struct remote *remote;
    const char *path; /* of the directory in its cluster */
    struct tree_item root;
};

struct tree_entry {
    char *path;
    struct tree_item item;
};

struct tree_listing {
    struct tree_entry *at;
    size_t count;
};

/* `snapshot` NULL: what is at the path, which may also lead into a snapshot. The tree keeps both pointers. */
enum dfs_status tree_open(const struct remote *remote, const char *directory, const struct tree_snapshot *snapshot,
                          struct tree *ret_tree);

/* The path in the cluster, without a slash at the end. One that is too long is left for the request to refuse. */
#define TREE_PATH_BYTES (2 * DFS_PATH_BYTES_MAX + 3)
const char *tree_path(const char *directory, const char *path, char ret_path[TREE_PATH_BYTES]);

static inline bool tree_is_directory(const char *path)
{
    return path[0] == '\0' || path[strlen(path) - 1] == '/';
}

/* Whether a path in the cluster is this directory, or lies below it. */
static inline bool tree_contains(const char *directory, const char *path)
{
    const size_t bytes = strlen(directory);

    return bytes == 0 || (strncmp(path, directory, bytes) == 0 && (path[bytes] == '\0' || path[bytes] == '/'));
}

enum dfs_status tree_look(const struct tree *tree, const char *path, struct tree_item *ret_item);

/* Sorted by path. The caller closes the listing, also after a failure. */
enum dfs_status tree_list(const struct tree *tree, const char *path, const struct tree_item *directory,
                          struct tree_listing *ret_listing);
void tree_listing_close(struct tree_listing *listing);

enum dfs_status tree_xattrs(const struct tree *tree, const char *path, const struct tree_item *item,
                            struct dfs_xattrs_text *ret_xattrs);
enum dfs_status tree_properties(const struct tree *tree, const char *path, const struct tree_item *item,
                                struct lib_kept_properties *ret_properties);

#endif
