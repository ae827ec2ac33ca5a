#include "sim/workload/workload.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "sim/workload/append.h"
#include "sim/workload/calls.h"
#include "sim/model/content.h"
#include "sim/world/listen.h"
#include "sim/workload/mix.h"
#include "sim/workload/past.h"
#include "sim/workload/programs.h"
#include "sim/workload/successes.h"
#include "sim/nemesis/loss.h"
#include "sim/model/service.h"
#include "sim/nemesis/nemesis.h"
#include "sim/world/token_make.h"
#include "sim/world/exemptions.h"

#include <stdio.h>
#include <string.h>

/* A step or mix of the scenario. */
struct task {
    struct sim_workload *workload;
    const struct sim_work *work;
    uint32_t index;
    struct sim_operation *operation; /* of a step; NULL: it has not begun */
    bool must_succeed;               /* the file does not say that it may fail */
    struct sim_mix *mix;             /* NULL: a step, or the run has not begun */
    uint64_t asked;                  /* operations of the mix */
    char *password;                  /* of a login as the user that the step names */
};

/* The auth server writes its new keys within this time. */
#define REVOKING_NS (1 * DFS_SECONDS)

/* The password of every user is this text and the user's name (sim/world/cluster.c). */
#define PASSWORD_OF "password-"

struct client {
    struct sim_workload *workload;
    uint32_t index;
    char token[DFS_TOKEN_BYTES_MAX + 1]; /* the last valid token from auth */
    uint64_t token_expires_s;            /* when it ends, by auth's clock */
    struct sim_operation *spoiled;       /* the running operation that uses a bad token */
    dfs_time_ns token_at;                /* of the scenario */
    bool token_is_bad;                   /* set until a login was answered */
    uint32_t steps_running;
    uint64_t login_command;            /* the number of a login that no step began; 0: none */
    bool login_due;                    /* such a login is scheduled */
    char bad[DFS_TOKEN_BYTES_MAX + 1]; /* the bad token, which must stay valid until the machine has the command */
    /* The client's own user and password. */
    char user[DFS_USER_BYTES_MAX + 1];
    char password[DFS_USER_BYTES_MAX + sizeof PASSWORD_OF];
};

/* A command that is no operation of the ledger. */
struct question {
    uint64_t command; /* 0: none is open */
    uint32_t client;
    void (*answered)(void *arg, const struct dfs_client_result *result);
    void *arg;
};

struct sim_workload {
    struct sim_run *run;
    sim_workload_event_fn *on_event;
    struct question question;
    uint32_t mounts;
    struct sim_kernel **kernels; /* one for each mount */
    struct sim_programs *programs;
    struct sim_calls *calls;
    struct sim_past *past;
    struct task *tasks;
    size_t tasks_count;
    struct client *clients;
    struct dfs_map by_command; /* operations that run */
    uint64_t *aborts;          /* numbers of operations to cancel at once */
    size_t aborts_count;
    size_t running;
    uint64_t tokens_made;
    uint64_t puts_wanted;
    struct sim_successes successes;
    uint64_t content_stream; /* the random stream for what clients store */
    bool stopped;
};

/* Commands and operations -------------------------------------------------------------------------------------------------- */

/* The operation of a command. NULL: it is none of the workload's, or was answered. */
static struct sim_operation *operation_of(struct sim_workload *workload, uint64_t command)
{
    return dfs_map_find(&workload->by_command, &command);
}

/* NULL: it was answered and freed. */
static struct sim_operation *operation_by_number(const struct sim_workload *workload, uint64_t number)
{
    DFS_ASSERT(number >= 1 && number <= workload->run->ledger.operations_count);
    return sim_ledger_operation(&workload->run->ledger, number);
}

/* Adds the outcome of an operation to the trace hash. */
static void hash_outcome(struct sim_run *run, const struct sim_operation *operation)
{
    const uint64_t words[] = {operation->number, (uint64_t)operation->kind, (uint64_t)operation->status,
                              operation->version, operation->got_bytes};

    sim_world_hash_add(run->world, words, sizeof words);
}

static size_t on_fill(void *arg, uint32_t client, uint64_t source, uint64_t offset, uint8_t *bytes, size_t count)
{
    struct sim_workload *workload = arg;
    const struct sim_operation *operation = operation_by_number(workload, source);
    const struct sim_put *put = operation == NULL ? sim_ledger_put_of(&workload->run->ledger, source) : NULL;
    const uint64_t size_bytes = operation != NULL ? operation->size_bytes : put->size_bytes;

    (void)client;
    return sim_content_source(operation != NULL ? operation->key : put->key, size_bytes, offset, bytes, count);
}

static void cancel_due(void *arg, struct sim_world *world)
{
    struct sim_workload *workload = arg;

    (void)world;
    for (size_t i = 0; i < workload->aborts_count; i++) {
        const struct sim_operation *operation = operation_by_number(workload, workload->aborts[i]);

        if (operation == NULL || operation->answered_at != DFS_NEVER || operation->lost)
            continue;
        const struct dfs_client_cancel cancel = {.command = operation->command};

        (void)sim_client_command(workload->run->cluster, operation->client, DFS_CLIENT_CANCEL, &cancel, sizeof cancel);
    }
    workload->aborts_count = 0;
}

