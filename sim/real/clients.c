#include "sim/real/clients.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "net_sim/prf.h"
#include "sim/model/content.h"
#include "sim/real/mounts.h"
#include "sim/run/expect.h"
#include "sim/workload/mix.h"
#include "sim/workload/programs.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

/* An operation that waits, runs or has ended. */
struct sim_real_task {
    struct sim_operation *operation; /* NULL until it is asked */
    const struct sim_work *work;     /* NULL: the audit, `holds` or an expectation asks it */
    const struct sim_expect *expect; /* a `readable`: one of its reads, or with `plans_reads` its beginning */
    dfs_time_ns at;
    dfs_time_ns started_at;
    pid_t pid;
    bool audit;
    bool plans_reads;
    bool has_started;
};

void sim_real_clients_violation(struct sim_real_clients *clients, const char *checker, const char *message)
{
    const json_int_t at_ms = (json_int_t)(sim_real_now(clients->site) / DFS_MILLISECONDS);

    if (sim_scenario_without(clients->scenario, checker) != NULL)
        return;
    (void)json_array_append_new(clients->violations, json_pack("{s:s, s:I, s:n, s:s}", "checker", checker, "at_ms",
                                                               at_ms, "host", "message", message));
}

/* Programs --------------------------------------------------------------------------------------------------------- */

/* How long a busy machine may take to send RELEASE after a close. */
#define RELEASE_NS (10 * DFS_SECONDS)

static dfs_time_ns program_now(void *arg)
{
    const struct sim_real_clients *clients = arg;

    return sim_real_now(clients->site);
}

static size_t worker_slot(const struct sim_real_clients *clients, const struct sim_operation *owner)
{
    for (size_t i = 0; i < SIM_REAL_RUNNING_MAX; i++) {
        if (clients->worker_owners[i] == owner)
            return i;
    }
    dfs_unreachable("worker_slot");
}

static void program_start(struct sim_real_clients *clients, struct sim_operation *operation)
{
    const size_t slot = worker_slot(clients, NULL);
    char root[SIM_REAL_PATH_BYTES];

    sim_real_mount_path(clients->site, operation->client, root);
    sim_real_worker_start(&clients->workers[slot], root);
    clients->worker_owners[slot] = operation;
    clients->running++;
    sim_programs_begin(clients->programs, operation);
}

static void program_call(void *arg, const struct sim_operation *operation, struct sim_call *call)
{
    struct sim_real_clients *clients = arg;

    sim_real_worker_call(&clients->workers[worker_slot(clients, operation)], call);
}

/* A read that overlaps an edit in place may get parts of two versions. The simulated kernel reports when that has
 * happened (sim_call.is_torn), but Linux does not. */
static bool may_be_torn(const struct sim_ledger *ledger, const struct sim_operation *read)
{
    for (uint64_t i = 1; i <= ledger->operations_count; i++) {
        const struct sim_operation *other = sim_ledger_operation(ledger, i);

        if ((other->kind == SIM_OP_LOG || other->kind == SIM_OP_DATABASE) && other->path == read->path &&
            other->answered_at >= read->asked_at)
            return true;
    }
    return false;
}

static void program_misread(void *arg, const struct sim_operation *read, const char *checker, const char *message)
{
    struct sim_real_clients *clients = arg;

    if (!may_be_torn(&clients->ledger, read))
        sim_real_clients_violation(clients, checker, message);
}

static void program_ended(void *arg, struct sim_operation *operation, enum dfs_status status)
{
    struct sim_real_clients *clients = arg;
    const size_t slot = worker_slot(clients, operation);
    struct sim_ledger_violation broken;

    sim_real_worker_stop(&clients->workers[slot]);
    clients->worker_owners[slot] = NULL;
    clients->running--;
    if (!sim_ledger_answer(&clients->ledger, operation, sim_real_now(clients->site), status, 0, NULL, &broken))
        sim_real_clients_violation(clients, broken.checker, broken.text);
}

