#include "core/data/blocks/copy.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/data/net/forward.h"
#include "core/data/shards/encoder.h"
#include "core/env/marks.h"
#include "core/wire/shard.h"

/* One order under way. */
struct copy {
    struct data_busy busy;
    struct data_copies *copies;
    struct dfs_id operation;
    uint32_t request;
    struct dfs_w_order order;
    struct dfs_addr target_addr;
    char name[DFS_FILE_NAME_BYTES_MAX];
    struct data_footer footer;    /* of the file that is read: busy.block */
    struct data_decoder *decoder; /* in place of a file */
    bool encodes;
    struct data_encoder encoder;
    struct data_forward forward;
};

static void answer(struct data_copies *copies, uint32_t request, const struct dfs_id *operation,
                   const struct dfs_w_block *block, enum dfs_status status, struct dfs_w_receipt *receipt)
{
    const struct dfs_m_copy_done message = {.operation = *operation,
                                            .block = *block,
                                            .status = (uint8_t)status,
                                            .receipts = receipt,
                                            .receipts_count = receipt == NULL ? 0 : 1};

    if (data_control_serves(copies->control))
        dfs_link_send(&copies->control->peer->link, request, DFS_MSG_COPY_DONE, &message);
}

static void copy_free(struct copy *copy)
{
    data_forward_stop(&copy->forward, "aborted");
    data_encoder_close(&copy->encoder);
    data_decoder_free(copy->decoder);
    data_footer_close(&copy->footer);
    data_busy_end(&copy->copies->store->work.copies, &copy->busy);
    dfs_free(copy);
}

static void copy_end(struct copy *copy, enum dfs_status status, struct dfs_w_receipt *receipt)
{
    if (status == DFS_OK)
        copy->copies->server->counters.copies_done++;
    else
        copy->copies->server->counters.copies_failed++;
    answer(copy->copies, copy->request, &copy->operation, &copy->order.block, status, receipt);
    copy_free(copy);
}

static void send_header(struct data_forward *forward)
{
    const struct copy *copy = dfs_container_of(forward, struct copy, forward);
    const struct dfs_m_block_copy message = {.order = copy->order};

    dfs_link_send(&forward->request.peer->link, forward->request.number, DFS_MSG_BLOCK_COPY, &message);
}

static void mark_stored(const struct copy *copy)
{
    const struct dfs_env *env = &copy->copies->server->env;

    if (copy->encodes && copy->decoder != NULL)
        DFS_MARK(env, ERASURE_SHARD_REBUILT);
    else if (copy->encodes)
        DFS_MARK(env, ERASURE_SHARD_ENCODED);
    else if (copy->decoder != NULL)
        DFS_MARK(env, ERASURE_REPLICA_DECODED);
}

static void on_answered(struct data_forward *forward, const struct dfs_m_block_written *message)
{
    struct copy *copy = dfs_container_of(forward, struct copy, forward);
    enum dfs_status status = (enum dfs_status)message->status;
    struct dfs_w_receipt receipt;

    if (status == DFS_OK && message->receipts_count != 1)
        status = DFS_RECEIPT_INVALID;
    if (status != DFS_OK) {
        copy_end(copy, status, NULL);
        return;
    }
    receipt = message->receipts[0];
    mark_stored(copy);
    copy_end(copy, DFS_OK, &receipt);
}

static void source_failed(struct copy *copy, enum dfs_status status)
{
    if (copy->decoder == NULL)
        status = data_block_failed(copy->copies->doubts, &copy->busy.block, status);
    copy_end(copy, status, NULL);
}

static void on_failed(struct data_forward *forward, enum dfs_status status, bool source_bad)
{
    struct copy *copy = dfs_container_of(forward, struct copy, forward);

    if (source_bad && !copy->encodes)
        source_failed(copy, status);
    else
        copy_end(copy, status, NULL);
}

static void on_input_failed(struct data_stream *input, enum dfs_status status)
{
    source_failed(dfs_container_of(input, struct copy, encoder.input), status);
}

static struct data_stream *input_of(struct copy *copy)
{
    return copy->encodes ? &copy->encoder.input : &copy->forward.stream;
}

static void on_opened(void *owner, enum dfs_status status, uint32_t crc)
{
    struct copy *copy = owner;
    const struct dfs_block_id id = data_block_id(&copy->order.block);

    if (status != DFS_OK) {
        source_failed(copy, status);
        return;
    }
    if (crc != copy->order.crc32c) {
        copy_end(copy, DFS_EXISTS, NULL); /* whole, but not the bytes that metadata means */
        return;
    }
    if (copy->encodes)
        data_encoder_begin(&copy->encoder, &id, crc, &copy->forward.stream);
    data_forward_begin(&copy->forward, &copy->order.target, &copy->target_addr,
                       copy->copies->server->config.request_timeout_ns);
}

