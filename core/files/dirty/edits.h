/*
 * edits.h - what was done to a version of a file, in a form that can be applied to a newer one.
 *
 * To apply edits, truncate the content to `cut_to`, extend it to `least_bytes`, write the ranges below `append_from`,
 * and add the remaining ranges at its end.
 */
#ifndef DFS_CORE_FILES_DIRTY_EDITS_H
#define DFS_CORE_FILES_DIRTY_EDITS_H

#include "core/files/dirty/extents.h"

/* Each kind may include those before it. */
enum files_edits_kind {
    FILES_EDITS_APPENDS,     /* or nothing */
    FILES_EDITS_AT_OFFSETS,  /* truncations, or writes at an offset */
    FILES_EDITS_REPLACEMENT, /* the result does not depend on what other hosts commit; origin.h decides that */
};

struct files_edits {
    enum files_edits_kind kind;
    struct files_extents written; /* a position is the offset itself, or that of zeros */
    uint64_t cut_to;              /* the shortest length to which it was truncated; UINT64_MAX: none */
    uint64_t least_bytes;         /* truncations and writes at an offset have made it at least this long */
    uint64_t append_from;         /* the bytes from here on were appended, and go after whatever others append */
    uint32_t sets;                /* DFS_SETS_...: the attributes of the node that go with the commit */
    bool keeps_previous;          /* it includes a handle's first overwrite */
};

static inline bool dfs_files_edits_have_offsets(const struct files_edits *edits)
{
    return edits->kind != FILES_EDITS_APPENDS;
}

static inline bool dfs_files_edits_replace(const struct files_edits *edits)
{
    return edits->kind == FILES_EDITS_REPLACEMENT;
}

/* No edits of a content of this size; UINT64_MAX: of any size. */
void dfs_files_edits_init(struct files_edits *edits, uint64_t size_bytes);
void dfs_files_edits_close(struct files_edits *edits);
/* Closes `to`, which gets all that `from` has. */
void dfs_files_edits_move(struct files_edits *to, struct files_edits *from);

/* A change has depended on the offsets up to `end`, and left `size_bytes`. Appends that it reaches stop moving. */
void dfs_files_edits_fix(struct files_edits *edits, uint64_t end, uint64_t size_bytes);
void dfs_files_edits_truncate(struct files_edits *edits, uint64_t size_bytes);

/* `edits` become the sum of both. `later` were made to the result of `edits`. */
void dfs_files_edits_add(struct files_edits *edits, const struct files_edits *later);

void dfs_files_edits_drop_appends(struct files_edits *edits);
/* A spill has stored the content. What remains is what its commit must still say. */
void dfs_files_edits_drop_content(struct files_edits *edits);

#endif
