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
    return follower != nullptr && follower->state == META_FOLLOWER_STREAMING &&
           meta_peer_find(meta, follower->peer) != nullptr;
}

bool meta_follower_keeps_up(const struct dfs_meta *meta, const struct meta_follower *follower)
{
    return is_connected(meta, follower) && follower->durable != 0 &&
           !has_owed_for(meta, follower, meta->config.lead_timeout_ns);
}

uint32_t meta_in_sync_wanted(uint32_t servers)
{
    return servers >= SERVERS_FOR_THREE_COPIES ? 2 : 1;
}

/* What the set lacks ----------------------------------------------------------------------------------------------- */

/* From best to worst. */
enum health : uint8_t {
    MEMBER_WELL,
    MEMBER_UNFIT,  /* it keeps up, but would make a bad leader */
    MEMBER_FAILING /* it holds up commits */
};

enum change : uint8_t { SET_STAYS, SET_GROWS, SET_REPLACES, SET_SHRINKS };

struct plan {
    enum change change;
    enum health worst;               /* of all members */
    const struct dfs_id *leaving;    /* nullptr, unless the set replaces a member or shrinks */
    struct meta_standbys staying;    /* the other members */
    struct meta_follower *successor; /* of a handover, if it is a spare; otherwise nullptr */
    bool seeks_candidate;
    bool needs_fit; /* only a fit spare would be an improvement */
};

static enum health health_of(const struct dfs_meta *meta, const struct dfs_id *id)
{
    const struct meta_follower *member = meta_stream_find(meta, id);

    if (!is_connected(meta, member) || member->durable < meta->journal->committed ||
        has_owed_for(meta, member, META_MEMBER_LATE_NS))
        return MEMBER_FAILING;
    if (member->is_unfit && meta_is_serving(meta))
        return MEMBER_UNFIT;
    return MEMBER_WELL;
}

/* The worst member leaves. If all are well but too many, the first one leaves that is not about to take over. */
static void choose_leaving(const struct dfs_meta *meta, const struct meta_standbys *members, bool are_too_many,
                           struct plan *plan)
{
    for (uint32_t i = 0; i < members->count; i++) {
        const enum health health = health_of(meta, &members->at[i]);

        if (health > plan->worst) {
            plan->worst = health;
            plan->leaving = &members->at[i];
        }
    }
    for (uint32_t i = 0; i < members->count; i++) {
        const struct dfs_id *member = &members->at[i];

        if (plan->leaving == nullptr && are_too_many && !dfs_id_equal(member, &meta->lead->successor))
            plan->leaving = member;
        if (member != plan->leaving)
            plan->staying.at[plan->staying.count++] = *member;
    }
}

static enum change change_of(bool one_joins, bool one_leaves)
{
    if (one_joins && one_leaves)
        return SET_REPLACES;
    if (one_joins)
        return SET_GROWS;
    if (one_leaves)
        return SET_SHRINKS;
    return SET_STAYS;
}

static struct plan plan_of(const struct dfs_meta *meta, const struct meta_standbys *members)
{
    const struct meta_lead *lead = meta->lead;
    const uint32_t wanted = meta_in_sync_wanted(meta->servers->count);
    struct plan plan = {.worst = MEMBER_WELL};

    if (!dfs_id_is_zero(&lead->successor) && !meta_term_includes(&lead->term, &lead->successor))
        plan.successor = meta_stream_find(meta, &lead->successor);
    const bool has_successor = plan.successor != nullptr;

    choose_leaving(meta, members, members->count + has_successor > wanted, &plan);
    const bool one_joins = has_successor || plan.staying.count < wanted;

    plan.change = change_of(one_joins, plan.leaving != nullptr);
    /* While etcd cannot record a change, a candidate would only be another server that commits depend on. */
    plan.seeks_candidate = one_joins && !lead->beat_lost && !meta->servers->is_engine_full;
    plan.needs_fit = plan.worst == MEMBER_UNFIT && members->count >= wanted && !has_successor;
    return plan;
}

/* Candidates ------------------------------------------------------------------------------------------------------- */

static bool is_good_spare(const struct dfs_meta *meta, const struct meta_follower *follower)
{
    return meta_follower_keeps_up(meta, follower) && !meta_term_includes(&meta->lead->term, &follower->id);
}

static bool can_join(const struct dfs_meta *meta, const struct plan *plan, const struct meta_follower *follower)
{
    const bool successor_goes_first = plan->successor != follower && meta_follower_keeps_up(meta, plan->successor);
    const bool is_no_better = plan->needs_fit && follower->is_unfit;

    return plan->seeks_candidate && is_good_spare(meta, follower) && !is_no_better && !successor_goes_first;
}

