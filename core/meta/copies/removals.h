/*
 * removals.h - orders to remove copies, a batch at a time for each data server.
 *
 * Each order is judged once more just before it is sent (deletion.h). A batch that is not answered is sent again: a block that is gone already is no error. When
 * a server is evicted, its orders are forgotten, since its next inventory names every block that no file has.
 */
#ifndef DFS_CORE_META_COPIES_REMOVALS_H
#define DFS_CORE_META_COPIES_REMOVALS_H

#include "core/meta/copies/deletion.h"
#include "core/wire/message.h"

/* Part of struct meta_node. */
struct meta_node_removals {
    struct meta_node *node;
    struct dfs_list waiting;
    struct dfs_list sent;
    uint32_t count; /* in both lists */
    uint32_t sent_count;
    uint32_t request;           /* of the batch that was sent */
    struct dfs_list link;       /* in removals->nodes: a batch can be sent */
    struct dfs_heap_item timer; /* the answer is overdue, or a pause ends */
    bool forgot;                /* the lists were full and lack some removals: a new inventory will name them */
};

struct meta_removals {
    struct dfs_list nodes;  /* meta_node_removals.link */
    struct dfs_heap timers; /* meta_node_removals.timer, fair time */
    uint64_t count;         /* of all data servers */
};

void meta_node_removals_init(struct meta_node *node);
void meta_node_removals_close(struct dfs_meta *meta, struct meta_node *node);

/* Puts a removal in the server's queue. If its reason is a record of the journal, that must be synced before. Nothing happens if the server was evicted: its next
 * inventory names the block. */
void meta_removal_add(struct dfs_meta *meta, struct meta_node *node, const struct dfs_block_id *block,
                      enum dfs_remove_reason reason);
/* The same for a surplus copy. `kept`: the copies that stay; they were read. */
void meta_removal_add_excess(struct dfs_meta *meta, struct meta_node *node, const struct dfs_block_id *block,
                             const struct meta_kept *kept);
/* Forgets all removals of the server. */
void meta_removals_drop(struct dfs_meta *meta, struct meta_node *node);
/* The server's inventory had more blocks without a file than metadata remembers: asks for another inventory after a pause. */
void meta_removals_recall_later(struct dfs_meta *meta, struct meta_node *node);
/* Whether the data server was ordered to remove this block and has not answered yet. */
bool meta_removal_is_sent(struct meta_node *node, const struct dfs_block_id *block);

/* The connection is new: orders that were sent over the old one may not have arrived. */
void meta_removals_resend(struct dfs_meta *meta, struct meta_node *node);
void meta_removals_done(struct dfs_meta *meta, struct meta_node *node, const struct dfs_m_remove_done *done);

#endif
