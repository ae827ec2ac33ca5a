#include "sim/search/explore.h"

#include "core/base/mem.h"
#include "sim/job/process.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>

/* Tables are at most half full. There are more ways than states, because several ways may lead to one state. */
#define TABLE_ROOM_PER_STATE 8

struct table {
    uint64_t *keys; /* 0: free */
    uint64_t room;  /* a power of two */
};

/* Memory that all processes of a search share. */
struct shared {
    struct sim_explore_result result;
    struct table states;
    struct table ways;
    struct table outcomes;
    uint64_t states_max;
    uint64_t ways_count;
    uint64_t passed; /* ends that were not vacuous */
    uint64_t begun_ns;
    uint32_t path_count; /* moves of the process that runs now */
    uint16_t path[SIM_EXPLORE_DEPTH_MAX];
    bool stop;
    char panic[1024];
    char vacuous[1024]; /* why the last vacuous end was vacuous */
};

static struct shared *panic_shared; /* the hook has no argument */

struct search {
    const struct sim_explore_options *options;
    struct shared *shared;
    struct sim_scope *scope;
    struct sim_move *moves;
    uint32_t depth;
};

static uint64_t wall_ns(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * DFS_SECONDS + (uint64_t)now.tv_nsec;
}

/* Tables ------------------------------------------------------------------------------------------------------------- */

/* the other bits hold 1 + the smallest number of overtakings with which it was reached */
#define KEY_BITS (~UINT64_C(15))

static uint64_t *table_place(const struct table *table, uint64_t key)
{
    uint64_t at = sim_mix(key, 10) & (table->room - 1);

    while (table->keys[at] != 0 && (table->keys[at] & KEY_BITS) != key)
        at = (at + 1) & (table->room - 1);
    return &table->keys[at];
}

enum novelty { KNOWN, BETTER, NEW };

/* Adds a name. KNOWN: it was there with as few overtakings or fewer. BETTER: with more. */
static enum novelty table_add(struct table *table, uint64_t name, uint32_t overtaken)
{
    const uint64_t key = (name & KEY_BITS) != 0 ? name & KEY_BITS : KEY_BITS;
    uint64_t *place = table_place(table, key);
    const uint64_t before = *place;

    if (before != 0 && (before & ~KEY_BITS) <= overtaken + 1)
        return KNOWN;
    *place = key | (overtaken + 1);
    return before != 0 ? BETTER : NEW;
}

static void *shared_memory(size_t bytes)
{
    void *memory = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);

    return memory == MAP_FAILED ? NULL : memory;
}

static bool table_open(struct table *table, uint64_t most)
{
    table->room = 1024;
    while (table->room < 2 * most)
        table->room *= 2;
    table->keys = shared_memory(table->room * sizeof *table->keys);
    return table->keys != NULL;
}

static void table_close(struct table *table)
{
    if (table->keys != NULL)
        (void)munmap(table->keys, table->room * sizeof *table->keys);
}

static void shared_close(struct shared *shared)
{
    table_close(&shared->states);
    table_close(&shared->ways);
    table_close(&shared->outcomes);
    (void)munmap(shared, sizeof *shared);
}

static struct shared *shared_open(const struct sim_explore_options *options)
{
    struct shared *shared = shared_memory(sizeof *shared);

    if (shared == NULL)
        return NULL;
    shared->states_max = options->states_max != 0 ? options->states_max : SIM_EXPLORE_STATES_DEFAULT;
    shared->begun_ns = wall_ns();
    if (table_open(&shared->states, shared->states_max) &&
        table_open(&shared->ways, TABLE_ROOM_PER_STATE * shared->states_max) &&
        table_open(&shared->outcomes, shared->states_max))
        return shared;
    shared_close(shared);
    return NULL;
}

/* Searching ---------------------------------------------------------------------------------------------------------- */

static void stop(struct search *search, enum sim_explore_bound bound)
{
    search->shared->stop = true;
    search->shared->result.bound = bound;
}

/* Keeps the first failure and stops the search. */
static bool note_failure(struct search *search)
{
    struct shared *shared = search->shared;
    const struct sim_run *run = sim_scope_run(search->scope);

    if (run->verdict != SIM_FAIL && run->verdict != SIM_STUCK)
        return false;
    shared->result.verdict = run->verdict;
    shared->result.path_count = shared->path_count;
    memcpy(shared->result.path, shared->path, sizeof shared->path);
    stop(search, SIM_BOUND_FAILURE);
    return true;
}

