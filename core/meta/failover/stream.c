#include "core/meta/failover/stream.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/meta/failover/servers.h"
#include "core/meta/journal/epochs.h"
#include "core/meta/journal/streamed.h"
#include "core/meta/journal/tail.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/checkpoint.h"
#include "core/meta/persist/earlier.h"

#include <stdio.h>

/* A spare gets the committed batches so often, and syncs them together. */
#define SPARE_EVERY_NS (50 * DFS_MILLISECONDS)

/* Between two connections to a standby that reports to etcd, and to one that does not. */
#define CONNECT_EVERY_NS (200 * DFS_MILLISECONDS)
#define CONNECT_SILENT_EVERY_NS DFS_SECONDS

/* After a batch could not be read, while a checkpoint is written in its place. */
#define READ_AGAIN_NS DFS_SECONDS

static const char *const state_names[META_FOLLOWER_STATE_COUNT] = {"ABSENT", "STREAMING", "FETCHING"};

#define TO(state) (1u << META_FOLLOWER_##state)
static const uint32_t state_edges[META_FOLLOWER_STATE_COUNT] = {
    [META_FOLLOWER_ABSENT] = TO(STREAMING) | TO(FETCHING),
    [META_FOLLOWER_STREAMING] = TO(FETCHING) | TO(ABSENT),
    [META_FOLLOWER_FETCHING] = TO(ABSENT),
};
static const struct dfs_path paths[] = {
    {META_FOLLOWER_ABSENT, "stream_ack", TO(STREAMING) | TO(FETCHING)},
    {META_FOLLOWER_STREAMING, "disk", TO(FETCHING)},
    {META_FOLLOWER_STREAMING, "closed", TO(ABSENT)},
    {META_FOLLOWER_FETCHING, "closed", TO(ABSENT)},
};
#undef TO
const struct dfs_gate meta_follower_gate = {
    "follower",           state_names, state_edges, META_FOLLOWER_STATE_COUNT, "a standby as the leader sees it",
    DFS_GATE_PATHS(paths)};

static void enter(struct dfs_meta *meta, struct meta_follower *follower, enum meta_follower_state state,
                  const char *event)
{
    DFS_GATE(&meta->env, &meta_follower_gate, follower->state, state, event);
}

void meta_stream_init(struct dfs_meta *meta)
{
    meta->stream = dfs_alloc_zero(sizeof *meta->stream);
    for (uint32_t i = 0; i < DFS_METADATA_MAX; i++)
        meta->stream->followers[i].reader.token = META_DISK_TOKEN(META_DISK_STREAM, i);
}

void meta_stream_close(struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < DFS_METADATA_MAX; i++)
        meta_reader_release(&meta->stream->followers[i].reader);
    dfs_free(meta->stream);
    meta->stream = NULL;
}

struct meta_follower *meta_stream_find(const struct dfs_meta *meta, const struct dfs_id *id)
{
    for (uint32_t i = 0; i < DFS_METADATA_MAX; i++) {
        if (dfs_id_equal(&meta->stream->followers[i].id, id))
            return &meta->stream->followers[i];
    }
    return NULL;
}

bool meta_stream_is_wanted(const struct dfs_meta *meta)
{
    const uint32_t least = (meta->records->features & DFS_FEATURE_STREAM_PAIR) != 0 ? 2 : 3;

    return meta_lead_streams(meta->lead) || (!meta_earlier_precedes_stream(meta) && meta->servers->count >= least &&
                                             meta->config.journal_move == DFS_META_MOVE_NONE);
}

uint64_t meta_stream_durable(const struct dfs_meta *meta)
{
    return meta_mirror_durable(&meta->journal->mirror, meta_checkpoint_batch(meta));
}

/* Commits ---------------------------------------------------------------------------------------------------------- */

/* What all servers have that commits wait for. */
struct reach {
    uint64_t durable;
    uint64_t answered;
};

