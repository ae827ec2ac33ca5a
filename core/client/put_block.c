/* The machine of one block of a PUT. */
#include "core/client/put_block.h"

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/seal.h"
#include "core/env/marks.h"
#include "core/env/trace.h"
#include "core/wire/grant.h"

#include <string.h>

/* How often a block is sent, to other servers or to the same: with the back-off for about twenty seconds. */
#define TRIES_MAX 16
#define FULL_TRIES_MAX 8 /* of these to full servers, without a pause between them */

/* While the servers of a block are silent, the metadata server is asked this often whether it has evicted one. A shorter
 * timeout would not do: the servers may only be slow, and then so are all others. */
#define RECHECK_NS DFS_SECONDS

static const char *const phase_names[] = {
#define X(name) #name,
    CLIENT_PUT_BLOCK_PHASES(X)
#undef X
};

#define TO(phase) (1u << CLIENT_PUT_BLOCK_##phase)
static const uint32_t phase_edges[CLIENT_PUT_BLOCK_PHASE_COUNT] = {
    [CLIENT_PUT_BLOCK_FILLING] = TO(PLACING) | TO(SENDING) | TO(DONE) | TO(FAILED),
    [CLIENT_PUT_BLOCK_PLACING] = TO(SENDING) | TO(PAUSING) | TO(FAILED),
    [CLIENT_PUT_BLOCK_SENDING] = TO(AWAITING) | TO(SENDING) | TO(PLACING) | TO(PAUSING) | TO(FAILED),
    [CLIENT_PUT_BLOCK_AWAITING] = TO(DONE) | TO(AWAITING) | TO(SENDING) | TO(PLACING) | TO(PAUSING) | TO(FAILED),
    [CLIENT_PUT_BLOCK_PAUSING] = TO(SENDING) | TO(PLACING) | TO(FAILED),
}; /* DONE and FAILED lead nowhere */
static const struct dfs_path paths[] = {
    {CLIENT_PUT_BLOCK_FILLING, "source", TO(PLACING) | TO(SENDING) | TO(DONE)},
    {CLIENT_PUT_BLOCK_FILLING, "aborted", TO(FAILED)},
    {CLIENT_PUT_BLOCK_PLACING, "put_placed", TO(SENDING)},
    {CLIENT_PUT_BLOCK_PLACING, "status", TO(PAUSING)},
    {CLIENT_PUT_BLOCK_PLACING, "aborted", TO(FAILED)},
    {CLIENT_PUT_BLOCK_SENDING, "sent", TO(AWAITING)},
    {CLIENT_PUT_BLOCK_SENDING, "block_written status closed", TO(SENDING) | TO(PLACING) | TO(PAUSING)},
    {CLIENT_PUT_BLOCK_SENDING, "timeout", TO(PLACING) | TO(PAUSING)},
    {CLIENT_PUT_BLOCK_SENDING, "aborted", TO(FAILED)},
    {CLIENT_PUT_BLOCK_AWAITING, "block_written", TO(DONE) | TO(AWAITING) | TO(SENDING) | TO(PLACING) | TO(PAUSING)},
    {CLIENT_PUT_BLOCK_AWAITING, "status closed", TO(SENDING) | TO(PLACING) | TO(PAUSING)},
    {CLIENT_PUT_BLOCK_AWAITING, "timeout", TO(PLACING) | TO(PAUSING)},
    {CLIENT_PUT_BLOCK_AWAITING, "aborted", TO(FAILED)},
    {CLIENT_PUT_BLOCK_PAUSING, "command", TO(SENDING) | TO(PLACING)},
    {CLIENT_PUT_BLOCK_PAUSING, "put_done", TO(PLACING)},
    {CLIENT_PUT_BLOCK_PAUSING, "timeout", TO(SENDING) | TO(PLACING)},
    {CLIENT_PUT_BLOCK_PAUSING, "aborted", TO(FAILED)},
};
#undef TO

const struct dfs_gate dfs_client_put_block_gate = {
    "put_block",          phase_names, phase_edges, CLIENT_PUT_BLOCK_PHASE_COUNT, "the upload of one block",
    DFS_GATE_PATHS(paths)};

static struct dfs_client *client_of(const struct client_put_block *block)
{
    return block->put->client;
}

static void enter(struct client_put_block *block, enum client_put_block_phase next, const char *why)
{
    DFS_GATE(&client_of(block)->env, &dfs_client_put_block_gate, block->phase, next, why);
}

/* Frames --------------------------------------------------------------------------------------------------------------------- */

static struct client_frame **frame_slot(struct client_put_block *block, uint32_t number)
{
    return &block->frames[number % block->frames_room];
}

/* How long the block is on data servers. */
static uint32_t stored_length(const struct client_put_block *block)
{
    return block->is_sealed ? dfs_seal_bytes(block->length) : block->length;
}

/* How many bytes of the source are in a full frame. */
static uint32_t frame_room(const struct client_put_block *block)
{
    const uint32_t bytes = client_of(block)->budget.frame_bytes;

    return block->is_sealed ? dfs_seal_plain_bytes(bytes) : bytes;
}

/* How many are in the frame that begins at `offset` of the block. */
static uint32_t frame_length(const struct client_put_block *block, uint32_t offset)
{
    DFS_ASSERT(offset <= block->length);
    return frame_room(block) < block->length - offset ? frame_room(block) : block->length - offset;
}

