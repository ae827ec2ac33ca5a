/*
 * fragments.h - which ranges of a sliced version are worth rewriting, and when to look for them.
 *
 * A run of slices is rewritten when their mean length falls below meta_fragment_bytes(), or below a quarter of that if
 * the version wastes nothing or is busy. A write adds at most two slices, so compaction costs it at most twice that
 * length. Blocks that are mostly dead are rewritten once the version wastes three quarters of its size.
 *
 * If a snapshot keeps most of a run, a rewrite would store it twice. Its slices may then be a sixteenth as long, until
 * the file has half of the extents that it may have. Snapshots and mirrors so cost about as much as the writes.
 *
 * A batch keeps whole blocks whole: its runs
 * end between slices, and a page has only one of them, because a batch joins the spans of a page into one upload.
 */
#ifndef DFS_CORE_META_CONTENT_FRAGMENTS_H
#define DFS_CORE_META_CONTENT_FRAGMENTS_H

#include "core/meta/persist/slices.h"

/* 64 KiB, unless the cluster's blocks are very small. */
uint64_t meta_fragment_bytes(const struct dfs_meta *meta);

struct meta_upload;

/* Call this after a commit, with the file's newest version. Returns whether the committer should compact the file.
 * One host does so at a time. It stays due until its last batch is committed or a search finds nothing, so a later
 * writer can take it over. */
bool meta_fragments_are_due(const struct dfs_meta *meta, const struct meta_version *version,
                            const struct meta_upload *upload, bool is_compaction);

/* Fills the page, which has room for DFS_SPANS_PAGE_MAX spans. O(slices log slices). */
void meta_fragments_find(const struct dfs_meta *meta, const struct meta_version *version,
                         const struct dfs_m_extents *wanted, struct dfs_m_extents_page *page);

/* Adds a range, joining it to the last one across a gap of up to `gap_bytes`. false: the page is full. */
bool meta_spans_add(struct dfs_m_extents_page *page, uint64_t from, uint64_t to, uint64_t gap_bytes);

#endif