/* Fills the client's buffer from the source. `after_bytes` of an abort counts these bytes. */
static size_t on_fill_counted(void *arg, uint32_t client, uint64_t source, uint64_t offset, uint8_t *bytes,
                              size_t count)
{
    struct sim_workload *workload = arg;

    if ((source & SIM_CALLS_SOURCE) != 0)
        return sim_calls_fill(workload->calls, source, offset, bytes, count);
    struct sim_operation *operation = operation_by_number(workload, source);
    const size_t got = on_fill(arg, client, source, offset, bytes, count);

    if (operation != NULL && operation->kind == SIM_OP_ABORT_PUT && !operation->aborting &&
        offset + got >= operation->abort_after_bytes) {
        operation->aborting = true;
        workload->aborts = dfs_realloc_array(workload->aborts, workload->aborts_count + 1, sizeof *workload->aborts);
        workload->aborts[workload->aborts_count++] = source;
        if (workload->aborts_count == 1)
            sim_world_call(workload->run->world, sim_world_now(workload->run->world), cancel_due, workload);
    }
    return got;
}

/* The job of `exec` may leave sparse files that are far larger than memory. */
static bool has_job(const struct sim_run *run)
{
    return run->events_seen[SIM_EVENT_CALL] > 0;
}

/* No model knows the bytes of a job's file, so they are not kept. The client verifies their checksums. */
static bool reads_job_file(const struct sim_run *run, const struct sim_operation *get)
{
    return has_job(run) && !run->ledger.has_gateways && !dfs_id_is_zero(&get->listed) &&
           !sim_ledger_has_stored(&run->ledger, &get->listed);
}

static void on_accept(void *arg, uint32_t client, uint64_t sink, uint64_t offset, const uint8_t *bytes, size_t count)
{
    struct sim_workload *workload = arg;
    struct sim_operation *operation = operation_by_number(workload, sink);

    (void)client;
    if (operation != NULL && operation->answered_at == DFS_NEVER && !operation->lost &&
        !reads_job_file(workload->run, operation))
        sim_ledger_got(operation, offset, bytes, count);
}

static void on_finish(void *arg, uint32_t client, uint64_t sink, bool commit)
{
    struct sim_workload *workload = arg;

    struct sim_operation *operation = operation_by_number(workload, sink);

    (void)client;
    if (operation != NULL)
        operation->got_all = commit;
}

/* Answers --------------------------------------------------------------------------------------------------------------------- */

/* The version and file that an answer names. */
static void named(const struct dfs_client_result *result, uint64_t *ret_version, const struct dfs_id **ret_file)
{
    *ret_version = 0;
    *ret_file = NULL;
    if (result->message == NULL)
        return;
    switch (result->number) {
    case DFS_MSG_PUT_DONE: {
        const struct dfs_m_put_done *m = result->message;

        *ret_version = m->version;
        *ret_file = &m->file;
        return;
    }
    case DFS_MSG_GET_PLAN: {
        const struct dfs_m_get_plan *m = result->message;

        *ret_version = m->version;
        *ret_file = &m->file;
        return;
    }
    case DFS_MSG_STAT_DONE: {
        const struct dfs_m_stat_done *m = result->message;

        *ret_version = m->version;
        *ret_file = &m->file;
        return;
    }
    case DFS_MSG_CHANGED: {
        const struct dfs_m_changed *m = result->message;

        *ret_version = m->version;
        return;
    }
    default:
        return;
    }
}

/*
 * Whether a fault excuses that the client did not get the file. Metadata may miss a name if its own disk was destroyed.
 * Bytes may be missing if some block has no good copy within the client's reach, or had none until recently. At the
 * end, when everything is at rest, only lost copies excuse it.
 */
static bool is_excused(const struct sim_workload *workload, const struct sim_operation *operation)
{
    struct sim_run *run = workload->run;
    const dfs_duration_ns lately = operation->audit ? 0 : sim_loss_timeout(run);
    const uint32_t client = 2 + run->cluster->options.data + operation->client;
    enum sim_loss loss;

    /* Its time in the trash may end at any moment. The audit judges whether it has. */
    if (operation->audit && operation->wanted_version != 0 && operation->status != DFS_OK &&
        !sim_copies_are_kept(run, sim_copies_version_of(run->copies, &operation->listed)))
        return true;
    if (operation->status != DFS_DATA_LOST)
        return false;
    if (SIM_EXEMPT(run, READ_CLIENT_FAULT, sim_nemesis_touches(run->nemesis, client, lately)))
        return true;
    if (!dfs_id_is_zero(&operation->listed)) { /* the model may know it under another path */
        const struct sim_version *version = sim_copies_version_of(run->copies, &operation->listed);

        return version != NULL && sim_loss_of(run, version, 0) != SIM_LOSS_NONE &&
               SIM_EXEMPT(run, READ_OUT_OF_REACH, sim_loss_of_version_is_by_faults(run, version));
    }
    loss = sim_loss_of_path(run, operation->path->name, operation->asked_at, lately);
    loss = loss != SIM_LOSS_NONE ? loss : sim_past_loss(workload->past, operation, lately);
    /* At the end, a block without any good copy was destroyed either by faults of disks or by the cluster itself. */
    return SIM_EXEMPT(run, READ_OUT_OF_REACH,
                      operation->audit && loss == SIM_LOSS_GONE ? sim_loss_is_by_faults(run, operation->path->name)
                                                                : loss != SIM_LOSS_NONE);
}

