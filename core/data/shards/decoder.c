#include "core/data/shards/decoder.h"

#include "core/base/mem.h"
#include "core/data/shards/code.h"
#include "core/data/shards/fetch.h"
#include "core/data/store/block_file.h"
#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/env/trace.h"

#include <string.h>

/* After this silence another server is asked as well, and the silent one is asked last for a while. */
#define SILENCE_NS (250 * DFS_MILLISECONDS)
#define SLOW_NS (10 * DFS_SECONDS)
/* A stream whose reader is slower than this gives its span up for decoders that wait. */
#define SPAN_KEPT_NS (100 * DFS_MILLISECONDS)

#define DATA_SHARDS_SET ((1u << DFS_SHARDS_NEEDED) - 1)

enum holder_state { HOLDER_IDLE, HOLDER_ASKED, HOLDER_HAS, HOLDER_FAILED };

/* An entry of the grant. */
struct holder {
    struct data_decoder *decoder;
    enum holder_state state;
    uint32_t numbers; /* the shards that it may send */
    struct dfs_buf *buf;
    struct data_fetch fetch;
};

enum phase : uint8_t {
    PHASE_FOOTER,   /* it fetches the block's checksums */
    PHASE_IDLE,     /* it has no span */
    PHASE_WAITING,  /* for the memory of a span */
    PHASE_FETCHING, /* the shards of that span */
    PHASE_READY,    /* the stream may take the span */
    PHASE_COUNT
};

static const char *const phase_names[PHASE_COUNT] = {"FOOTER", "IDLE", "WAITING", "FETCHING", "READY"};

#define TO(phase) (1u << PHASE_##phase)
static const uint32_t phase_edges[PHASE_COUNT] = {
    [PHASE_FOOTER] = TO(IDLE),
    [PHASE_IDLE] = TO(WAITING),
    [PHASE_WAITING] = TO(FETCHING) | TO(IDLE),
    [PHASE_FETCHING] = TO(READY) | TO(IDLE),
    [PHASE_READY] = TO(IDLE),
};
static const struct dfs_path paths[] = {
    {PHASE_FOOTER, "ready error aborted", TO(IDLE)},
    {PHASE_IDLE, "request", TO(WAITING)},
    {PHASE_WAITING, "turn", TO(FETCHING)},
    {PHASE_WAITING, "aborted", TO(IDLE)},
    {PHASE_FETCHING, "ready", TO(READY)},
    {PHASE_FETCHING, "error aborted", TO(IDLE)},
    {PHASE_READY, "sent timeout aborted", TO(IDLE)},
};
#undef TO
const struct dfs_gate data_decoder_gate = {
    "decoder", phase_names, phase_edges, PHASE_COUNT, "the decoding of a block from shards", DFS_GATE_PATHS(paths)};

struct data_decoder {
    struct data_source source;
    struct data_decoders *decoders;
    struct data_decoding decoding;
    struct dfs_w_grant grant;
    struct dfs_w_replica replicas[DFS_REPLICAS_MAX];
    struct holder holders[DFS_REPLICAS_MAX];
    uint32_t first; /* the holder that is asked first */

    enum phase phase;
    struct dfs_list link;    /* in decoders->waiting */
    struct data_timer timer; /* all decisions are made there, so no callback finds the decoder halfway */
    uint32_t needed;         /* shards to have before the next attempt; more than four after a wrong CRC */
    uint32_t offset;         /* the span, in the block */
    uint32_t count;
    uint8_t *cells[DFS_SHARDS]; /* of the span */
    struct dfs_buf *solved[DFS_SHARDS_PARITY];
    dfs_time_ns ready_at; /* fair */
    uint32_t crc;
    uint32_t crcs[DATA_CHUNKS_MAX];
};

static struct data_server *server_of(const struct data_decoder *decoder)
{
    return decoder->decoders->peers->server;
}

static void enter(struct data_decoder *decoder, enum phase phase, const char *event)
{
    struct data_server *server = server_of(decoder);

    if (server->ending) /* a server that is being freed has no environment to trace to */
        decoder->phase = phase;
    else
        DFS_GATE(&server->env, &data_decoder_gate, decoder->phase, phase, event);
}

