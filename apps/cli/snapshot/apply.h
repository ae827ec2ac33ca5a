/*
 * apply.h - makes a target equal to the new side of a diff. Restore, mirror and cp -r share it.
 *
 * It removes names, makes directories, builds files, links their other names, and sets the attributes of directories
 * last. It never replays a rename, and a file is built only from immutable versions, so every step can be repeated.
 */
#ifndef DFS_APPS_CLI_APPLY_H
#define DFS_APPS_CLI_APPLY_H

#include "apps/cli/snapshot/content.h"
#include "apps/cli/snapshot/cursor.h"
#include "apps/cli/snapshot/diff.h"

/* Anything but a directory. */
struct build {
    const struct change *change; /* its new side is wanted */
    const struct change *base;   /* its old side probably has many of the bytes; may be NULL */
    bool is_identical;           /* the base is the same inode, and only its name may have changed */
};

struct target;

/* Several threads call them at once. Each replaces what is in its way, and succeeds if it was done before. */
struct target_ops {
    /* NULL: the target starts empty instead of equal to the old side, and needs a diff with lists_all. */
    enum dfs_status (*remove)(struct target *target, const struct change *change);
    enum dfs_status (*make_directory)(struct target *target, struct change *change);
    enum dfs_status (*build)(struct target *target, const struct build *build);
    enum dfs_status (*link)(struct target *target, const char *existing, const char *path);
    enum dfs_status (*finish_directory)(struct target *target, const struct change *change);
    /* These read the base, which is the target's own copy of the old side. */
    enum dfs_status (*look)(struct target *target, const char *path, struct tree_item *ret_item);
    enum dfs_status (*count)(struct target *target, const char *path, const struct tree_item *item, size_t *ret_count);
    enum dfs_status (*read)(struct target *target, const char *path, const struct tree_item *item, uint64_t offset,
                            uint8_t *ret_bytes, size_t count);
};

struct target {
    const struct target_ops *ops;
    const struct tree *source; /* apply_run sets it */
    struct meter meter;
};

/* Prints failures, and returns whether the target is complete. `cursor`, which may be NULL, has one number for each
 * item of the diff. */
bool apply_run(const struct diff *diff, struct target *target, struct cursor *cursor, const char *verb) DFS_MUST_CHECK;

/* Adds the counts and the bytes transferred to a JSON object, or else prints them to end a line. */
void apply_print(const struct diff *diff, uint64_t transferred_bytes, json_t *object);

#endif
