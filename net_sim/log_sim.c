/*
 * log_sim.c - how operations travel to a simulated log and back. log_state.c has what they do there.
 *
 * An operation has two items in the queue of the world. One is the operation itself on its way there, and later its answer on the way back. The other is the
 * moment at which the server stops to wait. Whichever reaches the machine first is its answer. The operation may go on after that.
 */
#include "net_sim/conn_internal.h"
#include "net_sim/link_internal.h"
#include "net_sim/log_internal.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <stdio.h>
#include <string.h>

#define MEMBERS_IN_ONE_PLACE 3

/* What an operation takes on a link beside its records and its batch. */
#define MESSAGE_BYTES 256

/* After a lost packet an operation arrives 1 ... 4 round trips later, and a round trip counts as at least RETRY_MIN_NS. */
#define RETRY_ROUND_TRIPS 4
#define RETRY_MIN_NS (1 * DFS_MILLISECONDS)

/* What cannot go on now tries again after a time in this range. */
#define AGAIN_MIN_NS (SIM_HEAL_DELAY_MAX_NS / 20)

struct sim_log_options sim_log_options_default(void)
{
    return (struct sim_log_options){
        .latency = {.min = 2 * DFS_MILLISECONDS, .max = 2 * DFS_MILLISECONDS},
        .patience_ns = 500 * DFS_MILLISECONDS,
        .append_patience_ns = 2500 * DFS_MILLISECONDS,
    };
}

struct sim_log *sim_log_new(struct sim_world *world, const char *name, const struct dfs_addr *addr,
                            const struct sim_log_options *options)
{
    const struct sim_host_options nobody = sim_host_options_default();
    struct sim_log *log = dfs_alloc_zero(sizeof *log);

    log->world = world;
    log->options = options != NULL ? *options : sim_log_options_default();
    log->place = sim_host_add(world, name, addr, &nobody);
    log->members = MEMBERS_IN_ONE_PLACE;
    for (uint32_t i = 0; i < log->members; i++)
        log->places[i] = log->place;
    log->has_majority = true;
    log->next = world->logs;
    world->logs = log;
    return log;
}

void sim_log_free(struct sim_log *log)
{
    log->world->logs = log->next;
    sim_rules_close(&log->rules);
    sim_log_state_close(&log->state);
    dfs_free(log->asks);
    dfs_free(log);
}

struct sim_host *sim_log_place(const struct sim_log *log)
{
    return log->place;
}

/* Members ---------------------------------------------------------------------------------------------------------- */

void sim_log_spread(struct sim_log *log, const struct sim_log_seat *seats, uint32_t count, uint32_t failed)
{
    DFS_ASSERT(!log->is_spread && log->operations == 0 && count > 0 && count <= SIM_LOG_MEMBERS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        const struct sim_host_options options = sim_host_options_default();
        char name[32];

        (void)snprintf(name, sizeof name, "%s%u", sim_host_name(log->place), i + 1);
        if (i > 0)
            log->places[i] = sim_host_add(log->world, name, &seats[i].addr, &options);
        log->hosts[i] = seats[i].host;
        log->places[i]->site = seats[i].host != NULL ? seats[i].host->site : seats[i].site;
    }
    log->members = count;
    log->failed_members = failed;
    log->is_spread = true;
}

/* Operations are not sent packet by packet, so a link that loses everything must count as cut. */
static bool is_cut(struct sim_host *from, struct sim_host *to)
{
    return sim_blocked(from, to) || sim_link_get(from, to)->loss_ppb >= SIM_PPB_ONE;
}

static bool are_in_contact(struct sim_host *a, struct sim_host *b)
{
    return !is_cut(a, b) && !is_cut(b, a);
}

static bool has_joined(const struct sim_log *log, uint32_t member)
{
    const struct sim_host *host = log->hosts[member];

    if (host == NULL || (host->log != log && log->removed_in[member] == 0))
        return true;
    return sim_host_lives(host) > log->removed_in[member];
}

static bool member_runs(const struct sim_log *log, uint32_t member)
{
    const struct sim_host *host = log->hosts[member];

    if (log->is_down[member] || !has_joined(log, member))
        return false;
    return host == NULL || sim_host_lives(host) == 0 || (sim_host_is_up(host) && !sim_host_is_paused(host));
}