static void wake(struct data_decoder *decoder, dfs_duration_ns after_ns)
{
    data_timeout_set(server_of(decoder), &decoder->timer, after_ns);
}

void data_decoders_init(struct data_decoders *decoders, struct data_peers *peers, struct data_control *control)
{
    const uint64_t pool_bytes = peers->server->config.pool_bytes / 4;
    const uint32_t frame_bytes = peers->server->frame_bytes;
    const uint64_t frames = dfs_max(1, dfs_min(DFS_FRAME_BULK_BYTES_MAX, pool_bytes / 8) / frame_bytes);

    *decoders =
        (struct data_decoders){.peers = peers, .control = control, .span_bytes = (uint32_t)frames * frame_bytes};
    decoders->spans_left = (uint32_t)dfs_max(1, pool_bytes / DFS_SHARDS / dfs_shard_cell_bytes(decoders->span_bytes));
    dfs_buf_pool_init(&decoders->pool, pool_bytes);
    dfs_list_init(&decoders->waiting);
}

void data_decoders_close(struct data_decoders *decoders)
{
    DFS_ASSERT(dfs_list_empty(&decoders->waiting));
    dfs_buf_pool_close(&decoders->pool);
}

/* Holders ---------------------------------------------------------------------------------------------------------- */

static const struct dfs_id *node_of(const struct holder *holder)
{
    return &holder->decoder->replicas[holder - holder->decoder->holders].node;
}

static bool is_slow(const struct holder *holder)
{
    const struct data_slow_peer *slow = holder->decoder->decoders->slow;

    for (uint32_t i = 0; i < DATA_SLOW_PEERS_MAX; i++) {
        if (slow[i].until > server_of(holder->decoder)->now_fair && dfs_id_equal(&slow[i].node, node_of(holder)))
            return true;
    }
    return false;
}

static void note_slow(const struct holder *holder)
{
    struct data_slow_peer *slow = holder->decoder->decoders->slow;
    uint32_t oldest = 0;

    for (uint32_t i = 1; i < DATA_SLOW_PEERS_MAX; i++)
        oldest = slow[i].until < slow[oldest].until ? i : oldest;
    if (!is_slow(holder))
        slow[oldest] = (struct data_slow_peer){*node_of(holder), server_of(holder->decoder)->now_fair + SLOW_NS};
}

static void holder_reset(struct holder *holder, enum holder_state state)
{
    data_fetch_close(&holder->fetch);
    dfs_buf_unref(holder->buf);
    holder->buf = NULL;
    holder->state = state;
}

static uint32_t shards_held(const struct data_decoder *decoder)
{
    uint32_t set = 0;

    for (uint32_t i = 0; i < decoder->grant.replicas_count; i++)
        set |= decoder->holders[i].state == HOLDER_HAS ? decoder->holders[i].numbers : 0;
    return set;
}

static struct dfs_block_id shard_of(const struct holder *holder)
{
    const struct dfs_block_id block = data_block_id(&holder->decoder->grant.block);

    return dfs_shard_id(&block, holder->fetch.number);
}

static void on_fetched(struct data_fetch *fetch, enum dfs_status status)
{
    struct holder *holder = dfs_container_of(fetch, struct holder, fetch);
    struct data_decoder *decoder = holder->decoder;
    const struct dfs_block_id shard = shard_of(holder);

    wake(decoder, 0);
    if (status != DFS_OK) {
        DFS_MARK(&server_of(decoder)->env, ERASURE_FETCH_FAILED);
        holder_reset(holder, HOLDER_FAILED);
        if (fetch->is_local)
            decoder->decoders->unreadable(decoder->decoders->owner, &shard, status);
        else if (status == DFS_UNREACHABLE)
            note_slow(holder);
    } else if ((shards_held(decoder) >> fetch->number & 1) != 0) {
        holder_reset(holder, HOLDER_IDLE); /* it may have a second shard */
    } else {
        data_fetch_close(fetch);
        holder->numbers = 1u << fetch->number;
        holder->state = HOLDER_HAS;
    }
}

