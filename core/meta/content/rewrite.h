/*
 * rewrite.h - an upload that stores unchanged bytes of a file again must not make them less safe.
 *
 * Compactions, merged appends, and edits that send whole blocks or files are such rewrites. They keep the file's
 * replication and encryption if the settings have been lowered since.
 */
#ifndef DFS_CORE_META_CONTENT_REWRITE_H
#define DFS_CORE_META_CONTENT_REWRITE_H

#include "core/meta/server/conn.h"

struct meta_protection {
    uint8_t copies;        /* that the upload places */
    uint8_t copies_wanted; /* that the file will have; repair adds the rest */
    bool is_sealed;
};

/* As far as PUT_OPEN can tell. The commit may turn out to be another edit. */
bool meta_is_compaction(const struct dfs_m_put_open *body);

/* Whether it edits a file, and has bytes of another version than the newest. */
bool meta_rewrites_old_version(const struct dfs_meta *meta, const struct dfs_m_put_open *body);

/* For a new upload with this `ack`: the settings, raised for a rewrite. Costs as much as meta_version_traits. */
struct meta_protection meta_protection_for(const struct dfs_meta *meta, const struct meta_peer *peer,
                                           const struct dfs_m_put_open *body, uint8_t ack);

#endif
