#include "core/client/clone.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/client/clone_plan.h"
#include "core/client/get.h"
#include "core/client/inner.h"
#include "core/client/put.h"
#include "core/client/small.h"
#include "core/env/trace.h"

#include <string.h>

/* With too many patches, the plan is made again, and copies shareable ranges up to this size, and then larger ones. */
#define JOIN_BYTES_FIRST 65536
#define JOIN_FACTOR 16

/* The commit is refused if a setting or a quota has changed since the plan. */
#define REFUSALS_MAX 3

/* Each range costs round trips. If a frame has more than so many, they are fetched in parallel lanes, and before the
 * write begins, because a data server does not wait long for a frame. */
#define RANGES_IN_TURN_MAX 4
#define LANES 16

struct client_clones {
    struct dfs_env env;
    struct dfs_map tasks; /* by the ID of their running command */
    struct dfs_list due;  /* tasks */
    struct dfs_event *posts;
    size_t posts_count;
    uint64_t last;
};

/* A clone or one of its fetches. It runs one inner command at a time, whose ID also names its source or sink. */
struct task {
    uint64_t id; /* 0: none runs */
    struct dfs_list due;
    struct clone *clone;
};

enum clone_phase { CLONE_NEW, CLONE_PLANNING, CLONE_SHARING, CLONE_COPYING, CLONE_DONE, CLONE_FAILED, CLONE_PHASES };

static const char *const phase_names[CLONE_PHASES] = {"NEW", "PLANNING", "SHARING", "COPYING", "DONE", "FAILED"};

#define TO(phase) (1u << CLONE_##phase)
static const uint32_t phase_edges[CLONE_PHASES] = {
    [CLONE_NEW] = TO(PLANNING),
    [CLONE_PLANNING] = TO(PLANNING) | TO(SHARING) | TO(COPYING) | TO(FAILED),
    [CLONE_SHARING] = TO(PLANNING) | TO(DONE) | TO(FAILED),
    [CLONE_COPYING] = TO(PLANNING) | TO(DONE) | TO(FAILED),
};
static const struct dfs_path paths[] = {
    {CLONE_NEW, "command", TO(PLANNING)},
    {CLONE_PLANNING, "TOO_LARGE", TO(PLANNING)},
    {CLONE_PLANNING, "ready", TO(SHARING) | TO(COPYING)},
    {CLONE_PLANNING, "error", TO(FAILED)},
    {CLONE_SHARING, "REFUSED", TO(PLANNING)},
    {CLONE_SHARING, "put_done", TO(DONE)},
    {CLONE_SHARING, "error uncertain", TO(FAILED)},
    {CLONE_COPYING, "REFUSED", TO(PLANNING)},
    {CLONE_COPYING, "put_done", TO(DONE)},
    {CLONE_COPYING, "error uncertain", TO(FAILED)},
};
#undef TO
const struct dfs_gate dfs_client_clone_gate = {"clone",      phase_names,         phase_edges,
                                               CLONE_PHASES, "a clone of a file", DFS_GATE_PATHS(paths)};

struct clone {
    struct client_command base; /* forgotten in CLONE_DONE and CLONE_FAILED */
    struct task task;
    struct dfs_client *client;
    enum clone_phase phase;
    struct dfs_client_clone wanted; /* without its sources */
    char *path;
    char *from;
    struct client_extras extras;

    struct client_clone_plan plan;
    uint32_t page;     /* the first source of the next PLAN_CLONE */
    uint64_t position; /* where that request continues, relative to this source */
    uint64_t join_bytes;
    uint32_t refusals;
    bool skips_plan; /* it tries to share everything first; the commit checks whether it may */

    struct dfs_list fetches;
    uint32_t lanes;          /* fetches for each pull */
    enum dfs_status failure; /* of a fetch, or a cancellation; it replaces that of the PUT */
    char words[CLIENT_WORDS_BYTES];
};

/* Fills one pull of the PUT, or with N lanes every Nth range of it. */
struct fetch {
    struct task task;
    struct dfs_list link;
    uint64_t token;
    uint64_t offset; /* in the PUT's source */
    uint8_t *bytes;  /* the pull keeps them until it is answered */
    uint64_t count;
    uint64_t done;
    uint64_t asked; /* of the running GET */
    uint32_t skips; /* the next ranges, which belong to other lanes */
};

static void enter(struct clone *clone, enum clone_phase phase, const char *why)
{
    DFS_GATE(&clone->client->env, &dfs_client_clone_gate, clone->phase, phase, why);
}