/* UNAVAILABLE: this server has too many connections. */
static enum dfs_status ask(struct holder *holder)
{
    struct data_decoder *decoder = holder->decoder;
    const uint32_t length_bytes = decoder->grant.length_max_bytes;
    const bool is_footer = decoder->phase == PHASE_FOOTER;
    const struct dfs_m_shard_read message = {.grant = decoder->grant,
                                             .hop = (uint8_t)(holder - decoder->holders),
                                             .offset = dfs_shard_cell_bytes(is_footer ? length_bytes : decoder->offset),
                                             .length_bytes = is_footer ? data_footer_bytes(length_bytes)
                                                                       : dfs_shard_cell_bytes(decoder->count),
                                             .numbers = (uint8_t)(holder->numbers & ~shards_held(decoder))};

    holder->buf = dfs_buf_new_forced(&decoder->decoders->pool, message.length_bytes);
    holder->state = HOLDER_ASKED;
    return data_fetch_begin(&holder->fetch, decoder->decoders->peers, &message, holder->buf->bytes, on_fetched);
}

static struct holder *next_holder(struct data_decoder *decoder)
{
    const uint32_t wanted = DFS_SHARDS_ALL & ~shards_held(decoder);
    struct holder *slow = NULL;

    for (uint32_t i = 0; i < decoder->grant.replicas_count; i++) {
        struct holder *holder = &decoder->holders[(decoder->first + i) % decoder->grant.replicas_count];

        if (holder->state != HOLDER_IDLE || (holder->numbers & wanted) == 0)
            continue;
        if (!is_slow(holder))
            return holder;
        slow = slow != NULL ? slow : holder;
    }
    return slow;
}

/* Asks as many holders as are needed, not counting silent ones. false: no request is left to wait for. */
static bool ask_enough(struct data_decoder *decoder)
{
    const struct data_server *server = server_of(decoder);
    uint32_t expected = dfs_shards_count(shards_held(decoder));
    bool is_waiting = false;
    struct holder *holder = NULL;

    for (uint32_t i = 0; i < decoder->grant.replicas_count; i++) {
        holder = &decoder->holders[i];
        const dfs_duration_ns silent_ns = server->now_fair - holder->fetch.progress;

        if (holder->state != HOLDER_ASKED)
            continue;
        if (silent_ns < SILENCE_NS)
            expected++;
        else
            note_slow(holder);
        is_waiting = true;
    }
    while (expected < decoder->needed && (holder = next_holder(decoder)) != NULL) {
        const enum dfs_status status = ask(holder);

        if (status == DFS_UNAVAILABLE && is_waiting) { /* a request that ends leaves its connection idle */
            holder_reset(holder, HOLDER_IDLE);
            break;
        }
        if (status != DFS_OK)
            holder_reset(holder, HOLDER_FAILED);
        expected += status == DFS_OK;
        is_waiting |= status == DFS_OK;
    }
    return is_waiting;
}

static void accuse(struct holder *holder)
{
    struct data_control *control = holder->decoder->decoders->control;
    const struct dfs_block_id shard = shard_of(holder);
    const struct dfs_m_shard_bad message = {.block = data_w_block(&shard), .node = *node_of(holder)};

    DFS_MARK(&server_of(holder->decoder)->env, ERASURE_WRONG_SHARD_FOUND);
    server_of(holder->decoder)->counters.shards_wrong++;
    if (data_control_serves(control))
        dfs_link_send(&control->peer->link, dfs_link_request(&control->peer->link), DFS_MSG_SHARD_BAD, &message);
    holder_reset(holder, HOLDER_FAILED);
}

/* Spans ------------------------------------------------------------------------------------------------------------ */

static void span_begin(struct data_decoder *decoder)
{
    decoder->decoders->spans_left--;
    enter(decoder, PHASE_FETCHING, "turn");
    decoder->needed = decoder->decoding.proved != 0 ? DFS_SHARDS : DFS_SHARDS_NEEDED;
    wake(decoder, 0);
}

