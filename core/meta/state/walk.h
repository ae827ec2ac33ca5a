/*
 * walk.h - all files that listings show, in the order of the bytes of their whole paths.
 */
#ifndef DFS_CORE_META_STATE_WALK_H
#define DFS_CORE_META_STATE_WALK_H

#include "core/meta/state/namespace.h"

/* Good until something changes. */
struct meta_walk {
    const struct meta_namespace *ns;
    const struct meta_path *path; /* a file; NULL: past the end */
    size_t text_bytes;
    char text[DFS_PATH_BYTES_MAX]; /* its whole path */
};

/* To the first file whose path is >= (or, with `after`, >) this key. Any bytes are a key. */
void meta_walk_seek(struct meta_walk *walk, const struct meta_namespace *ns, const char *key, size_t key_bytes,
                    bool after);
/* Moves on to the file `folder`, or to what is below that directory; false: there is nothing more. Names that only begin
 * like it, such as "docs-old" and "docs2" beside "docs", do not belong to it. */
bool meta_walk_is_inside(struct meta_walk *walk, const char *folder, size_t folder_bytes);
void meta_walk_next(struct meta_walk *walk);

#endif
