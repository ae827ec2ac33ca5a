#include "core/meta/copies/packing.h"

#include "core/meta/persist/apply.h"
#include "core/meta/server/reply.h"
#include "core/meta/copies/repair.h"
#include "core/meta/copies/scan.h"
#include "core/meta/server/handlers.h"

#include <stdio.h>

/* The deletions of a large trash reach the data servers within this time. */
#define URGENT_NS (1800 * DFS_SECONDS)
#define REPEAT_NS (60 * DFS_SECONDS)
#define SHORT_MS 3000

void meta_packing_reclaim(struct dfs_meta *meta, const struct meta_node *node)
{
    if (node->control.peer != NULL)
        meta_send(meta, node->control.peer, 0, DFS_MSG_PACKING, &(struct dfs_m_packing){.short_ms = SHORT_MS});
}

void meta_packing_tell(struct dfs_meta *meta, const struct meta_node *node)
{
    const dfs_duration_ns urgent_ns = dfs_time_max(meta->nodes->erase_until, meta->now) - meta->now;

    meta_repair_packs(meta->repair, node->index, meta->config.packed_bytes_max > 0);
    if (node->control.peer != NULL)
        meta_send(meta, node->control.peer, 0, DFS_MSG_PACKING,
                  &(struct dfs_m_packing){.urgent_ms = (uint32_t)(urgent_ns / DFS_MILLISECONDS)});
}

static void tell_all(struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta_node_at(meta, (uint16_t)i);

        if (node->control.peer != NULL && node->member.present && !node->member.join_pending)
            meta_packing_tell(meta, node);
    }
}

void meta_packing_hurry(struct dfs_meta *meta)
{
    if (meta->nodes->erase_until + REPEAT_NS > meta->now + URGENT_NS)
        return;
    meta->nodes->erase_until = meta->now + URGENT_NS;
    tell_all(meta);
}

static bool is_repair_finished(const struct dfs_meta *meta)
{
    const struct meta_repair *repair = meta->repair;
    const bool is_counted = meta->nodes->warm && !meta_scans_are_running(meta);

    return is_counted && repair->lost == 0 && repair->under == 0 && repair->census.unreadable == 0;
}

/* A corrupt pack stays while any block lacks a replica, since an expert might still recover one from it. The first
 * report follows the inventory too closely to be judged. */
void meta_on_pack_damage(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                         const struct dfs_m_pack_damage *body)
{
    struct meta_node *node = meta_node_of_peer(meta, peer, request);

    if (node == NULL)
        return;
    const bool has_reported = node->state == DFS_NODE_ACTIVE || node->state == DFS_NODE_DRAINING;
    const bool is_repeated = body->corrupt > 0 && node->evidence.packs.corrupt > 0;

    if (has_reported && is_repeated && is_repair_finished(meta))
        meta_send(meta, peer, 0, DFS_MSG_DISCARD_PACKS, &(struct dfs_m_discard_packs){0});
    node->evidence.packs = *body;
}

/* NULL: there is none. */
static const char *problem_of(const struct dfs_m_pack_damage *packs)
{
    if (packs->unreadable > 0)
        return "cannot read some packs of small blocks; see its log, and check their permissions and the disk";
    if (packs->corrupt > 0)
        return "has corrupt packs of small blocks, which it removes once no block lacks a replica; check the disk";
    if (packs->stuck > 0)
        return "cannot remove some obsolete packs of small blocks; see its log, and check the disk";
    if (packs->damaged > 0)
        return "has found damaged or missing packs or logs within the last day; see its log, and check the disk";
    return NULL;
}

bool meta_packing_note(const struct dfs_meta *meta, char ret_words[DFS_WORDS_BYTES_MAX])
{
    const struct meta_node *first = NULL;
    char label[META_LABEL_BYTES];
    uint32_t count = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        if (node->member.present && problem_of(&node->evidence.packs) != NULL && count++ == 0)
            first = node;
    }
    if (first == NULL)
        return false;
    (void)snprintf(ret_words, DFS_WORDS_BYTES_MAX, "%s%s %s", meta_node_label(meta, first, label),
                   count > 1 ? ", among other data servers," : "", problem_of(&first->evidence.packs));
    return true;
}
