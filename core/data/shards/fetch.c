#include "core/data/shards/fetch.h"

#include "core/base/crc32c.h"
#include "core/data/store/block_file.h"
#include "core/base/minmax.h"

#include <string.h>

void data_fetch_close(struct data_fetch *fetch)
{
    data_request_end(&fetch->request);
    data_stream_close(&fetch->stream);
    data_footer_close(&fetch->footer);
    fetch->peers = NULL;
}

struct data_peer *data_fetch_silent_peer(const struct data_fetch *fetch)
{
    struct data_peer *peer = fetch->request.peer;

    return peer != NULL && peer->frames == fetch->peer_frames ? peer : NULL;
}

static void take(struct data_fetch *fetch, const uint8_t *bytes, uint32_t count)
{
    memcpy(fetch->bytes + fetch->received, bytes, count);
    fetch->received += count;
    fetch->progress = fetch->peers->server->now_fair;
}

/* From this server's disk ------------------------------------------------------------------------------------------ */

static bool on_piece(struct data_stream *stream, struct dfs_buf *buf, uint32_t offset, uint32_t count)
{
    struct data_fetch *fetch = dfs_container_of(stream, struct data_fetch, stream);
    const uint32_t skip = fetch->message.offset + fetch->received - stream->offset;

    take(fetch, buf->bytes + offset + skip,
         (uint32_t)dfs_min(count - skip, fetch->message.length_bytes - fetch->received));
    return false;
}

static void on_failed(struct data_stream *stream, enum dfs_status status)
{
    struct data_fetch *fetch = dfs_container_of(stream, struct data_fetch, stream);

    fetch->done(fetch, status);
}

static void on_read_all(struct data_stream *stream)
{
    on_failed(stream, DFS_OK);
}

static void on_footer(struct data_footer *footer, enum dfs_status status)
{
    struct data_fetch *fetch = dfs_container_of(footer, struct data_fetch, footer);
    struct data_stream *stream = &fetch->stream;

    if (status != DFS_OK) {
        fetch->done(fetch, status);
        return;
    }
    data_stream_init(stream, &fetch->peers->sending);
    data_stream_set_file(stream, fetch->name, footer);
    stream->offset = fetch->message.offset / DFS_CHUNK_BYTES * DFS_CHUNK_BYTES;
    stream->end = fetch->message.offset + fetch->message.length_bytes;
    stream->verified = on_piece;
    stream->sent_all = on_read_all;
    stream->failed = on_failed;
    data_stream_pump(stream);
}

static enum dfs_status begin_local(struct data_fetch *fetch)
{
    const struct dfs_w_grant *grant = &fetch->message.grant;
    const struct dfs_block_id block = data_block_id(&grant->block);
    const struct data_block *shard = data_shard_find(fetch->peers->sending.index, &block, fetch->message.numbers);

    if (shard == NULL || shard->length_bytes != dfs_shard_bytes(grant->length_max_bytes))
        return DFS_BLOCK_MISSING;
    fetch->number = dfs_shard_number(shard->id.generation);
    dfs_block_name(&shard->id, fetch->name);
    data_footer_begin(&fetch->footer, &fetch->peers->sending, NULL, &shard->id, shard->length_bytes, true, on_footer);
    return DFS_OK;
}

/* From another server ---------------------------------------------------------------------------------------------- */

static enum dfs_status begin_remote(struct data_fetch *fetch);

static void on_lost(struct data_request *request, enum dfs_status status)
{
    struct data_fetch *fetch = dfs_container_of(request, struct data_fetch, request);

    if (!fetch->is_pooled || status == DFS_TIMEOUT || fetch->peers->closed || begin_remote(fetch) != DFS_OK)
        fetch->done(fetch, status);
}

static enum dfs_status begin_remote(struct data_fetch *fetch)
{
    const struct dfs_w_replica *holder = &fetch->message.grant.replicas[fetch->message.hop];
    struct data_peer *peer = data_peer_out(fetch->peers, &holder->node, &holder->addr, &fetch->is_pooled);

    if (peer == NULL)
        return DFS_UNAVAILABLE;
    fetch->received = 0;
    fetch->peer_frames = peer->frames;
    data_request_begin(&fetch->request, peer, DATA_REQUEST_FETCH, dfs_link_request(&peer->link), on_lost);
    dfs_link_send(&peer->link, fetch->request.number, DFS_MSG_SHARD_READ, &fetch->message);
    return DFS_OK;
}

/* Damage on the way must not be blamed on the shard. */
static bool is_next_frame(const struct data_fetch *fetch, const struct dfs_m_block_data *frame,
                          const struct dfs_buf *bulk)
{
    size_t at = 0;

    if (bulk == NULL || frame->offset != fetch->message.offset + fetch->received ||
        bulk->count > fetch->message.length_bytes - fetch->received)
        return false;
    for (uint32_t i = 0; i < frame->crcs_count; i++) {
        const size_t count = dfs_min(DFS_CHUNK_BYTES - (frame->offset + at) % DFS_CHUNK_BYTES, bulk->count - at);

        if (dfs_crc32c(0, bulk->bytes + at, count) != frame->crcs[i].crc32c)
            return false;
        at += count;
    }
    return at == bulk->count;
}

static enum dfs_status outcome_of(struct data_fetch *fetch, const struct dfs_m_block_end *end)
{
    if (end->status != DFS_OK)
        return (enum dfs_status)end->status;
    if (fetch->received < fetch->message.length_bytes || !dfs_generation_is_shard(end->block.generation))
        return DFS_BAD_REQUEST;
    fetch->number = dfs_shard_number(end->block.generation);
    return (fetch->message.numbers >> fetch->number & 1) != 0 ? DFS_OK : DFS_BAD_REQUEST;
}

void data_on_fetched(struct data_peers *peers, struct data_peer *peer, const struct dfs_incoming *in)
{
    struct data_request *request = data_request_find(peer, DATA_REQUEST_FETCH, in->request);

    if (request == NULL) {
        peers->server->counters.frames_discarded += in->number == DFS_MSG_BLOCK_DATA;
        return;
    }
    struct data_fetch *fetch = dfs_container_of(request, struct data_fetch, request);

    if (in->number == DFS_MSG_BLOCK_END) {
        fetch->done(fetch, outcome_of(fetch, in->body));
    } else if (is_next_frame(fetch, in->body, in->bulk)) {
        take(fetch, in->bulk->bytes, (uint32_t)in->bulk->count);
    } else {
        peers->server->counters.frames_corrupt++;
        fetch->done(fetch, DFS_BAD_REQUEST);
    }
}

enum dfs_status data_fetch_begin(struct data_fetch *fetch, struct data_peers *peers,
                                 const struct dfs_m_shard_read *message, uint8_t *bytes,
                                 void (*done)(struct data_fetch *fetch, enum dfs_status status))
{
    DFS_ASSERT(fetch->peers == NULL && message->hop < message->grant.replicas_count);
    *fetch = (struct data_fetch){
        .peers = peers,
        .message = *message,
        .progress = peers->server->now_fair,
        .is_local = dfs_id_equal(&message->grant.replicas[message->hop].node, &peers->server->config.node),
        .done = done};
    fetch->bytes = bytes;
    const enum dfs_status status = fetch->is_local ? begin_local(fetch) : begin_remote(fetch);

    if (status != DFS_OK)
        data_fetch_close(fetch);
    return status;
}
