#include "core/meta/failover/in_sync.h"

#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/meta/failover/own_disk.h"
#include "core/meta/failover/servers.h"
#include "core/meta/journal/tail.h"

#include <stdio.h>

/* From this many servers on, the set survives the loss of two. */
#define SERVERS_FOR_THREE_COPIES 5

/* After a candidate has kept commits waiting in vain. */
#define CHOOSE_AGAIN_NS (5 * DFS_SECONDS)

static bool has_owed_for(const struct dfs_meta *meta, const struct meta_follower *follower, dfs_duration_ns duration)
{
    return follower->owes_since != 0 && meta->fair >= follower->owes_since + duration;
}

static bool is_connected(const struct dfs_meta *meta, const struct meta_follower *follower)
{
    return follower != NULL && follower->state == META_FOLLOWER_STREAMING &&
           meta_peer_find(meta, follower->peer) != NULL;
}

bool meta_follower_keeps_up(const struct dfs_meta *meta, const struct meta_follower *follower)
{
    return is_connected(meta, follower) && follower->durable != 0 &&
           !has_owed_for(meta, follower, meta->config.lead_timeout_ns);
}

static bool is_failing(const struct dfs_meta *meta, const struct meta_follower *member)
{
    return !is_connected(meta, member) || member->durable < meta->journal->committed ||
           has_owed_for(meta, member, META_MEMBER_LATE_NS);
}

/* What the set lacks ----------------------------------------------------------------------------------------------- */

struct plan {
    struct meta_standbys staying;
    const struct dfs_id *leaving; /* NULL: no member */
    bool is_failing;              /* that member holds up commits */
    bool needs_fit;               /* only a fit spare would be an improvement */
    bool adds;
    bool is_surplus;                 /* the set is large enough without that member */
    struct meta_follower *successor; /* it is a spare; otherwise NULL */
};

/* 0: the member is fine. */
static unsigned fault_of(const struct dfs_meta *meta, const struct dfs_id *id)
{
    const struct meta_follower *member = meta_stream_find(meta, id);

    return is_failing(meta, member) ? 2 : member->is_unfit && meta_is_serving(meta);
}

static struct plan plan_of(const struct dfs_meta *meta, const struct meta_standbys *members)
{
    const struct meta_lead *lead = meta->lead;
    const uint32_t wanted = meta->servers->count >= SERVERS_FOR_THREE_COPIES ? 2 : 1;
    struct plan plan = {.leaving = NULL};
    unsigned worst = 0;

    if (!dfs_id_is_zero(&lead->successor) && !meta_term_includes(&lead->term, &lead->successor))
        plan.successor = meta_stream_find(meta, &lead->successor);
    for (uint32_t i = 0; i < members->count; i++) {
        const unsigned fault = fault_of(meta, &members->at[i]);
        const bool makes_room = members->count + (plan.successor != NULL) > wanted && plan.leaving == NULL &&
                                !dfs_id_equal(&members->at[i], &lead->successor);

        if (fault > worst || makes_room)
            plan.leaving = &members->at[i];
        worst = fault > worst ? fault : worst;
    }
    for (uint32_t i = 0; i < members->count; i++) {
        if (&members->at[i] != plan.leaving)
            plan.staying.at[plan.staying.count++] = members->at[i];
    }
    plan.is_failing = worst == 2;
    plan.needs_fit = worst == 1 && members->count >= wanted && plan.successor == NULL;
    plan.adds = plan.successor != NULL || plan.staying.count < wanted;
    plan.is_surplus = plan.leaving != NULL && !plan.adds;
    return plan;
}

/* Candidates ------------------------------------------------------------------------------------------------------- */

static bool can_join(const struct dfs_meta *meta, const struct plan *plan, const struct meta_follower *follower)
{
    return plan->adds && meta_follower_keeps_up(meta, follower) &&
           !meta_term_includes(&meta->lead->term, &follower->id) && !(plan->needs_fit && follower->is_unfit) &&
           (plan->successor == NULL || plan->successor == follower || !meta_follower_keeps_up(meta, plan->successor));
}

static bool is_better(const struct dfs_meta *meta, const struct meta_follower *a, const struct meta_follower *b)
{
    const bool is_a_late = has_owed_for(meta, a, META_MEMBER_LATE_NS);

    if (is_a_late != has_owed_for(meta, b, META_MEMBER_LATE_NS))
        return !is_a_late;
    return a->is_unfit != b->is_unfit ? !a->is_unfit : a->durable > b->durable;
}

