#include "core/data/blocks/block_read.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/data/store/shard_index.h"
#include "core/wire/shard.h"

struct read {
    struct dfs_list at;
    struct data_reads *reads;
    struct data_request request;
    struct dfs_block_id block;
    uint32_t begin;
    uint32_t end;
    char name[DFS_FILE_NAME_BYTES_MAX];
    uint32_t crc;
    struct data_footer footer;
    struct data_decoder *decoder; /* in place of the footer and the file */
    struct data_stream stream;
    struct data_timer timer;
    dfs_time_ns progress; /* fair time at which the other side took something last */
    dfs_time_ns began;
};

static void send_end(struct data_peer *peer, uint32_t request, const struct dfs_block_id *block, enum dfs_status status,
                     uint32_t crc)
{
    const struct dfs_m_block_end message = {.block = data_w_block(block), .status = (uint8_t)status, .crc32c = crc};

    dfs_link_send(&peer->link, request, DFS_MSG_BLOCK_END, &message);
}

static void read_free(struct read *read)
{
    struct data_reads *reads = read->reads;

    data_stream_close(&read->stream);
    data_footer_close(&read->footer);
    data_decoder_free(read->decoder);
    data_timeout_stop(reads->server, &read->timer);
    data_request_end(&read->request);
    dfs_list_remove(&read->at);
    DFS_ASSERT(reads->store->work.reads_count > 0);
    reads->store->work.reads_count--;
    dfs_free(read);
}

static void read_end(struct read *read, enum dfs_status status)
{
    if (status != DFS_OK)
        read->reads->server->counters.reads_failed++;
    else
        dfs_times_add(&read->reads->server->read_times, read->reads->server->now - read->began);
    send_end(read->request.peer, read->request.number, &read->block, status, status == DFS_OK ? read->crc : 0);
    read_free(read);
}

static void read_failed(struct read *read, enum dfs_status status)
{
    DFS_MARK(&read->reads->server->env, DATA_READ_FAILED);
    read_end(read, read->decoder != NULL ? status : data_block_failed(read->reads->doubts, &read->block, status));
}

static void on_sent_all(struct data_stream *stream)
{
    read_end(dfs_container_of(stream, struct read, stream), DFS_OK);
}

static void on_stream_failed(struct data_stream *stream, enum dfs_status status)
{
    read_failed(dfs_container_of(stream, struct read, stream), status);
}

static void on_moved(struct data_stream *stream)
{
    struct read *read = dfs_container_of(stream, struct read, stream);

    read->progress = read->reads->server->now_fair;
}

static void on_opened(void *owner, enum dfs_status status, uint32_t crc)
{
    struct read *read = owner;
    struct data_stream *stream = &read->stream;

    if (status != DFS_OK) {
        read_failed(read, status);
        return;
    }
    stream->peer = read->request.peer;
    stream->request = read->request.number;
    stream->window = read->reads->server->config.bounds.read_window;
    read->crc = crc;
    stream->skip = read->begin % DFS_CHUNK_BYTES;
    stream->offset = read->begin - stream->skip;
    stream->end = read->end;
    stream->sent_all = on_sent_all;
    stream->failed = on_stream_failed;
    stream->moved = on_moved;
    data_stream_pump(stream);
}

static void on_footer(struct data_footer *footer, enum dfs_status status)
{
    struct read *read = dfs_container_of(footer, struct read, footer);

    if (status == DFS_OK)
        data_stream_set_file(&read->stream, read->name, footer);
    on_opened(read, status, footer->crc);
}

/* Ends a read whose receiver takes no frames any more, because these fill our memory. */
static void on_timer(struct data_timer *timer)
{
    struct read *read = dfs_container_of(timer, struct read, timer);
    struct data_server *server = read->reads->server;

    if (data_timeout_is_over(server, timer, read->progress, server->config.request_timeout_ns))
        read_end(read, DFS_TIMEOUT);
}

