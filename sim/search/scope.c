#include "sim/search/scope.h"

#include "core/base/hash.h"
#include "core/base/mem.h"
#include "core/meta/meta.h"
#include "sim/replicas/copies.h"
#include "sim/nemesis/nemesis.h"
#include "sim/world/random.h"
#include "sim/workload/workload.h"

#include <stdio.h>
#include <string.h>

/* Kinds of moves in the hash of a way. */
enum way { WAY_TAKE = 1, WAY_LOSE, WAY_CRASH, WAY_RESTART, WAY_PAUSE };

struct sim_scope {
    struct sim_scope_options options;
    struct sim_run *run;
    struct sim_explorer *explorer;
    struct sim_choice choices[SIM_CHOICES_MAX];
    uint64_t *ways; /* a hash for each host; the last is for the simulator's own calls */
    size_t hosts_count;
    struct sim_host_set down; /* hosts that a move has crashed */
    uint32_t crashes;         /* so far */
    uint32_t losses;
    uint32_t timeouts;
    uint32_t paused; /* 1 + the number of the host that a move has paused; 0: none yet */
    uint32_t overtaken;
    uint64_t held[SIM_SCOPE_FAULTS_MAX]; /* keys of choices that wait for all others */
    uint32_t held_count;
    uint32_t last_host; /* the host of the last move; UINT32_MAX: any may crash now */
    size_t fault;       /* number of the scenario's fault that stands for crashes, restarts and pauses */
    dfs_time_ns last;   /* when the scenario's last event or a pause ends, in the scenario's time */
    bool over;
    bool begun;
};

/* Start and end ------------------------------------------------------------------------------------------------------ */

/* Values that libraries draw must depend only on the host's own history. Otherwise no two schedules would lead to equal
 * states. */
static void before_step(void *arg, struct sim_host *host, const struct dfs_event *event)
{
    struct sim_scope *scope = arg;

    (void)event;
    if (scope->begun)
        sim_random_stream(sim_host_index(host), sim_explorer_history(scope->explorer, host));
}

static void attach(struct sim_run *run, void *arg)
{
    struct sim_scope *scope = arg;
    const struct sim_observer observer = {.arg = scope, .before_step = before_step};

    scope->explorer = sim_explorer_new(run->world);
    sim_world_observe(run->world, &observer);
    if (scope->options.attach != NULL)
        scope->options.attach(run, scope->options.attach_arg);
}

static dfs_time_ns last_written(const struct sim_scenario *scenario)
{
    int64_t last = 0;

    for (size_t i = 0; i < scenario->works_count; i++) {
        const struct sim_work *work = &scenario->works[i];
        const int64_t at = work->is_mix ? (work->to_seen ? work->to_ns : scenario->duration_ns) : work->at_ns;

        last = at > last ? at : last;
    }
    for (size_t i = 0; i < scenario->faults_count; i++) {
        const int64_t at = scenario->faults[i].at_ns + scenario->faults[i].for_ns;

        if (!scenario->faults[i].triggered)
            last = at > last ? at : last;
    }
    return (dfs_time_ns)(last < scenario->duration_ns ? last : scenario->duration_ns);
}

static void scope_begin(struct sim_scope *scope)
{
    scope->hosts_count = sim_world_host_count(scope->run->world);
    scope->ways = dfs_alloc_zero_array(scope->hosts_count + 1, sizeof *scope->ways);
    scope->last_host = UINT32_MAX;
    scope->begun = true;
    sim_random_follow(NULL, NULL); /* before_step sets it */
    sim_explorer_begin(scope->explorer);
}

struct sim_scope *sim_scope_new(struct sim_scenario *scenario, const struct sim_scope_options *options,
                                struct dfs_why *ret_why)
{
    struct sim_scope *scope = dfs_alloc_zero(sizeof *scope);
    const struct sim_run_options run_options = {
        .seed = options->seed, .keeps_operations = true, .attach = attach, .attach_arg = scope};

    scope->options = *options;
    scope->last = dfs_time_max(last_written(scenario), options->until);
    scope->fault = scenario->faults_count;
    *sim_scenario_fault(scenario) =
        (struct sim_fault){.kind = SIM_FAULT_CRASH, .triggered = true, .on = {.event = SIM_EVENT_COUNT}};
    scope->run = sim_run_new(scenario, &run_options);
    if (!sim_run_begin(scope->run)) {
        dfs_why_set(ret_why, "%s", scope->run->reason);
        sim_scope_free(scope);
        return NULL;
    }
    /* Events at `from` itself belong to the scope. */
    if (options->from > 0)
        (void)sim_world_run(scope->run->world, sim_run_world_time(scope->run, options->from) - 1);
    scope_begin(scope);
    return scope;
}

