#include "core/meta/journal/lead.h"

#include "core/base/assert.h"
#include "core/base/cursor.h"
#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/env/trace.h"

#include <string.h>

/* What a token says beside the owner: a beat's number, or that it is a claim. */
#define CLAIM_BIT (UINT64_C(1) << 55)

/* After an operation without a known outcome the next one comes so soon. */
#define AGAIN_PART 25

/* After so many times the time after which another server may lead, this one is of no use to anybody. */
#define SILENCES_MAX 2

/* A standby that yields claims later than the others, by this part of the timeout. */
#define YIELD_PART 2

static const char *const phase_names[META_LEAD_PHASE_COUNT] = {
#define X(name) #name,
    META_LEAD_PHASE_MAP(X)
#undef X
};

#define TO(phase) (1u << META_LEAD_##phase)
static const uint32_t phase_edges[META_LEAD_PHASE_COUNT] = {
    [META_LEAD_FOLLOWING] = TO(CLAIMING),
    [META_LEAD_CLAIMING] = TO(FOLLOWING) | TO(LEADING),
    [META_LEAD_LEADING] = TO(DEPOSED) | TO(FOLLOWING),
};
static const struct dfs_path paths[] = {
    {META_LEAD_FOLLOWING, "timeout", TO(CLAIMING)},
    {META_LEAD_CLAIMING, "log", TO(FOLLOWING) | TO(LEADING)},
    {META_LEAD_LEADING, "log timeout", TO(DEPOSED)},
    {META_LEAD_LEADING, "command", TO(FOLLOWING)},
};
#undef TO
const struct dfs_gate meta_lead_gate = {
    "lead", phase_names, phase_edges, META_LEAD_PHASE_COUNT, "the leader election", DFS_GATE_PATHS(paths)};

static void enter(struct meta_lead *lead, enum meta_lead_phase phase, const char *why)
{
    DFS_GATE(lead->env, &meta_lead_gate, lead->phase, phase, why);
}

void meta_lead_init(struct meta_lead *lead, const struct dfs_env *env, const struct meta_lead_who *who)
{
    *lead =
        (struct meta_lead){.env = env, .who = *who, .phase = env->log == NULL ? META_LEAD_ALONE : META_LEAD_FOLLOWING};
}

/* Records ------------------------------------------------------------------------------------------------ */

static struct dfs_log_record bytes_of(const struct meta_lead_record *record)
{
    return (struct dfs_log_record){.at = record->at, .count = record->count};
}

static void record_make(struct meta_lead_record *record, enum meta_record_number number, const void *value)
{
    struct dfs_wr w = dfs_wr_make(record->at, sizeof record->at);

    meta_record_encode(number, value, &w);
    DFS_ASSERT(!w.bad);
    record->count = dfs_wr_count(&w);
}

/* Keeps the bytes. Returns whether they are new. */
static bool record_keep(struct meta_lead_record *record, struct dfs_log_record bytes)
{
    if (dfs_log_record_equal(bytes_of(record), bytes))
        return false;
    DFS_ASSERT(bytes.count <= sizeof record->at);
    if (bytes.count > 0)
        memcpy(record->at, bytes.at, bytes.count);
    record->count = bytes.count;
    return true;
}

static bool record_read(const struct meta_lead_record *record, enum meta_record_number wanted,
                        union meta_any_record *ret_record)
{
    struct dfs_rd r = dfs_rd_make(record->at, record->count);
    enum meta_record_number number;

    return record->count > 0 && meta_record_decode(&r, NULL, &number, ret_record) == DFS_OK && number == wanted;
}

static bool term_read(struct meta_lead *lead)
{
    const uint64_t draw = lead->term.draw;
    union meta_any_record record;
    const bool is_known = record_read(&lead->term_seen, META_RECORD_TERM, &record);

    lead->term = is_known ? record.term : (struct meta_r_term){.epoch = 0};
    if (lead->term.draw != draw || lead->term.released != 0)
        lead->streamed_at = 0;
    return is_known || lead->term_seen.count == 0;
}

struct meta_standbys meta_term_standbys(const struct meta_r_term *term)
{
    return (struct meta_standbys){{term->standby_1, term->standby_2},
                                  (uint32_t)!dfs_id_is_zero(&term->standby_1) + !dfs_id_is_zero(&term->standby_2)};
}

static void set_standbys(struct meta_r_term *term, const struct meta_standbys *standbys)
{
    term->standby_1 = standbys->count > 0 ? standbys->at[0] : (struct dfs_id){{0}};
    term->standby_2 = standbys->count > 1 ? standbys->at[1] : (struct dfs_id){{0}};
}