static bool is_written_by_program(const struct sim_ledger *ledger, const char *path)
{
    for (uint64_t i = 1; i <= ledger->operations_count; i++) {
        const struct sim_operation *writer = sim_ledger_operation(ledger, i);
        const size_t length = strlen(writer->path->name);

        if (writer->kind > SIM_OP_READ && strncmp(path, writer->path->name, length) == 0 &&
            (path[length] == '\0' || path[length] == '/'))
            return true;
    }
    return false;
}

/* Whether a GET of this path may return bytes that the ledger does not know, because a program wrote them. */
static bool may_hold_program_data(const struct sim_ledger *ledger, const struct sim_path *path)
{
    for (uint64_t i = 1; path->movers > 0 && i <= ledger->operations_count; i++) {
        const struct sim_operation *move = sim_ledger_operation(ledger, i);

        if (move->kind == SIM_OP_MOVE && move->step != UINT32_MAX && is_written_by_program(ledger, move->path->name))
            return true;
    }
    return is_written_by_program(ledger, path->name);
}

/* Processes --------------------------------------------------------------------------------------------------------- */

/* Files of an operation: the source of a PUT, the target of a GET, standard output, standard error. */
static const char *const file_kinds[] = {"source", "target", "out", "err"};

static void file_of(const struct sim_real_clients *clients, char *path, const struct sim_operation *operation,
                    const char *kind)
{
    sim_real_path(clients->site, path, "op-%" PRIu64 ".%s", operation->number, kind);
}

static bool source_write(const struct sim_real_clients *clients, const struct sim_operation *put)
{
    char path[SIM_REAL_PATH_BYTES];
    uint8_t bytes[65536];
    bool good = true;

    file_of(clients, path, put, "source");
    FILE *file = fopen(path, "wb");

    for (uint64_t at = 0; file != NULL && at < put->size_bytes;) {
        const size_t part = put->size_bytes - at < sizeof bytes ? (size_t)(put->size_bytes - at) : sizeof bytes;

        sim_content_fill(put->key, at, bytes, part);
        good &= fwrite(bytes, 1, part, file) == part;
        at += part;
    }
    return file != NULL && fclose(file) == 0 && good;
}

/* Placeholders in `commands` that are replaced for each operation. */
static const char source_word[] = "SOURCE";
static const char target_word[] = "TARGET";
static const char path_word[] = "PATH";
static const char to_path_word[] = "TO_PATH";

#define COMMAND_WORDS_MAX 7

static const char *const commands[SIM_OP_COUNT][COMMAND_WORDS_MAX] = {
    [SIM_OP_PUT] = {"dfs", "put", "--json", source_word, path_word},
    [SIM_OP_GET] = {"dfs", "get", path_word, target_word},
    [SIM_OP_STAT] = {"dfs", "stat", "--json", path_word},
    [SIM_OP_LIST] = {"dfs", "ls", "-r"},
    [SIM_OP_MOVE] = {"dfs", "mv", "--json", path_word, to_path_word},
    [SIM_OP_REMOVE] = {"dfs", "rm", "--json", path_word},
};

/* Starts the process of an operation that was asked. */
static void task_start(struct sim_real_clients *clients, struct sim_real_task *task)
{
    const struct sim_operation *operation = task->operation;
    char source[SIM_REAL_PATH_BYTES];
    char target[SIM_REAL_PATH_BYTES];
    char out[SIM_REAL_PATH_BYTES];
    char err[SIM_REAL_PATH_BYTES];
    char version[24];
    const char *words[COMMAND_WORDS_MAX];

    DFS_ASSERT(operation != NULL && commands[operation->kind][0] != NULL);
    file_of(clients, source, operation, "source");
    file_of(clients, target, operation, "target");
    file_of(clients, out, operation, "out");
    file_of(clients, err, operation, "err");
    for (size_t i = 0; i < COMMAND_WORDS_MAX; i++) {
        const char *word = commands[operation->kind][i];

        words[i] = word == source_word    ? source
                   : word == target_word  ? target
                   : word == path_word    ? operation->path->name
                   : word == to_path_word ? operation->to_path->name
                                          : word;
    }
    if (operation->wanted_version != 0) {
        (void)snprintf(version, sizeof version, "%" PRIu64, operation->wanted_version);
        words[4] = "--version";
        words[5] = version;
    }
    if (operation->kind == SIM_OP_PUT)
        (void)source_write(clients, operation); /* if it fails, the program reports the missing file */
    task->pid = sim_real_start(clients->site, words, (struct sim_real_output){.out = out, .err = err});
    clients->running++;
}

