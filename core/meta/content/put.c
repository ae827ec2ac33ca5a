#include "core/meta/content/put.h"

#include "core/base/assert.h"
#include "core/base/seal.h"
#include "core/meta/admit/finish.h"
#include "core/meta/content/expiry.h"
#include "core/meta/content/shortage.h"
#include "core/meta/nodes/table.h"
#include "core/meta/server/reply.h"
#include "core/meta/sessions/session.h"
#include "core/meta/tree/scope.h"
#include "core/wire/grant.h"

#include <string.h>

const struct meta_excluded meta_excluded_none = {.count = 0};

uint32_t meta_grant_seal_flags(bool is_sealed)
{
    return is_sealed ? DFS_GRANT_SEALED | DFS_GRANT_CHECKED : 0;
}

uint32_t meta_grant_make(struct dfs_meta *meta, struct dfs_w_grant *ret_grant, const struct dfs_block_id *block,
                         uint32_t length_max_bytes, uint32_t operation, const uint8_t bearer[DFS_FINGERPRINT_BYTES],
                         const uint16_t *nodes, uint32_t nodes_count)
{
    struct dfs_mac *macs[DFS_REPLICAS_MAX] = {NULL};
    struct dfs_w_grant grant = {
        .block = {.file = block->file, .index = block->index, .generation = block->generation},
        .length_max_bytes = length_max_bytes,
        .operation = (uint8_t)operation,
        .epoch = meta->epoch,
        .key_id = meta_nodes_key_id(meta),
        .replicas = dfs_arena_take(&meta->scratch, nodes_count, sizeof *grant.replicas),
    };

    DFS_ASSERT(nodes_count <= DFS_REPLICAS_MAX && grant.replicas != NULL);
    memcpy(grant.bearer, bearer, sizeof grant.bearer);
    for (uint32_t i = 0; i < nodes_count; i++) {
        struct dfs_mac *mac = meta_nodes_grant_mac(meta, nodes[i]);
        const bool present = meta_nodes_replica(meta, nodes[i], &grant.replicas[grant.replicas_count]) && mac != NULL;

        /* Evicted since it was chosen. The primary of a block never changes, so it is named all the same, without a tag. A writer that cannot reach it asks
         * for the next generation. */
        if (!present && !(dfs_grant_is_for_write(&grant) && i == 0))
            continue;
        macs[grant.replicas_count++] = present ? mac : NULL;
    }
    for (uint32_t i = 0; i < grant.replicas_count; i++) {
        if (macs[i] != NULL)
            dfs_grant_sign(&grant, i, macs[i]);
    }
    *ret_grant = grant;
    return grant.replicas_count;
}

struct meta_upload *meta_upload_of(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                                   const struct dfs_id *file, uint64_t epoch)
{
    struct meta_upload *upload = meta_uploads_find(meta->uploads, file);

    if (upload == NULL) {
        meta_reply_status(meta, peer, request, epoch != meta->epoch ? DFS_UPLOAD_LOST : DFS_LEASE_EXPIRED, NULL);
        return NULL;
    }
    if (memcmp(upload->bearer, peer->link.peer.fingerprint, sizeof upload->bearer) != 0) {
        meta->counters.denied++;
        meta_reply_status(meta, peer, request, DFS_DENIED, "the upload belongs to another client");
        return NULL;
    }
    if (!meta_scope_allows(peer, "w", (struct dfs_text){upload->path, upload->path_bytes})) {
        meta_reply_status(meta, peer, request, meta_denied(meta).status, NULL);
        return NULL;
    }
    meta_upload_heard(meta, upload, peer);
    return upload;
}

uint32_t meta_upload_length(const struct meta_upload *upload, uint32_t index)
{
    const uint32_t bytes = upload->size_bytes == DFS_SIZE_UNKNOWN
                               ? upload->block_size_bytes
                               : (uint32_t)(dfs_block_offset(upload->size_bytes, upload->blocks, index + 1) -
                                            dfs_block_offset(upload->size_bytes, upload->blocks, index));

    return upload->secret != 0 ? dfs_seal_bytes(bytes) : bytes;
}

