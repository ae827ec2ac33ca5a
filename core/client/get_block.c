/* The machine of one block of a GET. */
#include "core/client/get_block.h"

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/base/seal.h"
#include "core/env/marks.h"
#include "core/env/trace.h"
#include "core/wire/grant.h"

#include <string.h>

static const char *const phase_names[] = {
#define X(name) #name,
    CLIENT_GET_BLOCK_PHASES(X)
#undef X
};

#define TO(phase) (1u << CLIENT_GET_BLOCK_##phase)
static const uint32_t phase_edges[CLIENT_GET_BLOCK_PHASE_COUNT] = {
    [CLIENT_GET_BLOCK_READING] = TO(PLANNING) | TO(HELD) | TO(DONE) | TO(FAILED),
    [CLIENT_GET_BLOCK_PLANNING] = TO(READING) | TO(FAILED),
    [CLIENT_GET_BLOCK_SHARING] = TO(HELD) | TO(DONE) | TO(FAILED),
    [CLIENT_GET_BLOCK_HELD] = TO(DONE) | TO(FAILED),
}; /* DONE and FAILED lead nowhere */
static const struct dfs_path paths[] = {
    {CLIENT_GET_BLOCK_READING, "block_data", TO(DONE) | TO(HELD) | TO(PLANNING)},
    {CLIENT_GET_BLOCK_READING, "block_end status closed timeout command get_plan", TO(PLANNING)},
    {CLIENT_GET_BLOCK_READING, "aborted", TO(FAILED)},
    {CLIENT_GET_BLOCK_PLANNING, "get_plan", TO(READING)},
    {CLIENT_GET_BLOCK_PLANNING, "aborted", TO(FAILED)},
    {CLIENT_GET_BLOCK_SHARING, "block_data", TO(DONE) | TO(HELD)},
    {CLIENT_GET_BLOCK_SHARING, "aborted", TO(FAILED)},
    {CLIENT_GET_BLOCK_HELD, "turn", TO(DONE)},
    {CLIENT_GET_BLOCK_HELD, "aborted", TO(FAILED)},
};
#undef TO

const struct dfs_gate dfs_client_get_block_gate = {
    "get_block",          phase_names, phase_edges, CLIENT_GET_BLOCK_PHASE_COUNT, "the download of one block",
    DFS_GATE_PATHS(paths)};

/* Verified bytes that wait for their turn. */
struct held {
    struct dfs_list link; /* block->held */
    struct dfs_buf *buf;
    size_t buf_offset;
    size_t bytes;
    uint64_t offset; /* in the file */
};

static struct dfs_client *client_of(const struct client_get_block *block)
{
    return block->get->client;
}

static void enter(struct client_get_block *block, enum client_get_block_phase next, const char *why)
{
    DFS_GATE(&client_of(block)->env, &dfs_client_get_block_gate, block->phase, next, why);
}

/* Whether it is the block's turn to be pushed in order. */
static bool is_head(const struct client_get_block *block)
{
    return block->get->running.next == &block->link;
}

static uint32_t chunk_down(uint32_t offset)
{
    return offset - offset % DFS_CHUNK_BYTES;
}

/* Widens a range to whole chunks, as data servers have them, because checksums and keys cover these. */
static void read_part(bool is_sealed, uint32_t length, uint32_t *from, uint32_t *to)
{
    const uint32_t piece = is_sealed ? DFS_SEAL_PIECE_BYTES : DFS_CHUNK_BYTES;
    const uint32_t stored = is_sealed ? dfs_seal_bytes(length) : length;
    const uint32_t end = (*to + piece - 1) / piece * DFS_CHUNK_BYTES;

    *from = *from / piece * DFS_CHUNK_BYTES;
    *to = end < stored ? end : stored;
}

size_t dfs_client_get_block_cost(const struct client_get *get, const struct client_want *want)
{
    const struct dfs_client *client = get->client;
    const uint64_t window = (uint64_t)client->config.bounds.get_window * client->budget.frame_bytes;
    uint32_t from = want->slice.skip;
    uint32_t to = want->reach;

    read_part(want->seal != NULL, want->planned->length_bytes, &from, &to);
    return dfs_client_cost(&client->budget, !get->ordered && to - from > window ? (uint32_t)window : to - from);
}

/* Readers ----------------------------------------------------------------------------------------------------------------------- */

static bool reader_is_active(const struct client_reader *reader)
{
    return reader->stream != NULL || !dfs_list_empty(&reader->frames);
}

/* Takes the reader off its stream, if it has one. The rest that the server sends is dropped; if that is much, the connection is closed. */
static void reader_leave(struct client_reader *reader)
{
    struct dfs_list *at;

    dfs_client_local_leave(&reader->works);
    while ((at = dfs_list_pop(&reader->frames)) != NULL)
        dfs_client_frame_unref(dfs_container_of(at, struct client_frame, link));
    reader->failure = DFS_OK;
    if (reader->stream != NULL) {
        const uint32_t waste = client_of(reader->block)->config.bounds.waste;

        dfs_client_stream_abandon(reader->stream, reader->block->read_to - reader->at > waste);
    }
    reader->stream = NULL;
}

static void readers_leave(struct client_get_block *block)
{
    for (uint32_t i = 0; i < DFS_CLIENT_MOST_streams; i++)
        reader_leave(&block->readers[i]);
}

static uint32_t readers_count(const struct client_get_block *block)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < DFS_CLIENT_MOST_streams; i++)
        count += reader_is_active(&block->readers[i]);
    return count;
}

