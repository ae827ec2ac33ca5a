#include "core/meta/state/sights.h"

#include "core/meta/state/index.h"

struct meta_sight *meta_sights_slot(struct meta_sights *sights, uint64_t folder, bool is_tree)
{
    const uint64_t hash = meta_index_hash(folder);

    return is_tree ? &sights->trees[hash % (sizeof sights->trees / sizeof *sights->trees)]
                   : &sights->directories[hash % META_SIGHTS];
}

void meta_sight_add(struct meta_sight *sight, uint64_t peer, dfs_time_ns at)
{
    if (at >= sight->at)
        *sight = (struct meta_sight){.peer = peer, .at = at, .other_at = meta_sight_of_others(sight, peer)};
    else if (peer != sight->peer)
        sight->other_at = dfs_time_max(sight->other_at, at);
}