/* Tasks ------------------------------------------------------------------------------------------------------------ */

static void task_init(struct task *task, struct clone *clone)
{
    task->clone = clone;
    dfs_list_init(&task->due);
}

static void task_due(struct task *task)
{
    if (!dfs_list_linked(&task->due))
        dfs_list_push(&task->clone->client->clones->due, &task->due);
}

static uint64_t task_begin(struct task *task)
{
    struct client_clones *clones = task->clone->client->clones;

    task->id = CLIENT_INNER | ++clones->last;
    dfs_map_insert(&clones->tasks, task);
    return task->id;
}

/* Nothing is heard of its command any more. */
static void task_detach(struct task *task)
{
    if (task->id != 0)
        (void)dfs_map_remove(&task->clone->client->clones->tasks, &task->id);
    task->id = 0;
    dfs_list_remove(&task->due);
}

static void post(struct client_clones *clones, uint64_t token, uint64_t count, enum dfs_status status)
{
    clones->posts = dfs_grow_array(clones->posts, clones->posts_count, sizeof *clones->posts);
    clones->posts[clones->posts_count++] =
        (struct dfs_event){.kind = DFS_EV_SOURCE, .local = {.token = token, .count = count, .status = status}};
}

static void cancel(struct dfs_client *client, uint64_t id, enum dfs_status status, const char *words)
{
    struct client_command *command = dfs_client_commands_find(&client->commands, id);

    if (command != NULL)
        command->kind->fail(command, status, words);
}

/* The end ---------------------------------------------------------------------------------------------------------- */

static void note_failure(struct clone *clone, enum dfs_status status, const char *words)
{
    if (clone->failure == DFS_OK) {
        clone->failure = status;
        dfs_client_say(clone->words, "%s", words);
    }
    task_due(&clone->task);
}

static void end(struct clone *clone, struct dfs_client_result result)
{
    result.bytes = clone->plan.bytes;
    result.copied_bytes = clone->plan.copied_bytes;
    if (result.status == DFS_OK)
        enter(clone, CLONE_DONE, "put_done");
    else
        enter(clone, CLONE_FAILED, result.may_be_committed ? "uncertain" : "error");
    dfs_client_command_end(&clone->base, &result);
}

static void fetch_free(struct fetch *fetch)
{
    task_detach(&fetch->task);
    dfs_list_remove(&fetch->link);
    dfs_free(fetch);
}

/* The last lane answers the pull. */
static void fetch_end(struct fetch *fetch, enum dfs_status status)
{
    struct clone *clone = fetch->task.clone;
    uint32_t lanes = 0;

    dfs_list_each(at, &clone->fetches) lanes += dfs_container_of(at, struct fetch, link)->token == fetch->token;
    if (lanes == 1)
        post(clone->client->clones, fetch->token, status == DFS_OK ? fetch->count : 0, status);
    fetch_free(fetch);
}

static void fetches_cancel(struct clone *clone)
{
    dfs_list_each(at, &clone->fetches)
    {
        struct fetch *fetch = dfs_container_of(at, struct fetch, link);
        const uint64_t id = fetch->task.id;

        fetch_end(fetch, DFS_ABORTED);
        cancel(clone->client, id, DFS_ABORTED, "the copy has ended");
    }
}

static void clone_free(struct clone *clone)
{
    dfs_list_each(at, &clone->fetches) fetch_free(dfs_container_of(at, struct fetch, link));
    task_detach(&clone->task);
    dfs_client_plan_close(&clone->plan);
    dfs_client_extras_close(&clone->extras);
    dfs_free(clone->path);
    dfs_free(clone->from);
    dfs_free(clone);
}

/* Planning --------------------------------------------------------------------------------------------------------- */

static void plan_again(struct clone *clone, enum dfs_status why)
{
    dfs_client_plan_copy_nothing(&clone->plan);
    enter(clone, CLONE_PLANNING, dfs_status_name(why));
    clone->skips_plan = false;
    clone->page = 0;
    clone->position = 0;
}

static void plan_coarser(struct clone *clone)
{
    if (clone->join_bytes >= clone->plan.bytes)
        note_failure(clone, DFS_TOO_LARGE,
                     "cannot copy the file: more than 8,192 separate ranges of it cannot be shared; share partial "
                     "blocks too (--share-all), or download and upload it");
    clone->join_bytes = clone->join_bytes > INT64_MAX / JOIN_FACTOR
                            ? INT64_MAX
                            : dfs_max(JOIN_BYTES_FIRST, clone->join_bytes * JOIN_FACTOR);
    plan_again(clone, DFS_TOO_LARGE);
}