static void on_message(struct client_stream *stream, const struct dfs_incoming *in);
static void on_sent(struct client_stream *stream);
static void on_lost(struct client_stream *stream, enum dfs_status status, const char *words);

static const struct client_stream_ops stream_ops = {.message = on_message, .sent = on_sent, .lost = on_lost};

static bool is_bad(const struct client_get_block *block, const struct dfs_w_replica *replica)
{
    for (uint32_t i = 0; i < block->bad_count; i++)
        if (dfs_id_equal(&block->bad[i].node, &replica->node) && block->bad[i].incarnation == replica->incarnation)
            return true;
    return false;
}

/* The bit of the server's replica in the present plan; 0: it has none. */
static uint32_t bit_of(const struct client_get_block *block, const struct dfs_w_replica *server)
{
    for (uint32_t i = 0; i < block->granted.grant.replicas_count; i++)
        if (dfs_id_equal(&block->granted.replicas[i].node, &server->node) &&
            block->granted.replicas[i].incarnation == server->incarnation)
            return 1u << i;
    return 0;
}

static uint32_t replicas_in_use(const struct client_get_block *block)
{
    uint32_t set = 0;

    for (uint32_t i = 0; i < DFS_CLIENT_MOST_streams; i++)
        if (reader_is_active(&block->readers[i]))
            set |= bit_of(block, &block->readers[i].server);
    return set;
}

/* Not in the set `excluded`, and its copy is not known to be bad. */
static bool may_ask(const struct client_get_block *block, uint32_t replica, uint32_t excluded)
{
    if (block->is_pinned && !dfs_id_equal(&block->granted.replicas[replica].node, &block->get->prefer))
        return false;
    return (excluded >> replica & 1u) == 0 && !is_bad(block, &block->granted.replicas[replica]);
}

static bool may_ask_any(const struct client_get_block *block, uint32_t excluded)
{
    for (uint32_t i = 0; i < block->granted.grant.replicas_count; i++)
        if (may_ask(block, i, excluded))
            return true;
    return false;
}

/* A client that reads an open file piece by piece stays with one replica, so only that server has to cache it. Different
 * clients and files still spread over the replicas. */
static uint32_t preferred(const struct dfs_w_grant *grant)
{
    const uint64_t seed =
        dfs_hash64(dfs_hash64(0, grant->bearer, sizeof grant->bearer), &grant->block.file, sizeof grant->block.file);
    uint64_t highest = 0;
    uint32_t best = 0;

    for (uint32_t i = 0; i < grant->replicas_count; i++) {
        const uint64_t score = dfs_hash64(seed, &grant->replicas[i].node, sizeof grant->replicas[i].node);

        best = score > highest ? i : best;
        highest = dfs_max(highest, score);
    }
    return best;
}

/* The server to ask next: the one with the fewest streams, if possible one that did not just fail. Among equal ones it is random, so that the readers of a
 * file spread over its copies. false: none is left. */
static bool choose(struct client_get_block *block, uint32_t *ret_replica)
{
    struct dfs_client *client = client_of(block);
    const struct dfs_w_grant *grant = &block->granted.grant;
    uint32_t best = UINT32_MAX;
    uint32_t random = 0;

    if (grant->replicas_count == 0)
        return false;
    for (uint32_t i = 0; i < grant->replicas_count && !dfs_id_is_zero(&block->get->prefer); i++)
        block->is_pinned |= dfs_id_equal(&grant->replicas[i].node, &block->get->prefer);
    if (block->get->is_cached)
        random = preferred(grant);
    else
        client->env.rng->random(client->env.ctx, DFS_RNG_CHOICE, &random, sizeof random);
    for (uint32_t i = 0; i < grant->replicas_count; i++) {
        const uint32_t replica = (random % grant->replicas_count + i) % grant->replicas_count;
        const struct client_node_view view = dfs_client_node_view(&client->nodes, &grant->replicas[replica].node);
        const uint32_t burden = view.streams + (view.avoided ? UINT32_MAX / 2 : 0);

        if (!may_ask(block, replica, block->replicas_tried) || burden >= best)
            continue;
        best = burden;
        *ret_replica = replica;
    }
    return best != UINT32_MAX;
}

static bool is_avoided(const struct client_get_block *block, uint32_t replica)
{
    return dfs_client_node_view(&client_of(block)->nodes, &block->granted.replicas[replica].node).avoided;
}

static void set_timer(struct client_get_block *block);

static void reader_open(struct client_get_block *block, struct client_reader *reader, uint32_t replica)
{
    const struct dfs_w_replica *server = &block->granted.replicas[replica];
    const uint32_t from = (uint32_t)dfs_max(chunk_down(block->next), block->read_from);
    const bool is_checked = dfs_grant_is_checked(&block->granted.grant);
    const bool in_tls = is_checked && block->wants_tls;
    const struct dfs_m_block_read m = {.is_extended = in_tls,
                                       .grant = block->granted.grant,
                                       .hop = (uint8_t)replica,
                                       .offset = from,
                                       .length_bytes = block->read_to - from,
                                       .in_tls = in_tls};

    DFS_ASSERT(!reader_is_active(reader) && from < block->read_to);
    block->replicas_tried |= 1u << replica;
    block->serial = client_of(block)->identity.serial;
    reader->block = block;
    reader->server = *server;
    reader->at = from;
    reader->stays_closed = false;
    reader->is_exposed = is_checked && !block->wants_tls;
    reader->stream =
        dfs_client_stream_open(&client_of(block)->nodes, &server->node, &server->addr, reader, &stream_ops);
    dfs_client_stream_send(reader->stream, DFS_MSG_BLOCK_READ, &m, NULL, 0, 0);
    set_timer(block);
}