void sim_scope_free(struct sim_scope *scope)
{
    if (scope == NULL)
        return;
    sim_run_free(scope->run);
    sim_explorer_free(scope->explorer);
    dfs_free(scope->ways);
    dfs_free(scope);
}

struct sim_run *sim_scope_run(struct sim_scope *scope)
{
    return scope->run;
}

bool sim_scope_is_over(const struct sim_scope *scope)
{
    return scope->over;
}

/* Moves -------------------------------------------------------------------------------------------------------------- */

/* When any order is tried, a host may only crash right after one of its own steps. A later crash would only change the
 * order with independent events. In a limited order it may crash at any time, because that decides when the news of the
 * crash arrives. */
static bool may_crash_now(const struct sim_scope *scope, uint32_t number)
{
    return scope->options.overtakes != SIM_OVERTAKES_ALL || scope->last_host == UINT32_MAX ||
           scope->last_host == number;
}

static size_t add_crashes(const struct sim_scope *scope, struct sim_move *moves)
{
    size_t count = 0;

    if (scope->crashes >= scope->options.crashes)
        return 0;
    for (uint32_t number = 0; number < scope->hosts_count; number++) {
        struct sim_host *host = sim_run_host(scope->run, number);
        bool unsynced = false;

        if (!sim_host_set_has(&scope->options.hosts, number) || !sim_host_is_up(host) || !may_crash_now(scope, number))
            continue;
        if (sim_host_disk(host) != NULL) {
            const struct sim_disk_usage usage = sim_disk_usage(sim_host_disk(host));

            unsynced = usage.pending > 0 || usage.unsynced_names > 0 || usage.unsynced_pages > 0;
        }
        for (unsigned mode = 0; mode <= SIM_UNSYNCED_TORN; mode++) {
            if ((scope->options.unsynced >> mode & 1u) == 0)
                continue;
            moves[count++] =
                (struct sim_move){.kind = SIM_MOVE_CRASH, .host = number, .unsynced = (enum sim_unsynced)mode};
            if (!unsynced)
                break;
        }
    }
    return count;
}

static bool may_pause(const struct sim_scope *scope)
{
    return scope->options.pause_ns > 0 && scope->paused == 0;
}

static size_t add_pauses(const struct sim_scope *scope, struct sim_move *moves)
{
    size_t count = 0;

    for (uint32_t number = 0; number < scope->hosts_count && may_pause(scope); number++) {
        const struct sim_host *host = sim_run_host(scope->run, number);

        if (sim_host_set_has(&scope->options.hosts, number) && sim_host_is_up(host) && may_crash_now(scope, number))
            moves[count++] = (struct sim_move){.kind = SIM_MOVE_PAUSE, .host = number};
    }
    return count;
}

static size_t add_restarts(const struct sim_scope *scope, struct sim_move *moves)
{
    size_t count = 0;

    for (uint32_t number = 0; number < scope->hosts_count; number++)
        if (sim_host_set_has(&scope->down, number))
            moves[count++] = (struct sim_move){.kind = SIM_MOVE_RESTART, .host = number};
    return count;
}

/* Tells whether every running server is a member again. Otherwise a file might be out of reach though nothing is
 * lost. */
static bool servers_are_back(struct sim_run *run, char *why, size_t room)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);
    struct sim_host_set active;

    if (meta == NULL) {
        (void)snprintf(why, room, "no metadata server is the leader");
        return !sim_cluster_any_meta_is_up(run->cluster); /* the scenario has stopped it for good */
    }
    (void)snprintf(why, room, "the metadata server has just started and is still waiting for data servers to rejoin");
    if (!dfs_meta_is_ready(meta))
        return false;
    (void)sim_copies_active(run, &active);
    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        const struct sim_host *host = run->cluster->data[i].host;

        (void)snprintf(why, room, "%s is running but has not joined the cluster", sim_host_name(host));
        if (sim_host_is_up(host) && !sim_host_set_has(&active, 2 + i))
            return false;
    }
    return true;
}