/* Answers ----------------------------------------------------------------------------------------------------------- */

/* Finds the status in "dfs: put a/b: NOT_FOUND: ..."; INTERNAL: there is none. */
static enum dfs_status status_printed(const char *err)
{
    enum dfs_status status = DFS_INTERNAL;
    const char *at = err;
    char word[48];

    while (at != NULL && (at = strstr(at, ": ")) != NULL) {
        size_t length = strspn(at + 2, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_");

        at += 2;
        if (length > 0 && length < sizeof word && (at[length] == ':' || at[length] == '\n')) {
            memcpy(word, at, length);
            word[length] = '\0';
            if (dfs_status_find(word, &status))
                return status;
        }
    }
    return status;
}

/* Returns the status of a command that has ended. */
static enum dfs_status status_of(const struct sim_real_clients *clients, const struct sim_operation *operation,
                                 int exit_status)
{
    char path[SIM_REAL_PATH_BYTES];
    size_t count;

    if (WIFEXITED(exit_status) && WEXITSTATUS(exit_status) == 0)
        return DFS_OK;
    file_of(clients, path, operation, "err");
    char *said = sim_real_slurp(path, &count);
    const enum dfs_status status = status_printed(said);

    dfs_free(said);
    return status;
}

/* Reads version and file id from a command's JSON; 0 where it has none. */
static void facts_take(const struct sim_real_clients *clients, const struct sim_operation *operation,
                       uint64_t *ret_version, struct dfs_id *ret_file)
{
    char path[SIM_REAL_PATH_BYTES];

    file_of(clients, path, operation, "out");
    json_t *said = sim_real_slurp_json(path);
    const json_t *facts = json_is_array(said) ? json_array_get(said, 0) : said;
    const char *id = json_string_value(json_object_get(facts, "file"));

    *ret_version = (uint64_t)json_integer_value(json_object_get(facts, "version"));
    *ret_file = (struct dfs_id){{0}};
    if (id != NULL)
        (void)dfs_id_parse(id, ret_file);
    json_decref(said);
}

/* Finds the PUT that wrote these bytes; NULL: none did. */
static const struct sim_operation *put_of(const struct sim_ledger *ledger, const struct sim_operation *get)
{
    for (uint64_t i = ledger->operations_count; i > 0; i--) {
        const struct sim_operation *put = sim_ledger_operation(ledger, i);

        if (put->kind == SIM_OP_PUT && put->size_bytes == get->got_bytes &&
            sim_content_is(put->key, 0, get->got, (size_t)get->got_bytes))
            return put;
    }
    return NULL;
}

static bool was_moved_to(const struct sim_ledger *ledger, const struct sim_path *path)
{
    for (uint64_t i = 1; i <= ledger->operations_count; i++) {
        const struct sim_operation *move = sim_ledger_operation(ledger, i);

        if (move->kind == SIM_OP_MOVE && move->to_path == path)
            return true;
    }
    return false;
}

/* Returns the oldest version that the read may show. It stands for a version that is not known. */
static uint64_t version_least(const struct sim_operation *read)
{
    return read->floor_version > read->gone_version ? read->floor_version : read->gone_version + 1;
}

/* Returns an id that no file has. The ledger then identifies the file by its bytes alone. */
static struct dfs_id file_unknown(const struct sim_operation *get)
{
    struct dfs_id file = {{0}};