static void span_end(struct data_decoder *decoder, const char *event)
{
    struct data_decoders *decoders = decoder->decoders;

    for (uint32_t i = 0; i < decoder->grant.replicas_count; i++) {
        if (decoder->holders[i].state != HOLDER_FAILED)
            holder_reset(&decoder->holders[i], HOLDER_IDLE);
    }
    for (uint32_t i = 0; i < DFS_SHARDS_PARITY; i++) {
        dfs_buf_unref(decoder->solved[i]);
        decoder->solved[i] = NULL;
    }
    decoders->spans_left += decoder->phase == PHASE_FETCHING || decoder->phase == PHASE_READY;
    if (decoder->phase != PHASE_IDLE)
        enter(decoder, PHASE_IDLE, event);
    dfs_list_remove(&decoder->link);
    data_timeout_stop(server_of(decoder), &decoder->timer);
    if (decoders->spans_left > 0 && !dfs_list_empty(&decoders->waiting))
        span_begin(dfs_container_of(dfs_list_pop(&decoders->waiting), struct data_decoder, link));
}

/* Computes the shards of `wanted` from those of `known`. The results take the place of what their holders have sent. */
static void solve(struct data_decoder *decoder, uint32_t known, uint32_t wanted)
{
    const uint32_t count = dfs_shard_cell_bytes(decoder->count);
    uint32_t used = 0;

    for (uint32_t i = 0; i < decoder->grant.replicas_count; i++) {
        const struct holder *holder = &decoder->holders[i];

        if (holder->state == HOLDER_HAS)
            decoder->cells[holder->fetch.number] = holder->buf->bytes;
    }
    for (uint32_t number = 0; number < DFS_SHARDS; number++) {
        if ((wanted >> number & 1) == 0)
            continue;
        if (decoder->solved[used] == NULL)
            decoder->solved[used] = dfs_buf_new_forced(&decoder->decoders->pool, count);
        decoder->cells[number] = decoder->solved[used++]->bytes;
    }
    data_cells_solve(decoder->cells, known, wanted, count);
}

/* Whether these four shards yield the span, as far as its CRCs show. They do not show deliberate changes. */
static bool yields(struct data_decoder *decoder, uint32_t known)
{
    solve(decoder, known, DATA_SHARDS_SET & ~known);
    return data_cells_verify(decoder->cells, decoder->count, decoder->crcs + decoder->offset / DFS_CHUNK_BYTES);
}

/* The other shards at hand that do not follow from these four. */
static uint32_t disagreeing(struct data_decoder *decoder, uint32_t known)
{
    uint32_t set = 0;

    solve(decoder, known, DFS_SHARDS_ALL & ~known);
    for (uint32_t i = 0; i < decoder->grant.replicas_count; i++) {
        const struct holder *holder = &decoder->holders[i];

        if (holder->state == HOLDER_HAS && (holder->numbers & known) == 0 &&
            memcmp(holder->buf->bytes, decoder->cells[holder->fetch.number], dfs_shard_cell_bytes(decoder->count)) != 0)
            set |= holder->numbers;
    }
    return set;
}

static void accuse_all(struct data_decoder *decoder, uint32_t set)
{
    for (uint32_t i = 0; i < decoder->grant.replicas_count; i++) {
        if (decoder->holders[i].state == HOLDER_HAS && (decoder->holders[i].numbers & set) != 0)
            accuse(&decoder->holders[i]);
    }
}

/* true: some four of the shards yield the span. Another is accused only if five agree, or no other four yield it. */
static bool decode(struct data_decoder *decoder)
{
    const uint32_t held = shards_held(decoder);
    uint32_t candidate = 0;
    uint32_t candidates = 0;

    for (uint32_t known = DATA_SHARDS_SET; known <= held; known++) {
        if ((known & ~held) != 0 || dfs_shards_count(known) != DFS_SHARDS_NEEDED || !yields(decoder, known))
            continue;
        const uint32_t wrong = known == held ? 0 : disagreeing(decoder, known);

        if (wrong == 0 || dfs_shards_count(held & ~wrong) > DFS_SHARDS_NEEDED) {
            accuse_all(decoder, wrong);
            return true;
        }
        candidate = known;
        candidates++;
    }
    if (candidates == 0)
        return false;
    const uint32_t wrong = disagreeing(decoder, candidate);

    accuse_all(decoder, candidates == 1 ? wrong : 0);
    return true;
}