/* The end of a block -------------------------------------------------------------------------------------------------------------- */

static void drop_held(struct client_get_block *block)
{
    struct dfs_list *at;

    while ((at = dfs_list_pop(&block->held)) != NULL) {
        struct held *held = dfs_container_of(at, struct held, link);

        dfs_buf_unref(held->buf);
        dfs_free(held);
    }
}

static void slot_give(struct client_get_block *block)
{
    struct dfs_client *client = client_of(block);

    DFS_ASSERT(block->has_slot);
    block->has_slot = false;
    dfs_client_unreserve(&client->budget, block->reserved);
    if (!block->is_extra)
        dfs_client_slot_give(&client->budget);
}

static void waiting_end(struct client_get *get)
{
    DFS_ASSERT(get->waiting > 0);
    get->waiting--;
}

/* While the block waits for a plan, maybe until a server is back, other commands may use its slot and memory. Its own GET starts no new blocks. */
static void slot_release(struct client_get_block *block)
{
    slot_give(block);
    block->get->waiting++;
}

/* false: its memory is in use. */
static bool slot_acquire(struct client_get_block *block)
{
    struct dfs_client *client = client_of(block);

    DFS_ASSERT(!block->has_slot);
    if (!dfs_client_reserve(&client->budget, block->reserved))
        return false;
    if (!block->is_extra)
        dfs_client_slot_take(&client->budget);
    block->has_slot = true;
    waiting_end(block->get);
    dfs_client_command_ready(&block->get->base);
    return true;
}

static void surplus_leave(struct client_get_block *block)
{
    if (block->surplus != NULL && block->is_shared)
        block->surplus->waiters--;
    else if (block->surplus != NULL)
        dfs_client_surplus_free(&block->get->surpluses, block->surplus);
    block->surplus = NULL;
}

static void block_free(struct client_get_block *block)
{
    surplus_leave(block);
    block->get->sharing -= block->is_shared;
    dfs_buf_unref(block->share);
    drop_held(block);
    readers_leave(block);
    dfs_wipe(&block->seal_key, sizeof block->seal_key);
    dfs_client_request_stop(&block->plan);
    dfs_client_timer_stop(&block->timer);
    dfs_list_remove(&block->link);
    if (block->has_slot)
        slot_give(block);
    else
        waiting_end(block->get);
    dfs_free(block);
}

void dfs_client_get_block_drop(struct client_get_block *block)
{
    enter(block, CLIENT_GET_BLOCK_FAILED, "aborted");
    block_free(block);
}

/* Forgets the bytes that are here. The servers send them again from the beginning. */
static void start_over(struct client_get_block *block)
{
    drop_held(block);
    DFS_ASSERT(block->delivered_bytes <= block->get->base.done_bytes);
    block->get->base.done_bytes -= block->delivered_bytes;
    block->delivered_bytes = 0;
    block->next = block->read_from;
    block->crc = 0;
    block->mixed = false;
}

static void block_flush(struct client_get_block *block)
{
    struct dfs_list *at;

    DFS_ASSERT(!block->get->ordered || is_head(block));
    while ((at = dfs_list_pop(&block->held)) != NULL) {
        struct held *held = dfs_container_of(at, struct held, link);

        dfs_client_get_push(block->get, held->offset, held->buf, held->buf_offset, held->bytes);
        dfs_buf_unref(held->buf);
        dfs_free(held);
    }
    enter(block, CLIENT_GET_BLOCK_DONE, block->phase == CLIENT_GET_BLOCK_HELD ? "turn" : "block_data");
    block_free(block);
}

/* Pushes the blocks that were held, as far as it is their turn. */
static void flush_heads(struct client_get *get)
{
    struct dfs_list *at;

    while ((at = dfs_list_first(&get->running)) != NULL) {
        struct client_get_block *head = dfs_container_of(at, struct client_get_block, link);

        if (head->phase != CLIENT_GET_BLOCK_HELD)
            return;
        block_flush(head);
    }
}

/* Failure -------------------------------------------------------------------------------------------------------------------------- */

/* Tells metadata that the server did not send its copy, and why. */
static void report_bad(struct client_get_block *block, const struct dfs_w_replica *replica, enum dfs_status status,
                       bool stays_closed)
{
    struct client_session *session = &client_of(block)->session;
    const struct dfs_m_block_bad m = {.is_extended = true,
                                      .block = block->granted.grant.block,
                                      .node = replica->node,
                                      .status = (uint8_t)status,
                                      .stays_closed = stays_closed};

    dfs_client_session_notify(session, DFS_MSG_BLOCK_BAD, &m);
}

static void note_bad(struct client_get_block *block, const struct dfs_w_replica *replica)
{
    const uint32_t bad_max = client_of(block)->config.bounds.bad;

    DFS_ASSERT(block->bad_count <= bad_max);
    if (block->bad_count == bad_max) {
        memmove(&block->bad[0], &block->bad[1], (bad_max - 1) * sizeof block->bad[0]);
        block->bad_count--;
    }
    block->bad[block->bad_count++] = (struct client_bad){.node = replica->node, .incarnation = replica->incarnation};
}