/* How long a client waits before it tries again to log in after a restart. */
#define LOGIN_RETRY_NS (1 * DFS_SECONDS)

static void login_now(void *arg, struct sim_world *world)
{
    struct client *client = arg;
    struct sim_cluster *cluster = client->workload->run->cluster;
    const struct dfs_client_login login = {.user = client->user, .password = client->password};

    (void)world;
    client->login_due = false;
    client->login_command = sim_client_command(cluster, client->index, DFS_CLIENT_LOGIN, &login, sizeof login);
}

static void login_at(struct client *client, dfs_duration_ns wait)
{
    struct sim_world *world = client->workload->run->world;

    client->login_due = true;
    sim_world_call(world, sim_world_now(world) + wait, login_now, client);
}

/* Logs the client in again after its token has expired, for example because auth was down when it should have been
 * renewed. */
static void login_again(struct client *client)
{
    if (client->login_command == 0 && !client->login_due && client->spoiled == NULL)
        login_at(client, 0);
}

/* Gives the client a valid token again after the step with the bad one. */
static void unspoil(struct client *client, const struct sim_operation *operation)
{
    if (client->spoiled != operation)
        return;
    client->spoiled = NULL;
    login_at(client, 0);
}

static void on_token(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when)
{
    struct sim_workload *workload = *(struct sim_workload **)state;
    const struct dfs_m_token *m = seen->body;
    const struct sim_node *node = sim_host_user(seen->message->to);

    (void)when;
    if (m == NULL || node->role != DFS_ROLE_CLIENT || node->gateway != NULL || m->token.count > DFS_TOKEN_BYTES_MAX)
        return;
    struct client *client = &workload->clients[node - run->cluster->clients];

    memcpy(client->token, m->token.at, m->token.count);
    client->token[m->token.count] = '\0';
    client->token_expires_s = m->expires_s;
    client->token_at = sim_run_time(run);
    if (client->spoiled != NULL) /* a login of a mix has replaced the bad token, and a retry uses the new one */
        client->spoiled->token = SIM_TOKEN_GOOD;
}

static void question_end(struct sim_workload *workload, const struct dfs_client_result *result)
{
    const struct question question = workload->question;

    workload->question.command = 0;
    question.answered(question.arg, result);
}

/* Later violations may be due to this operation, so they name its line in the scenario. A line of a mix is used only if
 * there is no other. The audit has no line. */
static void line_of_operation(struct sim_run *run, const struct sim_operation *operation)
{
    const bool is_mix = operation->step == UINT32_MAX;

    if (operation->audit || (is_mix && run->line > 0 && !run->line_is_mix))
        return;
    run->line = run->scenario->works[operation->work].line;
    run->line_is_mix = is_mix;
}

static void tell_event(struct sim_run *run, const struct sim_operation *operation)
{
    struct sim_host *host = run->cluster->clients[operation->client].host;

    if (operation->audit || operation->status != DFS_OK)
        return;
    if (operation->kind == SIM_OP_PUT || operation->kind == SIM_OP_ABORT_PUT)
        run->workload->on_event(run, SIM_EVENT_PUT_ACKNOWLEDGED, host);
    else if (operation->kind == SIM_OP_GET || operation->kind == SIM_OP_RANGE_GET)
        run->workload->on_event(run, SIM_EVENT_GET_DONE, host);
}

/* The whole operation is answered. */
static void operation_answered(struct sim_workload *workload, struct sim_operation *operation,
                               const struct dfs_client_result *result)
{
    const uint32_t index = operation->client;
    struct sim_run *run = workload->run;
    struct sim_ledger_violation violation;
    const struct dfs_id *file = NULL;
    uint64_t version = 0;

    workload->running--;
    workload->clients[index].steps_running -= operation->step != UINT32_MAX;
    named(result, &version, &file);
    sim_past_judge(workload->past, operation, result, file);
    const bool kept = sim_ledger_answer(&run->ledger, operation, sim_world_now(run->world), result->status, version,
                                        file, &violation);

    hash_outcome(run, operation);
    line_of_operation(run, operation);
    if (!operation->audit)
        sim_successes_add(&workload->successes, operation, workload->tasks[operation->work].must_succeed);
    if (!kept && !is_excused(workload, operation))
        sim_run_violation(run, violation.checker, run->cluster->clients[index].host, "%s", violation.text);
    if (result->status == DFS_TOKEN_EXPIRED && operation->token == SIM_TOKEN_GOOD)
        login_again(&workload->clients[index]);
    unspoil(&workload->clients[index], operation);
    sim_tell_answered(run, operation, result);
    tell_event(run, operation);
    if (!run->options.keeps_operations)
        sim_ledger_forget(&run->ledger, operation);
}

