/*
 * tree.h - the entries of trees, and the operations on local trees that the host of the engine provides.
 *
 * Paths are relative to their tree, and escaped as in a cluster (core/base/escape.h). That of a directory ends in '/',
 * so it differs from a file of the same name and sorts right before its contents. The root is "".
 */
#ifndef DFS_CORE_SYNC_TREE_H
#define DFS_CORE_SYNC_TREE_H

#include "core/wire/xattrs.h"

#include <string.h>

/* An entry of a local tree that no cluster can store. */
#define DFS_KIND_DEVICE (DFS_KIND_LAST + 1)

/* In this extended attribute, a local mirror or exact copy keeps `properties` and `is_implied`. It is never compared as
 * such. */
#define DFS_XATTR_PROPERTIES "user.dfs.properties"

struct dfs_tree_entry {
    /* kind ANY: there is nothing. name: ends in '/' for a directory. entry: the inode number, for a snapshot that in
     * the live tree. file: entries of one site with equal IDs are the same inode with the same content. */
    struct dfs_w_item item;
    struct dfs_w_details details; /* a local entry has only `xattrs`, `properties`, and from a mirror `origin` */
    struct dfs_w_past past;       /* tick 0: it is not in a snapshot */
    uint32_t other_names;         /* its hard links, less one */
    uint32_t foreign_xattrs;      /* local ones of no class, which `details` lacks */
    bool has_excess_xattrs;       /* local ones beyond the limits, likewise */
    bool has_holes;
    bool is_mount_point;      /* a local directory on another device than its parent */
    bool is_own_mount;        /* and that is a mount of the run's cluster, which no walk enters */
    struct dfs_w_state state; /* in a cluster */
    bool is_implied;          /* a directory that exists only while it is not empty */
    const char *error;        /* a local name that cannot be examined, and why; otherwise NULL */
};

/* Ascending ranges that do not touch. */
struct dfs_spans_list {
    struct dfs_w_span *at;
    size_t count;
};

/* No operation follows a symbolic link below the root. */
enum dfs_tree_verb {
    DFS_TREE_LOOK,    /* answers with the entry at `path`, or NOT_FOUND */
    DFS_TREE_LIST,    /* answers with some entries of a directory whose names follow `after`, in byte order */
    DFS_TREE_EXTENTS, /* answers with the ranges of a file that may not be holes */
    DFS_TREE_READ,    /* reads `count` bytes at `offset` into `bytes` */
    /* Creates a private file of the size of `entry`, under a temporary name, and copies the ranges `spans` of the file
     * `from` into it. It answers with a `stage`, which MAKE or DROP ends even if they fail. A mirror continues the one
     * with the same origin that an earlier run has left, and answers with the `offset` of its last MARK. */
    DFS_TREE_STAGE,
    DFS_TREE_MARK, /* the stage is complete up to `offset`; makes that durable */
    DFS_TREE_DROP, /* a mirror keeps a stage that has a mark */
    /* Makes `entry` appear with all attributes: a regular file from its `stage`, anything else from nothing. It
     * replaces anything but a directory (IS_A_FOLDER), and a directory replaces nothing (EXISTS). A mirror reports the
     * origin of a file only once that is durable, and only until the file is modified. */
    DFS_TREE_MAKE,
    /* Likewise, for another name of `from`. TOO_MANY_LINKS: its inode cannot have `count` more. With `entry`, the inode
     * also gets those attributes and that origin if it lacks them. */
    DFS_TREE_LINK,
    DFS_TREE_SET,    /* gives `path` the attributes of `entry`, and its origin unless that is zeros */
    DFS_TREE_REMOVE, /* a file, or an empty directory */
};

/* Everything stays valid until the operation is answered. An owner or group of DFS_NOBODY is not set. */
struct dfs_tree_op {
    enum dfs_tree_verb verb;
    const char *root;
    const char *path;
    const char *after;
    const char *from_root;
    const char *from;
    const struct dfs_tree_entry *entry;
    unsigned classes;      /* as in the part EXACT */
    bool keeps_properties; /* in DFS_XATTR_PROPERTIES */
    struct dfs_spans_list spans;
    uint64_t stage;
    uint64_t offset;
    uint8_t *bytes;
    size_t count;
};

struct dfs_tree_done {
    enum dfs_status status;
    const char *words; /* of a failure */
    const struct dfs_tree_entry *entries;
    size_t count;
    bool more; /* LIST: there may be further entries; count is then not 0 */
    struct dfs_spans_list spans;
    uint64_t stage; /* not 0 */
    uint64_t offset;
};

static inline bool dfs_tree_is_directory(const char *path)
{
    return path[0] == '\0' || path[strlen(path) - 1] == '/';
}

/* Whether a path is this directory, which does not end in '/', or is below it. */
static inline bool dfs_tree_contains(const char *directory, const char *path)
{
    const size_t bytes = strlen(directory);

    return bytes == 0 || (strncmp(path, directory, bytes) == 0 && (path[bytes] == '\0' || path[bytes] == '/'));
}

/* A local mirror lists longer names in a shortened form, which contains this mark. Other operations accept both. */
#define DFS_TREE_NAME_BYTES 200
#define DFS_TREE_SHORTENED ".dfs-long-"

/* Joins both, without a slash at the end. A result that is too long is left for the request to refuse. */
#define DFS_TREE_PATH_BYTES (3 * DFS_PATH_BYTES_MAX + 4)
const char *dfs_tree_path(const char *directory, const char *path, char ret_path[DFS_TREE_PATH_BYTES]);

/* Whether it is among them, with the same value. */
bool dfs_xattrs_have(struct dfs_text all, const struct dfs_xattr *xattr);

/* Copies an entry with its texts, which get a terminator, into one allocation for dfs_free. */
struct dfs_tree_entry *dfs_tree_entry_copy(const struct dfs_tree_entry *entry);

/* The caller frees `at` of each list. `from` must not precede the last range. */
void dfs_spans_add(struct dfs_spans_list *spans, uint64_t from, uint64_t to);
uint64_t dfs_spans_bytes(const struct dfs_spans_list *spans);
/* These change the first list: to what both have, and to its gaps. */
void dfs_spans_intersect(struct dfs_spans_list *spans, const struct dfs_spans_list *other);
void dfs_spans_invert(struct dfs_spans_list *spans, uint64_t size_bytes);
/* The ranges from `offset` on, as far as both limits allow. */
struct dfs_spans_list dfs_spans_part(const struct dfs_spans_list *spans, uint64_t offset, uint64_t bytes_max,
                                     size_t count_max);

#endif
