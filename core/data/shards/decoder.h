/*
 * decoder.h - restores a block from four of its shards, as the source of a stream.
 *
 * The servers come from a read grant, beginning with this one. Each of them so leaves out two others, and a reader that
 * tries them all gets past any one wrong shard. A server that fails is replaced, and one that is silent gets a rival.
 * Every chunk is checked against the writer's CRC. If that fails, the other shards show which one is wrong.
 *
 * Decoders have a quarter of the memory pool, and hold no buffer for outgoing frames while they wait for a peer. So two
 * servers that read from each other cannot deadlock.
 */
#ifndef DFS_CORE_DATA_SHARDS_DECODER_H
#define DFS_CORE_DATA_SHARDS_DECODER_H

#include "core/base/gate.h"
#include "core/data/member/control.h"
#include "core/data/net/stream.h"

#define DATA_SLOW_PEERS_MAX 8

struct data_slow_peer {
    struct dfs_id node;
    dfs_time_ns until; /* fair */
};

struct data_decoders {
    struct data_peers *peers;
    struct data_control *control;
    /* This server's own shard cannot be read. */
    void (*unreadable)(void *owner, const struct dfs_block_id *shard, enum dfs_status status);
    void *owner;

    struct dfs_buf_pool pool;
    uint32_t span_bytes;     /* of a block that a decoder fetches at a time */
    uint32_t spans_left;     /* that the memory allows */
    struct dfs_list waiting; /* for one of them */
    struct data_slow_peer slow[DATA_SLOW_PEERS_MAX];
};

/* The caller then sets `unreadable` and `owner`. */
void data_decoders_init(struct data_decoders *decoders, struct data_peers *peers, struct data_control *control);
void data_decoders_close(struct data_decoders *decoders); /* all decoders were freed */

struct data_decoding {
    const struct dfs_w_grant *grant; /* it is copied */
    /* For a proof: these four shards must yield the block and the other two. The grant lists all in order. 0: none. */
    uint32_t proved;
    struct data_stream *stream; /* initialized; the owner keeps it as long as the decoder */
    /* Called once, in a later step. After OK the stream has the block's length, checksums and source, and `crc` is that
     * of the block. The owner sets the rest and pumps. It may free the decoder. */
    void (*opened)(void *owner, enum dfs_status status, uint32_t crc);
    void *owner;
};

/* `opened` or the stream fails with UNAVAILABLE if too few right shards respond. A proof fails with BLOCK_CORRUPT if
 * one of its shards is wrong. */
struct data_decoder *data_decoder_new(struct data_decoders *decoders, const struct data_decoding *decoding);
void data_decoder_free(struct data_decoder *decoder); /* NULL is fine */

extern const struct dfs_gate data_decoder_gate;

#endif
