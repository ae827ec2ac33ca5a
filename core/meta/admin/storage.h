/* storage.h - what the status says about labels and classes. Each function writes a sentence, or returns false. */
#ifndef DFS_CORE_META_ADMIN_STORAGE_H
#define DFS_CORE_META_ADMIN_STORAGE_H

#include "core/meta/server/server.h"

bool meta_note_conversions(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX]);
bool meta_note_shared_disks(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX]);
bool meta_note_classes(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX]);

/* The data servers that a complete block needs, for its replicas or shards. */
uint32_t meta_servers_needed(const struct dfs_meta *meta);

#endif
