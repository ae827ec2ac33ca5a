#include "core/meta/copies/ack.h"

#include "core/base/minmax.h"
#include "core/meta/copies/margin.h"
#include "core/meta/copies/risk.h"
#include "core/meta/persist/apply.h"
#include "core/meta/state/uploads.h"

uint8_t meta_ack_full(const struct dfs_meta *meta)
{
    return meta->config.ack == DFS_ACK_AVAILABLE ? DFS_ACK_AVAILABLE : DFS_ACK_ALL;
}

bool meta_ack_is_absent(const struct dfs_meta *meta, uint16_t index)
{
    return meta_room_is_absent(&meta->nodes->rooms, index);
}

uint32_t meta_ack_needed(const struct dfs_meta *meta, uint8_t ack, uint32_t wanted, const bool *stopped)
{
    const struct meta_rooms *rooms = &meta->nodes->rooms;
    uint32_t present = 0;
    uint32_t awaited = 0;
    struct meta_pieces pieces;

    if (ack != DFS_ACK_AVAILABLE)
        return meta_ack_least(ack, wanted);
    meta_pieces_init_replicas(&pieces, meta->repair, wanted);
    for (uint16_t i = 0; i < (uint16_t)meta->nodes->count && pieces.count < wanted; i++) {
        if (meta_room_is_absent(rooms, i) || (stopped != NULL && stopped[i]))
            continue;
        present++;
        if (!meta_room_was_full(rooms, i))
            (void)meta_pieces_add_regular(&pieces, i);
    }
    for (uint16_t i = 0; i < (uint16_t)meta->nodes->count && pieces.count < wanted; i++) {
        const bool is_absent = meta_room_is_absent(rooms, i) || (stopped != NULL && stopped[i]);

        awaited += is_absent && i < rooms->count && rooms->at[i].is_member && meta_pieces_add_regular(&pieces, i);
    }
    return (uint32_t)dfs_max(dfs_min(present, wanted - awaited), meta_ack_least(ack, wanted));
}

bool meta_ack_fits(const struct dfs_meta *meta, const uint16_t *nodes, uint32_t count, uint32_t wanted, uint16_t node,
                   uint32_t length_bytes)
{
    struct meta_pieces pieces;

    meta_pieces_init_replicas(&pieces, meta->repair, wanted);
    for (uint32_t i = 0; i < count; i++)
        meta_pieces_add(&pieces, nodes[i], DFS_SHARDS_ALL);
    return meta_pieces_add_regular(&pieces, node) ||
           meta_room_for(&meta->nodes->rooms, node, META_USE_SPARE) >= length_bytes;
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
        const struct meta_margin margin = meta_margin_of(meta->repair, number, NULL);
        const bool is_placeable = meta_blockmap_block(meta->map, number)->queue != META_QUEUE_UNPLACED;
        const bool omits_present_server = file->ack == DFS_ACK_AVAILABLE &&
                                          dfs_max(margin.copies, margin.fatal.disks) + absent < wanted && is_placeable;

        if (!is_safe(meta, file->ack, wanted, (uint32_t)dfs_max(margin.copies, margin.fatal.disks),
                     margin.fatal.domains.hosts) ||
            omits_present_server)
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