    memcpy(file.bytes, &get->number, sizeof get->number);
    return file;
}

/* `dfs get` prints no version and no file id. They are taken from the PUT with the same bytes, once it is answered. A
 * path that was the target of a move also has versions that belong to no PUT. */
static void get_take(struct sim_real_clients *clients, struct sim_operation *get, uint64_t *ret_version,
                     struct dfs_id *ret_file)
{
    char path[SIM_REAL_PATH_BYTES];
    size_t count;

    *ret_version = version_least(get);
    *ret_file = file_unknown(get);
    file_of(clients, path, get, "target");
    char *bytes = sim_real_slurp(path, &count);

    if (bytes == NULL)
        return;
    sim_ledger_got(get, 0, (const uint8_t *)bytes, count);
    get->got_all = true;
    dfs_free(bytes);
    const struct sim_operation *put = put_of(&clients->ledger, get);

    if (put == NULL)
        return;
    if (!dfs_id_is_zero(&put->file))
        *ret_file = put->file;
    if (put->version > *ret_version ||
        (put->version != 0 && put->path == get->path && !was_moved_to(&clients->ledger, get->path)))
        *ret_version = put->version;
}

static void task_end(struct sim_real_clients *clients, struct sim_real_task *task, int exit_status)
{
    struct sim_operation *operation = task->operation;
    const enum dfs_status status = status_of(clients, operation, exit_status);
    struct sim_ledger_violation broken;
    struct dfs_id file;
    uint64_t version;
    char path[SIM_REAL_PATH_BYTES];

    task->pid = 0;
    clients->running--;
    facts_take(clients, operation, &version, &file);
    if (operation->kind == SIM_OP_GET && status == DFS_OK)
        get_take(clients, operation, &version, &file);
    if (operation->wanted_version != 0)
        version = operation->wanted_version;
    if ((operation->kind == SIM_OP_MOVE || operation->kind == SIM_OP_REMOVE) && version == 0)
        version = operation->floor_version;
    clients->ledger.has_programs = may_hold_program_data(&clients->ledger, operation->path);
    /* A loss may be expected, and the audit judges a failure to read the trash. */
    if (!sim_ledger_answer(&clients->ledger, operation, sim_real_now(clients->site), status, version,
                           dfs_id_is_zero(&file) ? NULL : &file, &broken) &&
        !(status == DFS_DATA_LOST && sim_expect_means_loss(clients->scenario, NULL, operation->path->name)) &&
        !(task->audit && operation->wanted_version != 0 && status != DFS_OK))
        sim_real_clients_violation(clients, broken.checker, broken.text);
    for (size_t i = 0; i < sizeof file_kinds / sizeof file_kinds[0]; i++) {
        file_of(clients, path, operation, file_kinds[i]);
        (void)unlink(path);
    }
}

/* Asking operations ------------------------------------------------------------------------------------------------- */

static uint64_t draw(const struct sim_real_clients *clients, uint64_t stream, uint64_t number, uint64_t count)
{
    return sim_below(sim_prf(sim_mix(clients->seed, stream), 7, number), count);
}

static struct sim_operation *ask(struct sim_real_clients *clients, enum sim_operation_kind kind, uint32_t client,
                                 const char *path, const char *to_path, uint64_t size)
{
    struct sim_operation *operation =
        sim_ledger_ask(&clients->ledger, kind, kind >= SIM_OP_PROGRAMS ? client % clients->mounts : client, path,
                       to_path, sim_real_now(clients->site));

    if (kind == SIM_OP_PUT)
        sim_ledger_put(&clients->ledger, operation, sim_mix(clients->seed, operation->number), size);
    if (kind >= SIM_OP_PROGRAMS) {
        operation->key = sim_mix(clients->seed, operation->number);
        operation->size_bytes = size;
    }
    return operation;
}

/* As in the simulator, all mixes and `holds` share their paths. */
static void mix_path(const struct sim_real_clients *clients, uint64_t stream, uint64_t number, int64_t paths,
                     char ret_path[64])
{
    (void)snprintf(ret_path, 64, "mix/%" PRIu64, draw(clients, stream, number, (uint64_t)paths));
}

static uint32_t mix_client(const struct sim_real_clients *clients, const struct sim_work *work, uint64_t stream,
                           uint64_t number)
{
    const struct sim_host_counts counts = sim_scenario_hosts(clients->scenario);
    struct sim_host_set set = {{0}};
    uint32_t named[SIM_CLIENTS_MAX] = {0};
    uint32_t count = 0;

    sim_host_refs_expand(&work->clients, counts, &set);
    for (uint32_t i = 0; i < counts.clients; i++) {
        if (sim_host_set_has(&set, 2 + counts.data + i))
            named[count++] = i;
    }
    return count == 0 ? 0 : named[draw(clients, stream, number, count)];
}

static void mix_ask(struct sim_real_clients *clients, struct sim_real_task *task, uint64_t number)
{
    const struct sim_work *work = task->work;
    const uint64_t stream = (uint64_t)(work - clients->scenario->works) + 1;
    int64_t sum = 0;
    unsigned kind = 0;
    char path[64];
    char to_path[64];

    for (unsigned i = 0; i < SIM_OP_COUNT; i++)
        sum += work->weights[i];
    int64_t left = (int64_t)draw(clients, stream, 8 * number, (uint64_t)sum);

    while (left >= work->weights[kind])
        left -= work->weights[kind++];
    if (kind >= SIM_OP_PROGRAMS)
        sim_mix_program_path(work, (enum sim_operation_kind)kind,
                             draw(clients, stream, 8 * number + 1, (uint64_t)work->paths),
                             draw(clients, stream, 8 * number + 4, SIM_MIX_WRITER_CHOICES), path, sizeof path);
    else
        mix_path(clients, stream, 8 * number + 1, work->paths, path);
    mix_path(clients, stream, 8 * number + 2, work->paths, to_path);
    const uint64_t width = dfs_spread_width(&work->size);
    const uint64_t size = (uint64_t)dfs_spread_at(&work->size, draw(clients, stream, 8 * number + 3, width));

    task->operation = ask(clients, (enum sim_operation_kind)kind, mix_client(clients, work, stream, 8 * number + 5),
                          path, kind == SIM_OP_MOVE ? to_path : NULL, size);
}

static void step_ask(struct sim_real_clients *clients, struct sim_real_task *task)
{
    const struct sim_work *work = task->work;
    const uint64_t number = (uint64_t)(work - clients->scenario->works);
    const uint64_t width = dfs_spread_width(&work->size);
    const uint64_t size = (uint64_t)dfs_spread_at(&work->size, draw(clients, 0, number, width));

    task->operation = ask(clients, work->kind, work->client.index, work->path,
                          work->kind == SIM_OP_MOVE ? work->to_path : NULL, size);
    task->operation->step = (uint32_t)number;
}

static void task_ask(struct sim_real_clients *clients, struct sim_real_task *task)
{
    if (task->work == NULL)
        return;
    if (task->work->is_mix)
        mix_ask(clients, task, (uint64_t)(task - clients->tasks));
    else
        step_ask(clients, task);
    task->operation->file_count = (uint32_t)task->work->file_count;
}

/* Time -------------------------------------------------------------------------------------------------------------- */

static struct sim_real_task *task_add(struct sim_real_clients *clients, dfs_time_ns at)
{
    clients->tasks = dfs_realloc_array(clients->tasks, clients->tasks_count + 1, sizeof *clients->tasks);
    clients->tasks[clients->tasks_count] = (struct sim_real_task){.at = at};
    return &clients->tasks[clients->tasks_count++];
}

/* Plans a GET outside the workload, which is in no count of operations. */
static struct sim_real_task *get_add(struct sim_real_clients *clients, const char *path)
{
    struct sim_real_task *task = task_add(clients, sim_real_now(clients->site));