/* Asks for another plan, because no server of this one is left. Fails if all copies were bad and the plan was not the first. May end the command. */
static void plan_again(struct client_get_block *block, const char *why)
{
    struct client_get *get = block->get;
    char words[CLIENT_WORDS_BYTES];

    DFS_ASSERT(readers_count(block) == 0 && block->has_slot);
    if (block->granted.grant.replicas_count == 0) {
        block->hopeful = !block->lost; /* a server that is away may come back with its copy */
        block->worst = DFS_DATA_LOST;
        dfs_client_say(block->worst_words,
                       block->lost
                           ? "all replicas are permanently lost: every data server is up, and none has a replica"
                           : "all data servers with a replica are down");
    }
    dfs_client_say(words, "block %u: %.250s", (unsigned)block->index, block->worst_words);
    /* Compaction may have deleted the replicas since the last plan. The next one tells. */
    if (!block->hopeful && block->plans > 0 && (!get->is_sliced || block->was_hopeless)) {
        dfs_client_get_fail(get, DFS_DATA_LOST, words);
        return;
    }
    block->was_hopeless = !block->hopeful;
    dfs_client_command_error(&get->base, block->worst, words);
    dfs_client_timer_stop(&block->timer);
    dfs_client_request_stop(&block->plan); /* of a hedge */
    enter(block, CLIENT_GET_BLOCK_PLANNING, why);
    slot_release(block);
    if (block->plans++ == 0)
        dfs_client_request_start(&block->plan);
    else
        dfs_client_request_start_after(&block->plan, dfs_client_back_off(&client_of(block)->env, block->plans));
}

/* Reads the block again from its beginning. The sink gets the bytes again, over the wrong ones. false: it cannot, and the command has failed. */
static bool read_again(struct client_get_block *block)
{
    const bool pushed = block->get->ordered && block->through && block->delivered_bytes > 0;

    if (pushed) {
        dfs_client_get_fail(block->get, DFS_BLOCK_CORRUPT,
                            "the output is incomplete and may be corrupt: a block failed verification after part of "
                            "it was written; download to a file instead, or raise pool_bytes");
        return false;
    }
    readers_leave(block);
    start_over(block);
    return true;
}

static void next_replica(struct client_get_block *block, const char *why)
{
    uint32_t replica = 0;

    /* The bytes have to come from one server, or a wrong checksum does not say which copy is bad. */
    if (block->strict && block->next > block->read_from && !read_again(block))
        return;
    if (readers_count(block) > 0) {
        set_timer(block); /* it is due at once if the others are late */
        return;
    }
    /* If the plan is known to be old, a new one is better than waiting for a server that just failed. */
    if (choose(block, &replica) && !(block->stale && is_avoided(block, replica)))
        reader_open(block, &block->readers[0], replica);
    else
        plan_again(block, why);
}

/* The server did not send the block. The caller has taken the reader off its stream. May end the command. */
static void reader_failed(struct client_reader *reader, enum dfs_status status, const char *words, const char *why)
{
    struct client_get_block *block = reader->block;
    struct dfs_client *client = client_of(block);
    const struct dfs_w_replica *replica = &reader->server;
    char host[DFS_HOST_TEXT_BYTES];

    DFS_ASSERT(status != DFS_OK && !reader_is_active(reader));
    dfs_client_plans_forget(&client->plans, &block->get->file);
    block->worst = status;
    dfs_client_say(block->worst_words, "data server at %s: %.250s", dfs_addr_text(&replica->addr, host), words);
    if (status == DFS_BLOCK_MISSING || status == DFS_BLOCK_CORRUPT) {
        note_bad(block, replica);
        report_bad(block, replica, status, reader->stays_closed);
    } else {
        block->hopeful = true; /* the server may work again a moment later */
        if (status == DFS_TIMEOUT || status == DFS_IO)
            report_bad(block, replica, status, false);
    }
    /* A server may refuse because its own clock or its keys are wrong, so the others are tried. When all refuse, the client asks metadata for a plan, and
     * metadata's answer counts. */
    if (status == DFS_TOKEN_EXPIRED && block->serial != client->identity.serial)
        block->replicas_tried &= ~bit_of(block, replica); /* it may be asked again, with the new token */
    block->stale = block->stale || status == DFS_STALE_INCARNATION;
    if (status == DFS_GRANT_EXPIRED && block->plans == 0)
        block->replicas_tried = UINT32_MAX; /* the plan may be as old as the GET, so the others would refuse too */
    if (status == DFS_BLOCK_MISSING && block->plans == 0 && block->get->is_cached && block->get->is_sliced) {
        block->replicas_tried = UINT32_MAX; /* compaction has probably deleted all of them */
        block->hopeful = true;
    }
    next_replica(block, why);
}

/* Data ------------------------------------------------------------------------------------------------------------------------------- */

/* How many bytes of the file the first `stored` ones of the block are: whole chunks, or all. */
static uint32_t plain_bytes(const struct client_get_block *block, uint32_t stored)
{
    return block->is_sealed ? dfs_seal_plain_bytes(stored) : stored;
}

/* Bytes from..to of the block stand in `buf` at `at`. Pushes the wanted part of them to the sink, or holds it until it is the block's turn. */
static void deliver(struct client_get_block *block, struct dfs_buf *buf, size_t at, uint32_t from, uint32_t to)
{
    struct client_get *get = block->get;

    DFS_ASSERT(from < to && to <= block->length && at + (to - from) <= buf->count);
    if (from < block->want_from) {
        at += (to < block->want_from ? to : block->want_from) - from;
        from = block->want_from;
    }
    if (to > block->want_to)
        to = block->want_to;
    if (from >= to)
        return;
    block->delivered_bytes += to - from;
    get->base.done_bytes += to - from;
    if (!get->ordered || block->through) {
        dfs_client_get_push(get, block->offset + (from - block->want_from), buf, at, to - from);
        return;
    }
    struct held *held = dfs_alloc(sizeof *held);

    *held = (struct held){.buf = dfs_buf_ref(buf),
                          .buf_offset = at,
                          .bytes = to - from,
                          .offset = block->offset + (from - block->want_from)};
    dfs_list_push(&block->held, &held->link);
}

