#include "core/data/store/eventual.h"

#include "core/base/minmax.h"
#include "core/data/store/packs/choice.h"

/* After so many failed tasks in a row, nobody should wait for a rewrite. */
#define FAILURES_MAX 4

static bool can_rewrite(const struct data_store *store)
{
    const bool is_failing = store->upkeep.failures >= FAILURES_MAX || store->upkeep.stuck_in_a_row >= FAILURES_MAX;

    return store->packs.is_loaded && !is_failing && store->room.inodes != DFS_INODES_NONE &&
           data_room_offered(&store->probe) != DFS_ROOM_NONE;
}

static bool needs_count(const struct data_eventual *eventual, const struct data_packs *packs)
{
    return eventual->removals != packs->server->counters.removes_done || eventual->pack_bytes != packs->bytes ||
           packs->server->now - eventual->counted_at >= DATA_STORE_CHECK_NS;
}

uint64_t data_eventual_step(struct data_eventual *eventual, const struct data_store *store)
{
    const struct data_packs *packs = &store->packs;
    const struct data_server *server = packs->server;

    if (!can_rewrite(store)) {
        *eventual = (struct data_eventual){.free_bytes = 0};
        return 0;
    }
    /* A pack that has just been removed is neither dead nor free until the disk has been measured. */
    if (store->probe.room_asked)
        return eventual->free_bytes;
    if (needs_count(eventual, packs)) {
        eventual->dead_bytes = data_packs_reclaimable(packs);
        eventual->counted_at = server->now;
        eventual->pack_bytes = packs->bytes;
        eventual->removals = server->counters.removes_done;
    } else if (eventual->heartbeats == server->counters.heartbeats) {
        return eventual->free_bytes;
    }
    eventual->heartbeats = server->counters.heartbeats;
    eventual->free_bytes = eventual->dead_bytes == 0
                               ? 0
                               : dfs_min(store->room.free_bytes + eventual->dead_bytes, store->room.capacity_bytes);
    return eventual->free_bytes;
}