static void check_end(struct sim_scope *scope, bool can_go_on)
{
    struct sim_run *run = scope->run;
    const dfs_time_ns now = sim_run_time(run);
    const dfs_time_ns limit = (dfs_time_ns)(run->scenario->duration_ns + run->scenario->settle_ns);
    char why[512] = "";

    if (now < scope->last && can_go_on)
        return;
    scope->over = servers_are_back(run, why, sizeof why) && sim_run_at_rest(run, why, sizeof why);
    if (scope->over || (can_go_on && now < limit))
        return;
    scope->over = true;
    sim_run_verdict(run, SIM_STUCK, "the cluster was still not idle and fully repaired at %.3f s: %s",
                    (double)now / 1e9, why);
}

/* Keeps only choices that the option `disks` allows now. Returns how many. */
static size_t choices_allow(const struct sim_scope *scope, struct sim_choice *choices, size_t possible)
{
    size_t disks = 0;
    size_t count = 0;

    for (size_t i = 0; i < possible; i++)
        disks += choices[i].kind == SIM_CHOICE_DISK;
    if (scope->options.disks == SIM_DISKS_ANY || disks == 0 || disks == possible) {
        return scope->options.disks == SIM_DISKS_FAST && disks > 0 ? 1 : possible;
    }
    for (size_t i = 0; i < possible; i++)
        if ((choices[i].kind == SIM_CHOICE_DISK) == (scope->options.disks == SIM_DISKS_FAST))
            choices[count++] = choices[i];
    return scope->options.disks == SIM_DISKS_FAST ? 1 : count;
}

static bool is_held(const struct sim_scope *scope, uint64_t key)
{
    for (uint32_t i = 0; i < scope->held_count; i++)
        if (scope->held[i] == key)
            return true;
    return false;
}

/* Moves choices that must wait to the end, in their order. Returns how many need not wait. */
static size_t held_last(const struct sim_scope *scope, struct sim_choice *choices, size_t possible)
{
    struct sim_choice held[SIM_SCOPE_FAULTS_MAX];
    size_t held_count = 0;
    size_t count = 0;

    for (size_t i = 0; i < possible; i++) {
        if (held_count < SIM_SCOPE_FAULTS_MAX && is_held(scope, choices[i].key))
            held[held_count++] = choices[i];
        else
            choices[count++] = choices[i];
    }
    for (size_t i = 0; i < held_count; i++)
        choices[count + i] = held[i];
    return count;
}

/* Adds the usual next event, and those that would overtake it. */
static size_t add_takes(const struct sim_scope *scope, struct sim_move *moves, size_t possible, size_t not_held)
{
    const bool limited = scope->options.overtakes != SIM_OVERTAKES_ALL;
    size_t count = 0;

    for (size_t i = 0; i < possible && (i == 0 || scope->overtaken < scope->options.overtakes); i++)
        moves[count++] = (struct sim_move){.kind = SIM_MOVE_TAKE, .choice = scope->choices[i], .overtakes = i > 0};
    if (limited && not_held > 1 && scope->overtaken < scope->options.overtakes) {
        moves[count] = moves[1];
        moves[count++].held = scope->choices[0].key;
    }
    return count;
}

static bool may_lose(const struct sim_scope *scope)
{
    return scope->losses < scope->options.losses;
}

size_t sim_scope_moves(struct sim_scope *scope, struct sim_move *moves)
{
    const size_t choices = sim_explorer_choices(scope->explorer, scope->choices);
    const bool has_time = choices > 0 && scope->choices[choices - 1].kind == SIM_CHOICE_TIME;
    const struct sim_choice time = has_time ? scope->choices[choices - 1] : (struct sim_choice){0};
    const size_t possible = choices_allow(scope, scope->choices, choices - has_time);
    const bool waits = sim_host_set_count(&scope->down) > 0;
    size_t count = 0;

    scope->over = false; /* after a crash, the run goes on from its end */
    count += add_takes(scope, moves, possible, held_last(scope, scope->choices, possible));
    if (possible == 0)
        count += add_restarts(scope, moves);
    if (possible == 0 && !waits)
        check_end(scope, has_time);
    if (has_time && !scope->over && possible == 0 &&
        (!waits || (scope->options.late && sim_run_time(scope->run) < (dfs_time_ns)scope->run->scenario->duration_ns)))
        moves[count++] = (struct sim_move){.kind = SIM_MOVE_TAKE, .choice = time};
    if (has_time && possible > 0 && scope->timeouts < scope->options.timeouts)
        moves[count++] = (struct sim_move){.kind = SIM_MOVE_TAKE, .choice = time, .early = true};
    for (size_t i = 0; i < possible && may_lose(scope); i++)
        if (sim_choice_can_be_lost(&scope->choices[i]))
            moves[count++] = (struct sim_move){.kind = SIM_MOVE_LOSE, .choice = scope->choices[i]};
    DFS_ASSERT(count + 4 * scope->hosts_count < SIM_MOVES_MAX);
    count += add_crashes(scope, moves + count);
    return count + add_pauses(scope, moves + count);
}