static void on_answer(void *arg, uint32_t index, uint64_t command, const struct dfs_client_result *result)
{
    struct sim_workload *workload = arg;
    struct sim_operation *operation = operation_of(workload, command);

    /* Programs give commands of core/files, whose answers are other structs. */
    if ((index < workload->mounts && sim_kernel_answered(workload->kernels[index], command, (const void *)result)) ||
        sim_calls_answered(workload->calls, command, result))
        return;
    if (command == workload->clients[index].login_command) {
        workload->clients[index].login_command = 0;
        if (result->status != DFS_OK)
            login_at(&workload->clients[index], LOGIN_RETRY_NS);
        else
            workload->clients[index].token_is_bad = false;
    }
    if (command == workload->question.command)
        question_end(workload, result);
    if (operation == NULL)
        return;
    (void)dfs_map_remove(&workload->by_command, &command);
    if (operation->kind == SIM_OP_COPY && result->status == DFS_OK && result->number == DFS_MSG_STAT_DONE) {
        operation->command = sim_wish_clone(workload->run, operation, result->message);
        dfs_map_insert(&workload->by_command, operation);
        return;
    }
    if (operation->appending != NULL) {
        const uint64_t next = sim_append_next(workload->run, operation, result);

        if (next != 0) {
            operation->command = next;
            dfs_map_insert(&workload->by_command, operation);
            return;
        }
        sim_append_end(operation);
    }
    operation_answered(workload, operation, result);
}

struct sim_client_hooks sim_workload_hooks(struct sim_workload *workload)
{
    return (struct sim_client_hooks){workload, on_fill_counted, on_accept, on_finish, on_answer};
}

/* Asking ------------------------------------------------------------------------------------------------------------------------ */

static struct sim_operation *ask(struct sim_workload *workload, uint32_t client, const struct sim_wish *wish,
                                 enum sim_token token)
{
    struct sim_run *run = workload->run;
    struct sim_wish whole = *wish;

    if (wish->kind >= SIM_OP_PROGRAMS && (wish->kind != SIM_OP_CALLS || wish->audit))
        client %= run->cluster->options.mounts; /* of a mix that asks other things of the other clients */
    if (!sim_host_is_up(run->cluster->clients[client].host))
        return NULL;
    struct sim_operation *operation =
        sim_ledger_ask(&run->ledger, wish->kind, client, wish->path, wish->to_path, sim_world_now(run->world));

    if (wish->user == NULL) {
        whole.user = workload->clients[client].user;
        whole.password = workload->clients[client].password;
    }
    operation->step = wish->step;
    operation->work = wish->work;
    operation->token = token;
    operation->audit = wish->audit;
    line_of_operation(run, operation);
    operation->key = sim_world_draw_of(run->world, workload->content_stream, operation->number);
    operation->command = sim_wish_send(run, &whole, operation);
    DFS_ASSERT(operation->command != 0);
    dfs_map_insert(&workload->by_command, operation);
    workload->running++;
    workload->clients[client].steps_running += wish->step != UINT32_MAX;
    sim_tell_asked(run, operation);
    if (wish->kind == SIM_OP_CALLS)
        sim_calls_begin(workload->calls, operation);
    else if (wish->kind >= SIM_OP_PROGRAMS)
        sim_programs_begin(workload->programs, operation);
    return operation;
}

/* Makes the client use a bad token from now on. Returns false if such a token cannot be made. */
static bool spoil(struct sim_workload *workload, uint32_t client, enum sim_token kind)
{
    struct sim_cluster *cluster = workload->run->cluster;
    const uint32_t clients = cluster->options.clients;
    struct client *own = &workload->clients[client];
    char *text = own->bad;
    struct dfs_client_token token = {.token = text};

    switch (kind) {
    case SIM_TOKEN_NONE:
        text[0] = '\0';
        break;
    case SIM_TOKEN_STOLEN:
        if (clients < 2 || workload->clients[(client + 1) % clients].token[0] == '\0')
            return false;
        memcpy(text, workload->clients[(client + 1) % clients].token, DFS_TOKEN_BYTES_MAX + 1);
        break;
    case SIM_TOKEN_EXPIRED:
    case SIM_TOKEN_FORGED:
    case SIM_TOKEN_WRONG_ISSUER:
        if (!sim_token_make(cluster, kind, client, ++workload->tokens_made, text))
            return false;
        break;
    case SIM_TOKEN_GOOD:
    case SIM_TOKEN_COUNT:
        return true;
    }
    return sim_client_command(cluster, client, DFS_CLIENT_SET_TOKEN, &token, sizeof token) != 0;
}