static void drop_frames(struct client_put_block *block)
{
    for (uint32_t i = 0; i < block->frames_room; i++) {
        dfs_client_frame_unref(block->frames[i]);
        block->frames[i] = NULL;
    }
}

size_t dfs_client_put_block_cost(const struct client_put *put, uint32_t length)
{
    const struct dfs_client *client = put->client;
    const uint64_t window = (uint64_t)client->config.bounds.put_window * client->budget.frame_bytes;

    if (put->secret != 0)
        length = dfs_seal_bytes(length);
    return dfs_client_cost(&client->budget, !put->fills_first && length > window ? (uint32_t)window : length);
}

static void waiting_end(struct client_put *put)
{
    DFS_ASSERT(put->waiting > 0);
    put->waiting--;
}

static void block_free(struct client_put_block *block)
{
    struct dfs_client *client = client_of(block);

    drop_frames(block);
    dfs_wipe(&block->seal_key, sizeof block->seal_key);
    dfs_wipe(block->tag_keys, sizeof block->tag_keys);
    if (block->frames != block->window)
        dfs_free(block->frames);
    dfs_client_local_leave(&block->pulls);
    dfs_client_request_stop(&block->place);
    dfs_client_request_stop(&block->recheck);
    dfs_client_timer_stop(&block->timer);
    if (block->stream != NULL)
        dfs_client_stream_abandon(block->stream, block->sent_bytes < stored_length(block));
    if (block->put->filling == block)
        block->put->filling = NULL;
    dfs_list_remove(&block->buffer.link);
    dfs_list_remove(&block->link);
    dfs_client_unreserve(&client->budget, block->reserved);
    if (block->has_slot)
        dfs_client_slot_give(&client->budget);
    else
        waiting_end(block->put);
    dfs_free(block);
}

void dfs_client_put_block_drop(struct client_put_block *block)
{
    enter(block, CLIENT_PUT_BLOCK_FAILED, "aborted");
    block_free(block);
}

/* Failure ---------------------------------------------------------------------------------------------------------------------- */

static void block_send(struct client_put_block *block, const char *why);
static void place_again(struct client_put_block *block, const char *why);

/* Makes room for one more. The oldest goes, but a full server only if all are full: others may work again sooner. */
static void excluded_forget(struct client_put_block *block)
{
    uint32_t oldest = 0;

    while (oldest < block->excluded_count && block->excluded[oldest].status == DFS_NO_SPACE)
        oldest++;
    if (oldest == block->excluded_count)
        oldest = 0;
    block->excluded_count--;
    memmove(&block->excluded[oldest], &block->excluded[oldest + 1],
            (block->excluded_count - oldest) * sizeof block->excluded[0]);
}

static void exclude(struct client_put_block *block, const struct dfs_id *node, enum dfs_status status)
{
    for (uint32_t i = 0; i < block->excluded_count; i++) {
        if (!dfs_id_equal(&block->excluded[i].node, node))
            continue;
        if (status ==
            DFS_NO_SPACE) /* metadata never places a block on a full server, but may have to use one with another failure */
            block->excluded[i].status = (uint8_t)status;
        return;
    }
    if (block->excluded_count == client_of(block)->config.bounds.excluded)
        excluded_forget(block);
    block->excluded[block->excluded_count++] = (struct dfs_w_failure){.node = *node, .status = (uint8_t)status};
}

/* The first replica that has refused the writer's tags may have got changed bytes from the one before it. */
static void exclude_forger(struct client_put_block *block, const struct dfs_w_failure *failures, uint32_t count)
{
    const struct dfs_w_grant *grant = &block->granted.grant;

    for (uint32_t i = 0; i < grant->replicas_count && dfs_grant_is_checked(grant); i++) {
        for (uint32_t k = 0; k < count; k++) {
            if (failures[k].status != DFS_BLOCK_CORRUPT || !dfs_id_equal(&failures[k].node, &grant->replicas[i].node))
                continue;
            if (i > 0)
                exclude(block, &grant->replicas[i - 1].node, DFS_BLOCK_CORRUPT);
            return;
        }
    }
}

static void on_timer(struct client_timer *timer);

/* While there are too few servers, other blocks may use the slot. The memory stays reserved, because it may hold bytes that cannot be read again. A PUT with
 * such a block starts no new ones. */
static void slot_release(struct client_put_block *block)
{
    if (!block->has_slot)
        return;
    block->has_slot = false;
    block->put->waiting++;
    dfs_client_slot_give(&client_of(block)->budget);
}

static void slot_acquire(struct client_put_block *block)
{
    if (block->has_slot)
        return;
    block->has_slot = true;
    waiting_end(block->put);
    dfs_client_slot_take(&client_of(block)->budget);
    dfs_client_command_ready(&block->put->base);
}

/* `replace`: after the pause the block is placed again; otherwise it is sent to the same server again. */
static void pause_block(struct client_put_block *block, bool replace, dfs_duration_ns wait_ns, const char *why)
{
    DFS_ASSERT(block->stream == NULL);
    block->pause_replace = replace;
    enter(block, CLIENT_PUT_BLOCK_PAUSING, why);
    dfs_client_timer_set_after(&block->timer, wait_ns);
}