bool meta_term_includes(const struct meta_r_term *term, const struct dfs_id *node)
{
    return !dfs_id_is_zero(node) && (dfs_id_equal(node, &term->node) || dfs_id_equal(node, &term->standby_1) ||
                                     dfs_id_equal(node, &term->standby_2));
}

bool meta_lead_see(struct meta_lead *lead, const struct dfs_log_done *done)
{
    const bool is_new_term = record_keep(&lead->term_seen, done->term);
    union meta_any_record record;

    if (record_keep(&lead->beat_seen, done->beat) || is_new_term) {
        lead->beat_at = lead->now;
        lead->has_open_claim = false;
        lead->committed = record_read(&lead->beat_seen, META_RECORD_BEAT, &record) ? record.beat.committed : 0;
    }
    return !is_new_term || term_read(lead);
}

/* Claims ------------------------------------------------------------------------------------------------- */

bool meta_lead_has_term(const struct meta_lead *lead)
{
    return lead->claim.count > 0 && dfs_log_record_equal(bytes_of(&lead->claim), bytes_of(&lead->term_seen));
}

/* A standby that hears the leader rarely reads the log, so the beat may be much older than its first sight of it. */
static dfs_time_ns silent_since(const struct meta_lead *lead)
{
    const dfs_duration_ns timeout_ns = lead->term.timeout_ns;

    if (lead->streamed_at == 0 || lead->beat_at >= dfs_time_add(lead->streamed_at, timeout_ns))
        return lead->beat_at;
    return dfs_max(lead->streamed_at, lead->beat_at - dfs_min(lead->beat_at, timeout_ns / 2));
}

dfs_time_ns meta_lead_claim_at(const struct meta_lead *lead)
{
    dfs_duration_ns silence_ns = lead->term.timeout_ns;

    const bool is_invited =
        dfs_id_is_zero(&lead->term.successor) || dfs_id_equal(&lead->term.successor, &lead->who.node);
    const bool yields = lead->yields && !dfs_id_equal(&lead->term.successor, &lead->who.node);

    if (lead->term_seen.count == 0 || (lead->term.released != 0 && is_invited && !yields))
        return dfs_time_max(lead->now, lead->claim_again_at);
    if (yields) {
        const dfs_time_ns free_at =
            dfs_time_add(silent_since(lead), lead->term.released != 0 && is_invited ? 0 : silence_ns);

        return dfs_time_max(dfs_time_add(free_at, lead->who.timeout_ns / YIELD_PART), lead->claim_again_at);
    }
    /* An earlier process of this very server, which has died. Two beats of it are missed first: another process may have the same identity by mistake. */
    if (dfs_id_equal(&lead->term.node, &lead->who.node) && silence_ns != DFS_NEVER && is_invited)
        silence_ns = silence_ns / META_LEAD_BEATS * 2;
    return dfs_time_max(dfs_time_add(silent_since(lead), silence_ns), lead->claim_again_at);
}

static void submit_term(struct meta_lead *lead, const struct meta_r_term *term, uint64_t first)
{
    struct meta_lead_record claim;
    struct meta_lead_record *beat = &lead->claim_beat;

    record_make(&claim, META_RECORD_TERM, term);
    record_make(beat, META_RECORD_BEAT,
                &(struct meta_r_beat){.draw = term->draw, .committed = term->revision != 0 ? lead->committed : 0});
    const struct dfs_log_op op = {.verb = DFS_LOG_CLAIM,
                                  .token = META_LOG_TOKEN(META_LOG_LEAD, CLAIM_BIT),
                                  .term = bytes_of(&lead->term_seen),
                                  .beat = bytes_of(&lead->beat_seen),
                                  .claim = bytes_of(&claim),
                                  .news = bytes_of(beat),
                                  .number = first,
                                  .replaces = lead->replaces && first != 0};

    lead->env->log->submit(lead->env->ctx, &op);
}

static void submit_claim(struct meta_lead *lead, const struct meta_r_term *term, uint64_t first)
{
    record_make(&lead->claim, META_RECORD_TERM, term);
    lead->claiming = true;
    submit_term(lead, term, first);
}

/* The set stays the same: this server and the previous leader change places. */
static void inherit_set(const struct meta_lead *lead, struct meta_r_term *term)
{
    struct meta_standbys standbys = meta_term_standbys(&lead->term);

    for (uint32_t i = 0; i < standbys.count; i++) {
        if (dfs_id_equal(&standbys.at[i], &lead->who.node))
            standbys.at[i] = lead->term.node;
    }
    set_standbys(term, &standbys);
    term->revision = lead->term.revision + 1;
}