/* The block has all its bytes. Returns whether it has ended; otherwise it waits for its turn. */
static bool flush_or_hold(struct client_get_block *block)
{
    const bool is_turn = !block->get->ordered || is_head(block);

    if (is_turn)
        block_flush(block);
    else
        enter(block, CLIENT_GET_BLOCK_HELD, "block_data");
    return is_turn;
}

static void take_share(struct client_get_block *block)
{
    const struct client_surplus *surplus = block->surplus;
    struct dfs_buf *share = block->share;

    DFS_ASSERT(surplus->is_complete && surplus->from <= block->want_from && block->want_to <= surplus->to);
    share->count = block->want_to - block->want_from;
    memcpy(share->bytes, surplus->bytes + (block->want_from - surplus->from), share->count);
    deliver(block, share, 0, block->want_from, block->want_to);
    surplus_leave(block);
    (void)flush_or_hold(block);
}

/* The surplus stays with the GET, for the slices that have yet to start. */
static void share_surplus(struct client_get_block *block)
{
    struct client_surplus *surplus = block->surplus;

    block->surplus = NULL;
    surplus->is_complete = true;
    dfs_list_each(at, &block->get->running)
    {
        struct client_get_block *other = dfs_container_of(at, struct client_get_block, link);

        if (other->surplus == surplus)
            take_share(other);
    }
}

static bool reads_whole(const struct client_get_block *block)
{
    return block->read_from == 0 && plain_bytes(block, block->read_to) == block->length;
}

/* Only the checksum in BLOCK_END ties a part of an unsealed block to the plan, so its last frame waits for that. */
static bool needs_end(const struct client_get_block *block)
{
    return !block->is_sealed && !reads_whole(block);
}

/* All bytes are here: compares their checksum, if the whole block was read. */
static void block_complete(struct client_get_block *block)
{
    struct client_get *get = block->get;

    DFS_ASSERT(block->next == block->read_to);
    if (reads_whole(block) && block->crc != block->crc_wanted) {
        if (!block->mixed) {
            note_bad(block, &block->source);
            report_bad(block, &block->source, DFS_BLOCK_CORRUPT, false);
            block->worst = DFS_BLOCK_CORRUPT;
            dfs_client_say(block->worst_words, "%s", dfs_status_words(DFS_BLOCK_CORRUPT));
        } else { /* one of several servers sent wrong bytes: reading from each alone shows which */
            block->strict = true;
            block->replicas_tried = 0;
        }
        if (read_again(block))
            next_replica(block, "block_data");
        return;
    }
    readers_leave(block);
    dfs_client_timer_stop(&block->timer);
    dfs_client_request_stop(&block->plan); /* of a hedge */
    if (block->surplus != NULL)
        share_surplus(block);
    if (!flush_or_hold(block))
        return;
    if (get->ordered)
        flush_heads(get);
    dfs_client_get_moved_on(get, "block_data");
}

/* Exposed bytes may have been changed on the path, so the same server is asked through TLS before its copy is blamed. May end the command. */
static void frame_is_wrong(struct client_reader *reader, bool stays_closed)
{
    struct client_get_block *block = reader->block;

    reader_leave(reader);
    if (reader->is_exposed) {
        const uint32_t bit = bit_of(block, &reader->server);

        block->wants_tls = true;
        if (bit != 0)
            reader_open(block, reader, (uint32_t)__builtin_ctz(bit));
        else
            next_replica(block, "block_data");
        return;
    }
    reader->stays_closed = stays_closed;
    reader_failed(reader, DFS_BLOCK_CORRUPT,
                  stays_closed ? "the replica on this server cannot be decrypted, so it is corrupt or was tampered with"
                               : dfs_status_words(DFS_BLOCK_CORRUPT),
                  "block_data");
}

/* Delivers what no other server has sent of a verified frame. */
static void use_frame(struct client_reader *reader, const struct client_frame *frame)
{
    struct client_get_block *block = reader->block;
    const struct dfs_w_replica *server = &reader->server;
    const uint32_t end = frame->offset + frame->bytes;

    DFS_ASSERT(frame->offset <= block->next);
    if (end <= block->next)
        return;
    const uint32_t crc = dfs_client_frame_crc(frame, block->next - frame->offset);
    const uint32_t from = plain_bytes(block, block->next);
    const uint32_t skip = from - plain_bytes(block, frame->offset);

    if (block->next == block->read_from)
        block->source = *server;
    else if (!dfs_id_equal(&block->source.node, &server->node))
        block->mixed = true;
    block->crc = block->next == block->read_from ? crc : dfs_crc32c_combine(block->crc, crc, end - block->next);
    if (block->surplus != NULL)
        dfs_client_surplus_fill(block->surplus, frame->buf->bytes + skip, from, plain_bytes(block, end));
    deliver(block, frame->buf, skip, from, plain_bytes(block, end));
    block->next = end;
    dfs_client_command_progress(&block->get->base);
}

