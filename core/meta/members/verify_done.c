/*
 * verify_done.c - VERIFY_DONE: a copy was read whole.
 */
#include "core/meta/copies/verify.h"
#include "core/meta/server/handlers.h"

void meta_on_verify_done(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                         const struct dfs_m_verify_done *done)
{
    const struct meta_node *node = meta_node_of_peer(meta, peer, request);
    uint32_t slot;
    uint32_t generation;

    if (node != NULL && meta_order_id_parse(meta, &done->operation, &slot, &generation))
        meta_verify_answered(meta, node, slot, generation, done);
}