static uint32_t majority_of(const struct sim_log *log)
{
    uint32_t voters = log->failed_members;

    for (uint32_t i = 0; i < log->members; i++)
        voters += has_joined(log, i);
    return voters / 2 + 1;
}

bool sim_log_members_suffice(const struct sim_log *log)
{
    uint32_t running = 0;

    for (uint32_t i = 0; i < log->members; i++)
        running += member_runs(log, i);
    return running >= majority_of(log);
}

/* The other members with which one has a majority. */
struct peers {
    struct sim_host *places[SIM_LOG_MEMBERS_MAX];
    uint32_t count;
    bool suffice;
};

static dfs_duration_ns round_trip_max(struct sim_host *a, struct sim_host *b)
{
    return sim_link_get(a, b)->latency.max + sim_link_get(b, a)->latency.max;
}

static bool is_nearer(struct sim_host *own, struct sim_host *a, struct sim_host *b)
{
    if (round_trip_max(own, a) != round_trip_max(own, b))
        return round_trip_max(own, a) < round_trip_max(own, b);
    return a->site == own->site && b->site != own->site;
}

/* The nearest ones answer first. */
static struct peers peers_of(const struct sim_log *log, uint32_t member)
{
    struct sim_host *own = log->places[member];
    const uint32_t needed = log->is_spread ? majority_of(log) - 1 : 0;
    struct peers peers = {.count = 0};

    for (uint32_t i = 0; i < log->members && needed > 0; i++) {
        struct sim_host *other = log->places[i];
        uint32_t at = peers.count;

        if (i == member || !member_runs(log, i) || !are_in_contact(own, other))
            continue;
        for (; at > 0 && is_nearer(own, other, peers.places[at - 1]); at--)
            peers.places[at] = peers.places[at - 1];
        peers.places[at] = other;
        peers.count++;
    }
    peers.suffice = peers.count >= needed;
    if (peers.suffice)
        peers.count = needed;
    return peers;
}

static bool member_works(const struct sim_log *log, uint32_t member)
{
    return log->has_majority && member_runs(log, member) && peers_of(log, member).suffice;
}

static uint8_t *asked_by(struct sim_log *log, const struct sim_host *host)
{
    if (host->index >= log->asks_count) {
        log->asks = dfs_realloc_array(log->asks, host->index + 1, 1);
        memset(log->asks + log->asks_count, 0, host->index + 1 - log->asks_count);
        log->asks_count = host->index + 1;
    }
    return &log->asks[host->index];
}

static uint32_t member_for(struct sim_log *log, const struct sim_host *host)
{
    for (uint32_t i = 0; i < log->members; i++) {
        if (log->hosts[i] == host && member_works(log, i))
            return i;
    }
    return *asked_by(log, host);
}

/* The server asks the next member from now on, unless another of its operations has changed that already. */
static void turn_from(const struct sim_log_pending *pending)
{
    uint8_t *asked = asked_by(pending->log, pending->host);

    if (pending->log->is_spread && *asked == pending->member)
        *asked = (uint8_t)((*asked + 1) % pending->log->members);
}

static struct dfs_log_engine_state engine_as_seen_by(const struct sim_log *log, struct sim_host *host,
                                                     struct dfs_log_member ret_members[SIM_LOG_MEMBERS_MAX])
{
    static const char *const names[SIM_LOG_MEMBERS_MAX] = {"etcd1", "etcd2", "etcd3", "etcd4", "etcd5",
                                                           "etcd6", "etcd7", "etcd8", "etcd9"};
    struct dfs_log_engine_state engine = {.bytes = sim_log_state_size(&log->state),
                                          .quota_bytes = log->options.quota_bytes};

    for (uint32_t i = 0; i < log->members; i++) {
        if (!has_joined(log, i))
            continue;
        const bool is_present = !log->is_spread || (member_works(log, i) && are_in_contact(host, log->places[i]));

        ret_members[engine.members++] = (struct dfs_log_member){.name = names[i],
                                                                .is_leader = is_present && engine.members_present == 0,
                                                                .failure = is_present ? NULL : "unreachable"};
        engine.members_present += is_present;
    }
    return engine;
}

