#include "core/meta/persist/position.h"

#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "core/meta/nodes/table.h"
#include "core/meta/server/reply.h"

void meta_position_init(struct dfs_meta *meta)
{
    meta->position = dfs_alloc_zero(sizeof *meta->position);
}

void meta_position_close(struct dfs_meta *meta)
{
    dfs_free(meta->position);
    meta->position = NULL;
}

uint64_t meta_position_of_journal(const struct dfs_meta *meta)
{
    return meta->position->changed ? meta_journal_position(meta->journal) : 0;
}

static void on_first_change(struct dfs_meta *meta, const struct meta_after *after)
{
    (void)after;
    DFS_ASSERT(meta->position->changing && !meta->position->changed);
    meta->position->changed = true;
    meta_position_tell_all(meta);
}

void meta_position_changed(struct dfs_meta *meta)
{
    if (meta->position->changing)
        return;
    meta->position->changing = true;
    meta_after_sync(meta, on_first_change, &(struct meta_after){.words = {0}});
}

static void position_send(struct dfs_meta *meta, struct meta_peer *peer, struct dfs_w_block *rejected)
{
    const struct dfs_m_position message = {.journal = meta_position_of_journal(meta),
                                           .mark = meta->mark,
                                           .wall_ms = meta_token_wall_ms(meta),
                                           .auth_away_ms = meta_token_away_ms(meta),
                                           .rejected = rejected,
                                           .rejected_count = rejected != NULL};

    meta_send(meta, peer, 0, DFS_MSG_POSITION, &message);
}

void meta_position_tell_clock(struct dfs_meta *meta, struct meta_peer *peer)
{
    position_send(meta, peer, NULL);
}

void meta_position_tell_rejected(struct dfs_meta *meta, struct meta_peer *peer, const struct dfs_block_id *block)
{
    position_send(meta, peer,
                  &(struct dfs_w_block){.file = block->file, .index = block->index, .generation = block->generation});
}

void meta_position_tell(struct dfs_meta *meta, struct meta_peer *peer)
{
    if (meta->position->changed)
        meta_position_tell_clock(meta, peer);
}

void meta_position_tell_all(struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta_node_at(meta, (uint16_t)i);

        if (node->control.peer != NULL && node->member.present && !node->member.join_pending)
            meta_position_tell(meta, node->control.peer);
    }
}