/* Ways --------------------------------------------------------------------------------------------------------------- */

static size_t way_host(const struct sim_scope *scope, const struct sim_move *move)
{
    if (move->kind == SIM_MOVE_CRASH || move->kind == SIM_MOVE_RESTART || move->kind == SIM_MOVE_PAUSE)
        return move->host;
    return move->choice.host != NULL ? sim_host_index(move->choice.host) : scope->hosts_count;
}

static uint64_t way_after(const struct sim_scope *scope, const struct sim_move *move)
{
    const uint64_t before = scope->ways[way_host(scope, move)];
    const dfs_time_ns now = sim_world_now(scope->run->world);

    switch (move->kind) {
    case SIM_MOVE_TAKE:
        return sim_mix(before ^ move->choice.key, now + ((uint64_t)move->choice.kind << 4 | WAY_TAKE));
    case SIM_MOVE_LOSE:
        return sim_mix(before ^ move->choice.key, now + WAY_LOSE);
    case SIM_MOVE_CRASH:
        return sim_mix(before ^ ((uint64_t)move->unsynced + 1), now + WAY_CRASH);
    case SIM_MOVE_RESTART:
        return sim_mix(before, now + WAY_RESTART);
    case SIM_MOVE_PAUSE:
        return sim_mix(before, now + WAY_PAUSE);
    }
    dfs_unreachable("unknown search step type");
}

uint64_t sim_scope_way(const struct sim_scope *scope, const struct sim_move *move)
{
    const size_t changed = way_host(scope, move);
    uint64_t hash = move->kind == SIM_MOVE_TAKE && move->choice.kind == SIM_CHOICE_TIME
                        ? move->choice.at
                        : sim_world_now(scope->run->world);

    for (size_t i = 0; i <= scope->hosts_count; i++)
        hash = sim_mix(hash ^ (i == changed ? way_after(scope, move) : scope->ways[i]), i);
    return hash;
}

uint64_t sim_scope_state(struct sim_scope *scope)
{
    uint64_t hash =
        sim_mix(sim_explorer_fingerprint(scope->explorer),
                (uint64_t)scope->paused << 24 | scope->crashes << 16 | scope->losses << 8 | scope->timeouts);

    for (uint32_t number = 0; number < scope->hosts_count; number++)
        if (sim_host_set_has(&scope->down, number))
            hash = sim_mix(hash, number);
    if (scope->options.overtakes == SIM_OVERTAKES_ALL) {
        /* Which host may crash next depends on the last move. After a fault, equal states may have different last
         * moves, so the hash includes it. */
        if ((scope->crashes < scope->options.crashes || may_pause(scope)) &&
            scope->crashes + scope->losses + scope->timeouts + scope->paused > 0)
            hash = sim_mix(hash, scope->last_host);
        return hash;
    }
    /* The usual next event depends on which has waited longest. */
    hash = sim_mix(hash, sim_explorer_order(scope->explorer));
    for (uint32_t i = 0; i < scope->held_count; i++)
        hash = sim_mix(hash, scope->held[i]);
    return hash;
}

/* Making a move ------------------------------------------------------------------------------------------------------- */

static void strike(struct sim_scope *scope, enum sim_fault_kind kind, const struct sim_move *move)
{
    struct sim_fault *fault = dfs_alloc_zero(sizeof *fault);

    fault->kind = kind;
    fault->for_ns = kind == SIM_FAULT_PAUSE ? (int64_t)scope->options.pause_ns : 0;
    fault->unsynced = (int)move->unsynced;
    fault->streams = SIM_CRASH_RESET; /* peers notice the crash */
    sim_host_refs_add_number(&fault->hosts, sim_scenario_hosts(scope->run->scenario), move->host);
    sim_nemesis_begin_fault(scope->run->nemesis, scope->fault, fault);
    dfs_free(fault);
    sim_explorer_follow(scope->explorer);
}

