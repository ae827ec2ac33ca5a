/* keys.h - the keys of sealed files, derived without the product's code (HKDF-SHA-256, RFC 5869). */
#ifndef DFS_SIM_MODEL_KEYS_H
#define DFS_SIM_MODEL_KEYS_H

#include "core/base/id.h"
#include "core/base/mac.h"

struct dfs_key sim_file_key(const struct dfs_key *secret, const struct dfs_id *cluster, const struct dfs_id *file);
struct dfs_key sim_block_key(const struct dfs_key *file_key, uint32_t index);

#endif