static void reach_follower(struct reach *reach, const struct meta_follower *follower)
{
    reach->durable = dfs_min(reach->durable, follower != NULL ? follower->durable : 0);
    reach->answered = dfs_min(reach->answered, follower != NULL ? follower->answered : 0);
}

static void reach_term(const struct dfs_meta *meta, struct reach *reach, const struct meta_r_term *term)
{
    const struct meta_standbys standbys = meta_term_standbys(term);

    for (uint32_t i = 0; i < standbys.count; i++)
        reach_follower(reach, meta_stream_find(meta, &standbys.at[i]));
}

/* Rule 1. */
static void assert_set_has_commits(const struct dfs_meta *meta)
{
    const struct meta_standbys members = meta_term_standbys(&meta->lead->term);

    DFS_ASSERT(meta_stream_durable(meta) >= meta->journal->committed);
    for (uint32_t i = 0; i < members.count; i++) {
        const struct meta_follower *member = meta_stream_find(meta, &members.at[i]);

        DFS_ASSERT(member != nullptr && member->durable >= meta->journal->committed);
    }
}

bool meta_stream_settle(struct dfs_meta *meta)
{
    struct meta_stream *stream = meta->stream;
    struct meta_lead *lead = meta->lead;

    if (lead->phase != META_LEAD_LEADING || !meta_lead_streams(lead) || meta->phase == META_FAILED)
        return false;
    struct reach reach = {.durable = meta_stream_durable(meta), .answered = UINT64_MAX};

    reach_term(meta, &reach, &lead->term);
    const bool is_alone = reach.answered == UINT64_MAX; /* then etcd confirms the term */

    if (lead->is_changing)
        reach_term(meta, &reach, &lead->proposed);
    if (stream->stage == META_CANDIDATE_AWAITED)
        reach.durable = dfs_min(reach.durable, stream->candidate->durable);
    const bool is_confirmed = !is_alone && reach.answered > stream->confirmed;

    if (is_confirmed) {
        DFS_ASSERT(reach.answered <= lead->asked); /* rule 3: only what was asked under this term confirms it */
        stream->confirmed = reach.answered;
        meta_lead_answer(lead, reach.answered, DFS_OK);
    }
    if (!meta_streamed_land(meta->journal, reach.durable))
        return is_confirmed;
    assert_set_has_commits(meta);
    DFS_MARK(&meta->env, STREAM_COMMITTED);
    if (meta->servers->count == 2 && (meta->records->features & DFS_FEATURE_STREAM_PAIR) != 0)
        DFS_MARK(&meta->env, STREAM_COMMITTED_BY_PAIR);
    return true;
}

/* Sending ---------------------------------------------------------------------------------------------------------- */

/* Whether commits wait for it, or soon will. */
static bool is_urgent(const struct dfs_meta *meta, const struct meta_follower *follower)
{
    const struct meta_lead *lead = meta->lead;

    return follower == meta->stream->candidate || meta_term_includes(&lead->term, &follower->id) ||
           (lead->is_changing && meta_term_includes(&lead->proposed, &follower->id));
}

/* `batches` may be NULL. */
static void transmit(struct dfs_meta *meta, struct meta_follower *follower, const struct meta_reader *batches)
{
    struct meta_peer *peer = meta_peer_find(meta, follower->peer);
    const struct meta_r_term *term = &meta->lead->term;
    const struct dfs_m_stream message = {.epoch = term->epoch,
                                         .draw = term->draw,
                                         .revision = term->revision,
                                         .ask = meta_lead_ask(meta->lead),
                                         .committed = meta->journal->committed,
                                         .first = follower->state == META_FOLLOWER_STREAMING ? follower->sent + 1 : 0,
                                         .is_stuck = meta_lead_is_stuck(meta->lead),
                                         .must_fetch = follower->state == META_FOLLOWER_FETCHING};

    DFS_ASSERT(peer != NULL);
    follower->asked = message.ask;
    follower->told_committed = message.committed;
    follower->ping_at = dfs_time_add(meta->now, meta->config.lead_timeout_ns / META_LEAD_BEATS);
    if (follower->owes_since == 0)
        follower->owes_since = dfs_max(meta->fair, 1);
    if (batches == NULL) {
        dfs_link_send(&peer->link, 0, DFS_MSG_STREAM, &message);
        return;
    }
    DFS_ASSERT(batches->first == message.first && batches->last >= batches->first); /* the stream has no gaps */
    follower->sent = batches->last;
    dfs_link_send_bulk(&peer->link, 0, DFS_MSG_STREAM, &message, batches->buf, batches->start, batches->count);
}