static void on_footer(struct data_footer *footer, enum dfs_status status)
{
    struct copy *copy = dfs_container_of(footer, struct copy, footer);

    if (status == DFS_OK)
        data_stream_set_file(input_of(copy), copy->name, footer);
    on_opened(copy, status, footer->crc);
}

/* The block or shard that is read. */
static struct dfs_block_id input_id(const struct dfs_m_copy *message)
{
    return data_block_id(message->is_extended ? &message->grant.block : &message->order.block);
}

static bool is_encoding(const struct dfs_m_copy *message)
{
    return message->is_extended && message->order.block.generation != message->grant.block.generation;
}

/* The order is for the block of the grant, or for one of its shards. */
static bool fits_grant(const struct dfs_m_copy *message)
{
    const struct dfs_block_id output = data_block_id(&message->order.block);
    const struct dfs_block_id input = input_id(message);
    const struct dfs_block_id block = dfs_shard_block(&output);
    const uint32_t length_bytes = message->grant.length_max_bytes;

    return data_block_compare(&block, &input) == 0 && length_bytes > 0 &&
           is_encoding(message) == dfs_generation_is_shard(output.generation) &&
           message->order.length_bytes == (is_encoding(message) ? dfs_shard_bytes(length_bytes) : length_bytes);
}

/* After OK, *ret_block stays NULL if the block is to be decoded. */
static enum dfs_status admit(struct data_copies *copies, const struct dfs_m_copy *message,
                             const struct data_block **ret_block)
{
    const struct dfs_w_order *order = &message->order;
    const struct dfs_block_id id = input_id(message);
    const struct data_block *block = data_block_find(&copies->store->index, &id);
    struct dfs_mac *key = data_key_find(&copies->control->keys, order->key_id);

    if (!dfs_id_equal(&order->source, &copies->server->config.node) ||
        dfs_id_equal(&order->target, &copies->server->config.node))
        return DFS_GRANT_INVALID;
    if (order->source_incarnation != copies->server->incarnation)
        return DFS_STALE_INCARNATION;
    if (key == NULL)
        return DFS_GRANT_EXPIRED;
    if (!dfs_order_check_source(order, key) || (message->is_extended && !fits_grant(message)))
        return DFS_GRANT_INVALID;
    if (copies->server->leaving || copies->store->work.copies.count >= copies->server->config.bounds.copies)
        return DFS_UNAVAILABLE;
    if (message->is_extended && message->grant.replicas_count > 0)
        return DFS_OK;
    if (block == NULL || block->removing)
        return DFS_BLOCK_MISSING;
    if (block->bad)
        return DFS_BLOCK_CORRUPT;
    *ret_block = block;
    return block->length_bytes == (message->is_extended ? message->grant.length_max_bytes : order->length_bytes)
               ? DFS_OK
               : DFS_EXISTS;
}

static bool is_running(struct data_copies *copies, const struct dfs_id *operation)
{
    dfs_list_each(at, &copies->store->work.copies.items)
    {
        if (dfs_id_equal(&dfs_container_of(at, struct copy, busy.at)->operation, operation))
            return true;
    }
    return false;
}

void data_on_copy(struct data_copies *copies, struct data_peer *peer, const struct dfs_incoming *in)
{
    const struct dfs_m_copy *message = in->body;
    const struct data_block *block = NULL;
    const enum dfs_status status = admit(copies, message, &block);
    const struct dfs_block_id id = input_id(message);
    struct copy *copy;

    (void)peer;
    if (is_running(copies, &message->operation))
        return; /* asked again: the one answer serves both */
    if (status != DFS_OK) {
        copies->server->counters.copies_failed++;
        answer(copies, in->request, &message->operation, &message->order.block, status, NULL);
        return;
    }
    copy = dfs_alloc_zero(sizeof *copy);
    copy->copies = copies;
    copy->operation = message->operation;
    copy->request = in->request;
    copy->order = message->order;
    copy->target_addr = message->target_addr;
    copy->encodes = is_encoding(message);
    dfs_block_name(&id, copy->name);
    data_busy_begin(&copies->store->work.copies, &copy->busy, &id);
    data_forward_init(&copy->forward, copies->peers);
    copy->forward.header = send_header;
    copy->forward.answered = on_answered;
    copy->forward.failed = on_failed;
    data_stream_init(&copy->encoder.input, &copies->peers->sending);
    copy->encoder.input.failed = on_input_failed;
    if (block != NULL)
        data_footer_begin(&copy->footer, &copies->peers->sending, NULL, &id, block->length_bytes, true, on_footer);
    else
        copy->decoder = data_decoder_new(copies->decoders, &(struct data_decoding){.grant = &message->grant,
                                                                                   .stream = input_of(copy),
                                                                                   .opened = on_opened,
                                                                                   .owner = copy});
}

void data_copies_stop(struct data_copies *copies)
{
    struct dfs_list *link;

    while ((link = dfs_list_first(&copies->store->work.copies.items)) != NULL)
        copy_free(dfs_container_of(link, struct copy, busy.at));
}
