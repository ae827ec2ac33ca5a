/*
 * without.c - WITHOUT: what would be missing if some data servers were switched off. An operator asks before a stop, and while a drain goes on.
 */
#include "core/base/assert.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/put.h"
#include "core/meta/copies/deletion.h"
#include "core/meta/copies/transfers.h"
#include "core/meta/members/evidence.h"
#include "core/meta/members/fitness.h"
#include "core/meta/server/reply.h"
#include "core/meta/tree/read.h"

#include <stdio.h>

#define PATHS_MAX 16 /* the message's own limit */

/* The servers that are asked about. */
struct absent {
    bool at[DFS_NODES_MAX];         /* by index */
    bool is_healthy[DFS_NODES_MAX]; /* of all servers: only these are relied on */
};

static void add_path(struct dfs_meta *meta, const struct meta_block *block, struct dfs_m_without_page *page)
{
    const struct dfs_w_fsck_path *last = page->paths_count == 0 ? NULL : &page->paths[page->paths_count - 1];
    const struct meta_path *at =
        meta_version_path(meta->ns, dfs_container_of_const(block->file, struct meta_version, file));

    if (page->paths_count == PATHS_MAX || at == NULL) /* NULL: only newer versions have it; it is counted */
        return;
    char buffer[DFS_PATH_BYTES_MAX];

    if (last == NULL || !dfs_text_equal(last->path, meta_path_text_in(meta, at, buffer)))
        page->paths[page->paths_count++] =
            (struct dfs_w_fsck_path){.path = meta_path_text(meta, at), .status = DFS_DATA_LOST};
}

static void look_at(struct dfs_meta *meta, meta_block_no number, const struct absent *absent,
                    struct dfs_m_without_page *page)
{
    const struct meta_block *block = meta_blockmap_block(meta->map, number);
    const uint8_t unsure = META_COPY_BAD | META_COPY_EXCESS | META_COPY_DOUBTED;
    bool is_there = false; /* a copy that would be missed */
    uint32_t others =
        0; /* good ones that can be read without these servers; one that is drained may be switched off, too */
    uint32_t staying = 0;
    bool is_elsewhere = false;

    for (meta_copy_no at = meta_blockmap_first(meta->map, number); at != 0; at = meta_blockmap_next(meta->map, at)) {
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, at);
        const bool serves = meta_nodes_serves(meta, copy->node);

        if (absent->at[copy->node]) {
            is_there = is_there || (serves && (copy->flags & META_COPY_BAD) == 0);
            continue;
        }
        others += serves && (copy->flags & unsure) == 0 && !meta_nodes_is_drained(meta, copy->node) &&
                  absent->is_healthy[copy->node];
        is_elsewhere |= (copy->flags & META_COPY_BAD) == 0;
        staying += (copy->flags & (META_COPY_BAD | META_COPY_EXCESS)) == 0 &&
                   (meta_room_rights(&meta->nodes->rooms, copy->node) & META_RIGHT_STAYS) != 0;
    }
    page->blocks++;
    page->nowhere_else += !is_elsewhere;
    if (is_there && others == 0) {
        page->unreadable++;
        add_path(meta, block, page);
    }
    if (staying >= block->file->copies_wanted)
        return;
    page->thin++;
    page->thin_bytes += (uint64_t)(block->file->copies_wanted - staying) * block->length_bytes;
    if (page->wanted < block->file->copies_wanted)
        page->wanted = block->file->copies_wanted;
}

/* What the other servers are able to do. */
static void look_at_servers(const struct dfs_meta *meta, const struct absent *absent, struct dfs_m_without_page *page,
                            char words[DFS_WORDS_BYTES_MAX])
{
    const struct meta_rooms *rooms = &meta->nodes->rooms;
    const uint32_t needed = meta_copies_needed((uint8_t)meta->config.ack, meta->config.replication);
    uint32_t targets = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const uint8_t rights = absent->at[i] ? 0 : meta_room_rights(rooms, (uint16_t)i);

        page->keepers += (rights & META_RIGHT_STAYS) != 0;
        targets += (rights & META_RIGHT_TARGET) != 0 && absent->is_healthy[i] &&
                   meta_room_fits(rooms, (uint16_t)i, meta->config.block_min_bytes);
    }
    page->room_bytes = meta_rooms_free(rooms, absent->at);
    if (targets >= needed)
        return;
    (void)snprintf(words, DFS_WORDS_BYTES_MAX,
                   "new files could not be stored: they need %u usable servers, but only %u would be left", needed,
                   targets);
    page->refusal = dfs_text_of(words);
}

struct meta_result meta_on_without(struct dfs_meta *meta, struct meta_request *request,
                                   const struct dfs_m_without *body)
{
    struct absent *absent = dfs_arena_take(&meta->scratch, 1, sizeof *absent);
    struct dfs_w_fsck_path paths[PATHS_MAX];
    struct dfs_m_without_page page = {.paths = paths, .repair_bytes_per_s = meta->transfers->rate_per_s};
    char words[DFS_WORDS_BYTES_MAX];
    meta_block_no number = body->next == 0 ? 1 : body->next;
    bool is_awaited = false;

    DFS_ASSERT(absent != NULL);
    if (!meta_nodes_have_reported(meta)) {
        meta_reply_retry(meta, request->peer, request->id, DFS_UNAVAILABLE,
                         "data servers are still joining, so their blocks are not known yet",
                         meta->config.heartbeat_interval_ns);
        return META_ANSWERED;
    }
    for (uint32_t i = 0; i < body->nodes_count; i++) {
        const struct meta_node *node = meta_node_by_id(meta, &body->nodes[i].node);

        if (node == NULL)
            return meta_status(DFS_NOT_FOUND, "no such data server");
        absent->at[node->index] = true;
        page.orphans += meta_lost_kept(meta, node);
    }
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        absent->is_healthy[i] = meta_node_is_healthy(meta, meta->nodes->by_index[i]);
        is_awaited |= !absent->at[i] && meta_evidence_is_awaited(meta, meta->nodes->by_index[i]);
    }
    if (is_awaited) {
        meta_reply_retry(meta, request->peer, request->id, DFS_UNAVAILABLE,
                         "it is not known yet whether the other data servers can be reached",
                         meta->config.heartbeat_interval_ns);
        return META_ANSWERED;
    }
    look_at_servers(meta, absent, &page, words);
    for (; number <= meta->map->blocks.used && page.blocks < meta->config.bounds.fsck_blocks; number++) {
        if (meta_blockmap_block(meta->map, number)->file != NULL)
            look_at(meta, number, absent, &page);
    }
    page.next = number <= meta->map->blocks.used ? number : 0;
    return meta_answer(meta, request, &page);
}