/* Submission ------------------------------------------------------------------------------------------------------- */

static struct sim_log_pending *pending_new(struct sim_host *host, const struct dfs_log_op *op)
{
    struct sim_log *log = host->log;
    uint8_t pool_class;
    struct sim_log_pending *pending = sim_pool_take(&host->world->pool, sizeof *pending, &pool_class);

    pending->item = (struct sim_item){.kind = SIM_ITEM_LOG};
    pending->end = (struct sim_item){.kind = SIM_ITEM_LOG_END};
    pending->log = log;
    pending->host = host;
    pending->member = member_for(log, host);
    pending->life = host->life;
    pending->number = ++host->log_number;
    pending->tries = 0;
    pending->submitted_at = host->world->now;
    pending->verb = op->verb;
    pending->status = DFS_OK;
    pending->fault = SIM_LOG_FINE;
    pending->token = op->token;
    pending->batch_number = op->number;
    pending->replaces = op->replaces;
    pending->server = op->server;
    sim_log_record_set(&pending->term, op->term);
    sim_log_record_set(&pending->beat, op->beat);
    sim_log_record_set(&pending->claim, op->claim);
    sim_log_record_set(&pending->news, op->news);
    /* A copy, since the operation may be carried out after the machine has got an answer and dropped the buffer. */
    pending->batch = op->verb == DFS_LOG_APPEND ? sim_log_batch_new(op->buf->bytes, op->length) : NULL;
    pending->buf = op->verb == DFS_LOG_READ ? op->buf : NULL;
    pending->room = op->length;
    pending->first = pending->last = 0;
    pending->shown = NULL;
    pending->shown_count = 0;
    pending->told = NULL;
    pending->told_count = 0;
    pending->revision = 0;
    pending->is_done = false;
    pending->is_dropped = false;
    pending->is_answered = false;
    pending->references = 0;
    pending->pool_class = pool_class;
    return pending;
}

static void pending_unref(struct sim_log_pending *pending)
{
    DFS_ASSERT(pending->references > 0);
    if (--pending->references > 0)
        return;
    for (size_t i = 0; i < pending->shown_count; i++)
        sim_log_batch_unref(pending->shown[i]);
    dfs_free(pending->shown);
    dfs_free(pending->told);
    sim_log_batch_unref(pending->batch);
    sim_pool_give(&pending->log->world->pool, pending, pending->pool_class);
}

void sim_log_item_drop(struct sim_item *item)
{
    pending_unref(sim_log_pending_of(item));
}

/* The operation as the machine has submitted it, but for its buffer. */
static struct dfs_log_op op_of(const struct sim_log_pending *pending)
{
    return (struct dfs_log_op){
        .verb = pending->verb,
        .token = pending->token,
        .term = sim_log_record_of(&pending->term),
        .beat = sim_log_record_of(&pending->beat),
        .claim = sim_log_record_of(&pending->claim),
        .news = sim_log_record_of(&pending->news),
        .server = pending->server,
        .number = pending->batch_number,
        .replaces = pending->replaces,
        .length = pending->room,
    };
}

static struct sim_log_event event_of(const struct sim_log_pending *pending, const struct dfs_log_op *op)
{
    return (struct sim_log_event){
        .host = pending->host,
        .log = pending->log,
        .number = pending->number,
        .op = op,
        .batch = {.at = pending->batch != NULL ? pending->batch->bytes : NULL,
                  .count = pending->batch != NULL ? pending->batch->count : 0},
    };
}

