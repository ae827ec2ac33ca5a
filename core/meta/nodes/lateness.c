#include "core/meta/nodes/lateness.h"

/* Of the typical lateness, one part in so many is that of the newest copy. */
#define NEWEST_PART 4

/* So a single block, which may have been stuck in the network, makes no server slow. */
#define SAMPLE_MAX_NS (3 * META_LATE_NS)

void meta_lateness_stored(struct meta_late_block blocks[META_LATE_BLOCKS], struct meta_lateness *lateness, uint64_t key,
                          dfs_time_ns now)
{
    struct meta_late_block *block = &blocks[key % META_LATE_BLOCKS];

    lateness->measured_at = now;
    if (block->key != key || block->second_at == 0 || now - block->second_at < META_LATE_NO_MORE_NS)
        lateness->trial_at = 0;
    if (block->key != key) {
        *block = (struct meta_late_block){.key = key};
        return;
    }
    if (block->second_at == 0)
        block->second_at = now;
    lateness->typical_ns +=
        dfs_time_min(now - block->second_at, SAMPLE_MAX_NS) / NEWEST_PART - lateness->typical_ns / NEWEST_PART;
    if (lateness->typical_ns >= META_LATE_NS)
        lateness->stores_late = true;
    else if (lateness->typical_ns < META_LATE_NO_MORE_NS)
        lateness->stores_late = false;
}

void meta_lateness_forget(struct meta_late_block blocks[META_LATE_BLOCKS], uint64_t key)
{
    if (blocks[key % META_LATE_BLOCKS].key == key)
        blocks[key % META_LATE_BLOCKS] = (struct meta_late_block){0};
}

bool meta_lateness_judge(const struct meta_late_block blocks[META_LATE_BLOCKS], uint64_t key, dfs_time_ns now,
                         bool *ret_late)
{
    const struct meta_late_block *block = &blocks[key % META_LATE_BLOCKS];

    *ret_late = block->second_at != 0 && now - block->second_at >= META_LATE_NS;
    return block->key == key;
}

void meta_lateness_answered(struct meta_lateness *lateness, bool late)
{
    if (!late)
        lateness->late_answers = 0;
    else if (lateness->late_answers < META_LATE_ANSWERS)
        lateness->late_answers++;
}

void meta_lateness_expire(struct meta_lateness *lateness, dfs_time_ns now)
{
    if (meta_lateness_is_slow(lateness) && now - lateness->measured_at >= META_LATE_KEEP_NS)
        *lateness = (struct meta_lateness){0};
}
