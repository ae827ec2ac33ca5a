#include "core/meta/journal/lead.h"

#include "core/base/assert.h"
#include "core/base/cursor.h"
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

static bool term_read(struct meta_lead *lead)
{
    struct dfs_rd r = dfs_rd_make(lead->term_seen.at, lead->term_seen.count);
    enum meta_record_number number;
    union meta_any_record record;

    lead->term = (struct meta_r_term){.epoch = 0};
    if (lead->term_seen.count == 0)
        return true;
    if (meta_record_decode(&r, NULL, &number, &record) != DFS_OK || number != META_RECORD_TERM)
        return false;
    lead->term = record.term;
    return true;
}

bool meta_lead_see(struct meta_lead *lead, const struct dfs_log_done *done)
{
    const bool is_new_term = record_keep(&lead->term_seen, done->term);

    if (record_keep(&lead->beat_seen, done->beat) || is_new_term)
        lead->beat_at = lead->now;
    return !is_new_term || term_read(lead);
}

/* Claims ------------------------------------------------------------------------------------------------- */

bool meta_lead_has_term(const struct meta_lead *lead)
{
    return lead->claim.count > 0 && dfs_log_record_equal(bytes_of(&lead->claim), bytes_of(&lead->term_seen));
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
            dfs_time_add(lead->beat_at, lead->term.released != 0 && is_invited ? 0 : silence_ns);

        return dfs_time_max(dfs_time_add(free_at, lead->who.timeout_ns / YIELD_PART), lead->claim_again_at);
    }
    /* An earlier process of this very server, which has died. Two beats of it are missed first: another process may have the same identity by mistake. */
    if (dfs_id_equal(&lead->term.node, &lead->who.node) && silence_ns != DFS_NEVER && is_invited)
        silence_ns = silence_ns / META_LEAD_BEATS * 2;
    return dfs_time_max(dfs_time_add(lead->beat_at, silence_ns), lead->claim_again_at);
}

static void submit_claim(struct meta_lead *lead, const struct meta_r_term *term, uint64_t first)
{
    struct meta_lead_record beat;

    record_make(&lead->claim, META_RECORD_TERM, term);
    record_make(&beat, META_RECORD_BEAT, &(struct meta_r_beat){.draw = term->draw});
    const struct dfs_log_op op = {.verb = DFS_LOG_CLAIM,
                                  .token = META_LOG_TOKEN(META_LOG_LEAD, CLAIM_BIT),
                                  .term = bytes_of(&lead->term_seen),
                                  .beat = bytes_of(&lead->beat_seen),
                                  .claim = bytes_of(&lead->claim),
                                  .news = bytes_of(&beat),
                                  .number = first,
                                  .replaces = lead->replaces && first != 0};

    lead->claiming = true;
    lead->env->log->submit(lead->env->ctx, &op);
}

void meta_lead_claim(struct meta_lead *lead, uint64_t epoch, uint64_t first)
{
    DFS_ASSERT(!lead->claiming && epoch > lead->term.epoch);
    lead->env->rng->random(lead->env->ctx, DFS_RNG_ID, &lead->draw, sizeof lead->draw);
    const struct meta_r_term term = {.epoch = epoch,
                                     .node = lead->who.node,
                                     .addr = lead->who.addr,
                                     .timeout_ns = lead->who.timeout_ns,
                                     .draw = lead->draw,
                                     .root = lead->who.root};

    lead->was_called = lead->term.was_isolated != 0 && dfs_id_equal(&lead->term.successor, &lead->who.node);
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
    return lead->phase == META_LEAD_LEADING && lead->now - lead->heard_at >= lead->who.timeout_ns;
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
    struct meta_lead_record news;

    record_make(&news, META_RECORD_BEAT, &(struct meta_r_beat){.draw = lead->draw, .count = ++lead->beats});
    lead->beat_due = dfs_time_add(lead->now, lead->who.timeout_ns / META_LEAD_BEATS);
    (void)record_keep(&lead->beat_seen, bytes_of(&news)); /* for meta_lead_release */
    submit_beat(lead, bytes_of(&news));
}

/* A server that cannot write must not keep others from it by signs of life. */
static bool is_stuck(const struct meta_lead *lead)
{
    return lead->append_at != 0 && lead->now - lead->append_at >= lead->who.timeout_ns;
}

dfs_time_ns meta_lead_step(struct meta_lead *lead, bool waits, uint64_t asked)
{
    if (lead->phase != META_LEAD_LEADING || lead->beating)
        return DFS_NEVER; /* the answer wakes metadata */
    const bool is_wanted = waits && !lead->beat_lost && lead->confirmed <= asked && lead->appending <= asked;

    if (is_stuck(lead))
        return dfs_time_add(lead->now, lead->who.timeout_ns / META_LEAD_BEATS);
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
    if (done->verb == DFS_LOG_CLAIM) {
        lead->claiming = false;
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