static void order_fetch(struct dfs_meta *meta, struct meta_follower *follower, const char *event)
{
    enter(meta, follower, META_FOLLOWER_FETCHING, event);
    follower->durable = 0;
    follower->ping_at = 0;
}

static void on_read(struct dfs_meta *meta, struct meta_follower *follower, enum meta_read result)
{
    struct meta_reader *reader = &follower->reader;

    if (result == META_READ_WAITS)
        return;
    const bool is_wanted = meta->lead->phase == META_LEAD_LEADING && follower->state == META_FOLLOWER_STREAMING &&
                           meta_peer_find(meta, follower->peer) != NULL && reader->first == follower->sent + 1;

    if (is_wanted && result == META_READ_DONE) {
        const bool is_behind = reader->last < meta->journal->committed;

        follower->send_at = dfs_time_add(meta->now, is_behind || is_urgent(meta, follower) ? 0 : SPARE_EVERY_NS);
        transmit(meta, follower, reader);
    } else if (is_wanted && meta_checkpoint_batch(meta) > reader->first) {
        order_fetch(meta, follower, "disk");
    } else if (is_wanted) {
        follower->send_at = dfs_time_add(meta->now, READ_AGAIN_NS);
        if (!meta_checkpoint_is_running(meta))
            meta_checkpoint_ask(meta);
    }
    meta_reader_release(reader);
}

void meta_stream_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done)
{
    struct meta_follower *follower = &meta->stream->followers[done->token - META_DISK_TOKEN(META_DISK_STREAM, 0)];

    on_read(meta, follower, meta_reader_on_disk(&follower->reader, meta->journal, done));
}

/* One message with batches is under way at a time. The standby answers it after the sync, so its disk sets the pace. */
static dfs_time_ns batches_step(struct dfs_meta *meta, struct meta_follower *follower)
{
    const uint64_t last = is_urgent(meta, follower) ? meta_tail_last(meta->journal) : meta->journal->committed;

    if (follower->state != META_FOLLOWER_STREAMING || !follower->streams || follower->sent >= last ||
        follower->matched < follower->sent || follower->reader.is_waiting)
        return DFS_NEVER;
    if (meta->now < follower->send_at)
        return follower->send_at;
    on_read(meta, follower, meta_reader_read(&follower->reader, meta->journal, follower->sent + 1, last));
    return follower->send_at > meta->now && follower->sent < last ? follower->send_at : DFS_NEVER;
}

/* Connections ------------------------------------------------------------------------------------------------------ */

static void disconnect(struct dfs_meta *meta, struct meta_follower *follower)
{
    struct meta_peer *peer = meta_peer_find(meta, follower->peer);

    if (peer != NULL)
        meta_peer_close(meta, peer, DFS_OK, "replaced");
    follower->peer = 0;
    if (follower->state != META_FOLLOWER_ABSENT)
        enter(meta, follower, META_FOLLOWER_ABSENT, "closed");
    follower->durable = 0;
}

/* Returns when the next attempt is due, if there is no connection yet. */
static dfs_time_ns connect_step(struct dfs_meta *meta, struct meta_follower *follower)
{
    disconnect(meta, follower);
    if (meta->now < follower->connect_at)
        return follower->connect_at;
    const struct meta_server *server = meta_servers_find(meta->servers, &follower->id);

    DFS_ASSERT(server != NULL);
    follower->connect_at =
        dfs_time_add(meta->now, meta_server_is_heard(meta, server) ? CONNECT_EVERY_NS : CONNECT_SILENT_EVERY_NS);
    follower->peer = meta_peer_name_of(meta_peer_connect(meta, &server->told.addr, DFS_ROLE_META, META_PEER_FOLLOWER,
                                                         meta->config.request_timeout_ns));
    transmit(meta, follower, NULL);
    return follower->ping_at;
}