static void ask_plan(struct clone *clone)
{
    const struct dfs_m_plan_clone request = {
        .sources = clone->plan.sources + clone->page,
        .sources_count = (uint32_t)dfs_min(clone->plan.sources_count - clone->page, DFS_SOURCES_PAGE_MAX),
        .offset = clone->position,
        .durability = (uint8_t)clone->wanted.put.durability,
        .shares_all = clone->wanted.shares_all,
        .join_bytes = clone->join_bytes};

    dfs_client_small_start(clone->client, task_begin(&clone->task), DFS_MSG_PLAN_CLONE, &request);
}

static void take_plan(struct clone *clone, const struct dfs_m_extents_page *page)
{
    const uint64_t first = clone->page > 0 ? clone->plan.ends[clone->page - 1] : 0;
    bool is_valid = page->next > clone->position;

    for (uint32_t i = 0; is_valid && i < page->spans_count && first + page->spans[i].from < clone->plan.bytes; i++)
        is_valid = dfs_client_plan_copy(&clone->plan, first + page->spans[i].from,
                                        dfs_min(first + page->spans[i].to, clone->plan.bytes));
    if (!is_valid)
        note_failure(clone, DFS_BAD_REQUEST,
                     "unexpected response from the metadata server; check that the dfs versions are compatible");
    clone->page += page->next == UINT64_MAX ? DFS_SOURCES_PAGE_MAX : 0;
    clone->position = page->next == UINT64_MAX ? 0 : page->next;
    if (clone->plan.copies_count > DFS_CLONE_PATCHES_MAX / 2)
        plan_coarser(clone);
}

static void on_planned(struct clone *clone, const struct dfs_client_result *result)
{
    if (result->status == DFS_OK)
        take_plan(clone, result->message);
    else
        note_failure(clone, result->status, result->words);
}

/* Storing ---------------------------------------------------------------------------------------------------------- */

static void start_put(struct clone *clone, const struct client_clone_patches *patches)
{
    struct dfs_client_put put = clone->wanted.put;

    put.source = task_begin(&clone->task);
    put.size_bytes = clone->plan.copied_bytes;
    put.rereadable = true;
    put.required = clone->extras.required;
    put.consumed = clone->extras.consumed;
    put.exact = clone->extras.exact;
    put.properties = clone->extras.noted != NULL ? clone->extras.noted->properties : NULL;
    put.is_patch = put.is_patch || clone->plan.copied_bytes < clone->plan.bytes;
    if (put.is_patch) {
        put.patches = patches->at;
        put.patches_count = patches->count;
        put.sources = patches->sources;
        put.sources_count = patches->sources_count;
        /* Joined ranges copy some slices of a block, and share the others. */
        put.is_exact = !clone->wanted.shares_all && clone->join_bytes == 0;
        put.edit.least_bytes = dfs_max(put.edit.least_bytes, clone->wanted.offset + clone->plan.bytes);
    }
    if (!clone->skips_plan)
        put.revives.tick = 0;
    enter(clone, put.size_bytes > 0 ? CLONE_COPYING : CLONE_SHARING, "ready");
    clone->base.delegate = put.source;
    clone->lanes =
        dfs_client_plan_is_scattered(&clone->plan, RANGES_IN_TURN_MAX, clone->client->budget.frame_bytes) ? LANES : 1;
    dfs_client_put_start(clone->client, put.source, &put);
    if (clone->lanes > 1)
        dfs_client_put_fill_first(clone->client, put.source);
}

static void store(struct clone *clone)
{
    const struct client_clone_patches patches = dfs_client_plan_patches(&clone->plan, clone->wanted.offset);

    if (patches.count <= DFS_CLONE_PATCHES_MAX) {
        start_put(clone, &patches);
    } else {
        plan_coarser(clone);
        task_due(&clone->task);
    }
    dfs_free(patches.at);
    dfs_free(patches.sources);
}

static void on_stored(struct clone *clone, struct dfs_client_result result)
{
    if (result.status == DFS_REFUSED && !result.may_be_committed &&
        (clone->skips_plan || ++clone->refusals < REFUSALS_MAX)) {
        plan_again(clone, DFS_REFUSED);
        return;
    }
    if (result.status != DFS_OK && clone->failure != DFS_OK && !result.may_be_committed) {
        result.status = clone->failure;
        result.words = clone->words;
        result.head_bytes = 0;
    }
    end(clone, result);
}

