/* The expectation `readable`: a client reads the files, and the ledger judges what it gets. */
#include "sim/run/expect_internal.h"

#include "core/base/mem.h"
#include "core/wire/snapshot.h"
#include "sim/nemesis/nemesis.h"
#include "sim/workload/workload.h"

#include <string.h>

/* How many reads one `readable` has running at a time. A client accepts some hundred commands. */
#define READS_MAX 32

static void pump(void *arg, struct sim_world *world);

static dfs_duration_ns read_limit(const struct sim_expect *expect)
{
    return expect->within_seen ? (dfs_duration_ns)expect->within_ns : SIM_READABLE_WITHIN_NS;
}

/* A read needs a valid token. Returns true while the client logs in because its token has expired. */
static bool waits_for_login(struct expect_state *state)
{
    struct sim_run *run = state->expects->run;

    if (sim_run_time(run) >= (dfs_time_ns)state->expect->at_ns + read_limit(state->expect))
        return false;
    for (uint32_t i = 0; i < state->clients_count; i++) {
        if (sim_workload_login(run->workload, state->clients[i])) {
            sim_world_call(run->world, sim_world_now(run->world) + LOOK_NS, pump, state);
            return true;
        }
    }
    return false;
}

static void read_more(struct expect_state *state)
{
    if (waits_for_login(state))
        return;
    while (state->readings_next < state->readings_count && state->readings_next - state->readings_done < READS_MAX) {
        struct reading *reading = &state->readings[state->readings_next];
        const uint32_t client = state->clients[state->readings_next % state->clients_count];

        state->readings_next++;
        reading->operation = sim_workload_get(state->expects->run->workload, client, reading->path->name, 0);
        if (reading->operation == NULL)
            state->readings_done++;
        else if (reading->version != NULL)
            reading->operation->listed = reading->version->file;
    }
}

static void pump(void *arg, struct sim_world *world)
{
    (void)world;
    read_more(arg);
}

void sim_readable_on_answered(struct sim_expects *expects, const struct sim_operation *operation)
{
    const struct sim_run *run = expects->run;

    for (size_t i = 0; i < expects->count; i++) {
        struct expect_state *state = &expects->states[i];

        for (size_t r = state->readings_next; r-- > 0;) {
            if (state->readings[r].operation != operation)
                continue;
            state->readings_done++;
            sim_world_call(run->world, sim_world_now(run->world), pump, state);
            return;
        }
    }
}

/* Chooses the client that the expectation names, or clients without a fault. If there are none, it takes all that run,
 * because a fault of the network may affect all hosts. */
static void choose_clients(struct expect_state *state)
{
    struct sim_run *run = state->expects->run;
    const uint32_t first = 2 + run->cluster->options.data;
    const struct sim_host_refs *wanted = &state->expect->client;

    if (wanted->count > 0) {
        state->clients[0] = wanted->refs[0].index;
        state->clients_count = sim_host_is_up(run->cluster->clients[state->clients[0]].host);
        return;
    }
    for (int lenient = 0; lenient < 2 && state->clients_count == 0; lenient++) {
        for (uint32_t i = 0; i < run->cluster->options.clients; i++) {
            const bool fit = lenient ? sim_host_is_up(run->cluster->clients[i].host)
                                     : !sim_nemesis_touches(run->nemesis, first + i, 0);

            if (fit)
                state->clients[state->clients_count++] = i;
        }
    }
}

static void reading_add(struct expect_state *state, const struct sim_path *path, const struct sim_version *version)
{
    if ((!state->expect->all && strcmp(path->name, state->expect->path) != 0) ||
        (version != NULL && path->is_rolled_back))
        return;
    state->readings = dfs_realloc_array(state->readings, state->readings_count + 1, sizeof *state->readings);
    state->readings[state->readings_count++] = (struct reading){.path = path, .version = version};
}

/* With directories or programs, the ledger does not follow paths. */
static void readings_add_committed(struct expect_state *state)
{
    struct sim_run *run = state->expects->run;

    for (const struct sim_version *version = NULL; (version = sim_copies_version_next(run->copies, version)) != NULL;) {
        if (!version->committed || version->removed || version->path[0] == '\0' || version->blocks_count == 0)
            continue;
        for (uint32_t i = 0; i <= version->links_count; i++)
            reading_add(state, sim_ledger_path(&run->ledger, i == 0 ? version->path : version->links[i - 1]), version);
    }
}