/* A program is over. */
static void program_ended(void *arg, struct sim_operation *operation, enum dfs_status status)
{
    struct sim_workload *workload = arg;
    const struct dfs_client_result result = {.status = status, .words = dfs_status_words(status)};

    if (operation->audit && operation->kind == SIM_OP_READ)
        operation->path->mount_status = status;
    (void)dfs_map_remove(&workload->by_command, &operation->command);
    operation_answered(workload, operation, &result);
}

static dfs_time_ns program_now(void *arg)
{
    const struct sim_workload *workload = arg;

    return sim_world_now(workload->run->world);
}

static dfs_time_ns program_lost_since(void *arg)
{
    const struct sim_workload *workload = arg;
    dfs_time_ns since = DFS_NEVER;

    for (uint32_t i = 0; i < workload->mounts; i++)
        since = dfs_time_min(since, sim_kernel_lost_since(workload->kernels[i]));
    return since;
}

static void program_call(void *arg, const struct sim_operation *operation, struct sim_call *call)
{
    const struct sim_workload *workload = arg;

    sim_kernel_call(workload->kernels[operation->client], call);
}

static void program_misread(void *arg, const struct sim_operation *read, const char *checker, const char *message)
{
    const struct sim_workload *workload = arg;
    struct sim_run *run = workload->run;

    read->path->is_misread |= read->audit;
    if (!SIM_EXEMPT(run, PROGRAMS_LOST_CHANGES, sim_nemesis_may_have_lost_changes(run->nemesis)))
        sim_run_violation(run, checker, run->cluster->clients[read->client].host, "%s", message);
}

static void mounts_init(struct sim_workload *workload)
{
    struct sim_run *run = workload->run;
    const struct sim_programs_env env = {.arg = workload,
                                         .now = program_now,
                                         .lost_since = program_lost_since,
                                         .call = program_call,
                                         .misread = program_misread,
                                         .ended = program_ended,
                                         .ledger = &run->ledger,
                                         .has_all_calls = run->scenario->cluster.mount.all_calls,
                                         .has_timed_commits = run->scenario->cluster.mount.timed_commit ||
                                                              run->scenario->cluster.mount.posix > 0,
                                         .release_ns = SIM_RELEASE_NS};

    workload->mounts = sim_scenario_mounts(run->scenario);
    workload->kernels = dfs_alloc_zero_array(workload->mounts + 1, sizeof(struct sim_kernel *));
    for (uint32_t i = 0; i < workload->mounts; i++)
        workload->kernels[i] = sim_kernel_new(run, i);
    sim_kernels_watch(run, workload->kernels);
    workload->programs = sim_programs_new(&env);
    workload->calls = sim_calls_new(run, workload->kernels, program_ended, workload);
}

/* Steps ------------------------------------------------------------------------------------------------------------------------- */

static void wish_of_step(const struct task *task, struct sim_wish *ret_wish)
{
    const struct sim_work *work = task->work;
    const uint64_t width = dfs_spread_width(&work->size);
    const uint64_t size = (uint64_t)dfs_spread_at(
        &work->size, sim_below(sim_world_draw(task->workload->run->world, "step-size", task->index), width));

    *ret_wish = (struct sim_wish){
        .kind = work->kind,
        .path = work->kind == SIM_OP_LOGIN ? NULL : work->path,
        .to_path = work->to_path_seen ? work->to_path : NULL,
        .user = task->password != NULL ? work->path : NULL,
        .password = task->password,
        .size_bytes = size,
        .first = (uint64_t)work->first,
        .last = (uint64_t)work->last,
        .after_bytes = work->after_bytes_seen ? (uint64_t)work->after_bytes : size / 2,
        .version = (uint64_t)work->version,
        .file_count = (uint32_t)work->file_count,
        .ack = (enum dfs_ack)work->ack,
        .durability = (enum dfs_durability)work->durability,
        .if_absent = work->if_absent,
        .stream = work->stream,
        .sparse = work->sparse,
        .in_folder = work->in_folder,
        .step = task->index,
        .work = task->index,
    };
}

/* How often a step checks whether its client has a valid token again. */
#define SPOILED_WAIT_NS (10 * DFS_MILLISECONDS)

static void step_now(void *arg, struct sim_world *world)
{
    struct task *task = arg;
    struct sim_workload *workload = task->workload;
    const enum sim_token token = (enum sim_token)task->work->token;
    const uint32_t index = task->work->client.index;
    struct client *client = &workload->clients[index];
    struct sim_wish wish;

    if (workload->stopped)
        return;
    /* A bad token is for one step only. This step waits for the client's other steps, and later ones wait until the
     * client has a valid token again. */
    if (client->token_is_bad || (token != SIM_TOKEN_GOOD && client->steps_running > 0)) {
        sim_world_call(world, sim_world_now(world) + SPOILED_WAIT_NS, step_now, task);
        return;
    }
    if (token != SIM_TOKEN_GOOD && !spoil(workload, index, token))
        return;
    wish_of_step(task, &wish);
    task->operation = ask(workload, index, &wish, token);
    if (token != SIM_TOKEN_GOOD) {
        client->spoiled = task->operation;
        client->token_is_bad = task->operation != NULL;
    }
}