/* Takes the block off its server. Its bytes are read from the source again, unless they are kept. */
static void start_over(struct client_put_block *block)
{
    if (block->stream != NULL)
        dfs_client_stream_abandon(block->stream, block->sent_bytes < stored_length(block));
    block->stream = NULL;
    dfs_client_request_stop(&block->recheck);
    dfs_client_timer_stop(&block->timer);
    dfs_list_remove(&block->buffer.link);
    DFS_ASSERT(block->left_bytes <= block->put->base.done_bytes);
    block->put->base.done_bytes -= block->left_bytes;
    block->left_bytes = 0;
    block->left_frames = 0;
    block->sent_bytes = 0;
    block->sent_frames = 0;
    block->crc = 0;
    if (!block->kept) {
        dfs_client_local_leave(&block->pulls);
        drop_frames(block);
        block->pulled_bytes = 0;
        block->pulled_frames = 0;
    }
}

/* Whether the server did nothing wrong. It may have other bytes under the same name (EXISTS). Or the grant was old: its key has expired, or the server was
 * restarted since. A server that refuses a grant made a moment ago is excluded. */
static bool is_blameless(const struct client_put_block *block, enum dfs_status status)
{
    const bool was_placed_again = block->granted.grant.block.generation > 1;

    return status == DFS_EXISTS ||
           ((status == DFS_GRANT_EXPIRED || status == DFS_STALE_INCARNATION) && !was_placed_again);
}

/* The first server that the primary has named, or the primary itself. */
static const struct dfs_addr *culprit(const struct client_put_block *block, const struct dfs_w_failure *failures,
                                      uint32_t count)
{
    for (uint32_t i = 0; count > 0 && i < block->granted.grant.replicas_count; i++) {
        if (dfs_id_equal(&block->granted.replicas[i].node, &failures[0].node))
            return &block->granted.replicas[i].addr;
    }
    return &block->granted.replicas[0].addr;
}

/*
 * The block was not stored. It is sent to the same server again if its connection broke or it is busy, otherwise placed at other servers. May end the
 * command. `failures` are the servers that the primary named; without any, the primary itself has failed.
 */
static void block_failed(struct client_put_block *block, enum dfs_status status, dfs_duration_ns retry_after_ns,
                         const char *words, const struct dfs_w_failure *failures, uint32_t failures_count,
                         const char *why)
{
    struct client_put *put = block->put;
    struct dfs_client *client = put->client;
    char said[CLIENT_WORDS_BYTES];
    char host[DFS_HOST_TEXT_BYTES];
    /* Otherwise the clock of the server is wrong, and it is excluded. If metadata refuses the token too, the new placement fails. */
    const bool token_is_renewed = status == DFS_TOKEN_EXPIRED && (block->serial != client->identity.serial ||
                                                                  dfs_client_identity_renew_if_over(&client->identity));

    DFS_ASSERT(status != DFS_OK && block->has_slot);
    dfs_client_say(said, "block %u was not stored by data server %s: %.200s", (unsigned)block->index,
                   dfs_addr_text(culprit(block, failures, failures_count), host), words);
    start_over(block);
    /* A hard mount repeats a failed upload, unless it has dropped the bytes that are stored. */
    const bool must_persist =
        dfs_client_commands_are_hard(&client->commands) && !put->can_begin_again && dfs_client_is_outage(status);

    if (++block->tries > TRIES_MAX && !must_persist) {
        dfs_client_put_fail(put, status, said);
        return;
    }
    dfs_client_command_error(&put->base, status, said);

    const dfs_duration_ns back_off_ns = dfs_client_back_off(&client->env, block->tries);
    const dfs_duration_ns wait_ns = retry_after_ns > back_off_ns ? retry_after_ns : back_off_ns;

    /* The same server once more, with a higher attempt: its connection broke, or a frame arrived damaged. */
    if (block->resends == 0 && (((status == DFS_UNREACHABLE || status == DFS_ABORTED) && failures_count == 0) ||
                                status == DFS_BLOCK_CORRUPT)) {
        block->resends++;
        block_send(block, why);
        return;
    }
    if (block->resends == 0 && (status == DFS_UNAVAILABLE || token_is_renewed)) {
        block->resends++;
        pause_block(block, false, wait_ns, why);
        return;
    }
    if (!is_blameless(block, status)) {
        for (uint32_t i = 0; i < failures_count; i++)
            exclude(block, &failures[i].node, (enum dfs_status)failures[i].status);
        if (failures_count == 0)
            exclude(block, &block->granted.replicas[0].node, status);
        exclude_forger(block, failures, failures_count);
    }
    block->generation = block->granted.grant.block.generation + 1;
    /* Metadata does not place the block on a full server again. So a few tries are enough, unless many servers have filled up at the same time. */
    if ((status == DFS_NO_SPACE && block->tries <= FULL_TRIES_MAX) ||
        (block->tries <= 2 && status != DFS_STALE_INCARNATION))
        place_again(block, why);
    else
        pause_block(block, true, wait_ns, why);
}

/* From the source --------------------------------------------------------------------------------------------------------------- */

static void send_ready(struct client_put_block *block);
static void block_send_first(struct client_put_block *block, const char *why);

static void pull_frame(struct client_put_block *block, uint32_t bytes)
{
    const uint32_t room = block->is_sealed ? dfs_seal_bytes(bytes) : bytes;
    struct dfs_buf *buf = dfs_client_buffer_new(&client_of(block)->budget, room, &block->buffer);

    DFS_ASSERT(bytes > 0 && bytes <= block->length - block->pulled_bytes);
    if (buf == NULL)
        return; /* on_buffer goes on */
    buf->count = bytes;
    dfs_client_pull(&block->pulls, block->put->source, block->offset + block->pulled_bytes, buf, room - bytes, bytes,
                    block->pulled_frames); /* behind the room that sealing takes */
    dfs_buf_unref(buf);
    block->pulled_bytes += bytes;
    block->pulled_frames++;
}