    task->operation = ask(clients, SIM_OP_GET, 0, path, NULL, 0);
    task->operation->audit = true;
    return task;
}

struct reading {
    struct sim_real_clients *clients;
    const struct sim_expect *expect;
};

static void reading_add(void *arg, const char *path)
{
    const struct reading *reading = arg;

    if (reading->expect->all || strcmp(path, reading->expect->path) == 0)
        get_add(reading->clients, path)->expect = reading->expect;
}

static void readings_plan(struct sim_real_clients *clients, const struct sim_expect *expect)
{
    struct reading reading = {clients, expect};

    for (size_t i = 0; i < clients->ledger.paths_count; i++) {
        if (sim_path_must_exist(clients->ledger.paths[i]))
            reading_add(&reading, clients->ledger.paths[i]->name);
    }
    sim_programs_files(clients->programs, reading_add, &reading);
}

/* Plans the operations of a mix at equal intervals. */
static void mix_plan(struct sim_real_clients *clients, const struct sim_work *work)
{
    const int64_t duration = clients->scenario->duration_ns;
    const int64_t to = work->to_ns > 0 && work->to_ns < duration ? work->to_ns : duration;
    const int64_t wanted =
        work->rate_millionths > 0 ? (int64_t)(UINT64_C(1000000000000000) / (uint64_t)work->rate_millionths) : to;
    const int64_t distance = wanted > 0 ? wanted : 1;

    for (int64_t at = work->from_ns; at < to; at += distance)
        task_add(clients, (dfs_time_ns)at)->work = work;
}

void sim_real_clients_init(struct sim_real_clients *clients, const struct sim_real_site *site,
                           const struct sim_scenario *scenario, uint64_t seed)
{
    const struct sim_programs_env env = {.arg = clients,
                                         .now = program_now,
                                         .call = program_call,
                                         .misread = program_misread,
                                         .ended = program_ended,
                                         .ledger = &clients->ledger,
                                         .has_all_calls = scenario->cluster.mount.all_calls,
                                         .has_timed_commits =
                                             scenario->cluster.mount.timed_commit || scenario->cluster.mount.posix > 0,
                                         .release_ns = RELEASE_NS};

    *clients = (struct sim_real_clients){.site = site, .scenario = scenario, .seed = seed, .violations = json_array()};
    sim_ledger_init(&clients->ledger);
    clients->mounts = sim_real_mounts_used(scenario);
    clients->programs = sim_programs_new(&env);
    for (size_t i = 0; i < scenario->works_count; i++) {
        const struct sim_work *work = &scenario->works[i];

        if (work->is_mix)
            mix_plan(clients, work);
        else
            task_add(clients, (dfs_time_ns)work->at_ns)->work = work;
    }
    for (size_t n = 0; n < scenario->expects_count; n++) {
        const struct sim_expect *expect = &scenario->expects[n];

        if (expect->kind != SIM_EXPECT_READABLE)
            continue;
        struct sim_real_task *task = task_add(clients, (dfs_time_ns)expect->at_ns);

        task->expect = expect;
        task->plans_reads = true;
    }
}

void sim_real_clients_close(struct sim_real_clients *clients)
{
    for (size_t i = 0; i < SIM_REAL_RUNNING_MAX; i++) {
        if (clients->worker_owners[i] != NULL)
            sim_real_worker_stop(&clients->workers[i]);
    }
    sim_programs_free(clients->programs);
    sim_ledger_close(&clients->ledger);
    dfs_free(clients->tasks);
    json_decref(clients->violations);
}

/* Returns the task that has been due for longest, so that a backlog starves no entry of the workload; NULL: none. */
static struct sim_real_task *next_due(const struct sim_real_clients *clients)
{
    const dfs_time_ns now = sim_real_now(clients->site);
    struct sim_real_task *next = NULL;