/* Mixes ------------------------------------------------------------------------------------------------------------------------- */

static void mix_schedule(struct task *task);

static void mix_now(void *arg, struct sim_world *world)
{
    struct task *task = arg;
    struct sim_wish wish;

    (void)world;
    if (task->workload->stopped)
        return;
    const uint32_t client = sim_mix_next(task->mix, &wish);

    if (ask(task->workload, client, &wish, SIM_TOKEN_GOOD) != NULL)
        task->asked++;
    mix_schedule(task);
}

static void mix_schedule(struct task *task)
{
    const dfs_time_ns at = sim_mix_next_at(task->mix);

    if (at != DFS_NEVER)
        sim_world_call(task->workload->run->world, sim_run_world_time(task->workload->run, at), mix_now, task);
}

/* Life --------------------------------------------------------------------------------------------------------------------------- */

static void on_host(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change)
{
    struct sim_workload *workload = *(struct sim_workload **)state;
    const struct sim_node *node = sim_host_user(host);

    if (node->role != DFS_ROLE_CLIENT || node->gateway != NULL)
        return;
    const uint32_t index = (uint32_t)(node - run->cluster->clients);
    struct client *client = &workload->clients[index];

    if (change == SIM_HOST_STARTED && sim_host_lives(host) > 1)
        login_at(client, 0);
    if (change != SIM_HOST_CRASHED && change != SIM_HOST_STOPPED)
        return;
    if (index < workload->mounts)
        sim_kernel_down(workload->kernels[index]);
    sim_programs_down(workload->programs, index);
    sim_calls_down(workload->calls, index);
    client->spoiled = NULL;
    client->token_is_bad = false;
    client->login_command = 0;
    if (workload->question.command != 0 && workload->question.client == index)
        question_end(workload, NULL);
    dfs_list_each(at, &run->ledger.running)
    {
        struct sim_operation *operation = dfs_container_of(at, struct sim_operation, of_running);

        if (operation->client != index)
            continue;
        (void)dfs_map_remove(&workload->by_command, &operation->command);
        workload->running--;
        client->steps_running -= operation->step != UINT32_MAX;
        sim_append_end(operation);
        sim_ledger_lose(&run->ledger, operation);
        hash_outcome(run, operation);
        sim_tell_answered(run, operation, NULL);
        if (!run->options.keeps_operations)
            sim_ledger_forget(&run->ledger, operation);
    }
}

static bool at_rest(struct sim_run *run, void *state, char *why, size_t room)
{
    struct sim_workload *workload = *(struct sim_workload **)state;

    if (workload->running == 0)
        return true;
    const struct sim_operation *operation =
        dfs_container_of(run->ledger.running.next, struct sim_operation, of_running);

    (void)snprintf(why, room,
                   "%zu operations are still pending; the first is number %llu: %s of %s by c%u, issued at %.3f s",
                   workload->running, (unsigned long long)operation->number, sim_operation_name(operation->kind),
                   operation->path != NULL ? operation->path->name : "-", operation->client + 1,
                   (double)(operation->asked_at - run->zero) / 1e9);
    return false;
}

static const struct sim_message_hook message_hooks[] = {{DFS_MSG_TOKEN, SIM_DELIVERED, on_token}};

static const struct sim_hooks hooks = {
    .messages = message_hooks,
    .messages_count = sizeof message_hooks / sizeof message_hooks[0],
    .host_changed = on_host,
    .at_rest = at_rest,
};

/* Tells whether an expectation says how this step, or any operation of its kind, ends. */
static bool is_expected(const struct sim_scenario *scenario, const struct sim_work *work)
{
    for (size_t i = 0; i < scenario->expects_count; i++) {
        const struct sim_expect *expect = &scenario->expects[i];

        if (expect->kind == SIM_EXPECT_OPERATION && work->id[0] != '\0' && strcmp(expect->id, work->id) == 0)
            return true;
    }
    return false;
}

/* The password for a login step that names a user. It lives as long as the run, because several logins of one client
 * may wait for each other. NULL: not needed. */
static char *password_new(const struct sim_work *work)
{
    const size_t room = sizeof PASSWORD_OF + strlen(work->path);

    if (work->is_mix || work->kind != SIM_OP_LOGIN || work->path[0] == '\0')
        return NULL;
    char *password = dfs_alloc(room);

    (void)snprintf(password, room, PASSWORD_OF "%s", work->path);
    return password;
}

struct sim_workload *sim_workload_new(struct sim_run *run, sim_workload_event_fn *on_event)
{
    const struct sim_scenario *scenario = run->scenario;
    struct sim_workload *workload = dfs_alloc_zero(sizeof *workload);