void sim_scope_apply(struct sim_scope *scope, const struct sim_move *move)
{
    const size_t at = way_host(scope, move);

    scope->ways[at] = way_after(scope, move);
    scope->last_host = at < scope->hosts_count ? (uint32_t)at : UINT32_MAX;
    switch (move->kind) {
    case SIM_MOVE_TAKE:
        if (move->choice.kind == SIM_CHOICE_TIME)
            scope->last_host = UINT32_MAX;
        scope->timeouts += move->early;
        scope->overtaken += move->overtakes;
        if (move->held != 0 && scope->held_count < SIM_SCOPE_FAULTS_MAX)
            scope->held[scope->held_count++] = move->held;
        sim_explorer_take(scope->explorer, &move->choice);
        return;
    case SIM_MOVE_LOSE:
        scope->losses++;
        sim_explorer_lose(scope->explorer, &move->choice);
        return;
    case SIM_MOVE_CRASH:
        scope->crashes++;
        sim_host_set_add(&scope->down, move->host);
        strike(scope, SIM_FAULT_CRASH, move);
        return;
    case SIM_MOVE_RESTART:
        sim_host_set_remove(&scope->down, move->host);
        strike(scope, SIM_FAULT_RESTART, move);
        return;
    case SIM_MOVE_PAUSE:
        scope->paused = move->host + 1;
        scope->last = dfs_time_max(scope->last, sim_run_time(scope->run) + scope->options.pause_ns);
        strike(scope, SIM_FAULT_PAUSE, move);
        return;
    }
}

void sim_scope_finish(struct sim_scope *scope)
{
    sim_explorer_end(scope->explorer);
    sim_run_stop(scope->run);
    sim_run_end(scope->run);
}

uint32_t sim_scope_overtaken(const struct sim_scope *scope)
{
    return scope->options.overtakes == SIM_OVERTAKES_ALL ? 0 : scope->overtaken;
}

uint64_t sim_scope_outcome(struct sim_scope *scope)
{
    const struct sim_run *run = scope->run;
    uint64_t hash = sim_mix((uint64_t)run->verdict == SIM_VACUOUS ? SIM_PASS : run->verdict, run->violations_count);

    for (uint64_t i = 1; i <= run->ledger.operations_count; i++) {
        const struct sim_operation *operation = sim_ledger_operation(&run->ledger, i);

        hash = sim_mix(hash ^ (uint64_t)operation->status, operation->version << 1 | operation->lost);
    }
    for (uint32_t number = 0; number < scope->hosts_count; number++) {
        const struct sim_disk *disk = sim_host_disk(sim_run_host(run, number));

        if (disk != NULL)
            hash = sim_mix(hash, sim_disk_fingerprint(disk));
    }
    return hash;
}

/* Words -------------------------------------------------------------------------------------------------------------- */

static const char *message_words(const struct sim_choice *choice, char *text, size_t room)
{
    const struct sim_message message = {.head = choice->head, .head_bytes = choice->head_bytes};
    const uint32_t type = sim_message_number(&message);
    /* A refusal has the same name in both of its encodings. */
    const char *name = dfs_message_name(type == DFS_TYPE_STATUS_2 ? DFS_MSG_STATUS : type);

    (void)snprintf(text, room, "%s from %s to %s", strcmp(name, "?") == 0 ? "bytes" : name,
                   sim_host_name(choice->other), sim_host_name(choice->host));
    return text;
}