/* After OK, *ret_block stays NULL if the block is to be decoded. */
static enum dfs_status admit(struct data_reads *reads, const struct data_peer *peer,
                             const struct dfs_m_block_read *message, const struct dfs_block_id *id,
                             const struct data_block **ret_block)
{
    enum dfs_status status = data_hello_status(&reads->control->keys, peer);

    if (status == DFS_OK)
        status = data_grant_admit(&reads->control->keys, &message->grant, message->hop, DFS_GRANT_READ);
    if (status == DFS_OK && !data_grant_is_borne(&message->grant, &peer->link.peer))
        status = DFS_GRANT_INVALID;
    if (status != DFS_OK) {
        reads->server->counters.grants_refused++;
        return status;
    }
    if (reads->store->work.reads_count >= reads->server->config.bounds.reads ||
        peer->requests_count[DATA_REQUEST_READ] >= reads->server->config.bounds.reads_per_peer ||
        !data_user_may_read(&reads->peers->sending, &peer->share))
        return DFS_UNAVAILABLE;
    const struct data_block *block = data_block_find(&reads->store->index, id);

    if (reads->store->marker.away)
        return DFS_UNAVAILABLE; /* the store may come back, and the block with it */
    if ((block == NULL || block->removing || block->bad) && message->offset < message->grant.length_max_bytes &&
        data_shard_find(&reads->store->index, id, DFS_SHARDS_ALL) != NULL)
        return DFS_OK;
    if (block == NULL || block->removing)
        return DFS_BLOCK_MISSING;
    if (block->bad)
        return DFS_BLOCK_CORRUPT;
    *ret_block = block;
    return message->offset < block->length_bytes ? DFS_OK : DFS_GRANT_INVALID;
}

/* The reader's plan may be older than a move or a deletion. Only metadata knows whether the replica should be here. */
static void report_missing(struct data_reads *reads, const struct dfs_block_id *id)
{
    if (reads->control->phase != DATA_NODE_SERVING || data_busy_has(&reads->store->work.writes, id) ||
        data_block_find(&reads->store->index, id) != NULL || data_block_compare(id, &reads->missing_told) == 0)
        return;
    DFS_MARK(&reads->server->env, DATA_READ_OF_MISSING_BLOCK);
    reads->missing_told = *id;
    (void)data_change(&reads->store->changes, DFS_CHANGE_BAD, id, 0, 0);
}

static void on_peer_lost(struct data_request *request, enum dfs_status status)
{
    (void)status; /* it cannot be answered any more */
    read_free(dfs_container_of(request, struct read, request));
}

/* `block` is a replica or a shard. NULL: the block of the grant is decoded. */
static void read_accept(struct data_reads *reads, struct data_peer *peer, uint32_t request,
                        const struct dfs_m_block_read *message, const struct data_block *block)
{
    struct read *read = dfs_alloc_zero(sizeof *read);
    const uint32_t length_bytes = block != NULL ? block->length_bytes : message->grant.length_max_bytes;
    const uint32_t left = length_bytes - message->offset;
    const uint32_t count = message->length_bytes < left ? message->length_bytes : left;

    DFS_ASSERT(message->offset < length_bytes && count > 0);
    read->reads = reads;
    read->block = block != NULL ? block->id : data_block_id(&message->grant.block);
    read->begin = message->offset;
    read->end = message->offset + count;
    read->progress = reads->server->now_fair;
    read->began = reads->server->now;
    dfs_block_name(&read->block, read->name);
    data_timer_init(&read->timer, on_timer);
    data_timeout_set(reads->server, &read->timer, reads->server->config.request_timeout_ns);
    dfs_list_init(&read->at);
    dfs_list_push(&reads->running, &read->at);
    reads->store->work.reads_count++;
    data_request_begin(&read->request, peer, DATA_REQUEST_READ, request, on_peer_lost);
    reads->server->counters.reads_started++;
    data_stream_init(&read->stream, &reads->peers->sending);
    read->stream.guard.is_sealed = dfs_grant_is_sealed(&message->grant) && message->in_tls == 0;
    read->stream.guard.is_checked = dfs_grant_is_checked(&message->grant);
    if (block == NULL)
        DFS_MARK(&reads->server->env, ERASURE_READ);
    if (block == NULL && message->grant.replicas_count < DFS_SHARDS)
        DFS_MARK(&reads->server->env, ERASURE_DEGRADED_READ);
    if (block != NULL)
        data_footer_begin(&read->footer, &reads->peers->sending, &peer->share, &block->id, length_bytes, true,
                          on_footer);
    else
        read->decoder = data_decoder_new(reads->decoders, &(struct data_decoding){.grant = &message->grant,
                                                                                  .stream = &read->stream,
                                                                                  .opened = on_opened,
                                                                                  .owner = read});
}

