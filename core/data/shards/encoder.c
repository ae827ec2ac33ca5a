#include "core/data/shards/encoder.h"

#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/data/shards/code.h"
#include "core/data/store/block_file.h"
#include "core/base/minmax.h"

#include <string.h>

static struct data_server *server_of(const struct data_encoder *encoder)
{
    return encoder->input.sending->server;
}

/* Accounts for `count` new bytes behind those that were made before. */
static void append(struct data_encoder *encoder, uint32_t count)
{
    while (count > 0) {
        const uint32_t part = (uint32_t)dfs_min(count, DFS_CHUNK_BYTES - encoder->made % DFS_CHUNK_BYTES);
        uint32_t *crc = &encoder->crcs[encoder->made / DFS_CHUNK_BYTES];

        *crc = dfs_crc32c(*crc, encoder->bytes + (encoder->made - encoder->taken), part);
        encoder->made += part;
        count -= part;
    }
}

static bool on_piece(struct data_stream *input, struct dfs_buf *buf, uint32_t offset, uint32_t count)
{
    struct data_encoder *encoder = dfs_container_of(input, struct data_encoder, input);

    data_cells_encode(dfs_shard_number(encoder->shard.generation), buf->bytes + offset, count,
                      encoder->bytes + (encoder->made - encoder->taken));
    append(encoder, dfs_shard_cell_bytes(count));
    input->hold = encoder->made - encoder->taken >= DFS_CHUNK_BYTES;
    if (input->hold)
        data_timer_set(server_of(encoder), &encoder->output_timer, server_of(encoder)->now);
    return false;
}

static void on_input_ended(struct data_stream *input)
{
    struct data_encoder *encoder = dfs_container_of(input, struct data_encoder, input);
    const struct dfs_block_id block = dfs_shard_block(&encoder->shard);

    data_footer_encode(&block, input->length_bytes, encoder->crc, input->crcs,
                       encoder->bytes + (encoder->made - encoder->taken));
    append(encoder, data_footer_bytes(input->length_bytes));
    data_crc_fix(data_crc_of_chunks(encoder->crcs, encoder->made), encoder->crc,
                 encoder->bytes + (encoder->made - encoder->taken));
    append(encoder, DATA_CRC_FIX_BYTES);
    data_timer_set(server_of(encoder), &encoder->output_timer, server_of(encoder)->now);
}

static void on_input_timer(struct data_timer *timer)
{
    struct data_encoder *encoder = dfs_container_of(timer, struct data_encoder, input_timer);

    encoder->input.hold = encoder->made - encoder->taken >= DFS_CHUNK_BYTES;
    data_stream_pump(&encoder->input);
}

static void on_output_timer(struct data_timer *timer)
{
    struct data_encoder *encoder = dfs_container_of(timer, struct data_encoder, output_timer);

    encoder->output->available = encoder->made;
    if (encoder->output->offset < encoder->taken)
        data_stream_fail(encoder->output, DFS_UNAVAILABLE);
    else
        data_stream_pump(encoder->output);
}

static bool is_ready(struct data_source *source, uint32_t offset, uint32_t count)
{
    struct data_encoder *encoder = dfs_container_of(source, struct data_encoder, source);

    DFS_ASSERT(offset + count <= encoder->made);
    if (offset != encoder->taken)
        data_timer_set(server_of(encoder), &encoder->output_timer, server_of(encoder)->now);
    return offset == encoder->taken;
}

static void take(struct data_source *source, uint32_t offset, uint32_t count, uint8_t *ret_bytes)
{
    struct data_encoder *encoder = dfs_container_of(source, struct data_encoder, source);

    memcpy(ret_bytes, encoder->bytes, count);
    encoder->taken = offset + count;
    memmove(encoder->bytes, encoder->bytes + count, encoder->made - encoder->taken);
    data_timer_set(server_of(encoder), &encoder->input_timer, server_of(encoder)->now);
}

void data_encoder_begin(struct data_encoder *encoder, const struct dfs_block_id *shard, uint32_t crc,
                        struct data_stream *output)
{
    struct data_stream *input = &encoder->input;
    struct data_server *server = server_of(encoder);
    const uint32_t length_bytes = dfs_shard_bytes(input->length_bytes);

    encoder->output = output;
    encoder->source = (struct data_source){.is_ready = is_ready, .take = take};
    encoder->shard = *shard;
    encoder->crc = crc;
    encoder->crcs = dfs_alloc_zero_array(data_chunks_of(length_bytes), sizeof *encoder->crcs);
    encoder->bytes = dfs_alloc(DFS_CHUNK_BYTES + dfs_shard_cell_bytes(server->frame_bytes) + DATA_FOOTER_BYTES_MAX +
                               DATA_CRC_FIX_BYTES);
    input->end = input->length_bytes;
    input->verified = on_piece;
    input->sent_all = on_input_ended;
    output->length_bytes = length_bytes;
    output->crcs = encoder->crcs;
    output->source = &encoder->source;
    data_timer_init(&encoder->input_timer, on_input_timer);
    data_timer_init(&encoder->output_timer, on_output_timer);
    data_timer_set(server, &encoder->input_timer, server->now);
}

void data_encoder_close(struct data_encoder *encoder)
{
    if (encoder->crcs != NULL) {
        data_timer_stop(server_of(encoder), &encoder->input_timer);
        data_timer_stop(server_of(encoder), &encoder->output_timer);
    }
    data_stream_close(&encoder->input);
    dfs_free(encoder->crcs);
    dfs_free(encoder->bytes);
    encoder->crcs = NULL;
    encoder->bytes = NULL;
}