/* How long a message takes over a link, as far as its losses and bandwidth decide it. */
static dfs_duration_ns travel(const struct sim_log_pending *pending, struct sim_host *from, struct sim_host *to,
                              size_t bytes)
{
    struct sim_world *world = from->world;
    struct sim_link *link = sim_link_between(from, to);
    const dfs_duration_ns left = sim_link_reserve(link, MESSAGE_BYTES + bytes) - world->now;
    const dfs_duration_ns latency = sim_link_latency(link, link->key, SIM_DRAW_LOG_LATENCY, pending->number);
    const uint64_t packets = bytes / SIM_PACKET_BYTES + 1;
    const uint64_t ppb = packets * link->options->loss_ppb;
    const dfs_duration_ns round_trip = 2 * latency > RETRY_MIN_NS ? 2 * latency : RETRY_MIN_NS;

    if (ppb == 0 || !sim_hits(sim_draw(world, link->key, SIM_DRAW_LOG_LOSS, pending->number),
                              ppb < SIM_PPB_ONE ? (uint32_t)ppb : SIM_PPB_ONE))
        return left + latency;
    return left + latency +
           round_trip *
               (1 + sim_below(sim_draw(world, link->key, SIM_DRAW_LOG_RETRY, pending->number), RETRY_ROUND_TRIPS));
}

/* The same between a server and its member. Within one host, only a fault of the link takes time. */
static dfs_duration_ns travel_to_member(const struct sim_log_pending *pending, struct sim_host *from,
                                        struct sim_host *to, size_t bytes)
{
    const bool is_local = pending->log->hosts[pending->member] == pending->host;

    if (is_local && sim_link_get(from, to) == sim_link_plain(from, to))
        return 0;
    return travel(pending, from, to, bytes);
}

/* How long the member waits for a majority. */
static dfs_duration_ns agreement_time(const struct sim_log_pending *pending, size_t bytes)
{
    struct sim_host *own = sim_log_member_of(pending);
    const struct peers peers = peers_of(pending->log, pending->member);
    dfs_duration_ns longest = 0;

    for (uint32_t i = 0; i < peers.count; i++) {
        const dfs_duration_ns there = travel(pending, own, peers.places[i], bytes);

        longest = dfs_max(longest, there + travel(pending, peers.places[i], own, 0));
    }
    return longest;
}

static void item_push(struct sim_log_pending *pending, struct sim_item *item, dfs_time_ns at)
{
    pending->references++;
    sim_push(pending->log->world, item, at);
}

static void log_submit(void *ctx, const struct dfs_log_op *op)
{
    struct sim_host *host = ctx;
    struct sim_world *world = host->world;
    struct sim_log *log = host->log;
    struct sim_log_pending *pending = pending_new(host, op);
    const dfs_duration_ns patience =
        op->verb == DFS_LOG_APPEND ? log->options.append_patience_ns : log->options.patience_ns;
    const size_t bytes = pending->batch != NULL ? pending->batch->count : 0;
    struct sim_log_verdict verdict = {.fault = SIM_LOG_FINE};
    dfs_duration_ns way;

    world->counts.log_operations++;
    sim_trace_mix(world, pending->token ^ op->number << 20, (uint64_t)op->verb << 32 | host->index);
    sim_trace_bytes(world, pending->term.at, pending->term.count);
    sim_trace_bytes(world, pending->beat.at, pending->beat.count);
    sim_trace_bytes(world, pending->claim.at, pending->claim.count);
    sim_trace_bytes(world, pending->news.at, pending->news.count);
    if (bytes > 0)
        sim_trace_bytes(world, pending->batch->bytes, bytes);
    sim_log_rules_apply(pending);
    if (world->observed & SIM_SEES_LOG_SUBMITTED) {
        const struct sim_log_event event = event_of(pending, op);

        SIM_TELL(world, SIM_SEES_LOG_SUBMITTED, log_submitted, &event, &verdict);
        if (verdict.delay != 0 || verdict.fault != SIM_LOG_FINE) /* as with disks */
            sim_trace_mix(world, verdict.delay, verdict.fault);
        if (verdict.fault != SIM_LOG_FINE)
            pending->fault = verdict.fault;
    }
    way = travel_to_member(pending, host, sim_log_member_of(pending), bytes) + agreement_time(pending, bytes) +
          verdict.delay + sim_in_range(sim_draw(world, host->key, SIM_DRAW_LOG, pending->number), log->options.latency);
    if (pending->fault == SIM_LOG_LATE)
        way += patience + sim_in_range(sim_draw(world, host->key, SIM_DRAW_LOG_LATE, pending->number),
                                       (struct sim_range){.min = 0, .max = SIM_LOG_LATE_MAX_NS});
    item_push(pending, &pending->end, world->now + patience);
    if (pending->fault != SIM_LOG_LOST_THERE)
        item_push(pending, &pending->item, world->now + way);
}