/* Asks the source for the next frames, as far as the window and the memory allow. */
static void pull_more(struct client_put_block *block)
{
    const struct dfs_client *client = client_of(block);

    if (block->phase == CLIENT_PUT_BLOCK_FILLING) {
        /* one piece at a time, because the source cannot seek */
        if (!dfs_client_local_is_busy(&block->pulls) && block->pulled_bytes < block->length)
            pull_frame(block, frame_length(block, block->pulled_bytes));
        return;
    }
    while (block->phase == CLIENT_PUT_BLOCK_SENDING && !block->kept && block->pulled_bytes < block->length &&
           block->pulled_frames - block->left_frames < client->config.bounds.put_window &&
           !dfs_list_linked(&block->buffer.link))
        pull_frame(block, frame_length(block, block->pulled_bytes));
}

static void on_buffer(struct client_buffer_waiter *waiter)
{
    pull_more(dfs_container_of(waiter, struct client_put_block, buffer));
}

/* The whole block is in memory. */
static void filled(struct client_put_block *block)
{
    struct client_put *put = block->put;

    DFS_ASSERT(block->filled_bytes == block->length && block->length > 0);
    put->filling = NULL;
    block->kept = true;
    if (block->generation > 1) {
        place_again(block, "source");
    } else if (dfs_client_put_take_grant(put, block)) {
        block_send_first(block, "source");
    } else {
        enter(block, CLIENT_PUT_BLOCK_PLACING, "source"); /* the page with its first placement is on its way */
    }
    dfs_client_command_ready(&put->base);
}

/* A source of unknown size has ended within this block, or with the block before it. */
static void source_ended(struct client_put_block *block)
{
    struct client_put *put = block->put;

    put->size_bytes = block->offset + block->filled_bytes;
    put->base.total_bytes = put->size_bytes;
    put->filling = NULL;
    if (block->filled_bytes == 0) {
        put->blocks = block->index;
        enter(block, CLIENT_PUT_BLOCK_DONE, "source");
        block_free(block);
        dfs_client_put_moved_on(put, "source");
        return;
    }
    put->blocks = block->index + 1;
    block->length = block->filled_bytes;
    filled(block);
}

static void address_frame(const struct client_put_block *block, struct client_frame *frame)
{
    const struct dfs_w_grant *grant = &block->granted.grant;

    dfs_client_frame_address(frame, block->attempt, block->tag_keys,
                             dfs_grant_is_checked(grant) ? grant->replicas_count : 0);
}

static void frame_is_ready(struct client_put_block *block, struct client_frame *frame)
{
    frame->references++;
    *frame_slot(block, frame->offset / client_of(block)->budget.frame_bytes) = frame;
    if (block->phase == CLIENT_PUT_BLOCK_SENDING) {
        send_ready(block);
        return;
    }
    DFS_ASSERT(block->phase == CLIENT_PUT_BLOCK_FILLING);
    block->filled_bytes += frame->plain_bytes;
    if (block->filled_bytes < block->pulled_bytes)
        source_ended(block);
    else if (block->filled_bytes == block->length)
        filled(block);
    else
        pull_more(block);
}

static void on_pulled(void *user, struct client_transfer *transfer, const struct dfs_event *event)
{
    struct client_put_block *block = user;
    struct client_put *put = block->put;
    char words[CLIENT_WORDS_BYTES];

    if (transfer->job != NULL) {
        frame_is_ready(block, dfs_container_of(transfer->job, struct client_frame, job));
        return;
    }
    const uint32_t wanted = (uint32_t)transfer->buf->count;
    const uint64_t count = event->local.count;

    if (event->local.status != DFS_OK) {
        dfs_client_say(words, "cannot read the source: %s", dfs_status_words(event->local.status));
        dfs_client_put_fail(put, event->local.status, words);
        return;
    }
    if (count > wanted || (count < wanted && !(put->cut_by_size && block->phase == CLIENT_PUT_BLOCK_FILLING))) {
        dfs_client_say(words, "the source is shorter than the expected %llu bytes: it changed while it was being read",
                       (unsigned long long)put->size_bytes);
        dfs_client_put_fail(put, DFS_IO, words);
        return;
    }
    dfs_client_command_progress(&put->base);
    if (count == 0) {
        source_ended(block);
        return;
    }
    struct client_frame *frame = dfs_client_frame_new(transfer->buf, transfer->tag * put->client->budget.frame_bytes,
                                                      block->is_sealed ? &block->seal_key : NULL);

    if (block->phase == CLIENT_PUT_BLOCK_SENDING)
        address_frame(block, frame);
    dfs_client_frame_close(frame, &block->pulls, block->is_sealed ? dfs_seal_bytes(wanted) - wanted : 0,
                           (uint32_t)count);
    if (!frame->job.is_running)
        frame_is_ready(block, frame);
    dfs_client_frame_unref(frame);
}

/* To the server ------------------------------------------------------------------------------------------------------------------- */

static void on_message(struct client_stream *stream, const struct dfs_incoming *in);
static void on_sent(struct client_stream *stream);
static void on_lost(struct client_stream *stream, enum dfs_status status, const char *words);