static void fetch_advance(struct fetch *fetch)
{
    struct clone *clone = fetch->task.clone;

    if ((clone->phase != CLONE_SHARING && clone->phase != CLONE_COPYING) || clone->failure != DFS_OK)
        return; /* the clone is due, and cancels it */
    for (; fetch->skips > 0 && fetch->done < fetch->count; fetch->skips--)
        fetch->done +=
            dfs_client_plan_find(&clone->plan, fetch->offset + fetch->done, fetch->count - fetch->done).length;
    if (fetch->done == fetch->count) {
        fetch_end(fetch, DFS_OK);
        return;
    }
    const struct dfs_w_source source =
        dfs_client_plan_find(&clone->plan, fetch->offset + fetch->done, fetch->count - fetch->done);
    const struct dfs_client_get get = {.path = clone->from,
                                       .file = source.file,
                                       .sink = task_begin(&fetch->task),
                                       .first = source.offset,
                                       .last = source.offset + source.length - 1,
                                       .use = DFS_GET_FOR_PUT};

    fetch->asked = source.length;
    fetch->skips = clone->lanes - 1;
    dfs_client_get_start(clone->client, get.sink, &get);
}

static void on_fetched(struct fetch *fetch, const struct dfs_client_result *result)
{
    if (result->status != DFS_OK)
        note_failure(fetch->task.clone, result->status, result->words);
    else if (result->bytes != fetch->asked)
        note_failure(fetch->task.clone, DFS_BAD_REQUEST, "the range ends beyond the end of the source");
    fetch->done += fetch->asked;
}

/* What inner commands see as their host ---------------------------------------------------------------------------- */

static void on_pull(void *ctx, uint64_t source, uint64_t offset, struct dfs_buf *buf, size_t buf_offset, size_t length,
                    uint64_t token)
{
    struct client_clones *clones = ctx;
    const struct task *task = dfs_map_find(&clones->tasks, &source);

    DFS_ASSERT(task != NULL);
    struct clone *clone = task->clone;

    for (uint32_t lane = 0; lane < clone->lanes; lane++) {
        struct fetch *fetch = dfs_alloc(sizeof *fetch);

        *fetch = (struct fetch){
            .token = token,
            .skips = lane,
            .offset = offset,
            .bytes = buf->bytes + buf_offset,
            .count = dfs_min(length, clone->plan.copied_bytes - dfs_min(offset, clone->plan.copied_bytes))};
        task_init(&fetch->task, clone);
        dfs_list_push(&clone->fetches, &fetch->link);
        task_due(&fetch->task);
    }
}

static void on_push(void *ctx, uint64_t sink, uint64_t offset, struct dfs_buf *buf, size_t buf_offset, size_t length,
                    uint64_t token)
{
    struct client_clones *clones = ctx;
    struct task *task = dfs_map_find(&clones->tasks, &sink);

    if (task != NULL) {
        const struct fetch *fetch = dfs_container_of(task, struct fetch, task);

        DFS_ASSERT(offset + length <= fetch->asked);
        memcpy(fetch->bytes + fetch->done + offset, buf->bytes + buf_offset, length);
    }
    post(clones, token, length, task != NULL ? DFS_OK : DFS_ABORTED);
}

static void on_finish(void *ctx, uint64_t sink, bool commit, uint64_t token)
{
    (void)sink, (void)commit;
    post(ctx, token, 0, DFS_OK);
}

static void on_answer(void *ctx, uint64_t id, const void *answer)
{
    struct client_clones *clones = ctx;
    const struct dfs_client_result *result = answer;
    struct task *task = dfs_map_find(&clones->tasks, &id);

    if (task == NULL)
        return;
    task_detach(task);
    task_due(task);
    if (task != &task->clone->task)
        on_fetched(dfs_container_of(task, struct fetch, task), result);
    else if (task->clone->phase == CLONE_PLANNING)
        on_planned(task->clone, result);
    else
        on_stored(task->clone, *result);
}

/* The command ------------------------------------------------------------------------------------------------------ */

static void clone_advance(struct clone *clone)
{
    fetches_cancel(clone);
    if (clone->task.id != 0) {
        DFS_ASSERT(clone->failure != DFS_OK);
        cancel(clone->client, clone->task.id, DFS_ABORTED, clone->words); /* the answer makes it due again */
    } else if (clone->phase == CLONE_DONE || clone->phase == CLONE_FAILED) {
        clone_free(clone);
    } else if (clone->failure != DFS_OK) {
        end(clone, (struct dfs_client_result){.status = clone->failure, .words = clone->words});
        clone_free(clone);
    } else if (!clone->skips_plan && clone->page < clone->plan.sources_count) {
        ask_plan(clone);
    } else {
        store(clone);
    }
}