uint32_t meta_upload_plain_bytes(const struct meta_upload *upload, uint32_t length_bytes)
{
    return upload->secret != 0 ? dfs_seal_plain_bytes(length_bytes) : length_bytes;
}

/* NO_SPACE is final: the client goes on asking only as long as time may help. */
static enum dfs_status why_too_few(const struct dfs_meta *meta, uint32_t needed, uint32_t length_bytes,
                                   const struct meta_excluded *excluded)
{
    if (!meta_nodes_have_reported(meta))
        return DFS_UNAVAILABLE;
    if (meta_nodes_placeable(meta) < needed)
        return DFS_NOT_ENOUGH_NODES;
    /* Too few of the servers that may take writes have room. Has one that is only suspected now? */
    return meta_nodes_with_room(meta, length_bytes, excluded->nodes, excluded->full) < needed ? DFS_NO_SPACE
                                                                                              : DFS_NOT_ENOUGH_NODES;
}

/* Chooses servers beside the first `skipped` excluded ones. Returns their number, or 0 if they are too few. */
static uint32_t choose(struct dfs_meta *meta, const struct meta_upload *upload, const struct dfs_block_id *id,
                       const struct meta_excluded *excluded, uint32_t skipped, uint16_t nodes[DFS_REPLICAS_MAX])
{
    const uint32_t wanted = upload->copies_wanted;
    const uint32_t needed = meta_ack_needed(meta, upload->ack, wanted, NULL);
    const uint32_t length = meta_upload_length(upload, id->index);
    const uint32_t count = meta_nodes_place(meta, id, length, upload->is_fast, wanted, excluded->nodes, skipped, nodes);
    uint16_t present[DFS_REPLICAS_MAX] = {0};
    uint32_t present_count = 0;

    /* The client waits for each server of the grant, so an unfit one is used only if it is indispensable. So is one whose
     * replica would be spare, and exceed its budget. */
    for (uint32_t i = 0; i < count && upload->ack == DFS_ACK_AVAILABLE; i++) {
        const bool is_needed = present_count + count - i <= needed;

        if (!meta_ack_is_absent(meta, nodes[i]) &&
            (is_needed || meta_ack_fits(meta, present, present_count, wanted, nodes[i], length)))
            present[present_count++] = nodes[i];
    }
    if (present_count >= needed && meta_ack_is_safe(meta, upload->ack, wanted, present, present_count)) {
        memcpy(nodes, present, sizeof present);
        return present_count;
    }
    return count >= needed && meta_ack_is_safe(meta, upload->ack, wanted, nodes, count) ? count : 0;
}

static bool has_absent(const struct dfs_meta *meta, const uint16_t *nodes, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (meta_ack_is_absent(meta, nodes[i]))
            return true;
    }
    return false;
}

/* If the servers that are present lack only space, the trash is a faster remedy than one that is absent or joining. */
static bool waits_for_trash(struct dfs_meta *meta, struct meta_upload *upload, uint32_t index,
                            const struct meta_excluded *excluded)
{
    const uint32_t needed = meta_ack_needed(meta, upload->ack, upload->copies_wanted, NULL);
    const uint32_t length = meta_upload_length(upload, index);
    uint32_t with_room = 0;

    if (!meta->config.trash_yields || !meta->nodes->warm || meta_shortage_servers(meta) < needed)
        return false;
    for (uint16_t node = 0; node < (uint16_t)meta->nodes->count; node++) {
        bool has_room = !meta_ack_is_absent(meta, node) && meta_room_fits(&meta->nodes->rooms, node, length);

        for (uint32_t i = 0; i < excluded->full; i++)
            has_room &= excluded->nodes[i] != node;
        with_room += has_room;
    }
    if (with_room >= needed || !meta_shortage_of_disks(meta, upload, index, length, needed))
        return false;
    meta->clients->full_at = meta->now;
    return true;
}