/* A connection to a host that is down may hang for long after the host has returned. */
static bool is_hopeless(const struct dfs_meta *meta, const struct meta_follower *follower)
{
    const struct meta_peer *peer = meta_peer_find(meta, follower->peer);

    return peer == NULL || (!peer->link.open && meta->fair - peer->heard_at >= meta->config.connect_timeout_ns);
}

static void list_followers(struct dfs_meta *meta)
{
    static const struct dfs_id none;
    struct meta_stream *stream = meta->stream;

    stream->hearings = meta->servers->hearings;
    for (struct meta_follower *at = stream->followers; at < stream->followers + DFS_METADATA_MAX; at++) {
        const struct meta_server *server = meta_servers_find(meta->servers, &at->id);
        const struct meta_peer *peer = meta_peer_find(meta, at->peer);

        if (server == NULL || (peer != NULL && !peer->link.open && !dfs_addr_equal(&peer->from, &server->told.addr)))
            disconnect(meta, at);
        if (server == NULL)
            *at = (struct meta_follower){.reader = at->reader};
    }
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct dfs_id *id = &meta->servers->at[i].id;
        struct meta_follower *slot = meta_stream_find(meta, &none);

        if (slot != NULL && !dfs_id_equal(id, &meta->config.node) && meta_stream_find(meta, id) == NULL)
            slot->id = *id;
    }
}

static bool needs_ping(const struct dfs_meta *meta, const struct meta_follower *follower, bool waits, uint64_t asked)
{
    if (meta->now >= follower->ping_at)
        return true;
    if (follower->state != META_FOLLOWER_STREAMING || follower->answered < follower->asked)
        return false;
    if (!meta_lead_streams(meta->lead)) /* this makes a candidate read etcd at once */
        return is_urgent(meta, follower) && follower->told_committed < meta->journal->committed;
    return is_urgent(meta, follower) && (!follower->streams || (waits && follower->asked <= asked));
}

static dfs_time_ns follower_step(struct dfs_meta *meta, struct meta_follower *follower, bool waits, uint64_t asked)
{
    if (is_hopeless(meta, follower))
        return connect_step(meta, follower);
    const dfs_time_ns next = batches_step(meta, follower);

    if (needs_ping(meta, follower, waits, asked))
        transmit(meta, follower, NULL);
    return dfs_time_min(next, follower->ping_at);
}

dfs_time_ns meta_stream_step(struct dfs_meta *meta, bool waits, uint64_t asked)
{
    struct meta_stream *stream = meta->stream;
    const bool is_sending = meta->lead->phase == META_LEAD_LEADING && meta_stream_is_wanted(meta);
    dfs_time_ns next = DFS_NEVER;

    /* After a release, the end of the connections tells the standbys to read the term. */
    if (!is_sending && (stream->hearings == 0 || meta->lead->claiming))
        return DFS_NEVER;
    if (stream->hearings != meta->servers->hearings)
        list_followers(meta);
    for (struct meta_follower *at = stream->followers; at < stream->followers + DFS_METADATA_MAX; at++) {
        if (!is_sending)
            disconnect(meta, at);
        else if (!dfs_id_is_zero(&at->id))
            next = dfs_time_min(next, follower_step(meta, at, waits, asked));
    }
    return next;
}

/* Answers ---------------------------------------------------------------------------------------------------------- */