static void choice_words(const struct sim_scope *scope, const struct sim_choice *choice, char *words, size_t room)
{
    char text[SIM_MOVE_WORDS_BYTES];
    const char *host = choice->host != NULL ? sim_host_name(choice->host) : "the scenario";
    const char *other = choice->other != NULL ? sim_host_name(choice->other) : "nobody";

    switch (choice->kind) {
    case SIM_CHOICE_FRAME:
    case SIM_CHOICE_DATAGRAM:
        (void)snprintf(words, room, "%s arrives", message_words(choice, text, sizeof text));
        return;
    case SIM_CHOICE_ACCEPT:
        (void)snprintf(words, room, "%s accepts a connection from %s", host, other);
        return;
    case SIM_CHOICE_END:
        (void)snprintf(words, room, "%s learns that %s has closed their connection", host, other);
        return;
    case SIM_CHOICE_CLOSED:
        (void)snprintf(words, room, "%s learns that its connection with %s is broken", host, other);
        return;
    case SIM_CHOICE_CONNECT:
        (void)snprintf(words, room, "the connection attempt of %s to %s ends", host, other);
        return;
    case SIM_CHOICE_DISK:
        (void)snprintf(words, room, "the disk of %s completes the operation: %s %s", host, choice->verb, choice->name);
        return;
    case SIM_CHOICE_LOG:
        (void)snprintf(words, room, "etcd executes the journal operation %s of %s", choice->verb, other);
        return;
    case SIM_CHOICE_LOG_DONE:
        (void)snprintf(words, room, "%s receives etcd's response to the journal operation %s", host, choice->verb);
        return;
    case SIM_CHOICE_TICK:
        (void)snprintf(words, room, "a timer of %s fires", host);
        return;
    case SIM_CHOICE_TIME:
        (void)snprintf(words, room, "time advances to %.6f s, the next timer of %s",
                       (double)(choice->at - scope->run->zero) / 1e9, host);
        return;
    }
    dfs_unreachable("unknown simulator event type");
}

static void loss_words(const struct sim_choice *choice, char *words, size_t room)
{
    char text[SIM_MOVE_WORDS_BYTES / 2];

    if (choice->kind == SIM_CHOICE_LOG)
        (void)snprintf(words, room, "LOST: %s of %s, a journal request on its way to etcd", choice->verb,
                       sim_host_name(choice->other));
    else if (choice->kind == SIM_CHOICE_LOG_DONE)
        (void)snprintf(words, room, "LOST: etcd's response to %s: %s", sim_host_name(choice->host), choice->verb);
    else
        (void)snprintf(words, room, "LOST: %s", message_words(choice, text, sizeof text));
}

static void move_words(const struct sim_scope *scope, const struct sim_move *moves, size_t at,
                       char words[SIM_MOVE_WORDS_BYTES])
{
    static const char *const unsynced[] = {"is lost", "is kept", "is torn"};
    const struct sim_move *move = &moves[at];
    char text[SIM_MOVE_WORDS_BYTES];
    size_t count;

    switch (move->kind) {
    case SIM_MOVE_TAKE:
        choice_words(scope, &move->choice, words, SIM_MOVE_WORDS_BYTES);
        if (move->held == 0)
            return;
        count = strlen(words);
        choice_words(scope, &moves[0].choice, text, sizeof text);
        (void)snprintf(words + count, SIM_MOVE_WORDS_BYTES - count,
                       "; this event is postponed until all others are done: %s", text);
        return;
    case SIM_MOVE_LOSE:
        loss_words(&move->choice, words, SIM_MOVE_WORDS_BYTES);
        return;
    case SIM_MOVE_CRASH:
        (void)snprintf(words, SIM_MOVE_WORDS_BYTES, "CRASH of %s; its unsynced data %s",
                       sim_host_name(sim_run_host(scope->run, move->host)), unsynced[move->unsynced]);
        return;
    case SIM_MOVE_RESTART:
        (void)snprintf(words, SIM_MOVE_WORDS_BYTES, "RESTART of %s",
                       sim_host_name(sim_run_host(scope->run, move->host)));
        return;
    case SIM_MOVE_PAUSE:
        (void)snprintf(words, SIM_MOVE_WORDS_BYTES, "PAUSE of %s", sim_host_name(sim_run_host(scope->run, move->host)));
        return;
    }
    dfs_unreachable("unknown search step type");
}

void sim_scope_words(struct sim_scope *scope, const struct sim_move *moves, size_t at, char words[SIM_MOVE_WORDS_BYTES])
{
    char other[SIM_MOVE_WORDS_BYTES];
    unsigned same = 1;

    move_words(scope, moves, at, words);
    for (size_t i = 0; i < at; i++) {
        move_words(scope, moves, i, other);
        same += strcmp(other, words) == 0;
    }
    if (same > 1)
        (void)snprintf(words + strlen(words), SIM_MOVE_WORDS_BYTES - strlen(words), " [%u]", same);
}