static void choose(struct dfs_meta *meta, const struct plan *plan)
{
    struct meta_stream *stream = meta->stream;

    if (stream->candidate != NULL && !can_join(meta, plan, stream->candidate)) {
        if (plan->adds)
            stream->choose_at = meta->fair + CHOOSE_AGAIN_NS;
        stream->candidate = NULL;
        stream->awaits_candidate = false;
    }
    if (stream->candidate != NULL || (meta->fair < stream->choose_at && !plan->is_failing && plan->successor == NULL))
        return;
    for (struct meta_follower *at = stream->followers; at < stream->followers + DFS_METADATA_MAX; at++) {
        if (can_join(meta, plan, at) && (stream->candidate == NULL || is_better(meta, at, stream->candidate)))
            stream->candidate = at;
    }
    if (stream->candidate == NULL)
        return;
    stream->goal = meta->journal->committed;
    stream->candidate->send_at = stream->candidate->ping_at = 0;
}

/* The epoch's first batch comes after all that earlier leaders may have committed. */
static bool has_everything(const struct dfs_meta *meta, uint64_t durable)
{
    return durable >= dfs_max(meta_tail_last(meta->journal), meta->journal->own);
}

static bool is_candidate_ready(const struct dfs_meta *meta)
{
    const struct meta_follower *candidate = meta->stream->candidate;

    if (candidate == NULL || !has_everything(meta, candidate->durable) ||
        has_owed_for(meta, candidate, META_MEMBER_LATE_NS))
        return false;
    return meta_lead_streams(meta->lead) ||
           (dfs_list_empty(&meta->journal->flight) && has_everything(meta, meta_stream_durable(meta)));
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

static const char *label_of(const struct dfs_meta *meta, const struct dfs_id *id, char room[META_SERVER_LABEL_BYTES])
{
    const struct meta_server *server = meta_servers_find(meta->servers, id);

    return server != NULL ? meta_server_label(server, room) : "that was removed";
}

static void add_candidate(struct dfs_meta *meta, struct plan *plan)
{
    const struct dfs_id *id = &meta->stream->candidate->id;
    char labels[2][META_SERVER_LABEL_BYTES];
    char words[2 * META_SERVER_LABEL_BYTES + 100];

    if (plan->leaving != NULL) {
        DFS_MARK(&meta->env, STREAM_MEMBER_REPLACED);
        (void)snprintf(words, sizeof words, "streaming the journal to the standby %s, in place of the one %s%s",
                       label_of(meta, id, labels[0]), label_of(meta, plan->leaving, labels[1]),
                       plan->is_failing ? ", which does not keep up" : "");
    } else {
        if (!meta_lead_streams(meta->lead))
            DFS_MARK(&meta->env, STREAM_BEGUN);
        (void)snprintf(words, sizeof words, "streaming the journal to the standby %s", label_of(meta, id, labels[0]));
    }
    dfs_trace_note(&meta->env, DFS_OK, words);
    plan->staying.at[plan->staying.count++] = *id;
    meta_lead_change(meta->lead, &plan->staying);
}

static void drop_member(struct dfs_meta *meta, const struct plan *plan)
{
    char label[META_SERVER_LABEL_BYTES];
    char words[META_SERVER_LABEL_BYTES + 100];

    DFS_MARK(&meta->env, STREAM_MEMBER_DROPPED);
    (void)snprintf(words, sizeof words, "continuing without the standby %s%s", label_of(meta, plan->leaving, label),
                   plan->staying.count == 0 ? "; new changes are on this server's disk only" : "");
    dfs_trace_note(&meta->env, plan->staying.count == 0 ? DFS_UNREACHABLE : DFS_OK, words);
    meta_lead_change(meta->lead, &plan->staying);
}

/* In fair time: when the set may lose its leaving member without a replacement. */
static dfs_time_ns drop_at(const struct dfs_meta *meta, const struct plan *plan)
{
    const bool may_be_alone =
        meta_in_sync_allows_one(meta->servers->count) || meta->config.journal_move == DFS_META_MOVE_TO_LOCAL;
    /* A new leader has already waited for its predecessor. */
    const bool has_committed = meta->journal->committed >= meta->journal->own;

    if (plan->is_surplus)
        return meta->fair;
    if (!plan->is_failing || (plan->staying.count == 0 && !may_be_alone))
        return DFS_NEVER;
    return meta->stream->failing_since +
           (plan->staying.count == 0 && has_committed ? meta->config.lead_timeout_ns : META_MEMBER_LATE_NS);
}

/* In fair time: when a standby that commits wait for counts as late. */
static dfs_time_ns late_at(const struct dfs_meta *meta, const struct meta_follower *follower, dfs_duration_ns patience)
{
    const bool is_pending = follower != NULL && follower->owes_since != 0 && !has_owed_for(meta, follower, patience);

    return is_pending ? follower->owes_since + patience : DFS_NEVER;
}

static void note_time(const struct dfs_meta *meta, dfs_time_ns *since, bool holds)
{
    *since = !holds ? 0 : *since != 0 ? *since : dfs_max(meta->fair, 1);
}

static bool has_spare(const struct dfs_meta *meta)
{
    for (const struct meta_follower *at = meta->stream->followers; at < meta->stream->followers + DFS_METADATA_MAX;
         at++) {
        if (meta_follower_keeps_up(meta, at) && !meta_term_includes(&meta->lead->term, &at->id))
            return true;
    }
    return false;
}

static dfs_time_ns decide(struct dfs_meta *meta)
{
    struct meta_stream *stream = meta->stream;
    const struct meta_lead *lead = meta->lead;
    const struct meta_standbys members = meta_term_standbys(&lead->term);
    struct plan plan = plan_of(meta, &members);
    /* While etcd does not answer, a change would only add a server that commits depend on. */
    const bool can_change =
        meta_lead_can_release(lead) && !lead->beat_lost && !meta->servers->trimming && !meta->servers->is_engine_full;

    note_time(meta, &stream->failing_since, plan.is_failing);
    note_time(meta, &stream->leaving_since, plan.successor != NULL);
    note_time(meta, &stream->spareless_since, !has_spare(meta));
    plan.adds = plan.adds && !lead->beat_lost && !meta->servers->is_engine_full;
    choose(meta, &plan);
    stream->awaits_candidate |= stream->candidate != NULL && stream->candidate->durable >= stream->goal;
    const dfs_time_ns shrink_at = drop_at(meta, &plan);
    dfs_time_ns next = shrink_at > meta->fair ? shrink_at : DFS_NEVER;

    if (can_change && is_candidate_ready(meta))
        add_candidate(meta, &plan);
    else if (can_change && shrink_at <= meta->fair)
        drop_member(meta, &plan);
    for (uint32_t i = 0; i < members.count; i++)
        next = dfs_time_min(next, late_at(meta, meta_stream_find(meta, &members.at[i]), META_MEMBER_LATE_NS));
    return dfs_time_min(next, late_at(meta, stream->candidate, meta->config.lead_timeout_ns));
}

dfs_time_ns meta_in_sync_step(struct dfs_meta *meta)
{
    struct meta_stream *stream = meta->stream;
    const struct meta_lead *lead = meta->lead;
    const bool can_begin = meta_is_serving(meta) && !meta->journal->mirror.broken && meta_stream_durable(meta) != 0 &&
                           !meta_disk_is_unfit(meta->own_disk->report.state) && meta_stream_is_wanted(meta);
    dfs_time_ns next = DFS_NEVER;

    if (lead->phase == META_LEAD_LEADING) /* for its beats, and for the first set */
        meta->lead->committed = dfs_max(lead->committed, meta->journal->committed);
    if (lead->phase == META_LEAD_LEADING && !lead->is_changing && (meta_lead_streams(lead) || can_begin))
        next = meta_mono(meta, decide(meta));
    if (lead->phase != META_LEAD_LEADING || lead->is_changing || (!meta_lead_streams(lead) && !can_begin)) {
        stream->candidate = NULL;
        stream->awaits_candidate = false;
    }
    meta->journal->is_paused = !meta_lead_streams(lead) && (lead->is_changing || stream->awaits_candidate);
    return next;
}

bool meta_in_sync_allows_release(const struct dfs_meta *meta)
{
    const dfs_time_ns since = meta->stream->leaving_since;

    return !meta_lead_streams(meta->lead) || since == 0 || meta->fair - since >= meta->config.lead_timeout_ns;
}

enum dfs_standby_role meta_in_sync_role(const struct dfs_meta *meta, const struct dfs_id *id)
{
    if (!meta_lead_streams(meta->lead))
        return DFS_STANDBY_OF_ETCD;
    return meta_term_includes(&meta->lead->term, id) ? DFS_STANDBY_IN_SYNC : DFS_STANDBY_SPARE;
}