/* The caller may be walking the list of commands, so the inner ones end later in this step. */
static void clone_fail(struct client_command *command, enum dfs_status status, const char *words)
{
    note_failure(dfs_container_of(command, struct clone, base), status, words);
}

static bool never_times_out(struct client_command *command)
{
    (void)command;
    return true;
}

static void clone_drop(struct client_command *command)
{
    dfs_client_command_forget(command);
    clone_free(dfs_container_of(command, struct clone, base));
}

static const struct client_command_kind clone_kind = {
    .name = "copy", .fail = clone_fail, .waits_for_host = never_times_out, .drop = clone_drop};

void dfs_client_clone_start(struct dfs_client *client, uint64_t id, const struct dfs_client_clone *wanted)
{
    char reason[DFS_WORDS_BYTES_MAX];
    const char *fault = dfs_client_extras_fault(&wanted->put, reason);

    if (fault != NULL) {
        dfs_client_answer(&client->commands, id, DFS_BAD_REQUEST, fault);
        return;
    }
    if (wanted->sources_count > DFS_CLONE_PATCHES_MAX) {
        dfs_client_answer(&client->commands, id, DFS_TOO_LARGE, "a copy can have at most 16,384 sources");
        return;
    }
    struct clone *clone = dfs_alloc_zero(sizeof *clone);

    DFS_ASSERT(wanted->offset == 0 || wanted->put.is_patch);
    dfs_client_command_init(&client->commands, &clone->base, &clone_kind, id);
    clone->client = client;
    clone->wanted = *wanted;
    clone->wanted.put.path = clone->path = dfs_client_copy_text(wanted->put.path);
    clone->wanted.put.from = NULL;
    clone->from = dfs_client_copy_text(wanted->put.from != NULL ? wanted->put.from : wanted->put.path);
    dfs_client_extras_init(&clone->extras, &wanted->put);
    /* Copies of trees clone whole files, whose blocks can nearly always be shared. */
    clone->skips_plan = (wanted->put.revives.tick != 0 || wanted->put.exact != NULL) && wanted->sources_count <= 1;
    dfs_list_init(&clone->fetches);
    task_init(&clone->task, clone);
    task_due(&clone->task);
    enter(clone, CLONE_PLANNING, "command");
    if (!dfs_client_plan_init(&clone->plan, wanted))
        note_failure(clone, DFS_TOO_LARGE, "the copy would be too large");
}

bool dfs_client_clones_run(struct dfs_client *client)
{
    struct client_clones *clones = client->clones;
    const bool has_work = clones->posts_count > 0 || !dfs_list_empty(&clones->due);
    struct dfs_list *at;

    while ((at = dfs_list_pop(&clones->due)) != NULL) {
        struct task *task = dfs_container_of(at, struct task, due);

        if (task == &task->clone->task)
            clone_advance(task->clone);
        else
            fetch_advance(dfs_container_of(task, struct fetch, task));
    }
    for (size_t i = 0; i < clones->posts_count; i++) {
        const struct dfs_event event = clones->posts[i]; /* the array may move */

        dfs_client_transfers_on_event(&client->transfers, &event);
    }
    dfs_free(clones->posts);
    clones->posts = NULL;
    clones->posts_count = 0;
    return has_work;
}

void dfs_client_clones_init(struct dfs_client *client)
{
    static const struct dfs_local_ops ops = {
        .pull = on_pull, .push = on_push, .finish = on_finish, .answer = on_answer};
    struct client_clones *clones = dfs_alloc_zero(sizeof *clones);

    clones->env = (struct dfs_env){.ctx = clones, .local = &ops};
    dfs_map_init(&clones->tasks, offsetof(struct task, id), sizeof(uint64_t), 0);
    dfs_list_init(&clones->due);
    client->clones = clones;
    client->commands.inner = client->transfers.inner = &clones->env;
}

void dfs_client_clones_close(struct dfs_client *client)
{
    DFS_ASSERT(client->clones->tasks.count == 0 && dfs_list_empty(&client->clones->due));
    dfs_map_close(&client->clones->tasks);
    dfs_free(client->clones->posts);
    dfs_free(client->clones);
}