static bool is_better(const struct dfs_meta *meta, const struct meta_follower *a, const struct meta_follower *b)
{
    const bool is_a_late = has_owed_for(meta, a, META_MEMBER_LATE_NS);

    if (is_a_late != has_owed_for(meta, b, META_MEMBER_LATE_NS))
        return !is_a_late;
    if (a->is_unfit != b->is_unfit)
        return !a->is_unfit;
    return a->durable > b->durable;
}

static void dismiss_candidate(struct meta_stream *stream)
{
    stream->stage = META_CANDIDATE_NONE;
    stream->candidate = nullptr;
}

static void choose_candidate(struct dfs_meta *meta, const struct plan *plan)
{
    struct meta_stream *stream = meta->stream;
    const bool is_urgent = plan->worst == MEMBER_FAILING || plan->successor != nullptr;

    DFS_ASSERT(stream->stage == META_CANDIDATE_NONE && stream->candidate == nullptr);
    if (meta->fair < stream->choose_at && !is_urgent)
        return;
    for (struct meta_follower *at = stream->followers; at < stream->followers + DFS_METADATA_MAX; at++) {
        if (can_join(meta, plan, at) && (stream->candidate == nullptr || is_better(meta, at, stream->candidate)))
            stream->candidate = at;
    }
    if (stream->candidate == nullptr)
        return;
    stream->stage = META_CANDIDATE_CATCHING_UP;
    stream->goal = meta->journal->committed;
    stream->candidate->send_at = stream->candidate->ping_at = 0;
}

/* A candidate may pass all its stages in one call. */
static void advance_candidate(struct dfs_meta *meta, const struct plan *plan)
{
    struct meta_stream *stream = meta->stream;

    if (stream->stage != META_CANDIDATE_NONE && !can_join(meta, plan, stream->candidate)) {
        if (plan->seeks_candidate)
            stream->choose_at = meta->fair + CHOOSE_AGAIN_NS;
        dismiss_candidate(stream);
    }
    if (stream->stage == META_CANDIDATE_NONE)
        choose_candidate(meta, plan);
    if (stream->stage == META_CANDIDATE_CATCHING_UP && stream->candidate->durable >= stream->goal)
        stream->stage = META_CANDIDATE_AWAITED;
}

/* The epoch's first batch comes after all that earlier leaders may have committed. */
static bool has_everything(const struct dfs_meta *meta, uint64_t durable)
{
    return durable >= dfs_max(meta_tail_last(meta->journal), meta->journal->own);
}

static bool is_candidate_ready(const struct dfs_meta *meta)
{
    const struct meta_follower *candidate = meta->stream->candidate;

    if (candidate == nullptr || !has_everything(meta, candidate->durable) ||
        has_owed_for(meta, candidate, META_MEMBER_LATE_NS))
        return false;
    return meta_lead_streams(meta->lead) ||
           (dfs_list_empty(&meta->journal->flight) && has_everything(meta, meta_stream_durable(meta)));
}

/* Changes ---------------------------------------------------------------------------------------------------------- */

static const char *label_of(const struct dfs_meta *meta, const struct dfs_id *id, char room[META_SERVER_LABEL_BYTES])
{
    const struct meta_server *server = meta_servers_find(meta->servers, id);

    if (server == nullptr)
        return "that was removed";
    return meta_server_label(server, room);
}