static bool is_repeated(struct data_reads *reads, struct data_peer *peer, uint32_t request)
{
    if (data_request_find(peer, DATA_REQUEST_READ, request) == NULL)
        return false;
    reads->server->counters.peers_bad++;
    data_peer_close(peer, DFS_BAD_REQUEST);
    return true;
}

void data_on_block_read(struct data_reads *reads, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_block_read *message = in->body;
    const struct dfs_block_id id = data_block_id(&message->grant.block);
    const struct data_block *block = NULL;
    const enum dfs_status status = admit(reads, peer, message, &id, &block);

    if (is_repeated(reads, peer, in->request))
        return;
    if (status == DFS_OK) {
        read_accept(reads, peer, in->request, message, block);
        return;
    }
    if (status == DFS_BLOCK_MISSING)
        report_missing(reads, &id);
    reads->server->counters.reads_refused++;
    send_end(peer, in->request, &id, status, 0);
}

static bool is_named(const struct dfs_w_grant *grant, const struct dfs_peer *who)
{
    for (uint32_t i = 0; i < grant->replicas_count && who->kind == DFS_PEER_NODE && who->role == DFS_ROLE_DATA; i++) {
        if (dfs_id_equal(&grant->replicas[i].node, &who->node))
            return true;
    }
    return false;
}

static enum dfs_status admit_shard(struct data_reads *reads, const struct data_peer *peer,
                                   const struct dfs_m_shard_read *message, const struct data_block *shard)
{
    enum dfs_status status = peer->hello;

    if (status == DFS_OK)
        status = data_grant_admit(&reads->control->keys, &message->grant, message->hop, DFS_GRANT_READ);
    if (status == DFS_OK && !is_named(&message->grant, &peer->link.peer))
        status = DFS_GRANT_INVALID;
    if (status != DFS_OK) {
        reads->server->counters.grants_refused++;
        return status;
    }
    /* The reads of clients wait for these, so they must not be able to take all places. */
    if (reads->store->marker.away || reads->store->work.reads_count >= DFS_SHARDS * reads->server->config.bounds.reads)
        return DFS_UNAVAILABLE;
    if (shard == NULL)
        return DFS_BLOCK_MISSING;
    return message->offset < shard->length_bytes ? DFS_OK : DFS_GRANT_INVALID;
}

void data_on_shard_read(struct data_reads *reads, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_shard_read *message = in->body;
    const struct dfs_block_id id = data_block_id(&message->grant.block);
    const struct data_block *shard = data_shard_find(&reads->store->index, &id, message->numbers);
    const enum dfs_status status = admit_shard(reads, peer, message, shard);
    /* It has no grant, so the bytes stay in TLS. Nobody on the path can then make a shard look wrong. */
    const struct dfs_m_block_read range = {.offset = message->offset, .length_bytes = message->length_bytes};

    if (is_repeated(reads, peer, in->request))
        return;
    if (status == DFS_OK) {
        read_accept(reads, peer, in->request, &range, shard);
        return;
    }
    reads->server->counters.reads_refused++;
    send_end(peer, in->request, &id, status, 0);
}

void data_reads_init(struct data_reads *reads, struct data_server *server, struct data_store *store,
                     struct data_peers *peers, struct data_control *control, struct data_doubts *doubts)
{
    *reads =
        (struct data_reads){.server = server, .store = store, .peers = peers, .control = control, .doubts = doubts};
    dfs_list_init(&reads->running);
}

void data_reads_stop(struct data_reads *reads)
{
    struct dfs_list *link;

    while ((link = dfs_list_first(&reads->running)) != NULL)
        read_free(dfs_container_of(link, struct read, at));
    DFS_ASSERT(reads->store->work.reads_count == 0);
}
