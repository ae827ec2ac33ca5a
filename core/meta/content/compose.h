/*
 * compose.h - which blocks a commit makes a file of: those of its upload, or also blocks of older versions.
 */
#ifndef DFS_CORE_META_CONTENT_COMPOSE_H
#define DFS_CORE_META_CONTENT_COMPOSE_H

#include "core/meta/server/conn.h"
#include "core/meta/state/layouts.h"
#include "core/meta/state/tree_builder.h"
#include "core/meta/state/uploads.h"

/* More blocks than this are not composed: the client stores the file anew. Metadata would stall while it adds up their checksums. */
#define META_COMPOSED_BLOCKS_MAX 65536

struct meta_composition {
    uint32_t own; /* blocks of the upload */
    uint32_t blocks;
    uint64_t size_bytes;
    uint32_t digest;
    uint32_t synced;       /* blocks of older versions that were stored with a sync */
    bool has_async;        /* a block of an older version was stored without a sync */
    struct meta_run *runs; /* NULL: the blocks of the upload are the file */
    uint32_t runs_count;
    /* Of a sliced version (patch.h); NULL: it consists of whole blocks. */
    struct meta_tree_builder *tree;
    uint64_t root;
    struct meta_debt debt;
};

/* How many blocks of the upload the commit uses. UINT32_MAX: its runs do not have them once each, in order. */
uint32_t meta_compose_own(const struct meta_upload *upload, const struct dfs_m_put_commit *body);

/* The version whose bytes an edit keeps. NULL: it is gone, or the edit would disclose it to the peer. */
const struct meta_version *meta_compose_base(const struct dfs_meta *meta, const struct meta_peer *peer,
                                             const struct meta_upload *upload, const struct dfs_w_edit *edit);

/* Adds up the file. `ret` is to be closed, whatever is returned. NOT_FOUND: a version, or a block of it, does not exist (any more).
 * Also if the upload is to be durable and such a block was stored without a sync: clients then store the whole file. */
enum dfs_status meta_compose(struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_upload *upload,
                             const struct dfs_m_put_commit *body, struct meta_composition *ret, const char **ret_words);
/* Appends a block of an older version. `room` is that of `runs`, and begins at 0. */
void meta_compose_add_block(struct meta_composition *to, uint32_t *room, const struct meta_block *block);

/* The blocks of a version from `first` on, to be inserted before the last `before_own` blocks of a composition. */
struct meta_splice {
    const struct meta_version *from;
    uint32_t first;
    uint32_t before_own; /* they must be the last blocks of the upload */
};

/* Fails as meta_compose does, and with BAD_REQUEST. */
enum dfs_status meta_compose_splice(struct dfs_meta *meta, const struct meta_upload *upload, struct meta_splice splice,
                                    struct meta_composition *composition, const char **ret_words);

void meta_composition_close(struct meta_composition *composition);

#endif