const struct dfs_log_ops sim_log_ops = {.submit = log_submit};

/* Carrying out ----------------------------------------------------------------------------------------------------- */

/* Notes what a READ shows: the state of this moment, whatever happens before the answer arrives. */
static void show(struct sim_log_pending *pending)
{
    const struct sim_log_state *state = &pending->log->state;
    size_t left = pending->room;

    pending->term = state->term;
    pending->beat = state->beat;
    pending->first = state->count == 0 ? 0 : state->first;
    pending->last = sim_log_state_last(state);
    if (pending->buf == NULL || sim_log_state_batch(state, pending->batch_number) == NULL)
        return;
    for (size_t i = (size_t)(pending->batch_number - state->first);
         i < state->count && state->batches[i]->count <= left; i++) {
        left -= state->batches[i]->count;
        pending->shown = dfs_realloc_array(pending->shown, pending->shown_count + 1, sizeof(struct sim_log_batch *));
        pending->shown[pending->shown_count++] = state->batches[i];
        state->batches[i]->references++;
    }
}

static void tell(struct sim_log_pending *pending, const struct dfs_log_op *op)
{
    struct sim_log_state *state = &pending->log->state;

    pending->replaced.count = 0;
    for (size_t i = 0; i < state->told_count; i++)
        if (dfs_id_equal(&state->told[i].server, &op->server))
            pending->replaced = state->told[i].record;
    sim_log_tell(state, op);
    pending->revision = sim_log_state_revision(state);
    if (state->told_count == 0)
        return;
    pending->told = dfs_realloc_array(NULL, state->told_count, sizeof *pending->told);
    memcpy(pending->told, state->told, state->told_count * sizeof *pending->told);
    pending->told_count = state->told_count;
}

static enum dfs_status compact(struct sim_log *log, uint64_t revision)
{
    const bool is_needed = revision > log->state.compacted && revision <= sim_log_state_revision(&log->state);

    if (is_needed && log->options.compaction != SIM_LOG_COMPACTION_ALLOWED)
        return DFS_DENIED;
    return sim_log_compact(&log->state, revision);
}

/* As etcd does with a retention: it discards what was history one period ago. */
static void compact_automatically(struct sim_log *log)
{
    if (log->options.compaction != SIM_LOG_COMPACTION_AUTOMATIC || log->world->now < log->automatic_at)
        return;
    (void)sim_log_compact(&log->state, log->automatic_revision);
    log->automatic_revision = sim_log_state_revision(&log->state);
    log->automatic_at = log->world->now + SIM_LOG_AUTOMATIC_NS;
}

static bool stores_something(const struct dfs_log_op *op)
{
    return op->verb == DFS_LOG_APPEND || op->news.count > 0;
}

static enum dfs_status carry_out(struct sim_log_pending *pending, const struct dfs_log_op *op)
{
    struct sim_log *log = pending->log;

    compact_automatically(log);
    if (log->options.quota_bytes != 0 && sim_log_state_size(&log->state) > log->options.quota_bytes)
        log->is_over_quota = true;
    if ((log->is_full || log->is_over_quota) && stores_something(op) && !sim_log_is_superseded(&log->state, op))
        return DFS_NO_SPACE;
    switch (op->verb) {
    case DFS_LOG_READ:
        show(pending);
        return DFS_OK;
    case DFS_LOG_CLAIM:
        return sim_log_claim(&log->state, op);
    case DFS_LOG_BEAT:
        return sim_log_beat(&log->state, op);
    case DFS_LOG_APPEND:
        return sim_log_append(&log->state, op, pending->batch);
    case DFS_LOG_TRIM:
        return sim_log_trim(&log->state, op);
    case DFS_LOG_TELL:
        tell(pending, op);
        return DFS_OK;
    case DFS_LOG_COMPACT:
        return compact(log, op->number);
    case DFS_LOG_VERB_COUNT:
        break;
    }
    dfs_unreachable("unexpected journal operation");
}

