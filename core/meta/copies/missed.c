#include "core/meta/copies/missed.h"

#include "core/base/map.h"
#include "core/base/mem.h"
#include "core/meta/copies/removals.h"
#include "core/meta/server/task.h"

/* About 80 bytes each. Beyond this, the oldest are forgotten. */
#define BLOCKS_MAX 262144

struct missed_block {
    struct dfs_block_id id;
    struct dfs_list link;
};

struct meta_missed {
    struct dfs_map by_id;
    struct dfs_list all; /* oldest first */
};

static void missed_init(struct dfs_meta *meta)
{
    meta->missed = dfs_alloc_zero(sizeof *meta->missed);
    dfs_map_init(&meta->missed->by_id, offsetof(struct missed_block, id), sizeof(struct dfs_block_id), 0);
    dfs_list_init(&meta->missed->all);
}

static void keep_newest(struct meta_missed *missed, size_t count)
{
    while (missed->by_id.count > count) {
        struct missed_block *oldest = dfs_container_of(dfs_list_pop(&missed->all), struct missed_block, link);

        dfs_free(dfs_map_remove(&missed->by_id, &oldest->id));
    }
}

static void missed_close(struct dfs_meta *meta)
{
    keep_newest(meta->missed, 0);
    dfs_map_close(&meta->missed->by_id);
    dfs_free(meta->missed);
    meta->missed = NULL;
}

bool meta_missed_has(const struct dfs_meta *meta, const struct dfs_block_id *id)
{
    const struct dfs_block_id block = dfs_generation_is_shard(id->generation) ? dfs_shard_block(id) : *id;

    return meta->missed->by_id.count > 0 && dfs_map_find(&meta->missed->by_id, &block) != NULL;
}

/* All servers may be present now, but one may fail before it has carried out the order. */
void meta_missed_note(struct dfs_meta *meta, const struct dfs_block_id *id)
{
    uint64_t mark;

    if (meta_deletion_unowned(meta, &id->file, &mark, NULL) != META_UNOWNED_WAITS || meta_missed_has(meta, id))
        return;
    struct missed_block *block = dfs_alloc_zero(sizeof *block);

    keep_newest(meta->missed, BLOCKS_MAX - 1);
    block->id = *id;
    dfs_list_init(&block->link);
    dfs_list_push(&meta->missed->all, &block->link);
    dfs_map_insert(&meta->missed->by_id, block);
}

static dfs_time_ns missed_step(struct dfs_meta *meta)
{
    if (meta->removals->count > 0 || !meta_nodes_are_all_here(meta))
        return DFS_NEVER;
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        if (node->member.present && (node->removals->forgot || node->control.rejoin_asked))
            return DFS_NEVER;
    }
    keep_newest(meta->missed, 0);
    return DFS_NEVER;
}

const struct meta_task meta_missed_task = {.init = missed_init, .close = missed_close, .step = missed_step};