enum dfs_status meta_upload_place(struct dfs_meta *meta, struct meta_upload *upload, uint32_t index,
                                  uint32_t generation, const struct meta_excluded *excluded)
{
    const struct dfs_block_id id = {.file = upload->file, .index = index, .generation = generation};
    const uint32_t length = meta_upload_length(upload, index);
    uint16_t nodes[DFS_REPLICAS_MAX];
    uint32_t count = choose(meta, upload, &id, excluded, excluded->count, nodes);
    struct meta_placed_copy *copies;

    DFS_ASSERT(excluded->full <= excluded->count && excluded->count <= META_EXCLUDED_MAX && generation > 0);
    if (count == 0 && excluded->count > excluded->full)
        count = choose(meta, upload, &id, excluded, excluded->full, nodes);
    if ((count == 0 || has_absent(meta, nodes, count)) && waits_for_trash(meta, upload, index, excluded))
        return DFS_UNAVAILABLE;
    if (count == 0) {
        const uint32_t needed = meta_ack_needed(meta, upload->ack, upload->copies_wanted, NULL);
        const enum dfs_status status = why_too_few(meta, needed, length, excluded);

        if (status == DFS_NO_SPACE)
            meta->clients->full_at = meta->now;
        if (status == DFS_NO_SPACE && meta_shortage_of_disks(meta, upload, index, length, needed))
            return DFS_UNAVAILABLE;
        return status;
    }
    meta_upload_grow(meta->uploads, upload, index);
    upload->placed[index] = (struct meta_placed_block){.generation = generation, .copies_count = (uint16_t)count};
    copies = meta_upload_copies(upload, index);
    for (uint32_t i = 0; i < count; i++)
        copies[i] = (struct meta_placed_copy){.node = nodes[i]};
    return DFS_OK;
}

static void upload_grant(struct dfs_meta *meta, const struct meta_upload *upload, uint32_t index,
                         struct dfs_w_grant *ret_grant)
{
    const struct meta_placed_block *placed = &upload->placed[index];
    const struct meta_placed_copy *copies = meta_upload_copies(upload, index);
    const struct dfs_block_id id = {.file = upload->file, .index = index, .generation = placed->generation};
    uint16_t nodes[DFS_REPLICAS_MAX];

    DFS_ASSERT(index < upload->placed_count && placed->generation != 0);
    for (uint32_t i = 0; i < placed->copies_count; i++)
        nodes[i] = copies[i].node;
    (void)meta_grant_make(meta, ret_grant, &id, meta_upload_length(upload, index),
                          (upload->ack == DFS_ACK_QUORUM ? DFS_GRANT_WRITE_QUORUM : DFS_GRANT_WRITE) |
                              meta_grant_seal_flags(upload->secret != 0),
                          upload->bearer, nodes, placed->copies_count);
}

/* A primary that was evicted has no key. It gets zeros, and refuses the grant anyway. */
static void tag_keys_add(struct dfs_meta *meta, const struct dfs_w_grant *grant, struct dfs_m_put_placed *page)
{
    for (uint32_t i = 0; i < grant->replicas_count; i++) {
        struct dfs_mac *mac = meta_nodes_grant_mac(meta, meta_node_by_id(meta, &grant->replicas[i].node)->index);
        struct dfs_key key = {{0}};

        if (mac != NULL)
            dfs_grant_tag_key(grant, mac, &key);
        memcpy(page->tag_keys[page->tag_keys_count++].key, key.bytes, sizeof key.bytes);
        dfs_wipe(&key, sizeof key);
    }
}

struct dfs_m_put_placed meta_upload_grants(struct dfs_meta *meta, const struct meta_upload *upload, uint32_t first,
                                           uint32_t count)
{
    struct dfs_m_put_placed page = {
        .is_extended = true,
        .first = first,
        .grants = dfs_arena_take(&meta->scratch, count, sizeof *page.grants),
        .grants_count = count,
        .tag_keys = dfs_arena_take(&meta->scratch, (size_t)count * upload->copies_wanted, sizeof *page.tag_keys)};

    DFS_ASSERT(page.grants != NULL && page.tag_keys != NULL);
    for (uint32_t i = 0; i < count; i++) {
        upload_grant(meta, upload, first + i, &page.grants[i]);
        if (dfs_grant_is_checked(&page.grants[i]))
            tag_keys_add(meta, &page.grants[i], &page);
    }
    return page;
}