void meta_lead_claim(struct meta_lead *lead, uint64_t epoch, uint64_t first)
{
    DFS_ASSERT(!lead->claiming && epoch > lead->term.epoch);
    lead->env->rng->random(lead->env->ctx, DFS_RNG_ID, &lead->draw, sizeof lead->draw);
    struct meta_r_term term = {.epoch = epoch,
                               .node = lead->who.node,
                               .addr = lead->who.addr,
                               .timeout_ns = lead->who.timeout_ns,
                               .draw = lead->draw,
                               .root = lead->who.root};

    if (meta_lead_streams(lead) && !lead->replaces)
        inherit_set(lead, &term);
    lead->was_named = dfs_id_equal(&lead->term.successor, &lead->who.node);
    lead->was_called = lead->was_named && lead->term.was_isolated != 0;
    lead->predecessor = lead->term.node;
    if (lead->phase == META_LEAD_FOLLOWING)
        enter(lead, META_LEAD_CLAIMING, "timeout");
    submit_claim(lead, &term, first);
}

void meta_lead_begin(struct meta_lead *lead)
{
    DFS_ASSERT(meta_lead_has_term(lead) && !lead->claiming);
    lead->has_led = true;
    lead->beats = 0;
    lead->beat_lost = false;
    lead->beat_due = lead->now;
    lead->heard_at = lead->now;
    enter(lead, META_LEAD_LEADING, "log");
}

void meta_lead_release(struct meta_lead *lead, bool for_good)
{
    struct meta_r_term term = lead->term;

    DFS_ASSERT(meta_lead_can_release(lead));
    term.released = !for_good;
    term.successor = lead->successor;
    term.was_isolated = lead->is_isolated;
    if (for_good)
        term.timeout_ns = DFS_NEVER;
    enter(lead, META_LEAD_FOLLOWING, "command");
    submit_claim(lead, &term, 0);
}

/* Changes of the set ------------------------------------------------------------------------------------- */

/* Each attempt writes the same term, so it does not matter which of them the log does. */
static void change_submit(struct meta_lead *lead)
{
    const struct dfs_log_op look = {.verb = DFS_LOG_READ, .token = META_LOG_TOKEN(META_LOG_LEAD, 0)};

    lead->beating = true;
    if (lead->must_look)
        lead->env->log->submit(lead->env->ctx, &look);
    else
        submit_term(lead, &lead->proposed, 0);
}

void meta_lead_change(struct meta_lead *lead, const struct meta_standbys *standbys)
{
    DFS_ASSERT(meta_lead_can_release(lead) && standbys->count <= META_STANDBYS_MAX);
    lead->proposed = lead->term;
    lead->proposed.revision++;
    set_standbys(&lead->proposed, standbys);
    lead->is_changing = true;
    lead->must_look = lead->beat_lost; /* the log may have either beat */
    change_submit(lead);
}

static void change_end(struct meta_lead *lead)
{
    lead->term = lead->proposed;
    record_make(&lead->claim, META_RECORD_TERM, &lead->term);
    lead->term_seen = lead->claim;
    lead->is_changing = false;
}

static void change_on_log(struct meta_lead *lead, const struct dfs_log_done *done)
{
    struct meta_lead_record proposed;

    lead->beating = false;
    lead->beat_lost = done->status != DFS_OK && done->status != DFS_EXISTS;
    lead->beat_due = dfs_time_add(lead->now, lead->beat_lost ? lead->who.timeout_ns / AGAIN_PART : 0);
    lead->must_look = done->status != DFS_OK;
    if (lead->must_look || lead->phase != META_LEAD_LEADING)
        return;
    record_make(&proposed, META_RECORD_TERM, &lead->proposed);
    if (done->verb == DFS_LOG_CLAIM) {
        change_end(lead);
    } else if (dfs_log_record_equal(done->term, bytes_of(&proposed))) {
        DFS_MARK(lead->env, STREAM_CHANGE_FOUND_DONE);
        change_end(lead);
    } else if (!dfs_log_record_equal(done->term, bytes_of(&lead->claim))) {
        DFS_MARK(lead->env, STREAM_CHANGE_LOST_TO_CLAIM);
        enter(lead, META_LEAD_DEPOSED, "log");
        return;
    }
    (void)record_keep(&lead->beat_seen, done->verb == DFS_LOG_CLAIM ? bytes_of(&lead->claim_beat) : done->beat);
    lead->heard_at = lead->now;
}

/* Under the term ----------------------------------------------------------------------------------------- */

uint64_t meta_lead_ask(struct meta_lead *lead)
{
    DFS_ASSERT(lead->phase == META_LEAD_LEADING);
    return ++lead->asked;
}

