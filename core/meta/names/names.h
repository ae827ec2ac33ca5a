/*
 * names.h - what the messages share that make, move and remove names as programs do it: with folders that exist by themselves.
 */
#ifndef DFS_CORE_META_NAMES_NAMES_H
#define DFS_CORE_META_NAMES_NAMES_H

#include "core/meta/tree/item.h"

/* MADE, with what is at the path now; `found` NULL: nothing. words NULL: the status's own. */
void meta_made_send(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, enum dfs_status status,
                    const struct meta_found *found, const char *words);

/* The same after a success that has taken a name from the file `unlinked` (0: from none), which may have others. */
void meta_made_send_unlinked(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                             const struct meta_found *found, uint64_t unlinked);

/* Was this change made, or refused, before? Then it is answered with what is at the path now. Otherwise answers when nothing can be changed at present.
 * false: neither. */
bool meta_made_before(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_id *operation,
                      struct dfs_text path, enum dfs_kind kind);

/* Remembers the refusal and sends it. */
void meta_made_refused(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_id *operation,
                       enum dfs_status status, const char *words);

/* May this client look at a folder? Its scope has to cover the folder, or something below it. false: it was answered. */
bool meta_may_pass(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, struct dfs_text path);

/* The record of a new current version without blocks. Appends the directories above `path` that are missing. */
struct meta_r_file_2 meta_blockless_record(struct dfs_meta *meta, const struct dfs_id *file, struct dfs_text path,
                                           const struct dfs_w_attributes *attributes);

/* Appends: an empty folder is not shown any more. If removed versions lie in it, it keeps their paths. */
void meta_folder_unmake(struct dfs_meta *meta, const struct meta_folder *folder);

/* Appends: the same, for a folder with removed versions to whose place something else comes. They keep their names, in a folder "NAME (removed NUMBER)" whose
 * name is longer by META_ASIDE_BYTES at the most. */
void meta_folder_set_aside(struct dfs_meta *meta, const struct meta_folder *folder);
#define META_ASIDE_BYTES 31

/* Appends: a folder or file gets these attributes, and a new ctime. */
void meta_attributes_append(struct dfs_meta *meta, const struct meta_found *found,
                            const struct meta_attributes *attributes);

#endif