/* An epoch has one writer, so a batch belongs to this journal if the journal has that epoch at least as far. */
static bool has_position(const struct dfs_meta *meta, uint64_t position)
{
    for (size_t i = meta->epochs->count; i > 0; i--) {
        const struct meta_epoch *epoch = meta->epochs->at[i - 1];

        if (epoch->number != 0 && epoch->number == position >> 40)
            return (position & META_BATCH_MASK) <= dfs_min(epoch->batch_end, meta_tail_last(meta->journal));
    }
    return false;
}

static void report_refill(struct dfs_meta *meta, struct meta_follower *follower)
{
    char words[DFS_WORDS_BYTES_MAX];
    char label[META_SERVER_LABEL_BYTES];

    DFS_MARK(&meta->env, STREAM_MEMBER_REFILLED);
    (void)snprintf(words, sizeof words, "the metadata server %s has lost a part of its journal; sending it again",
                   meta_server_label(meta_servers_find(meta->servers, &follower->id), label));
    dfs_trace_note(&meta->env, DFS_OLDER_JOURNAL, words);
    follower->refilled_at = dfs_max(meta->now, 1);
}

/* The first answer on a connection shows where the standby's journal and this one agree. */
static void on_first_ack(struct dfs_meta *meta, struct meta_follower *follower, const struct dfs_m_stream_ack *ack)
{
    /* Before the migration, a standby may read a batch from etcd before this server learns that it is there. */
    const uint64_t last = meta_journal_newest(meta->journal);
    const bool follows =
        ack->applied <= last &&
        (ack->mark == 0 || meta_epochs_judge(meta->epochs, ack->mark, ack->applied, last) == META_EPOCHS_FOLLOWS);
    const uint64_t synced = meta_term_includes(&meta->lead->term, &follower->id) && meta_lead_streams(meta->lead)
                                ? dfs_max(follower->was_durable, meta->lead->committed)
                                : follower->was_durable;

    if (!follows) { /* the refusal of its download tells its operator why */
        order_fetch(meta, follower, "stream_ack");
        return;
    }
    if ((ack->position & META_BATCH_MASK) < synced)
        report_refill(meta, follower);
    follower->was_durable = 0;
    enter(meta, follower, META_FOLLOWER_STREAMING, "stream_ack");
    follower->sent = has_position(meta, ack->position) ? ack->position & META_BATCH_MASK : ack->applied;
    follower->send_at = 0;
    if (follower->sent > ack->matched)
        follower->ping_at = 0;
}

static void on_ack(struct dfs_meta *meta, struct meta_follower *follower, const struct dfs_m_stream_ack *ack)
{
    const bool has_progressed = ack->durable > follower->durable || ack->durable >= follower->sent;

    if (follower->state == META_FOLLOWER_ABSENT)
        on_first_ack(meta, follower, ack);
    if (follower->state != META_FOLLOWER_STREAMING)
        return;
    follower->answered = ack->ask;
    follower->matched = ack->matched;
    follower->durable = ack->durable;
    follower->was_durable = dfs_max(follower->was_durable, ack->durable);
    follower->streams = ack->streams != 0;
    follower->sent = dfs_max(follower->sent, ack->matched); /* it may have read more from etcd */
    if (follower->answered == follower->asked && follower->durable >= follower->sent)
        follower->owes_since = 0;
    else if (has_progressed || follower->owes_since == 0)
        follower->owes_since = dfs_max(meta->fair, 1);
}

void meta_stream_on_message(struct dfs_meta *meta, struct meta_peer *peer, const struct dfs_incoming *in)
{
    struct meta_follower *follower = meta_stream_find(meta, &peer->link.peer.node);
    const struct dfs_m_stream_ack *ack = in->body;
    const bool is_expected = in->number == DFS_MSG_STREAM_ACK && follower != NULL &&
                             follower->peer == meta_peer_name_of(peer) && ack->ask <= follower->asked &&
                             meta_servers_find(meta->servers, &follower->id) != NULL;

    if (!is_expected)
        meta_peer_close(meta, peer, DFS_OK, "unexpected");
    else if (meta->lead->phase == META_LEAD_LEADING)
        on_ack(meta, follower, ack);
}