/* The moment of the operation. */
static void at_the_log(struct sim_log_pending *pending)
{
    struct sim_log *log = pending->log;
    struct sim_world *world = log->world;
    const struct dfs_log_op op = op_of(pending);
    const enum dfs_status status = carry_out(pending, &op);

    pending->status = status == DFS_OK && pending->fault == SIM_LOG_TWICE ? DFS_EXISTS : status;
    pending->is_done = true;
    log->operations++;
    sim_trace_mix(world, pending->token ^ (uint64_t)pending->status << 56, log->place->index);
    if (world->observed & SIM_SEES_LOG_HAPPENED) {
        struct sim_log_event event = event_of(pending, &op);

        event.status = status;
        SIM_TELL(world, SIM_SEES_LOG_HAPPENED, log_happened, &event);
    }
}

/* Answers ---------------------------------------------------------------------------------------------------------- */

static size_t shown_bytes(const struct sim_log_pending *pending)
{
    size_t bytes = 0;

    for (size_t i = 0; i < pending->shown_count; i++)
        bytes += pending->shown[i]->count;
    return bytes;
}

/* Writes the batches into the machine's buffer, which it has kept until now. */
static void show_batches(struct sim_log_pending *pending, struct dfs_log_done *done)
{
    for (size_t i = 0; i < pending->shown_count; i++) {
        const struct sim_log_batch *batch = pending->shown[i];

        memcpy(pending->buf->bytes + done->count, batch->bytes, batch->count);
        done->count += batch->count;
    }
}

static void answer(struct sim_log_pending *pending, enum dfs_status status)
{
    struct sim_host *host = pending->host;
    struct sim_world *world = host->world;
    struct dfs_event event = {
        .kind = DFS_EV_LOG,
        .log = {.verb = pending->verb,
                .token = pending->token,
                .status = status,
                .certificate_s = pending->log->expires_s},
    };
    struct dfs_log_member members[SIM_LOG_MEMBERS_MAX];
    struct dfs_log_told *told = NULL;

    if (status == DFS_UNAVAILABLE || status == DFS_NO_SPACE)
        event.log.words = status == DFS_NO_SPACE ? "the journal is full" : "the journal is not responding";
    if (status == DFS_UNAVAILABLE)
        turn_from(pending);
    else if (pending->verb == DFS_LOG_TELL)
        event.log.engine = engine_as_seen_by(pending->log, host, members);
    event.log.members = event.log.engine.members > 0 ? members : NULL;
    if (event.log.engine.members_present < event.log.engine.members)
        event.log.absent_words = "an etcd member is unreachable";
    if (status == DFS_OK && pending->verb == DFS_LOG_READ) {
        event.log.term = sim_log_record_of(&pending->term);
        event.log.beat = sim_log_record_of(&pending->beat);
        event.log.first = pending->first;
        event.log.last = pending->last;
        show_batches(pending, &event.log);
        sim_trace_mix(world, event.log.first, event.log.last);
        sim_trace_bytes(world, pending->term.at, pending->term.count);
        sim_trace_bytes(world, pending->beat.at, pending->beat.count);
        if (event.log.count > 0)
            sim_trace_bytes(world, pending->buf->bytes, event.log.count);
    }
    if (status == DFS_OK && pending->verb == DFS_LOG_TELL) {
        told = dfs_alloc_zero_array(pending->told_count + 1, sizeof *told);
        for (size_t i = 0; i < pending->told_count; i++) {
            told[i] = (struct dfs_log_told){pending->told[i].server, sim_log_record_of(&pending->told[i].record)};
            sim_trace_bytes(world, told[i].record.at, told[i].record.count);
        }
        event.log.replaced = sim_log_record_of(&pending->replaced);
        event.log.told = told;
        event.log.told_count = pending->told_count;
        event.log.revision = pending->revision;
    }
    if (world->observed & SIM_SEES_LOG_DONE) {
        const struct dfs_log_op op = op_of(pending);
        struct sim_log_event seen = event_of(pending, &op);

        seen.status = status;
        seen.done = &event.log;
        if (event.log.count > 0)
            seen.batch = (struct dfs_log_record){.at = pending->buf->bytes, .count = event.log.count};
        SIM_TELL(world, SIM_SEES_LOG_DONE, log_done, &seen);
    }
    sim_host_step(host, &event, sim_mix(pending->token ^ (uint64_t)status << 56, event.log.count));
    dfs_free(told);
}