    workload->run = run;
    workload->on_event = on_event;
    mounts_init(workload);
    workload->past = sim_past_new(run);
    workload->content_stream = sim_world_stream("content");
    workload->tasks_count = scenario->works_count;
    workload->tasks = dfs_alloc_zero_array(workload->tasks_count + 1, sizeof *workload->tasks);
    for (size_t i = 0; i < workload->tasks_count; i++) {
        const struct sim_work *work = &scenario->works[i];

        workload->tasks[i] = (struct task){.workload = workload, .work = work, .index = (uint32_t)i};
        workload->tasks[i].password = password_new(work);
        workload->tasks[i].must_succeed =
            work->line > 0 && work->token == SIM_TOKEN_GOOD && !is_expected(scenario, work);
        workload->puts_wanted += work->is_mix ? (uint64_t)work->weights[SIM_OP_PUT]
                                              : work->kind == SIM_OP_PUT && work->token == SIM_TOKEN_GOOD;
    }
    dfs_map_init(&workload->by_command, offsetof(struct sim_operation, command), sizeof(uint64_t), 0);
    workload->clients = dfs_alloc_zero_array((size_t)scenario->cluster.clients, sizeof *workload->clients);
    for (uint32_t i = 0; i < (uint32_t)scenario->cluster.clients; i++) {
        workload->clients[i].workload = workload;
        workload->clients[i].index = i;
        (void)snprintf(workload->clients[i].user, sizeof workload->clients[i].user, "c%u", i + 1);
        (void)snprintf(workload->clients[i].password, sizeof workload->clients[i].password, PASSWORD_OF "c%u", i + 1);
    }
    *(struct sim_workload **)sim_listeners_add_owned(run, "workload", &hooks, sizeof(void *)) = workload;
    return workload;
}

void sim_workload_free(struct sim_workload *workload)
{
    if (workload == NULL)
        return;
    for (size_t i = 0; i < workload->tasks_count; i++) {
        sim_mix_free(workload->tasks[i].mix);
        dfs_free(workload->tasks[i].password);
    }
    dfs_free(workload->tasks);
    dfs_free(workload->clients);
    dfs_map_close(&workload->by_command);
    for (uint32_t i = 0; i < workload->mounts; i++)
        sim_kernel_free(workload->kernels[i]);
    dfs_free(workload->kernels);
    sim_programs_free(workload->programs);
    sim_calls_free(workload->calls);
    dfs_free(workload->aborts);
    dfs_free(workload);
}

void sim_workload_begin(struct sim_workload *workload)
{
    struct sim_run *run = workload->run;

    for (size_t i = 0; i < workload->tasks_count; i++) {
        struct task *task = &workload->tasks[i];

        if (task->work->is_mix) {
            task->mix = sim_mix_new(run, task->index);
            mix_schedule(task);
        } else if (task->work->at_ns <= run->scenario->duration_ns) {
            sim_world_call(run->world, sim_run_world_time(run, (dfs_time_ns)task->work->at_ns), step_now, task);
        }
    }
}

void sim_workload_stop(struct sim_workload *workload)
{
    workload->stopped = true;
}

struct sim_operation *sim_workload_get(struct sim_workload *workload, uint32_t client, const char *path,
                                       uint64_t version)
{
    const struct sim_wish wish = {.kind = SIM_OP_GET,
                                  .path = path,
                                  .version = version,
                                  .sparse = has_job(workload->run),
                                  .step = UINT32_MAX,
                                  .audit = true};

    return ask(workload, client, &wish, SIM_TOKEN_GOOD);
}

struct sim_kernel *const *sim_workload_kernels(const struct sim_workload *workload)
{
    return workload->kernels;
}

struct reader {
    struct sim_workload *workload;
    uint32_t client;
    enum sim_operation_kind kind;
};

static void read_closed(void *arg, const char *path)
{
    const struct reader *reader = arg;
    const struct sim_wish wish = {.kind = reader->kind, .path = path, .step = UINT32_MAX, .audit = true};
    const struct sim_operation *read = ask(reader->workload, reader->client, &wish, SIM_TOKEN_GOOD);

    if (read != NULL && read->kind == SIM_OP_READ && read->answered_at == DFS_NEVER)
        read->path->mount_status = DFS_TIMEOUT; /* until it ends */
}

void sim_workload_read_closed(struct sim_workload *workload, uint32_t client)
{
    struct reader reader = {.workload = workload, .client = client, .kind = SIM_OP_READ};

    sim_programs_files(workload->programs, read_closed, &reader);
    reader.kind = SIM_OP_CALLS;
    sim_calls_directories(workload->calls, read_closed, &reader);
}

static void note_revocation(void *arg, const struct sim_begun_fault *begun)
{
    if (begun->fault->kind == SIM_FAULT_ROTATE_KEYS && begun->fault->now)
        *(dfs_time_ns *)arg = dfs_time_max(*(dfs_time_ns *)arg, begun->at + REVOKING_NS);
}