static void note_abort(struct search *search)
{
    struct shared *shared = search->shared;

    shared->result.verdict = SIM_ABORTED;
    shared->result.path_count = shared->path_count;
    memcpy(shared->result.path, shared->path, sizeof shared->path);
    (void)snprintf(shared->result.words, sizeof shared->result.words, "%s",
                   shared->panic[0] != '\0' ? shared->panic : "the run was terminated by a signal");
    stop(search, SIM_BOUND_FAILURE);
}

static void make_move(struct search *search, size_t at)
{
    struct shared *shared = search->shared;
    const struct sim_move *move = &search->moves[at];

    shared->path[search->depth] = (uint16_t)at;
    shared->path_count = ++search->depth;
    shared->result.moves++;
    shared->result.crashes += move->kind == SIM_MOVE_CRASH;
    shared->result.losses += move->kind == SIM_MOVE_LOSE;
    shared->result.pauses += move->kind == SIM_MOVE_PAUSE;
    if (search->depth > shared->result.deepest)
        shared->result.deepest = search->depth;
    sim_scope_apply(search->scope, move);
}

static void end_here(struct search *search)
{
    struct shared *shared = search->shared;
    const struct sim_run *run = sim_scope_run(search->scope);
    uint64_t outcome;

    sim_scope_finish(search->scope);
    shared->result.ends++;
    shared->passed += run->verdict == SIM_PASS;
    if (run->verdict == SIM_VACUOUS)
        (void)snprintf(shared->vacuous, sizeof shared->vacuous, "%.*s", (int)sizeof shared->vacuous - 1, run->reason);
    outcome = sim_scope_outcome(search->scope);
    if (table_add(&shared->outcomes, outcome, 0) == NEW) {
        shared->result.outcomes++;
        shared->result.outcomes_hash += sim_mix(outcome, 11);
    }
    (void)note_failure(search);
}

/* Tells whether to go on from the state that was just reached. */
static bool is_worth_trying(struct search *search)
{
    struct shared *shared = search->shared;

    if (note_failure(search))
        return false;
    switch (table_add(&shared->states, sim_scope_state(search->scope), sim_scope_overtaken(search->scope))) {
    case KNOWN:
        shared->result.merged++;
        if (!search->options->no_merge)
            return false;
        break;
    case BETTER:
        shared->result.again++;
        break;
    case NEW:
        shared->result.states++;
        break;
    }
    if (shared->result.states >= shared->states_max || shared->ways_count >= TABLE_ROOM_PER_STATE * shared->states_max)
        stop(search, SIM_BOUND_STATES);
    if (search->options->time_ns != 0 && wall_ns() - shared->begun_ns > search->options->time_ns)
        stop(search, SIM_BOUND_TIME);
    return !shared->stop;
}

/* Tells whether the search has not yet made this move, nor the same moves in another order. It counts as made from now
 * on. */
static bool is_new(struct search *search, size_t at)
{
    struct shared *shared = search->shared;

    if (search->options->no_merge || search->options->scope.overtakes != SIM_OVERTAKES_ALL)
        return true;
    if (table_add(&shared->ways, sim_scope_way(search->scope, &search->moves[at]), 0) == KNOWN) {
        shared->result.moves_known++;
        return false;
    }
    shared->ways_count++;
    return true;
}

static void try_all(struct search *search);

struct branch {
    struct search *search;
    size_t move;
};

static int branch_main(void *arg)
{
    const struct branch *branch = arg;

    make_move(branch->search, branch->move);
    try_all(branch->search);
    return 0;
}

/* Makes the move in a child process, which also tries everything that follows from it. */
static void branch(struct search *search, size_t at)
{
    struct branch branch = {search, at};
    int status = 0;

    if (!sim_process_call(branch_main, &branch, &status)) {
        (void)snprintf(search->shared->result.words, sizeof search->shared->result.words, "cannot start a process: %s",
                       strerror(errno));
        stop(search, SIM_BOUND_WORLD);
        return;
    }
    if (!WIFEXITED(status) && !search->shared->stop)
        note_abort(search);
    search->shared->path_count = search->depth;
}

/* Orders the moves. Where overtakings are limited, moves that overtake come after the usual one: they lead to the same
 * states, but with fewer overtakings left. */