static bool is_proved(struct data_decoder *decoder)
{
    return yields(decoder, decoder->decoding.proved) && disagreeing(decoder, decoder->decoding.proved) == 0;
}

static void fail(struct data_decoder *decoder, enum dfs_status status)
{
    const bool is_open = decoder->phase != PHASE_FOOTER;

    if (status == DFS_BLOCK_CORRUPT)
        DFS_MARK(&server_of(decoder)->env, ERASURE_PROOF_FAILED);
    else
        DFS_MARK(&server_of(decoder)->env, ERASURE_TOO_FEW_SHARDS);
    server_of(decoder)->counters.decodings_failed++;
    span_end(decoder, "error");
    if (is_open)
        data_stream_fail(decoder->decoding.stream, status);
    else
        decoder->decoding.opened(decoder->decoding.owner, status, 0);
}

static void fetch_more(struct data_decoder *decoder)
{
    if (!ask_enough(decoder))
        fail(decoder, DFS_UNAVAILABLE);
    else if (!dfs_heap_has(&decoder->timer.item))
        wake(decoder, SILENCE_NS);
}

static void advance_span(struct data_decoder *decoder)
{
    const uint32_t held = dfs_shards_count(shards_held(decoder));

    if (held < decoder->needed) {
        fetch_more(decoder);
    } else if (decoder->decoding.proved != 0 && !is_proved(decoder)) {
        (void)decode(decoder); /* to find the wrong shard */
        fail(decoder, DFS_BLOCK_CORRUPT);
    } else if (decoder->decoding.proved == 0 && !decode(decoder)) {
        decoder->needed = held + 1;
        fetch_more(decoder);
    } else {
        server_of(decoder)->counters.decoded_bytes += decoder->count;
        enter(decoder, PHASE_READY, "ready");
        decoder->ready_at = server_of(decoder)->now_fair;
        wake(decoder, SPAN_KEPT_NS);
        data_stream_pump(decoder->decoding.stream);
    }
}

/* The stream's source ---------------------------------------------------------------------------------------------- */

static bool is_ready(struct data_source *source, uint32_t offset, uint32_t count)
{
    struct data_decoder *decoder = dfs_container_of(source, struct data_decoder, source);
    const uint32_t end = data_chunks_of(decoder->decoding.stream->end) * DFS_CHUNK_BYTES;

    if (decoder->phase != PHASE_IDLE && offset >= decoder->offset && offset + count <= decoder->offset + decoder->count)
        return decoder->phase == PHASE_READY;
    span_end(decoder, "aborted");
    decoder->offset = offset;
    decoder->count =
        (uint32_t)dfs_min(decoder->decoders->span_bytes, dfs_min(end, decoder->grant.length_max_bytes) - offset);
    enter(decoder, PHASE_WAITING, "request");
    if (decoder->decoders->spans_left > 0)
        span_begin(decoder);
    else
        dfs_list_push(&decoder->decoders->waiting, &decoder->link);
    return false;
}

static void take(struct data_source *source, uint32_t offset, uint32_t count, uint8_t *ret_bytes)
{
    struct data_decoder *decoder = dfs_container_of(source, struct data_decoder, source);

    DFS_ASSERT(decoder->phase == PHASE_READY);
    data_cells_join(decoder->cells, offset - decoder->offset, count, ret_bytes);
    if (offset + count == decoder->offset + decoder->count)
        span_end(decoder, "sent");
}

/* The block's footer ----------------------------------------------------------------------------------------------- */

/* false: one of the footers is invalid, or they differ. */
static bool take_footers(struct data_decoder *decoder)
{
    const struct dfs_block_id block = data_block_id(&decoder->grant.block);
    const uint32_t length_bytes = decoder->grant.length_max_bytes;
    const uint32_t count = data_footer_bytes(length_bytes);
    const uint8_t *first = NULL;
    bool are_right = true;

    for (uint32_t i = 0; i < decoder->grant.replicas_count; i++) {
        struct holder *holder = &decoder->holders[i];

        if (holder->state != HOLDER_HAS)
            continue;
        if (data_footer_decode(holder->buf->bytes, count, &block, length_bytes, &decoder->crc, decoder->crcs)) {
            first = first != NULL ? first : holder->buf->bytes;
            are_right &= memcmp(first, holder->buf->bytes, count) == 0;
        } else {
            accuse(holder);
            are_right = false;
        }
    }
    return are_right;
}