/* The operator has revoked the signing keys since the client received its token. */
static bool may_be_revoked(const struct client *client)
{
    const struct sim_run *run = client->workload->run;
    dfs_time_ns revoked_at = 0;

    sim_nemesis_each(run->nemesis, note_revocation, &revoked_at);
    return client->token_at < revoked_at;
}

bool sim_workload_login(struct sim_workload *workload, uint32_t client)
{
    const dfs_wall_ns now = sim_host_wall(sim_cluster_meta_host(workload->run->cluster));
    struct client *asked = &workload->clients[client];
    const bool is_up = sim_host_is_up(workload->run->cluster->clients[client].host);

    if (is_up && ((dfs_wall_ns)asked->token_expires_s * DFS_SECONDS <= now || may_be_revoked(asked)))
        login_again(asked);
    return is_up && (asked->login_due || asked->login_command != 0);
}

bool sim_workload_question(struct sim_workload *workload, uint32_t client, uint32_t code, const void *argument,
                           size_t argument_bytes, void (*answered)(void *arg, const struct dfs_client_result *result),
                           void *arg)
{
    if (workload->question.command != 0 || !sim_host_is_up(workload->run->cluster->clients[client].host))
        return false;
    workload->question = (struct question){.client = client, .answered = answered, .arg = arg};
    workload->question.command = sim_client_command(workload->run->cluster, client, code, argument, argument_bytes);
    return workload->question.command != 0;
}

void sim_workload_question_drop(struct sim_workload *workload)
{
    workload->question.command = 0;
}

size_t sim_workload_running(const struct sim_workload *workload)
{
    return workload->running;
}

const struct sim_operation *sim_workload_step(const struct sim_workload *workload, size_t work)
{
    DFS_ASSERT(work < workload->tasks_count);
    return workload->tasks[work].operation;
}

bool sim_workload_none_succeeded(const struct sim_workload *workload, enum sim_operation_kind kind)
{
    const struct sim_ledger *ledger = &workload->run->ledger;

    return ledger->ok[kind] + ledger->failed[kind] > 0 && workload->successes.of[kind].succeeded == 0;
}

static void add_mix_evidence(struct sim_run *run, const struct task *task)
{
    const struct sim_work *mix = task->work;
    const bool is_cut = task->asked > 0 && mix->to_seen && mix->to_ns > run->scenario->duration_ns;
    const struct sim_evidence evidence = {SIM_OF_WORKLOAD,
                                          "mix",
                                          mix->line,
                                          .asked = 1,
                                          .done = task->asked > 0,
                                          .gap = is_cut ? "workload_length" : NULL};

    sim_evidence_add(run, evidence, "the random mix of operations on line %u %s", mix->line,
                     is_cut ? "ended before its \"to\"; use a longer \"duration\"" : "never issued an operation");
}

/* A repetition that finds its client down is what the scenario's faults ask for. */
static void add_step_evidence(const struct sim_workload *workload, size_t first)
{
    struct sim_run *run = workload->run;
    const struct sim_work *step = workload->tasks[first].work;
    struct sim_evidence evidence = {SIM_OF_WORKLOAD, sim_operation_name(step->kind), step->line, .asked = 0};
    bool is_cut = false;

    for (size_t i = first; i < workload->tasks_count && (i == first || workload->tasks[i].work->is_again); i++) {
        evidence.asked++;
        evidence.done += workload->tasks[i].operation != NULL;
        is_cut |= workload->tasks[i].work->at_ns > run->scenario->duration_ns;
    }
    evidence.gap = is_cut && evidence.done > 0 ? "workload_length" : NULL;
    sim_evidence_add(run, evidence, "the step on line %u (%s of %s) %s", step->line, evidence.name, step->path,
                     evidence.done > 0 ? "stopped before its \"until\"; use a longer \"duration\""
                                       : "was never issued: its client was down, or the scenario had ended");
}

void sim_workload_evidence(struct sim_workload *workload)
{
    struct sim_run *run = workload->run;

    for (size_t i = 0; i < workload->tasks_count; i++) {
        const struct sim_work *work = workload->tasks[i].work;

        if (work->line > 0 && work->is_mix)
            add_mix_evidence(run, &workload->tasks[i]);
        else if (work->line > 0 && !work->is_again)
            add_step_evidence(workload, i);
    }
    const bool has_no_put = workload->puts_wanted > 0 && run->ledger.put_acknowledged == 0;

    /* A storm of the swarm, whose entries have no line, may fail all of them. */
    if (has_no_put && workload->tasks[0].work->line > 0)
        SIM_NOTHING(run, SIM_OF_WORKLOAD, "put", "no PUT was acknowledged");
    else if (has_no_put && run->ledger.asked[SIM_OP_PUT] > 0)
        SIM_UNCHECKED(run, "failures", "no PUT was acknowledged");
    sim_successes_judge(&workload->successes, run);
}