    for (size_t i = 0; i < clients->tasks_count; i++) {
        struct sim_real_task *task = &clients->tasks[i];

        if (clients->is_preloading && task->operation == NULL)
            continue;
        if (!task->has_started && task->at <= now && (next == NULL || task->at < next->at))
            next = task;
    }
    return next;
}

void sim_real_clients_step(struct sim_real_clients *clients)
{
    for (size_t i = 0; i < clients->tasks_count; i++) {
        struct sim_real_task *task = &clients->tasks[i];
        int status;

        if (task->pid > 0 && waitpid(task->pid, &status, WNOHANG) == task->pid)
            task_end(clients, task, status);
    }
    for (struct sim_real_task *task; clients->running < SIM_REAL_RUNNING_MAX && (task = next_due(clients)) != NULL;) {
        task->has_started = true;
        task->started_at = sim_real_now(clients->site);
        if (task->plans_reads) {
            readings_plan(clients, task->expect);
            continue;
        }
        task_ask(clients, task);
        if (task->operation->kind >= SIM_OP_PROGRAMS)
            program_start(clients, task->operation);
        else
            task_start(clients, task);
    }
}

void sim_real_clients_wait(struct sim_real_clients *clients)
{
    const dfs_time_ns end = sim_real_now(clients->site) + SIM_REAL_TICK_NS;

    for (dfs_time_ns now = end - SIM_REAL_TICK_NS; now < end; now = sim_real_now(clients->site))
        sim_real_workers_wait(clients->workers, SIM_REAL_RUNNING_MAX, end - now);
}

bool sim_real_clients_all_answered(const struct sim_real_clients *clients)
{
    for (size_t i = 0; i < clients->tasks_count; i++) {
        const struct sim_operation *operation = clients->tasks[i].operation;

        if (clients->tasks[i].plans_reads ? !clients->tasks[i].has_started
                                          : operation == NULL || operation->answered_at == DFS_NEVER)
            return false;
    }
    return true;
}

enum dfs_status sim_real_clients_preload(struct sim_real_clients *clients, struct dfs_why *ret_why)
{
    const struct sim_holds_plan plan = sim_holds_plan(clients->scenario, 0);
    const dfs_time_ns end = sim_real_now(clients->site) + SIM_REAL_COMMAND_LIMIT_NS;
    const size_t first = clients->tasks_count;
    char path[32];

