/*
 * copy.h - COPY: metadata orders us to bring one of our blocks to another data server. We are the source.
 *
 * Every byte is verified against the block's own checksums on its way, and the whole against the order's before anything is sent: a bad copy is never a source.
 * COPY_2 converts on the way: it encodes a replica, decodes shards, or does both to rebuild a shard.
 */
#ifndef DFS_CORE_DATA_BLOCKS_COPY_H
#define DFS_CORE_DATA_BLOCKS_COPY_H

#include "core/data/blocks/doubt.h"
#include "core/data/shards/decoder.h"

/* What is under way stands in store->work.copies. */
struct data_copies {
    struct data_server *server;
    struct data_store *store;
    struct data_peers *peers;
    struct data_control *control;
    struct data_doubts *doubts;
    struct data_decoders *decoders;
};

void data_on_copy(struct data_copies *copies, struct data_peer *peer, const struct dfs_incoming *in);
void data_copies_stop(struct data_copies *copies);

#endif