static const struct client_stream_ops stream_ops = {.message = on_message, .sent = on_sent, .lost = on_lost};

static void set_silence_timer(struct client_put_block *block)
{
    dfs_client_timer_set_after(&block->timer, dfs_time_min(RECHECK_NS, client_of(block)->config.request_timeout_ns));
}

static void send_frame(struct client_put_block *block, struct client_frame *frame)
{
    struct dfs_buf *buf = frame->buf;

    DFS_ASSERT(frame->offset == block->sent_bytes && frame->bytes <= stored_length(block) - block->sent_bytes);
    if (block->sent_frames == block->left_frames) /* until now the server had nothing to take */
        block->stream->heard_at = client_of(block)->clock.now;
    if (frame->attempt != block->attempt) {
        address_frame(block, frame);
        dfs_client_frame_sign(frame);
    }
    const struct dfs_m_block_data m = {.is_extended = frame->tags_count > 0,
                                       .offset = frame->offset,
                                       .crcs = frame->crcs,
                                       .crcs_count = frame->crcs_count,
                                       .tags = frame->tags,
                                       .tags_count = frame->tags_count};

    block->crc = dfs_crc32c_combine(block->crc, dfs_client_frame_crc(frame, 0), frame->bytes);
    buf->is_sealed = block->is_sealed && dfs_attempt_may_leave_tls(block->attempt);
    buf->is_checked = dfs_grant_is_checked(&block->granted.grant);
    dfs_client_stream_send(block->stream, DFS_MSG_BLOCK_DATA, &m, buf, 0, frame->bytes);
    block->sent_bytes += frame->bytes;
    block->sent_frames++;
}

/* Sends the frames that are in memory, in order. */
static void send_ready(struct client_put_block *block)
{
    while (block->sent_bytes < stored_length(block) &&
           block->sent_frames - block->left_frames < client_of(block)->config.bounds.put_window) {
        struct client_frame **slot = frame_slot(block, block->sent_frames);

        if (*slot == NULL)
            return;
        send_frame(block, *slot);
        if (!block->kept) {
            dfs_client_frame_unref(*slot);
            *slot = NULL;
        }
    }
    if (block->sent_bytes == stored_length(block) && block->phase == CLIENT_PUT_BLOCK_SENDING)
        enter(block, CLIENT_PUT_BLOCK_AWAITING, "sent");
}

/* Sends the block to the first server of its placement, from its beginning. */
static void block_send(struct client_put_block *block, const char *why)
{
    const struct dfs_w_replica *primary = &block->granted.replicas[0];
    const struct dfs_m_block_write m = {.grant = block->granted.grant,
                                        .attempt = ++block->attempt,
                                        .hop = 0,
                                        .length_bytes = stored_length(block),
                                        .durability = (uint8_t)block->put->durability};

    DFS_ASSERT(block->has_grant && block->stream == NULL && block->sent_bytes == 0);
    enter(block, CLIENT_PUT_BLOCK_SENDING, why);
    block->serial = client_of(block)->identity.serial;
    block->stream =
        dfs_client_stream_open(&client_of(block)->nodes, &primary->node, &primary->addr, block, &stream_ops);
    dfs_client_stream_send(block->stream, DFS_MSG_BLOCK_WRITE, &m, NULL, 0, 0);
    set_silence_timer(block);
    pull_more(block);
    send_ready(block);
}

/* The first placement may be as old as the PUT. Servers that failed since would cost every block a timeout, so another placement without them is asked for.
 * Only once: if there are no other servers, these are tried. */
static void block_send_first(struct client_put_block *block, const char *why)
{
    const struct dfs_w_grant *grant = &block->granted.grant;

    for (uint32_t i = 0; i < grant->replicas_count; i++) {
        const struct dfs_id *node = &block->granted.replicas[i].node;

        if (dfs_client_node_view(&client_of(block)->nodes, node).avoided)
            exclude(block, node, DFS_UNREACHABLE);
    }
    if (block->excluded_count == 0) {
        block_send(block, why);
        return;
    }
    block->generation = grant->block.generation + 1;
    place_again(block, why);
}

static void on_sent(struct client_stream *stream)
{
    struct client_put_block *block = stream->owner;
    const uint32_t bytes = frame_length(block, block->left_bytes);

    DFS_ASSERT(block->left_frames < block->sent_frames);
    block->left_frames++;
    block->left_bytes += bytes;
    block->put->base.done_bytes += bytes;
    dfs_client_command_progress(&block->put->base);
    if (block->phase != CLIENT_PUT_BLOCK_SENDING)
        return;
    send_ready(block);
    pull_more(block);
}

/* A good receipt names these bytes and a server of the placement that was not restarted since, and is as durable as the caller wants. */
static bool receipt_is_good(const struct client_put_block *block, const struct dfs_w_receipt *receipt)
{
    const struct dfs_w_grant *grant = &block->granted.grant;

    if (!dfs_id_equal(&receipt->block.file, &grant->block.file) || receipt->block.index != grant->block.index ||
        receipt->block.generation != grant->block.generation || receipt->length_bytes != stored_length(block) ||
        receipt->crc32c != block->crc || (block->put->durability == DFS_DURABILITY_SYNC && receipt->durable == 0))
        return false;
    for (uint32_t i = 0; i < grant->replicas_count; i++)
        if (dfs_id_equal(&grant->replicas[i].node, &receipt->node))
            return grant->replicas[i].incarnation == receipt->incarnation;
    return false;
}