static void advance_footer(struct data_decoder *decoder)
{
    struct data_stream *stream = decoder->decoding.stream;

    if (dfs_shards_count(shards_held(decoder)) < decoder->needed) {
        fetch_more(decoder);
    } else if (take_footers(decoder)) {
        span_end(decoder, "ready");
        stream->length_bytes = stream->available = decoder->grant.length_max_bytes;
        stream->crcs = decoder->crcs;
        stream->source = &decoder->source;
        decoder->decoding.opened(decoder->decoding.owner, DFS_OK, decoder->crc);
    } else if (decoder->decoding.proved != 0) {
        fail(decoder, DFS_BLOCK_CORRUPT);
    } else if (shards_held(decoder) != 0) {
        fail(decoder, DFS_UNAVAILABLE); /* the reader tries another server */
    } else {
        fetch_more(decoder);
    }
}

/* true: a request has timed out. Closing its connection may have ended the decoder's owner, and so the decoder. */
static bool time_out_one(struct data_decoder *decoder)
{
    const struct data_server *server = server_of(decoder);

    for (uint32_t i = 0; i < decoder->grant.replicas_count; i++) {
        struct holder *holder = &decoder->holders[i];

        if (holder->state != HOLDER_ASKED || server->now_fair - holder->fetch.progress < server->config.hop_timeout_ns)
            continue;
        struct data_peer *silent = data_fetch_silent_peer(&holder->fetch);

        note_slow(holder);
        holder_reset(holder, HOLDER_FAILED);
        wake(decoder, 0);
        if (silent != NULL)
            data_peer_close(silent, DFS_TIMEOUT);
        return true;
    }
    return false;
}

static void on_timer(struct data_timer *timer)
{
    struct data_decoder *decoder = dfs_container_of(timer, struct data_decoder, timer);

    if (time_out_one(decoder))
        return;
    if (decoder->phase == PHASE_FOOTER)
        advance_footer(decoder);
    else if (decoder->phase == PHASE_FETCHING)
        advance_span(decoder);
    else if (decoder->phase != PHASE_READY)
        return;
    else if (dfs_list_empty(&decoder->decoders->waiting) ||
             server_of(decoder)->now_fair < decoder->ready_at + SPAN_KEPT_NS)
        wake(decoder, SPAN_KEPT_NS);
    else
        span_end(decoder, "timeout");
}

struct data_decoder *data_decoder_new(struct data_decoders *decoders, const struct data_decoding *decoding)
{
    struct data_decoder *decoder = dfs_alloc_zero(sizeof *decoder);
    const uint32_t count = decoding->grant->replicas_count;

    DFS_ASSERT(count <= DFS_REPLICAS_MAX && decoding->grant->length_max_bytes > 0);
    decoder->source = (struct data_source){.is_ready = is_ready, .take = take};
    decoder->decoders = decoders;
    decoder->decoding = *decoding;
    decoder->grant = *decoding->grant;
    decoder->grant.replicas = decoder->replicas;
    decoder->decoding.grant = &decoder->grant;
    decoder->needed = decoding->proved != 0 ? DFS_SHARDS : 1;
    for (uint32_t i = count; i-- > 0;) {
        decoder->replicas[i] = decoding->grant->replicas[i];
        decoder->holders[i].decoder = decoder;
        decoder->holders[i].numbers = DFS_SHARDS_ALL & (decoding->proved != 0 ? 1u << i : DFS_SHARDS_ALL);
        if (dfs_id_equal(&decoder->replicas[i].node, &server_of(decoder)->config.node))
            decoder->first = i;
    }
    dfs_list_init(&decoder->link);
    data_timer_init(&decoder->timer, on_timer);
    wake(decoder, 0);
    return decoder;
}

void data_decoder_free(struct data_decoder *decoder)
{
    if (decoder == NULL)
        return;
    span_end(decoder, "aborted");
    dfs_free(decoder);
}
