#include "core/meta/copies/ack.h"

#include "core/base/minmax.h"
#include "core/meta/copies/margin.h"
#include "core/meta/persist/apply.h"
#include "core/meta/state/uploads.h"

uint8_t meta_ack_full(const struct dfs_meta *meta)
{
    return meta->config.ack == DFS_ACK_AVAILABLE ? DFS_ACK_AVAILABLE : DFS_ACK_ALL;
}

bool meta_ack_is_absent(const struct dfs_meta *meta, uint16_t index)
{
    const struct meta_rooms *rooms = &meta->nodes->rooms;

    return (meta_room_rights(rooms, index) & META_RIGHT_TARGET) == 0 || meta_room_fitness(rooms, index) == META_UNFIT ||
           meta_node_at(meta, index)->free_bytes == DFS_ROOM_NONE;
}

uint32_t meta_ack_needed(const struct dfs_meta *meta, uint8_t ack, uint32_t wanted, const bool *stopped)
{
    uint32_t present = 0;

    for (uint32_t i = 0; ack == DFS_ACK_AVAILABLE && i < meta->nodes->count && present < wanted; i++)
        present += !meta_ack_is_absent(meta, (uint16_t)i) && (stopped == NULL || !stopped[i]);
    return (uint32_t)dfs_max(present, meta_ack_least(ack, wanted));
}

static bool is_safe(const struct dfs_meta *meta, uint8_t ack, uint32_t wanted, uint32_t servers, uint32_t hosts)
{
    return servers >= wanted || (servers >= meta_ack_least(ack, wanted) &&
                                 (ack != DFS_ACK_AVAILABLE || hosts > 1 || !meta_nodes_span_hosts(meta->nodes)));
}

bool meta_ack_is_safe(const struct dfs_meta *meta, uint8_t ack, uint32_t wanted, const uint16_t *nodes, uint32_t count)
{
    return count >= wanted ||
           is_safe(meta, ack, wanted, count, dfs_placement_domains(&meta->nodes->ring, nodes, count).hosts);
}

bool meta_ack_awaits_repair(const struct dfs_meta *meta, const struct meta_file *file)
{
    /* Repair alone makes the replicas that a file has beyond the setting. */
    const uint32_t wanted = (uint32_t)dfs_min(file->copies_wanted, meta->config.replication);
    uint32_t absent = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++)
        absent += !meta->nodes->by_index[i]->forgotten && meta_ack_is_absent(meta, (uint16_t)i);
    for (uint32_t i = 0; i < file->blocks_count; i++) {
        const meta_block_no number = meta_file_at(file, i);

        if (number == 0)
            continue;
        const struct meta_least fatal = meta_margin_of(meta->repair, number, NULL).fatal;

        const bool is_placeable = meta_blockmap_block(meta->map, number)->queue != META_QUEUE_UNPLACED;
        const bool omits_present_server =
            file->ack == DFS_ACK_AVAILABLE && fatal.servers + absent < wanted && is_placeable;

        if (!is_safe(meta, file->ack, wanted, fatal.servers, fatal.domains.hosts) || omits_present_server)
            return true;
    }
    return false;
}

uint64_t meta_ack_usable_bytes(const struct dfs_meta *meta)
{
    const uint32_t needed = meta_ack_needed(meta, meta_ack_full(meta), meta->config.replication, NULL);

    return meta_rooms_usable(&meta->nodes->rooms, &meta->nodes->ring, needed);
}

static bool is_thin(const struct meta_upload *upload)
{
    for (uint32_t i = 0; i < upload->placed_count && !upload->is_spare; i++) {
        if (upload->placed[i].copies_count > 0 && upload->placed[i].copies_count < dfs_max(upload->copies_wanted, 2))
            return true;
    }
    return false;
}

uint32_t meta_ack_thin_uploads(const struct dfs_meta *meta)
{
    const struct meta_uploads *uploads = meta->uploads;
    uint32_t count = 0;

    for (const struct dfs_list *at = uploads->all.next; at != &uploads->all; at = at->next)
        count += is_thin(dfs_container_of_const(at, struct meta_upload, all));
    return count;
}