/* Copies the good receipts of different servers to `good`. Returns their number. */
static uint32_t copy_good_receipts(const struct client_put_block *block, const struct dfs_m_block_written *m,
                                   struct dfs_w_receipt good[DFS_REPLICAS_MAX])
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < m->receipts_count; i++) {
        bool seen = false;

        for (uint32_t k = 0; k < count; k++)
            seen = seen || dfs_id_equal(&good[k].node, &m->receipts[i].node);
        if (!seen && receipt_is_good(block, &m->receipts[i]))
            good[count++] = m->receipts[i];
    }
    return count;
}

static void keep_receipts(struct client_put_block *block, const struct dfs_w_receipt *good, uint32_t count)
{
    struct client_put *put = block->put;

    if (put->receipts_room - put->receipts_count < count) {
        put->receipts_room = put->receipts_room == 0 ? 16 : put->receipts_room * 2;
        put->receipts = dfs_realloc_array(put->receipts, put->receipts_room, sizeof *put->receipts);
    }
    DFS_ASSERT(put->receipts_room - put->receipts_count >= count && block->index < put->stored_room);
    memcpy(put->receipts + put->receipts_count, good, count * sizeof *good);
    put->receipts_count += count;
    put->stored[block->index] =
        (struct client_put_stored){.crc = block->crc, .generation = block->granted.grant.block.generation};
}

/* Avoids the servers that the server before them in the chain could not reach. */
static void avoid_unreached(const struct client_put_block *block, const struct dfs_m_block_written *m)
{
    const struct client_grant *granted = &block->granted;

    for (uint32_t i = 0; i < m->failures_count; i++) {
        const enum dfs_status status = (enum dfs_status)m->failures[i].status;

        if (status != DFS_TIMEOUT && status != DFS_UNREACHABLE)
            continue;
        for (uint32_t k = 1; k < granted->grant.replicas_count; k++) {
            if (dfs_id_equal(&granted->replicas[k].node, &m->failures[i].node))
                dfs_client_node_avoid(&client_of(block)->nodes, &granted->replicas[k]);
        }
    }
}

static void on_written(struct client_put_block *block, const struct dfs_m_block_written *m)
{
    struct client_put *put = block->put;
    struct dfs_w_receipt good[DFS_REPLICAS_MAX];
    const uint32_t count = copy_good_receipts(block, m, good);
    /* The leader decides which servers are absent, and leaves them out of the grant. */
    const uint32_t granted = put->ack == DFS_ACK_AVAILABLE ? block->granted.grant.replicas_count : 0;
    const uint32_t needed = granted > put->receipts_needed ? granted : put->receipts_needed;

    avoid_unreached(block, m);
    if (dfs_written_is_early(m) && (block->phase != CLIENT_PUT_BLOCK_AWAITING || count < needed)) {
        DFS_GATE_STAY(&client_of(block)->env, &dfs_client_put_block_gate, block->phase, "block_written");
        return; /* more copies are on their way */
    }
    if (block->phase == CLIENT_PUT_BLOCK_AWAITING && count >= needed) {
        dfs_client_command_progress(&put->base);
        keep_receipts(block, good, count);
        put->base.done_bytes += block->length - block->left_bytes;
        if (dfs_written_is_early(m))
            dfs_client_stream_abandon(block->stream, false);
        else
            dfs_client_stream_close(block->stream);
        block->stream = NULL;
        enter(block, CLIENT_PUT_BLOCK_DONE, "block_written");
        block_free(block);
        dfs_client_put_moved_on(put, "block_written");
        return;
    }
    const enum dfs_status status = m->status != DFS_OK     ? (enum dfs_status)m->status
                                   : m->failures_count > 0 ? (enum dfs_status)m->failures[0].status
                                                           : DFS_RECEIPT_INVALID;
    char words[CLIENT_WORDS_BYTES];

    dfs_client_stream_close(block->stream); /* the server has ended it */
    block->stream = NULL;
    dfs_client_say(words, "%u of %u replicas stored: %s", (unsigned)count, (unsigned)needed, dfs_status_words(status));
    block_failed(block, status == DFS_OK ? DFS_RECEIPT_INVALID : status, 0, words, m->failures, m->failures_count,
                 "block_written");
}

static void on_message(struct client_stream *stream, const struct dfs_incoming *in)
{
    struct client_put_block *block = stream->owner;
    struct client_status answer;

    dfs_buf_unref(in->bulk);
    if (dfs_client_is_status(in, &answer) && answer.status != DFS_OK) {
        dfs_client_stream_close(stream); /* the server has ended it */
        block->stream = NULL;
        block_failed(block, answer.status, answer.retry_after_ns, answer.words, NULL, 0, "status");
        return;
    }
    const struct dfs_m_block_written *m = in->body;

    if (in->number != DFS_MSG_BLOCK_WRITTEN || !dfs_id_equal(&m->block.file, &block->put->file) ||
        m->block.index != block->index || m->block.generation != block->granted.grant.block.generation) {
        dfs_client_node_fail(stream->node, DFS_BAD_REQUEST,
                             "unexpected response to a block write; check that the dfs versions are compatible");
        return;
    }
    on_written(block, m);
}