/* Uses the reader's frames as far as they are verified. May end the command. */
static void take_frames(struct client_reader *reader)
{
    struct client_get_block *block = reader->block;
    struct dfs_list *at;

    while ((at = dfs_list_first(&reader->frames)) != NULL) {
        struct client_frame *frame = dfs_container_of(at, struct client_frame, link);

        if (frame->job.is_running)
            return;
        if (frame->verdict != CLIENT_FRAME_GOOD) {
            frame_is_wrong(reader, frame->verdict == CLIENT_FRAME_BAD_SEAL);
            return;
        }
        const bool is_held = frame->offset + frame->bytes == block->read_to && needs_end(block);

        if (is_held && reader->stream != NULL)
            return;
        dfs_list_remove(at);
        if (!is_held || reader->failure == DFS_OK)
            use_frame(reader, frame);
        dfs_client_frame_unref(frame);
        if (block->next == block->read_to) {
            block_complete(block);
            return;
        }
    }
    const enum dfs_status failure = reader->failure;

    reader->failure = DFS_OK;
    if (failure != DFS_OK)
        reader_failed(reader, failure, reader->failure_words, reader->failure_why);
}

static void on_verified(void *user, struct client_transfer *transfer, const struct dfs_event *event)
{
    (void)transfer;
    (void)event;
    take_frames(user);
}

static void on_data(struct client_reader *reader, const struct dfs_m_block_data *m, struct dfs_buf *buf)
{
    struct client_get_block *block = reader->block;
    const uint32_t from = reader->at;

    if (buf == NULL || buf->count == 0 || m->offset != from || buf->count > block->read_to - from ||
        (block->is_sealed && buf->count % DFS_CHUNK_BYTES != 0 && buf->count < block->read_to - from)) {
        dfs_buf_unref(buf);
        dfs_client_node_fail(reader->stream->node, DFS_BAD_REQUEST,
                             "the server sent a different byte range than requested");
        return;
    }
    struct client_frame *frame = dfs_client_frame_new(buf, from, block->is_sealed ? &block->seal_key : NULL);

    reader->at = from + (uint32_t)buf->count;
    dfs_buf_unref(buf);
    dfs_list_push(&reader->frames, &frame->link);
    dfs_client_frame_open(frame, &reader->works, m);
    take_frames(reader);
}

/* The frames before a failure still count: the other replicas may be damaged just there. May end the command. */
static void stream_ended(struct client_reader *reader, enum dfs_status status, const char *words, const char *why)
{
    dfs_client_say(reader->failure_words, "%s", words);
    reader->failure = status;
    reader->failure_why = why;
    dfs_client_stream_close(reader->stream);
    reader->stream = NULL;
    take_frames(reader);
}

/* The replica is consistent in itself, but it is not the block that was committed. May end the command. */
static void replica_is_wrong(struct client_reader *reader)
{
    struct client_get_block *block = reader->block;

    dfs_client_stream_close(reader->stream);
    reader->stream = NULL;
    if (read_again(block))
        reader_failed(reader, DFS_BLOCK_CORRUPT, dfs_status_words(DFS_BLOCK_CORRUPT), "block_end");
}

static void on_message(struct client_stream *stream, const struct dfs_incoming *in)
{
    struct client_reader *reader = stream->owner;
    const struct dfs_m_block_end *end = in->body;
    struct client_status answer;

    if (in->number == DFS_MSG_BLOCK_DATA) {
        on_data(reader, in->body, in->bulk);
        return;
    }
    dfs_buf_unref(in->bulk);
    if (dfs_client_is_status(in, &answer) && answer.status != DFS_OK) {
        stream_ended(reader, answer.status, answer.words, "status");
    } else if (in->number == DFS_MSG_BLOCK_END && end->status == DFS_OK && reader->at == reader->block->read_to &&
               needs_end(reader->block) && end->crc32c != reader->block->crc_wanted) {
        replica_is_wrong(reader);
    } else if (in->number == DFS_MSG_BLOCK_END && (end->status != DFS_OK || reader->at == reader->block->read_to)) {
        stream_ended(reader, (enum dfs_status)end->status, dfs_status_words((enum dfs_status)end->status), "block_end");
    } else { /* the end before the last byte, or another message */
        dfs_client_node_fail(stream->node, DFS_BAD_REQUEST,
                             "unexpected response to a block read; check that the dfs versions are compatible");
    }
}

/* A reader sends no bulk. */
static void on_sent(struct client_stream *stream)
{
    (void)stream;
}

static void on_lost(struct client_stream *stream, enum dfs_status status, const char *words)
{
    stream_ended(stream->owner, status, words, status == DFS_TIMEOUT ? "timeout" : "closed");
}

/* A fresh plan ----------------------------------------------------------------------------------------------------------------------- */

static void plan_send(struct client_request *request)
{
    const struct client_get_block *block = dfs_container_of(request, struct client_get_block, plan);

    dfs_client_get_ask(block->get, request, block->index, block->get->is_sliced ? block->offset : 0);
}

static bool was_compacted(const struct client_get_block *block, const struct dfs_m_get_plan *m)
{
    const struct dfs_w_block *before = &block->granted.grant.block;

    return !dfs_id_equal(&m->plan[0].grant.block.file, &before->file) || m->plan[0].grant.block.index != before->index;
}

static bool is_plan_of(const struct client_get_block *block, const struct dfs_m_get_plan *m)
{
    if (m == NULL || m->plan_count == 0 || (!block->get->is_sliced && m->first_block != block->index))
        return false;
    return m->plan[0].length_bytes == block->length && m->plan[0].crc32c == block->crc_wanted;
}