    for (uint64_t i = 0; i < plan.files; i++) {
        struct sim_real_task *task = task_add(clients, 0);

        (void)snprintf(path, sizeof path, "mix/%" PRIu64, i);
        task->operation = ask(clients, SIM_OP_PUT, 0, path, NULL, plan.file_bytes);
        task->operation->audit = true;
    }
    clients->is_preloading = true;
    for (sim_real_clients_step(clients); clients->running > 0 && sim_real_now(clients->site) < end;) {
        sim_real_clients_wait(clients);
        sim_real_clients_step(clients);
    }
    clients->is_preloading = false;
    clients->ledger.asked[SIM_OP_PUT] = clients->ledger.put_acknowledged = 0;
    for (size_t i = first; i < clients->tasks_count; i++) {
        const struct sim_operation *put = clients->tasks[i].operation;

        if (put->answered_at != DFS_NEVER && put->status == DFS_OK)
            continue;
        dfs_why_set(ret_why, "cannot upload %s of \"holds\": %s", put->path->name,
                    put->answered_at != DFS_NEVER ? dfs_status_name(put->status) : "timed out");
        return DFS_IO;
    }
    return DFS_OK;
}

bool sim_real_clients_have_read(const struct sim_real_clients *clients, const struct sim_expect *expect,
                                dfs_duration_ns within, uint64_t *ret_reads, struct dfs_why *ret_why)
{
    *ret_reads = 0;
    for (size_t n = 0; n < clients->tasks_count; n++) {
        const struct sim_real_task *task = &clients->tasks[n];

        const struct sim_operation *get = task->operation;

        if (task->expect != expect || (task->plans_reads && task->has_started))
            continue;
        if (task->plans_reads) {
            dfs_why_set(ret_why, "the run ended before this expectation was due to be checked");
            return false;
        }
        const bool is_answered = get->answered_at != DFS_NEVER;

        if (is_answered && get->status == DFS_NOT_FOUND && !sim_path_must_exist(get->path))
            continue; /* removed meanwhile, or a program's file, which the audit judges */
        if (!is_answered || get->status != DFS_OK || get->answered_at - task->started_at > within) {
            dfs_why_set(ret_why, "%s was not read within 30 s: %s", get->path->name,
                        is_answered ? dfs_status_name(get->status) : "no answer");
            return false;
        }
        ++*ret_reads;
    }
    return true;
}

/* Audit ------------------------------------------------------------------------------------------------------------- */

static void audit_closed(void *arg, const char *path)
{
    struct sim_real_clients *clients = arg;
    struct sim_real_task *task = task_add(clients, sim_real_now(clients->site));

    task->audit = true;
    task->operation = sim_ledger_ask(&clients->ledger, SIM_OP_READ, clients->mounts, path, NULL, task->at);
    task->operation->audit = true;
}

void sim_real_clients_audit_begin(struct sim_real_clients *clients)
{
    const size_t paths = clients->ledger.paths_count;

    for (size_t i = 0; i < paths; i++) {
        const struct sim_path *path = clients->ledger.paths[i];

        if (sim_path_must_exist(path))
            get_add(clients, path->name)->audit = true;
    }
    sim_programs_files(clients->programs, audit_closed, clients);
}

void sim_real_clients_audit_trashed(struct sim_real_clients *clients, const char *path, uint64_t version)
{
    struct sim_real_task *task = get_add(clients, path);

    task->audit = true;
    task->operation->wanted_version = version;
}

void sim_real_clients_audit_end(struct sim_real_clients *clients)
{
    for (size_t i = 0; i < clients->tasks_count; i++) {
        const struct sim_operation *operation = clients->tasks[i].operation;
        char text[DFS_PATH_BYTES_MAX + 64];

        if (!clients->tasks[i].audit)
            continue;
        DFS_ASSERT(operation != NULL); /* set when the audit began */
        const bool answered = operation->answered_at != DFS_NEVER;

        if (answered && operation->status == DFS_OK) {
            clients->audited++;
            continue;
        }
        if (answered && operation->wanted_version != 0 && operation->status == DFS_NOT_FOUND)
            continue; /* it has expired since it was listed */
        if (answered && operation->kind == SIM_OP_READ && operation->status == DFS_NOT_FOUND)
            continue;                     /* close_told has judged whether the file may be missing */
        if (operation->path->unread == 0) /* each name counts once */
            operation->path->unread = (uint32_t)++clients->unread;
        if (sim_expect_means_loss(clients->scenario, &clients->ledger, operation->path->name))
            continue;
        (void)snprintf(text, sizeof text, "\"%s\"%s cannot be read back: %s", operation->path->name,
                       operation->wanted_version != 0 ? " in the trash" : "",
                       answered ? dfs_status_name(operation->status) : "timed out");
        sim_real_clients_violation(clients, "acked_data", text);
    }
}

const struct sim_operation *sim_real_clients_operation(const struct sim_real_clients *clients, const char *id)
{
    for (uint64_t i = 1; i <= clients->ledger.operations_count; i++) {
        const struct sim_operation *operation = sim_ledger_operation(&clients->ledger, i);

        if (operation->step != UINT32_MAX && strcmp(clients->scenario->works[operation->step].id, id) == 0)
            return operation;
    }
    return NULL;
}