static void on_lost(struct client_stream *stream, enum dfs_status status, const char *words)
{
    struct client_put_block *block = stream->owner;

    dfs_client_stream_close(stream);
    block->stream = NULL;
    block_failed(block, status, 0, words, NULL, 0, status == DFS_TIMEOUT ? "timeout" : "closed");
}

/* Placing ------------------------------------------------------------------------------------------------------------------------- */

static void place_send(struct client_request *request)
{
    struct client_put_block *block = dfs_container_of(request, struct client_put_block, place);
    const struct dfs_m_put_place m = {.file = block->put->file,
                                      .epoch = block->put->epoch,
                                      .first = block->index,
                                      .count = 1,
                                      .generation = block->generation,
                                      .excluded = block->excluded,
                                      .excluded_count = block->excluded_count};

    dfs_client_request_send(request, DFS_MSG_PUT_PLACE, &m);
}

static void place_again(struct client_put_block *block, const char *why)
{
    DFS_ASSERT(block->stream == NULL);
    enter(block, CLIENT_PUT_BLOCK_PLACING, why);
    dfs_client_request_start(&block->place);
}

/* Too few servers are left without the excluded ones, or they have no room. After a while all of them may be tried again. */
static void wait_for_servers(struct client_put_block *block, dfs_duration_ns wait_ns)
{
    block->excluded_count = 0;
    slot_release(block);
    pause_block(block, true, wait_ns, "status");
}

static void place_answered(struct client_request *request, const struct dfs_incoming *in)
{
    struct client_put_block *block = dfs_container_of(request, struct client_put_block, place);
    struct client_put *put = block->put;
    struct dfs_m_put_placed placed;
    struct client_status answer;
    dfs_duration_ns wait_ns = 0;

    if (dfs_client_is_status(in, &answer) && answer.status != DFS_OK) {
        /* Before the restart, metadata may have granted this generation to other data servers, and the answer was lost. */
        if (answer.status == DFS_UPLOAD_LOST)
            block->generation++;
        if (dfs_client_put_may_wait(put, &answer, &wait_ns))
            wait_for_servers(block, wait_ns);
        else
            dfs_client_put_refused(put, request, &answer);
        return;
    }
    if (in->number != DFS_MSG_PUT_PLACED || !dfs_client_placements(in, &placed) || placed.first != block->index ||
        placed.grants_count != 1 || !dfs_client_put_grant_is_good(put, &placed.grants[0], block->index)) {
        dfs_client_put_fail(
            put, DFS_BAD_REQUEST,
            "unexpected PUT_PLACE response from the metadata server; check that the dfs versions are compatible");
        return;
    }
    put->lacks_since = DFS_NEVER;
    dfs_client_put_lease_renewed(put);
    dfs_client_put_block_granted(block, &placed.grants[0], placed.tag_keys);
    block->resends = 0;
    slot_acquire(block);
    block_send(block, "put_placed");
}

void dfs_client_put_block_granted(struct client_put_block *block, const struct dfs_w_grant *grant,
                                  const struct dfs_w_tag_key *tag_keys)
{
    dfs_client_grant_copy(grant, &block->granted);
    block->has_grant = true;
    for (uint32_t i = 0; i < grant->replicas_count && dfs_grant_is_checked(grant); i++)
        memcpy(block->tag_keys[i].bytes, tag_keys[i].key, DFS_KEY_BYTES);
}

void dfs_client_put_block_page_came(struct client_put_block *block)
{
    if (block->phase != CLIENT_PUT_BLOCK_PLACING || block->has_grant || dfs_client_request_is_running(&block->place))
        return;
    if (dfs_client_put_take_grant(block->put, block))
        block_send(block, "put_placed");
}

/* Evicted servers ---------------------------------------------------------------------------------------------------- */

static void recheck_send(struct client_request *request)
{
    const struct client_put_block *block = dfs_container_of(request, struct client_put_block, recheck);
    const struct dfs_m_put_place m = {.file = block->put->file,
                                      .epoch = block->put->epoch,
                                      .first = block->index,
                                      .count = 1,
                                      .generation = block->granted.grant.block.generation};

    dfs_client_request_send(request, DFS_MSG_PUT_PLACE, &m);
}

static void recheck_answered(struct client_request *request, const struct dfs_incoming *in)
{
    struct client_put_block *block = dfs_container_of(request, struct client_put_block, recheck);
    const struct client_grant *granted = &block->granted;
    struct dfs_w_failure failures[DFS_REPLICAS_MAX];
    struct dfs_m_put_placed placed;
    uint32_t count = 0;

    if (dfs_client_put_if_lost(block->put, request, in) || in->number != DFS_MSG_PUT_PLACED ||
        !dfs_client_placements(in, &placed) || placed.grants_count != 1)
        return;
    for (uint32_t i = 0; i < granted->grant.replicas_count; i++) {
        if (dfs_grant_confirms(&placed.grants[0], &granted->replicas[i]))
            continue;
        failures[count++] = (struct dfs_w_failure){.node = granted->replicas[i].node, .status = DFS_TIMEOUT};
        dfs_client_node_avoid(&client_of(block)->nodes, &granted->replicas[i]);
    }
    if (count > 0)
        block_failed(block, DFS_TIMEOUT, 0, "it does not respond, and was evicted", failures, count, "timeout");
}

/* May end the command. A grant of an earlier leader cannot be repeated: the new one would choose other servers for the
 * same block name. */