/* Gives the machine its answer, unless it has one. A host that is held gets it when it runs again. Drops the item's reference. */
static void answer_by(struct sim_log_pending *pending, struct sim_item *item, enum dfs_status status)
{
    struct sim_host *host = pending->host;
    const bool is_new = item->host == NULL; /* not from the inbox */

    const bool is_over = is_new && pending->is_answered;

    pending->is_answered = true;
    if (is_over || host->machine == NULL || host->life != pending->life) {
        pending_unref(pending);
        return;
    }
    if (is_new && host->held) {
        item->host = host;
        sim_host_hold(host, item);
        return;
    }
    answer(pending, status);
    pending_unref(pending);
}

/* Something stops the operation or its answer, which tries again later. */
static void again_later(struct sim_log_pending *pending)
{
    struct sim_world *world = pending->log->world;
    const struct sim_range wait = {.min = AGAIN_MIN_NS, .max = SIM_HEAL_DELAY_MAX_NS};
    const uint64_t key = sim_prf(pending->host->key, SIM_DRAW_LOG_AGAIN, pending->number);

    if (pending->is_answered && world->now - pending->submitted_at > SIM_LOG_LATE_MAX_NS) {
        pending_unref(pending);
        return;
    }
    sim_push(world, &pending->item,
             world->now + sim_in_range(sim_draw(world, key, SIM_DRAW_LOG_AGAIN, ++pending->tries), wait));
}

void sim_log_on_item(struct sim_log_pending *pending)
{
    struct sim_log *log = pending->log;
    struct sim_world *world = log->world;
    struct sim_host *place = sim_log_member_of(pending);

    if (pending->is_dropped) {
        pending_unref(pending);
        return;
    }
    if (!pending->is_done) {
        if (!member_works(log, pending->member) || is_cut(pending->host, place)) {
            again_later(pending);
            return;
        }
        at_the_log(pending);
        if (pending->fault == SIM_LOG_LOST_BACK || pending->is_answered) {
            pending_unref(pending);
            return;
        }
        sim_push(world, &pending->item,
                 world->now + travel_to_member(pending, place, pending->host, shown_bytes(pending)));
        return;
    }
    if (!pending->is_answered && is_cut(place, pending->host)) { /* an answer in the inbox has arrived */
        again_later(pending);
        return;
    }
    answer_by(pending, &pending->item, pending->status);
}

/* The server has waited long enough. An operation that is still on its way arrives nevertheless, or does not. */
void sim_log_on_end(struct sim_log_pending *pending)
{
    struct sim_world *world = pending->log->world;

    if (!pending->is_answered && !pending->is_done && pending->fault == SIM_LOG_FINE && !world->frame_by_frame)
        pending->is_dropped =
            sim_hits(sim_draw(world, pending->host->key, SIM_DRAW_LOG_LAST, pending->number), SIM_PPB_ONE / 2);
    answer_by(pending, &pending->end, DFS_UNAVAILABLE);
}

/* Looking ---------------------------------------------------------------------------------------------------------- */

struct sim_log_look sim_log_look(const struct sim_log *log)
{
    return (struct sim_log_look){
        .term = sim_log_record_of(&log->state.term),
        .beat = sim_log_record_of(&log->state.beat),
        .first = log->state.count == 0 ? 0 : log->state.first,
        .last = sim_log_state_last(&log->state),
        .bytes = log->state.bytes,
        .revision = sim_log_state_revision(&log->state),
        .history_bytes = log->state.history_bytes,
        .is_over_quota = log->is_over_quota,
        .operations = log->operations,
        .told_count = log->state.told_count,
    };
}

bool sim_log_batch_get(const struct sim_log *log, uint64_t number, struct dfs_log_record *ret_batch)
{
    const struct sim_log_batch *batch = sim_log_state_batch(&log->state, number);

    if (batch == NULL)
        return false;
    *ret_batch = (struct dfs_log_record){.at = batch->bytes, .count = batch->count};
    return true;
}
