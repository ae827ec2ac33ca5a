/*
 * revive.h - a clone that returns a version from a snapshot to the path that it had there.
 *
 * That adds no data and no reader, so it shares blocks that meta_may_share refuses, and no account quota stops it.
 */
#ifndef DFS_CORE_META_CONTENT_REVIVE_H
#define DFS_CORE_META_CONTENT_REVIVE_H

#include "core/meta/content/publish.h"

/* For an upload with `revives`: sets commit->revived, and gives the upload that version's durability and replication.
 * REFUSED: the commit is not such a clone, and must not proceed. */
enum dfs_status meta_revive(const struct dfs_meta *meta, struct meta_upload *upload, struct meta_commit *commit,
                            const char **ret_words);

#endif