static void recheck(struct client_put_block *block)
{
    if (block->granted.grant.epoch != block->put->epoch) {
        DFS_MARK(&block->put->client->env, CLIENT_BLOCK_MOVED_AFTER_FAILOVER);
        block_failed(block, DFS_GRANT_EXPIRED, 0, "no response since the metadata server changed", NULL, 0, "timeout");
    } else if (!dfs_client_request_is_running(&block->put->resume)) {
        dfs_client_request_start(&block->recheck);
    }
}

/* Time ------------------------------------------------------------------------------------------------------------------------------ */

static void on_silence(struct client_put_block *block)
{
    struct dfs_client *client = client_of(block);
    struct client_stream *stream = block->stream;
    const dfs_time_ns silent_at = dfs_time_add(stream->heard_at, client->config.request_timeout_ns);

    /* Everything that was read has been sent: the block waits for the source, not for the server. */
    if (block->phase == CLIENT_PUT_BLOCK_SENDING && block->sent_frames == block->left_frames) {
        set_silence_timer(block);
        return;
    }
    if (client->clock.now < silent_at) {
        const bool is_due = client->clock.now - stream->heard_at >= RECHECK_NS;

        dfs_client_timer_set(&block->timer,
                             dfs_time_min(silent_at, (is_due ? client->clock.now : stream->heard_at) + RECHECK_NS));
        if (is_due)
            recheck(block);
        return;
    }
    if (client->clock.now >= dfs_time_add(stream->node->heard_at, client->config.request_timeout_ns)) {
        dfs_client_node_fail(stream->node, DFS_TIMEOUT, dfs_status_words(DFS_TIMEOUT)); /* on_lost goes on */
        return;
    }
    /* The server answers other blocks, so only this one is stuck. */
    block_failed(block, DFS_TIMEOUT, 0, dfs_status_words(DFS_TIMEOUT), NULL, 0, "timeout");
}

static void on_timer(struct client_timer *timer)
{
    struct client_put_block *block = dfs_container_of(timer, struct client_put_block, timer);

    switch (block->phase) {
    case CLIENT_PUT_BLOCK_SENDING:
    case CLIENT_PUT_BLOCK_AWAITING:
        on_silence(block);
        return;
    case CLIENT_PUT_BLOCK_PAUSING:
        if (block->pause_replace)
            place_again(block, "timeout");
        else
            block_send(block, "timeout");
        return;
    case CLIENT_PUT_BLOCK_FILLING:
    case CLIENT_PUT_BLOCK_PLACING:
    case CLIENT_PUT_BLOCK_DONE:
    case CLIENT_PUT_BLOCK_FAILED:
    case CLIENT_PUT_BLOCK_PHASE_COUNT:
        break;
    }
    dfs_unreachable("a timer fired in an unexpected block upload state");
}

/* Begin ------------------------------------------------------------------------------------------------------------------------------ */

static void stored_grow(struct client_put *put, uint32_t index)
{
    size_t room = put->stored_room == 0 ? 4 : put->stored_room;

    while (room <= index)
        room *= 2;
    if (room == put->stored_room)
        return;
    put->stored = dfs_realloc_array(put->stored, room, sizeof *put->stored);
    memset(put->stored + put->stored_room, 0, (room - put->stored_room) * sizeof *put->stored);
    put->stored_room = room;
}

void dfs_client_put_block_start(struct client_put *put, uint32_t index, uint32_t generation, size_t reserved)
{
    struct dfs_client *client = put->client;
    struct client_put_block *block = dfs_alloc_zero(sizeof *block);
    const uint64_t offset = dfs_client_put_offset(put, index);

    DFS_ASSERT(put->phase == CLIENT_PUT_WRITING && generation > 0);
    stored_grow(put, index);
    block->put = put;
    block->index = index;
    block->generation = generation;
    block->offset = offset;
    block->length = (uint32_t)(dfs_client_put_offset(put, index + 1) - offset);
    block->reserved = reserved;
    block->is_sealed = put->secret != 0;
    if (block->is_sealed)
        dfs_seal_block_key(&put->seal_key, index, &block->seal_key);
    dfs_list_init(&block->buffer.link);
    block->buffer.resume = on_buffer;
    dfs_client_request_init(&block->place, &client->session, &put->base, place_send, place_answered);
    dfs_client_request_init(&block->recheck, &client->session, &put->base, recheck_send, recheck_answered);
    dfs_client_timer_init(&block->timer, &client->clock, on_timer);
    dfs_client_local_init(&block->pulls, &client->transfers, block, on_pulled);
    dfs_list_push(&put->running, &block->link);
    dfs_client_slot_take(&client->budget);
    block->has_slot = true;
    if (!put->fills_first) {
        block->frames = block->window;
        block->frames_room = client->config.bounds.put_window;
        block->phase = CLIENT_PUT_BLOCK_PAUSING; /* on to the network */
        if (generation > 1) {
            place_again(block, "put_done");
        } else {
            (void)dfs_client_put_take_grant(put, block);
            DFS_ASSERT(block->has_grant);
            block_send_first(block, "command");
        }
        return;
    }
    DFS_ASSERT(put->filling == NULL);
    block->frames_room = (block->length + frame_room(block) - 1) / frame_room(block);
    block->frames = dfs_alloc_zero_array(block->frames_room, sizeof(struct client_frame *));
    block->phase = CLIENT_PUT_BLOCK_FILLING;
    put->filling = block;
    pull_more(block);
}