static size_t order_moves(struct search *search, size_t count, size_t *order)
{
    const bool usual_first = search->options->scope.overtakes != SIM_OVERTAKES_ALL;
    size_t places = 0;

    for (unsigned pass = 0; pass < 3; pass++) {
        for (size_t i = 0; i < count; i++) {
            const bool usual = i == 0 && search->moves[i].kind == SIM_MOVE_TAKE;
            const unsigned rank = usual                        ? (usual_first ? 1 : 2)
                                  : search->moves[i].overtakes ? (usual_first ? 2 : 1)
                                                               : 0;

            if (rank == pass)
                order[places++] = i;
        }
    }
    return places;
}

/* Tries everything that can follow from the present state. This process itself makes the last move, children the
 * others. Faults come first: then fewer processes wait for each other, and a failing schedule has its unusual moves as
 * late as possible. */
static void try_all(struct search *search)
{
    size_t order[SIM_MOVES_MAX];

    while (is_worth_trying(search)) {
        const size_t count = order_moves(search, sim_scope_moves(search->scope, search->moves), order);
        const bool over = sim_scope_is_over(search->scope);
        const size_t own = over || count == 0 ? count : count - 1;

        if (!over && search->depth >= search->options->depth) {
            search->shared->result.cut++;
            return;
        }
        for (size_t i = 0; i < own && !search->shared->stop; i++)
            if (is_new(search, order[i]))
                branch(search, order[i]);
        if (search->shared->stop)
            return;
        if (over) {
            end_here(search);
            return;
        }
        if (own == count || !is_new(search, order[own]))
            return;
        make_move(search, order[own]);
    }
}

/* A search in a child ------------------------------------------------------------------------------------------------- */

static void panic_note(const char *line)
{
    (void)snprintf(panic_shared->panic, sizeof panic_shared->panic, "%s", line);
}

static int search_main(void *arg)
{
    struct search search = *(const struct search *)arg;
    const struct sim_explore_options *options = search.options;
    struct sim_explore_result *result = &search.shared->result;
    struct sim_scenario scenario;
    struct dfs_conf_error error;
    struct dfs_why why;

    panic_shared = search.shared;
    dfs_panic_hook = panic_note;
    if (sim_source_read(options->source, options->scope.seed, &scenario, &error) != DFS_OK) {
        (void)snprintf(result->words, sizeof result->words, "%.*s", (int)sizeof result->words - 1, error.text);
        sim_scenario_close(&scenario);
        return 0;
    }
    search.scope = sim_scope_new(&scenario, &options->scope, &why);
    if (search.scope == NULL) {
        (void)snprintf(result->words, sizeof result->words, "%s", why.text);
    } else {
        result->started = true;
        search.moves = dfs_alloc_zero_array(SIM_MOVES_MAX, sizeof *search.moves);
        try_all(&search);
        dfs_free(search.moves);
    }
    sim_scope_free(search.scope);
    sim_scenario_close(&scenario);
    return 0;
}

static void decide(struct shared *shared)
{
    struct sim_explore_result *result = &shared->result;

    result->wall_ns = wall_ns() - shared->begun_ns;
    if (result->bound == SIM_BOUND_NONE && result->cut > 0)
        result->bound = SIM_BOUND_DEPTH;
    if (result->verdict == SIM_PASS && result->bound == SIM_BOUND_NONE && shared->passed == 0) {
        result->verdict = SIM_VACUOUS;
        (void)snprintf(result->words, sizeof result->words, "%s", shared->vacuous);
    }
}

bool sim_explore(const struct sim_explore_options *options, struct sim_explore_result *ret_result)
{
    struct shared *shared = shared_open(options);
    struct search search = {.options = options, .shared = shared};
    int status = 0;
    bool made;

    if (shared == NULL)
        return false;
    DFS_ASSERT(options->depth <= SIM_EXPLORE_DEPTH_MAX);
    made = sim_process_call(search_main, &search, &status);
    if (made) {
        if (!WIFEXITED(status) && !shared->stop)
            note_abort(&search);
        shared->result.started = shared->result.started || !WIFEXITED(status);
        decide(shared);
        *ret_result = shared->result;
    }
    shared_close(shared);
    return made;
}

const char *sim_explore_bound_words(enum sim_explore_bound bound)
{
    static const char *const words[] = {
        [SIM_BOUND_NONE] = "complete",
        [SIM_BOUND_FAILURE] = "stopped at the first failing order of events",
        [SIM_BOUND_DEPTH] = "reached the limit on steps (--depth)",
        [SIM_BOUND_STATES] = "reached the limit on states (--states)",
        [SIM_BOUND_TIME] = "reached the time limit",
        [SIM_BOUND_WORLD] = "cannot start more processes",
    };

    return words[bound];
}
