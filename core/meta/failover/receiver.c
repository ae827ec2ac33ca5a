#include "core/meta/failover/receiver.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/meta/failover/candidacy.h"
#include "core/meta/failover/fetch.h"
#include "core/meta/failover/standby.h"
#include "core/meta/failover/stream.h"
#include "core/meta/journal/tail.h"
#include "core/meta/persist/hosts.h"

static bool is_of_term(const struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_m_stream *message)
{
    const struct meta_r_term *term = &meta->lead->term;

    return message->epoch == term->epoch && message->draw == term->draw &&
           dfs_id_equal(&peer->link.peer.node, &term->node);
}

static bool is_standby(const struct dfs_meta *meta)
{
    return !meta_lead_is_alone(meta->lead) && (meta->phase == META_BOOTING || meta->phase == META_FOLLOWING);
}

static bool is_outdated(const struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_m_stream *message)
{
    return !is_standby(meta) || (message->epoch <= meta->lead->term.epoch && !is_of_term(meta, peer, message));
}

/* false: they are damaged, or do not continue this server's journal. */
static bool take_batches(struct dfs_meta *meta, const struct dfs_buf *bulk, uint64_t first)
{
    struct meta_receiver *receiver = meta->receiver;
    struct meta_batch batch;

    /* Rule 2: a standby stores only the batches of the leader whose term it has read last. */
    DFS_ASSERT(receiver->last.epoch == meta->lead->term.epoch && receiver->last.draw == meta->lead->term.draw);
    for (size_t at = 0; at < bulk->count; at += meta_batch_room(batch.bytes), first++) {
        if (meta_batch_parse(bulk->bytes + at, bulk->count - at, META_MAGIC_JOURNAL, &batch) != META_BATCH_GOOD ||
            meta_batch_room(batch.bytes) > bulk->count - at || batch.number != first)
            return false;
        if (batch.number > meta->journal->committed) /* otherwise it came from etcd meanwhile */
            meta_tail_put(meta->journal, &batch, bulk->bytes + at);
        receiver->matched = dfs_max(receiver->matched, batch.number);
    }
    return true;
}

static void drop(struct dfs_meta *meta, struct meta_peer *peer, const char *why)
{
    meta_peer_close(meta, peer, DFS_OK, why);
}

void meta_receiver_on_stream(struct dfs_meta *meta, struct meta_peer *peer, const struct dfs_incoming *in)
{
    struct meta_receiver *receiver = meta->receiver;
    struct meta_peer *previous = meta_peer_find(meta, receiver->peer);
    const struct dfs_m_stream *message = in->body;

    DFS_ASSERT(peer != NULL);
    if (is_outdated(meta, peer, message) || (previous != NULL && message->epoch < receiver->last.epoch) ||
        meta_hosts_revokes(meta->hosts, &peer->link.peer.node)) {
        drop(meta, peer, "replaced");
        return;
    }
    if (peer != previous) {
        if (previous != NULL)
            drop(meta, previous, "replaced");
        *receiver = (struct meta_receiver){.peer = meta_peer_name_of(peer)};
    }
    receiver->last = *message;
    receiver->must_answer |= in->bulk == NULL;
    if (!is_of_term(meta, peer, message) || message->revision > meta->lead->term.revision ||
        (message->revision == 0 && message->committed > meta->journal->committed))
        meta_standby_read_now(meta);
    if (message->must_fetch != 0) {
        meta_fetch_want(meta);
        drop(meta, peer, "replaced");
        return;
    }
    if (message->first == 0 && in->bulk == NULL)
        return;
    /* The leader knows where this journal ends only from an answer, so this server was following it then. */
    const bool continues = meta_standby_can_follow(meta) && is_of_term(meta, peer, message) && message->first > 0 &&
                           message->first <= meta_tail_last(meta->journal) + 1;

    if (continues)
        receiver->matched = dfs_max(receiver->matched, message->first - 1);
    if (!continues || (in->bulk != NULL && !take_batches(meta, in->bulk, message->first)))
        drop(meta, peer, "unexpected");
    else if (message->is_stuck == 0 && meta_lead_streams(meta->lead))
        meta->lead->streamed_at = dfs_max(meta->now, 1);
}

static void answer(struct dfs_meta *meta, struct meta_peer *peer)
{
    struct meta_receiver *receiver = meta->receiver;
    const struct dfs_m_stream_ack *told = &receiver->told;
    const struct dfs_m_stream_ack ack = {.ask = receiver->last.ask,
                                         .matched = receiver->matched,
                                         .durable = dfs_min(receiver->matched, meta_stream_durable(meta)),
                                         .streams = meta_lead_streams(meta->lead),
                                         .applied = meta->journal->committed,
                                         .mark = meta->mark,
                                         .position = meta_tail_position(meta->journal)};
    const bool has_news = ack.ask != told->ask || ack.matched != told->matched || ack.durable != told->durable;
    const bool awaits_disk = ack.durable != 0 && ack.durable < ack.matched && !meta->journal->mirror.broken;

    if (!receiver->must_answer && ack.streams == told->streams && (!has_news || awaits_disk))
        return;
    receiver->must_answer = false;
    receiver->told = ack;
    dfs_link_send(&peer->link, 0, DFS_MSG_STREAM_ACK, &ack);
}

bool meta_receiver_step(struct dfs_meta *meta)
{
    struct meta_receiver *receiver = meta->receiver;
    struct meta_peer *peer = meta_peer_find(meta, receiver->peer);

    if (receiver->peer == 0)
        return false;
    if (peer == NULL || is_outdated(meta, peer, &receiver->last)) {
        if (peer != NULL)
            drop(meta, peer, "replaced");
        receiver->peer = 0;
        meta_standby_on_leader_lost(meta);
        return false;
    }
    if (!meta_standby_can_follow(meta) || !is_of_term(meta, peer, &receiver->last))
        return false;
    receiver->matched = dfs_max(receiver->matched, meta->journal->committed);
    if (meta_lead_streams(meta->lead) &&
        !meta_standby_apply(meta, dfs_min(receiver->matched, receiver->last.committed)))
        return false;
    if (receiver->matched >= receiver->last.committed &&
        meta_tail_position(meta->journal) == (receiver->last.epoch << 40 | receiver->matched))
        meta_candidacy_trust(meta);
    answer(meta, peer);
    return true;
}
