/* storage.h - what the status says about erasure coding. Each function writes one sentence, or returns false. */
#ifndef DFS_CORE_META_ADMIN_STORAGE_H
#define DFS_CORE_META_ADMIN_STORAGE_H

#include "core/meta/server/server.h"

bool meta_note_conversions(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX]);
bool meta_note_no_spare_disk(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX]);

#endif