/* The ledger knows only live names. */
static bool is_of_snapshot(const struct sim_expect *expect)
{
    const char *name = expect->all ? NULL : strstr(expect->path, DFS_SNAPSHOTS_NAME "/");

    return name != NULL && (name == expect->path || name[-1] == '/');
}

void sim_readable_begin(void *arg, struct sim_world *world)
{
    struct expect_state *state = arg;
    struct sim_ledger *ledger = &state->expects->run->ledger;

    (void)world;
    state->begun = true;
    choose_clients(state);
    if (is_of_snapshot(state->expect))
        reading_add(state, sim_ledger_path(ledger, state->expect->path), NULL);
    if (ledger->has_folders)
        readings_add_committed(state);
    for (size_t i = 0; i < ledger->paths_count; i++) {
        if (sim_path_must_exist(ledger->paths[i]) || ledger->paths[i]->is_rolled_back)
            reading_add(state, ledger->paths[i], NULL);
    }
    if (state->clients_count > 0)
        read_more(state);
}

static bool is_still_there(const struct reading *reading)
{
    if (reading->path->is_rolled_back)
        return true;
    if (reading->version == NULL)
        return sim_path_must_exist(reading->path);
    return sim_version_is_live(reading->version) && sim_version_has_name(reading->version, reading->path->name);
}

/* As after a restored backup. */
static bool shows_other_data(const struct reading *reading)
{
    const struct sim_operation *get = reading->operation;

    return get->has_wrong_bytes || get->version < get->floor_version || reading->path->is_rolled_back;
}

static bool is_read(const struct expect_state *state, const struct reading *reading)
{
    const dfs_time_ns at = sim_run_world_time(state->expects->run, (dfs_time_ns)state->expect->at_ns);
    const struct sim_operation *operation = reading->operation;

    return operation != NULL && operation->answered_at != DFS_NEVER && operation->status == DFS_OK &&
           operation->answered_at - (state->expect->within_seen ? at : operation->asked_at) <=
               read_limit(state->expect) &&
           !shows_other_data(reading);
}

/* Whether the read proves nothing, because the file was removed or replaced meanwhile. */
static bool is_void(const struct reading *reading)
{
    const struct sim_operation *operation = reading->operation;

    return operation != NULL && operation->answered_at != DFS_NEVER && !is_still_there(reading) &&
           (operation->status == DFS_NOT_FOUND || operation->status == DFS_IS_A_FOLDER ||
            operation->status == DFS_NOT_A_FOLDER);
}

static const char *why_unread(const struct reading *reading)
{
    const struct sim_operation *operation = reading->operation;

    if (operation == NULL)
        return "no client was up";
    if (operation->answered_at == DFS_NEVER)
        return "no answer";
    if (operation->status != DFS_OK)
        return dfs_status_name(operation->status);
    return shows_other_data(reading) ? "it had older or wrong data" : "the read took longer";
}

void sim_readable_decide(struct expect_state *state)
{
    const struct sim_run *run = state->expects->run;

    if (!state->begun || (!state->expect->all && state->readings_count == 0)) {
        state->at = state->begun ? (dfs_time_ns)state->expect->at_ns : DFS_NEVER;
        (void)snprintf(state->message, sizeof state->message, "%s",
                       state->begun ? "no acknowledged file existed at this path when the expectation was checked"
                                    : "the run ended before this expectation was due to be checked");
        return;
    }
    state->ok = true;
    for (size_t i = 0; i < state->readings_count && state->ok; i++) {
        const struct sim_operation *operation = state->readings[i].operation;

        if (is_read(state, &state->readings[i])) {
            const dfs_time_ns at = operation->answered_at - run->zero;

            state->at = state->at == DFS_NEVER || at > state->at ? at : state->at;
        } else if (is_of_snapshot(state->expect) || !is_void(&state->readings[i])) {
            state->ok = false;
            state->at = operation != NULL ? operation->asked_at - run->zero : (dfs_time_ns)state->expect->at_ns;
            (void)snprintf(state->message, sizeof state->message, "%s was not read within %g s: %s",
                           state->readings[i].path->name, (double)read_limit(state->expect) / 1e9,
                           why_unread(&state->readings[i]));
        }
    }
    if (state->ok && state->at != DFS_NEVER)
        (void)snprintf(state->message, sizeof state->message, "reading %s at %.3f s took %.3f s%s",
                       state->expect->all ? "all files" : state->expect->path, (double)state->expect->at_ns / 1e9,
                       (double)(state->at - (dfs_time_ns)state->expect->at_ns) / 1e9,
                       state->expect->within_seen ? "" : "; set \"within\" to limit the wait");
}
