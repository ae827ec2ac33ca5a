/* encoder.h - computes one shard from the verified bytes of its block, as the source of a stream. */
#ifndef DFS_CORE_DATA_SHARDS_ENCODER_H
#define DFS_CORE_DATA_SHARDS_ENCODER_H

#include "core/data/net/stream.h"

struct data_encoder {
    struct data_stream input; /* the block. The owner initializes it, and sets its file or source and `failed` */
    struct data_stream *output;
    struct data_source source;
    struct dfs_block_id shard;
    uint32_t crc;   /* of the block */
    uint32_t *crcs; /* of the shard's chunks; NULL: it has not begun */
    uint8_t *bytes; /* those of the shard from `taken` to `made` */
    uint32_t taken;
    uint32_t made;
    struct data_timer input_timer; /* each stream is pumped from a timer, because it may end the other */
    struct data_timer output_timer;
};

/* Gives `output` the shard's length, checksums and source; the owner starts it in this step. If it starts over later,
 * it fails with UNAVAILABLE. */
void data_encoder_begin(struct data_encoder *encoder, const struct dfs_block_id *shard, uint32_t crc,
                        struct data_stream *output);
void data_encoder_close(struct data_encoder *encoder); /* harmless on a zeroed one */

#endif
