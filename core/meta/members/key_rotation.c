#include "core/meta/members/key_rotation.h"

#include "core/meta/nodes/table.h"
#include "core/meta/persist/append.h"
#include "core/meta/server/reply.h"
#include "core/meta/server/task.h"

static void key_rotation_start(struct dfs_meta *meta)
{
    meta->keys->signing = meta->keys->newest;
    if (meta->config.key_lifetime_ns > 0)
        meta->keys->due = dfs_time_add(meta->fair, meta->config.key_lifetime_ns / 2);
}

static void keys_rotated(struct dfs_meta *meta, const struct meta_after *after)
{
    if (meta->keys->newest != after->words[0])
        return;
    meta_nodes_send_keys(meta);
    /* Signed with from the next interval on: a client may be faster than this message. */
    meta->keys->due = meta->fair + meta->config.heartbeat_interval_ns;
}

void meta_key_rotate(struct dfs_meta *meta)
{
    const struct meta_r_key record = {.key_id = meta->keys->newest + 1};
    const struct meta_after after = {.words = {record.key_id}};

    DFS_ASSERT(meta_is_serving(meta));
    meta->keys->signing = meta->keys->newest; /* the one before the newest must be one of the two */
    meta_append_group(meta);
    meta_append(meta, META_RECORD_KEY, &record);
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        if (meta->nodes->by_index[i]->member.present)
            meta_node_key_make(meta, meta->nodes->by_index[i], record.key_id);
    }
    meta->keys->due = DFS_NEVER; /* until KEYS_UPDATE has left */
    meta_after_sync(meta, keys_rotated, &after);
}

static dfs_time_ns key_rotation_step(struct dfs_meta *meta)
{
    const dfs_duration_ns half = meta->config.key_lifetime_ns / 2;

    if (meta->fair < meta->keys->due)
        return DFS_NEVER;
    if (meta->keys->signing != meta->keys->newest) {
        meta->keys->signing = meta->keys->newest;
        meta->keys->due = half == 0 ? DFS_NEVER : dfs_time_add(meta->fair, half);
    } else {
        meta_key_rotate(meta);
    }
    return DFS_NEVER;
}

static dfs_time_ns key_rotation_deadline(const struct dfs_meta *meta)
{
    return meta->keys->due;
}

const struct meta_task meta_key_rotation_task = {
    .start = key_rotation_start, .step = key_rotation_step, .deadline = key_rotation_deadline};
