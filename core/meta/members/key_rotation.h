/*
 * key_rotation.h - new grant keys: journaled, then sent to all data servers, then used for signing.
 */
#ifndef DFS_CORE_META_MEMBERS_KEY_ROTATION_H
#define DFS_CORE_META_MEMBERS_KEY_ROTATION_H

#include "core/meta/server/server.h"

/* Makes a new key now. */
void meta_key_rotate(struct dfs_meta *meta);

#endif