void meta_lead_answer(struct meta_lead *lead, uint64_t number, enum dfs_status status)
{
    if (lead->phase != META_LEAD_LEADING)
        return;
    if (status == DFS_SUPERSEDED)
        enter(lead, META_LEAD_DEPOSED, "log");
    else if (status == DFS_OK || status == DFS_EXISTS || status == DFS_NO_SPACE)
        lead->heard_at = lead->now;
    if ((status == DFS_OK || status == DFS_EXISTS) && number > lead->confirmed)
        lead->confirmed = number;
}

bool meta_lead_makes_way(struct meta_lead *lead)
{
    if (lead->phase != META_LEAD_LEADING || lead->now - lead->heard_at < SILENCES_MAX * lead->who.timeout_ns)
        return false;
    enter(lead, META_LEAD_DEPOSED, "timeout");
    return true;
}

bool meta_lead_is_cut_off(const struct meta_lead *lead)
{
    return lead->phase == META_LEAD_LEADING && (lead->now - lead->heard_at >= lead->who.timeout_ns ||
                                                (meta_lead_streams(lead) && meta_lead_is_stuck(lead)));
}

/* Without news the log only checks the term. */
static void submit_beat(struct meta_lead *lead, struct dfs_log_record news)
{
    const struct dfs_log_op op = {.verb = DFS_LOG_BEAT,
                                  .token = META_LOG_TOKEN(META_LOG_LEAD, meta_lead_ask(lead)),
                                  .term = bytes_of(&lead->claim),
                                  .news = news};

    lead->beating = true;
    lead->env->log->submit(lead->env->ctx, &op);
}

static void beat(struct meta_lead *lead)
{
    const struct meta_r_beat record = {
        .draw = lead->draw, .count = ++lead->beats, .committed = meta_lead_streams(lead) ? lead->committed : 0};
    struct meta_lead_record news;

    record_make(&news, META_RECORD_BEAT, &record);
    lead->beat_due = dfs_time_add(lead->now, lead->who.timeout_ns / META_LEAD_BEATS);
    (void)record_keep(&lead->beat_seen, bytes_of(&news)); /* for meta_lead_release */
    submit_beat(lead, bytes_of(&news));
}

/* A server that cannot write must not keep others from it by signs of life. An append shows when one of them has taken
 * over, but a flight of the stream does not. */
static dfs_time_ns stuck_step(struct meta_lead *lead)
{
    const dfs_time_ns next = dfs_time_add(lead->now, lead->who.timeout_ns / META_LEAD_BEATS);

    if (!meta_lead_streams(lead))
        return next;
    if (lead->now < lead->beat_due)
        return lead->beat_due;
    DFS_MARK(lead->env, STREAM_LEADER_STUCK);
    lead->beat_due = next;
    submit_beat(lead, (struct dfs_log_record){.count = 0});
    return DFS_NEVER;
}

dfs_time_ns meta_lead_step(struct meta_lead *lead, bool waits, uint64_t asked)
{
    if (lead->phase != META_LEAD_LEADING || lead->beating)
        return DFS_NEVER; /* the answer wakes metadata */
    const bool is_wanted = waits && !lead->beat_lost && lead->confirmed <= asked && lead->appending <= asked;

    if (lead->is_changing) {
        if (lead->now < lead->beat_due)
            return lead->beat_due;
        change_submit(lead);
        return DFS_NEVER;
    }
    if (meta_lead_is_stuck(lead))
        return stuck_step(lead);
    if (lead->now >= lead->beat_due)
        beat(lead);
    else if (is_wanted)
        submit_beat(lead, (struct dfs_log_record){.count = 0});
    else
        return lead->beat_due;
    return DFS_NEVER;
}

void meta_lead_on_log(struct meta_lead *lead, const struct dfs_log_done *done)
{
    if (lead->is_changing) {
        change_on_log(lead, done);
        return;
    }
    if (done->verb == DFS_LOG_CLAIM) {
        lead->claiming = false;
        lead->has_open_claim |= done->status != DFS_OK && done->status != DFS_EXISTS && done->status != DFS_NO_SPACE;
        if (done->status == DFS_NO_SPACE)
            lead->claim_again_at = dfs_time_add(lead->now, lead->who.timeout_ns / META_LEAD_BEATS);
        if (lead->phase == META_LEAD_CLAIMING && done->status == DFS_EXISTS)
            enter(lead, META_LEAD_FOLLOWING, "log");
        return;
    }
    lead->beating = false;
    lead->beat_lost = done->status != DFS_OK && done->status != DFS_NO_SPACE;
    if (lead->beat_lost)
        lead->beat_due = dfs_time_add(lead->now, lead->who.timeout_ns / AGAIN_PART);
    meta_lead_answer(lead, META_LOG_REST(done->token), done->status);
}