static void add_candidate(struct dfs_meta *meta, struct plan *plan)
{
    const struct dfs_id *id = &meta->stream->candidate->id;
    char labels[2][META_SERVER_LABEL_BYTES];
    char words[2 * META_SERVER_LABEL_BYTES + 100];

    /* Rule 4: the newcomer has synced the whole journal. */
    DFS_ASSERT(meta->stream->candidate->durable >= meta_tail_last(meta->journal));
    DFS_ASSERT(!meta_term_includes(&meta->lead->term, id) && plan->staying.count < META_STANDBYS_MAX);
    if (plan->change == SET_REPLACES) {
        DFS_MARK(&meta->env, STREAM_MEMBER_REPLACED);
        (void)snprintf(words, sizeof words, "streaming the journal to the standby %s, in place of the one %s%s",
                       label_of(meta, id, labels[0]), label_of(meta, plan->leaving, labels[1]),
                       plan->worst == MEMBER_FAILING ? ", which does not keep up" : "");
    } else {
        DFS_ASSERT(plan->change == SET_GROWS);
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
    const char *warning = "";
    enum dfs_status status = DFS_OK;

    DFS_ASSERT(plan->leaving != nullptr);
    if (plan->staying.count == 0) {
        warning = "; new changes are on this server's disk only";
        status = DFS_UNREACHABLE;
    }
    DFS_MARK(&meta->env, STREAM_MEMBER_DROPPED);
    (void)snprintf(words, sizeof words, "continuing without the standby %s%s", label_of(meta, plan->leaving, label),
                   warning);
    dfs_trace_note(&meta->env, status, words);
    meta_lead_change(meta->lead, &plan->staying);
}

/* In fair time: when the set may lose its leaving member without a replacement. */
static dfs_time_ns drop_at(const struct dfs_meta *meta, const struct plan *plan)
{
    const bool would_be_alone = plan->staying.count == 0;
    const bool may_be_alone =
        meta_in_sync_allows_one(meta->servers->count) || meta->config.journal_move == DFS_META_MOVE_TO_LOCAL;
    /* A new leader has already waited for its predecessor. */
    const bool has_committed = meta->journal->committed >= meta->journal->own;

    if (plan->change == SET_SHRINKS)
        return meta->fair;
    if (plan->worst != MEMBER_FAILING || (would_be_alone && !may_be_alone))
        return DFS_NEVER;
    if (would_be_alone && has_committed)
        return meta->stream->failing_since + meta->config.lead_timeout_ns;
    return meta->stream->failing_since + META_MEMBER_LATE_NS;
}

/* In fair time: when a standby that commits wait for counts as late. */
static dfs_time_ns late_at(const struct dfs_meta *meta, const struct meta_follower *follower, dfs_duration_ns patience)
{
    if (follower == nullptr || follower->owes_since == 0 || has_owed_for(meta, follower, patience))
        return DFS_NEVER;
    return follower->owes_since + patience;
}

/* Keeps in *since the time from which a condition has held; 0: it does not hold. */
static void note_time(const struct dfs_meta *meta, dfs_time_ns *since, bool holds)
{
    if (!holds)
        *since = 0;
    else if (*since == 0)
        *since = dfs_max(meta->fair, 1);
}

static bool has_spare(const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < DFS_METADATA_MAX; i++) {
        if (is_good_spare(meta, &meta->stream->followers[i]))
            return true;
    }
    return false;
}

/* Returns the next deadline (fair). */
static dfs_time_ns decide(struct dfs_meta *meta)
{
    struct meta_stream *stream = meta->stream;
    const struct meta_lead *lead = meta->lead;
    const struct meta_standbys members = meta_term_standbys(&lead->term);
    struct plan plan = plan_of(meta, &members);
    const bool can_change =
        meta_lead_can_release(lead) && !lead->beat_lost && !meta->servers->trimming && !meta->servers->is_engine_full;
    dfs_time_ns next = DFS_NEVER;

    note_time(meta, &stream->failing_since, plan.worst == MEMBER_FAILING);
    note_time(meta, &stream->leaving_since, plan.successor != nullptr);
    note_time(meta, &stream->spareless_since, !has_spare(meta));
    advance_candidate(meta, &plan);
    const dfs_time_ns shrink_at = drop_at(meta, &plan);

    if (shrink_at > meta->fair)
        next = shrink_at;
    if (can_change && is_candidate_ready(meta))
        add_candidate(meta, &plan);
    else if (can_change && shrink_at <= meta->fair)
        drop_member(meta, &plan);
    for (uint32_t i = 0; i < members.count; i++)
        next = dfs_time_min(next, late_at(meta, meta_stream_find(meta, &members.at[i]), META_MEMBER_LATE_NS));
    return dfs_time_min(next, late_at(meta, stream->candidate, meta->config.lead_timeout_ns));
}

/* Whether this server leads, has a set or can make the first one, and waits for no change of it. */
static bool may_decide(const struct dfs_meta *meta)
{
    const struct meta_lead *lead = meta->lead;

    if (lead->phase != META_LEAD_LEADING || lead->is_changing)
        return false;
    if (meta_lead_streams(lead))
        return true;
    const bool has_good_disk = !meta->journal->mirror.broken && meta_stream_durable(meta) != 0 &&
                               !meta_disk_is_unfit(meta->own_disk->report.state);

    return meta_is_serving(meta) && has_good_disk && meta_stream_is_wanted(meta);
}

dfs_time_ns meta_in_sync_step(struct dfs_meta *meta)
{
    struct meta_stream *stream = meta->stream;
    const struct meta_lead *lead = meta->lead;
    dfs_time_ns next = DFS_NEVER;

    if (lead->phase == META_LEAD_LEADING) /* for its beats, and for the first set */
        meta->lead->committed = dfs_max(lead->committed, meta->journal->committed);
    if (may_decide(meta))
        next = meta_mono(meta, decide(meta));
    if (!may_decide(meta)) /* also if it has just begun a change */
        dismiss_candidate(stream);
    const bool awaits_candidate = stream->stage == META_CANDIDATE_AWAITED;

    meta->journal->is_paused = !meta_lead_streams(lead) && (lead->is_changing || awaits_candidate);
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
    if (meta_term_includes(&meta->lead->term, id))
        return DFS_STANDBY_IN_SYNC;
    return DFS_STANDBY_SPARE;
}