static void take_plan(struct client_get_block *block, const struct dfs_m_get_plan *m)
{
    dfs_client_grant_copy(&m->plan[0].grant, &block->granted);
    block->lost = m->plan[0].lost != 0;
    block->replicas_tried = replicas_in_use(block);
    block->hopeful = m->is_partial != 0;
    block->stale = false;
}

/* A late server may still send the block, so an answer that is of no use ends nothing. */
static void hedge_plan_answered(struct client_get_block *block, const struct dfs_m_get_plan *m)
{
    DFS_ASSERT(readers_count(block) > 0);
    if (is_plan_of(block, m) && !was_compacted(block, m)) {
        DFS_MARK(&client_of(block)->env, CLIENT_READ_REPLANNED);
        take_plan(block, m);
    }
    set_timer(block);
}

static void plan_answered(struct client_request *request, const struct dfs_incoming *in)
{
    struct client_get_block *block = dfs_container_of(request, struct client_get_block, plan);
    struct client_get *get = block->get;
    struct client_status answer;

    if (block->phase == CLIENT_GET_BLOCK_READING) {
        hedge_plan_answered(block, dfs_client_get_page(get, in));
        return;
    }
    if (dfs_client_is_status(in, &answer) && answer.status != DFS_OK) {
        dfs_client_get_refused(get, &answer);
        return;
    }
    const struct dfs_m_get_plan *m = dfs_client_get_page(get, in);

    if (m != NULL && get->is_sliced && m->plan_count > 0 && was_compacted(block, m)) {
        dfs_client_get_replan(get);
        return;
    }
    if (!is_plan_of(block, m)) {
        dfs_client_get_fail(
            get, DFS_BAD_REQUEST,
            "invalid GET_OPEN response from the metadata server; check that the dfs versions are compatible");
        return;
    }
    if (!slot_acquire(block)) {
        dfs_client_request_start_after(&block->plan, dfs_client_back_off(&client_of(block)->env, block->plans));
        return;
    }
    take_plan(block, m);
    enter(block, CLIENT_GET_BLOCK_READING, "get_plan");
    next_replica(block, "get_plan");
}

/* Time --------------------------------------------------------------------------------------------------------------------------------- */

/* The first block has no memory, because ordered blocks behind it hold theirs. Drops the last of them that reads from a
 * server, and those after it; they start again later. */
static void make_room(struct client_get *get)
{
    for (bool is_small = true; is_small && get->ordered && get->running.prev != get->running.next;) {
        struct client_get_block *last = dfs_container_of(get->running.prev, struct client_get_block, link);

        is_small = last->is_shared;
        get->is_cramped = true;
        get->base.done_bytes -= last->delivered_bytes;
        get->next = last->index;
        get->next_offset = last->offset;
        dfs_client_get_block_drop(last);
        dfs_client_command_ready(&get->base);
    }
}

/* A server is silent while it fetches the shards of a coded block, so ever more readers would only slow each other. */
#define READERS_MAX 3

static bool may_hedge(const struct client_get_block *block)
{
    if (block->strict || readers_count(block) >= dfs_min(READERS_MAX, client_of(block)->config.bounds.streams))
        return false;
    if (may_ask_any(block, block->replicas_tried))
        return true;
    /* A server that was busy, has restarted or was unreachable may work with a new plan. */
    return may_ask_any(block, replicas_in_use(block)) && !dfs_client_request_is_running(&block->plan);
}

/* If several servers are late although their connections deliver, the link is full, and a hedge would add to that. */
static dfs_time_ns last_heard(const struct client_get_block *block, const struct client_stream *stream)
{
    if (readers_count(block) == 1 || stream->node == NULL)
        return stream->heard_at;
    return dfs_time_max(stream->heard_at, stream->node->heard_at);
}

/* When all servers that are being read will be late, unless they send more. DFS_NEVER: nothing can be done then. */
static dfs_time_ns hedge_at(const struct client_get_block *block)
{
    dfs_time_ns heard_at = 0;

    for (uint32_t i = 0; i < DFS_CLIENT_MOST_streams; i++) {
        const struct client_reader *reader = &block->readers[i];

        if (reader->stream != NULL)
            heard_at = dfs_time_max(heard_at, last_heard(block, reader->stream));
        else if (reader_is_active(reader))
            return DFS_NEVER; /* its last frames are being verified */
    }
    if (!may_hedge(block))
        return DFS_NEVER;
    return dfs_time_add(heard_at, client_of(block)->config.hedge_after_ns);
}

/* Sets the timer to the next hedge, or to the moment at which a server has been silent for too long. */
static void set_timer(struct client_get_block *block)
{
    struct dfs_client *client = client_of(block);
    dfs_time_ns at = hedge_at(block);

    for (uint32_t i = 0; i < DFS_CLIENT_MOST_streams; i++) {
        const struct client_stream *stream = block->readers[i].stream;

        if (stream != NULL)
            at = dfs_time_min(at, dfs_time_add(stream->heard_at, client->config.request_timeout_ns));
    }
    /* Always in the future: on_timer has just handled what was due. */
    dfs_client_timer_set(&block->timer, dfs_time_max(at, client->clock.now + 1));
}

static void hedge(struct client_get_block *block)
{
    struct dfs_client *client = client_of(block);
    struct client_reader *reader = block->readers;
    uint32_t replica = 0;

    DFS_ASSERT(readers_count(block) > 0 && readers_count(block) < DFS_CLIENT_MOST_streams);
    dfs_client_plans_forget(&client->plans, &block->get->file); /* the server may have been evicted */
    if (!choose(block, &replica)) {
        dfs_client_request_start_after(&block->plan, dfs_client_back_off(&client->env, block->hedge_plans++));
        return;
    }
    if (readers_count(block) > 1)
        DFS_MARK(&client->env, CLIENT_READ_HEDGED_AGAIN);
    while (reader_is_active(reader))
        reader++;
    reader_open(block, reader, replica);
}

