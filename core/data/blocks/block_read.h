/*
 * block_read.h - BLOCK_READ: a block, or a part of it, for a client that has a grant. Answered by BLOCK_DATA frames and BLOCK_END.
 *
 * Each chunk is verified between the disk and the connection. A fenced server still reads: a block never changes.
 * A server that has a shard of the block, but no replica, decodes it.
 */
#ifndef DFS_CORE_DATA_BLOCKS_BLOCK_READ_H
#define DFS_CORE_DATA_BLOCKS_BLOCK_READ_H

#include "core/data/blocks/doubt.h"
#include "core/data/shards/decoder.h"

struct data_reads {
    struct data_server *server;
    struct data_store *store;
    struct data_peers *peers;
    struct data_control *control;
    struct data_doubts *doubts;
    struct data_decoders *decoders;   /* set by the owner */
    struct dfs_list running;          /* struct read (block_read.c) */
    struct dfs_block_id missing_told; /* the last block that a client asked for and is not here, as reported */
};

void data_reads_init(struct data_reads *reads, struct data_server *server, struct data_store *store,
                     struct data_peers *peers, struct data_control *control, struct data_doubts *doubts);
void data_on_block_read(struct data_reads *reads, struct data_peer *peer, const struct dfs_incoming *in);
/* The same for a shard and another data server. */
void data_on_shard_read(struct data_reads *reads, struct data_peer *peer, const struct dfs_incoming *in);
void data_reads_stop(struct data_reads *reads); /* without an answer: the machine ends */

#endif