static void on_timer(struct client_timer *timer)
{
    struct client_get_block *block = dfs_container_of(timer, struct client_get_block, timer);
    struct dfs_client *client = client_of(block);
    bool needs_memory = false;

    DFS_ASSERT(block->phase == CLIENT_GET_BLOCK_READING);
    for (uint32_t i = 0; i < DFS_CLIENT_MOST_streams; i++) {
        struct client_reader *reader = &block->readers[i];

        if (reader->stream == NULL)
            continue;
        const size_t awaited_bytes = dfs_client_stream_awaited_bytes(reader->stream);

        if (awaited_bytes > 0) { /* the server is not silent: there is no memory for its frame */
            if (awaited_bytes > client->budget.pool.bytes_max - DFS_BULK_SLACK_BYTES) {
                dfs_client_get_fail(block->get, DFS_TOO_LARGE,
                                    "this client has too little buffer memory for the data servers' \"frame\" size; "
                                    "raise pool_bytes in the profile");
                return;
            }
            reader->stream->heard_at = client->clock.now;
            needs_memory = true;
            continue;
        }
        const dfs_duration_ns silent_ns = client->clock.now - reader->stream->heard_at;

        if (silent_ns >= client->config.request_timeout_ns) {
            struct client_node *node = reader->stream->node;

            if (client->clock.now - node->heard_at >= client->config.request_timeout_ns) {
                dfs_client_node_fail(node, DFS_TIMEOUT, dfs_status_words(DFS_TIMEOUT)); /* on_lost goes on */
                return;
            }
            reader_leave(reader); /* the server answers other blocks, so only this one is stuck */
            reader_failed(reader, DFS_TIMEOUT, dfs_status_words(DFS_TIMEOUT), "timeout");
            return;
        }
    }
    if (client->clock.now >= hedge_at(block))
        hedge(block);
    set_timer(block);
    if (needs_memory && is_head(block))
        make_room(block->get);
}

/* Begin ---------------------------------------------------------------------------------------------------------------------------------- */

static struct client_get_block *block_new(struct client_get *get, const struct client_want *want, size_t reserved)
{
    struct dfs_client *client = get->client;
    struct client_get_block *block = dfs_alloc_zero(sizeof *block);

    block->get = get;
    block->index = want->index;
    block->offset = want->slice.offset;
    block->length = want->planned->length_bytes;
    block->reserved = reserved;
    block->want_from = want->slice.skip;
    block->want_to = want->slice.skip + want->slice.length;
    block->has_slot = true;
    dfs_list_init(&block->held);
    for (uint32_t i = 0; i < DFS_CLIENT_MOST_streams; i++) {
        dfs_list_init(&block->readers[i].frames);
        dfs_client_local_init(&block->readers[i].works, &client->transfers, &block->readers[i], on_verified);
    }
    dfs_client_timer_init(&block->timer, &client->clock, on_timer);
    dfs_client_request_init(&block->plan, &client->session, &get->base, plan_send, plan_answered);
    dfs_list_push(&get->running, &block->link);
    return block;
}

/* Sets the range to read, and makes room for what later slices can use of it. */
static void range_choose(struct client_get_block *block, const struct client_want *want)
{
    struct client_get *get = block->get;

    block->read_from = block->want_from;
    block->read_to = want->reach;
    if (block->is_sealed || (get->use == DFS_GET_DOWNLOAD && !get->is_sliced))
        read_part(block->is_sealed, block->length, &block->read_from, &block->read_to);
    block->next = block->read_from;
    const uint32_t to = plain_bytes(block, block->read_to);

    if (to > block->want_to && get->is_sliced && want->slice.offset + want->slice.length < get->end)
        block->surplus = dfs_client_surplus_new(&get->surpluses, &want->planned->grant.block, block->want_to, to);
    if (block->surplus == NULL && !block->is_sealed && get->is_sliced)
        block->read_to = block->want_to;
}

void dfs_client_get_block_start(struct client_get *get, const struct client_want *want, size_t reserved, bool through)
{
    struct client_get_block *block = block_new(get, want, reserved);

    block->phase = CLIENT_GET_BLOCK_READING;
    block->crc_wanted = want->planned->crc32c;
    block->through = through;
    block->is_sealed = want->seal != NULL;
    if (block->is_sealed)
        memcpy(block->seal_key.bytes, want->seal->key, sizeof block->seal_key.bytes);
    range_choose(block, want);
    dfs_client_grant_copy(&want->planned->grant, &block->granted);
    block->lost = want->planned->lost != 0;
    block->is_extra = get->base.needs_no_slot || (get->use == DFS_GET_AHEAD && is_head(block));
    if (!block->is_extra)
        dfs_client_slot_take(&get->client->budget);
    next_replica(block, "command");
}

void dfs_client_get_block_share(struct client_get *get, const struct client_want *want, size_t reserved,
                                struct client_surplus *surplus, struct dfs_buf *share)
{
    struct client_get_block *block = block_new(get, want, reserved);

    block->phase = CLIENT_GET_BLOCK_SHARING;
    block->is_shared = block->is_extra = true;
    block->share = share;
    block->surplus = surplus;
    surplus->waiters++;
    get->sharing++;
    if (surplus->is_complete)
        take_share(block);
}
