/* Calls: from the thread that makes them to the machine, and back. */
#include "apps/lib/inside.h"
#include "apps/lib/open.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Between two calls of `progress`. */
#define PROGRESS_MS 100

thread_local const struct dfs *lib_inside;

/* Begin -------------------------------------------------------------------------------------------------------------- */

char *lib_copy_text(const char *text)
{
    const size_t bytes = strlen(text) + 1;

    return memcpy(dfs_alloc(bytes), text, bytes);
}

struct lib_call *lib_call_new(struct dfs *dfs, enum dfs_client_command code, const char *path, const char *path2,
                              dfs_done *done, void *done_ctx)
{
    struct lib_call *call = dfs_alloc_zero(sizeof *call);

    dfs_list_init(&call->link);
    call->dfs = dfs;
    call->id = atomic_fetch_add(&dfs->calls_made, 1) + 1;
    call->code = code;
    call->texts[0] = lib_copy_text(path);
    call->texts[1] = lib_copy_text(path2 != NULL ? path2 : "");
    call->done = done;
    call->done_ctx = done_ctx;
    call->omits_head = dfs->omits_heads;
    return call;
}

void lib_call_refuse(struct lib_call *call, enum dfs_status status, const char *words)
{
    (void)lib_fault(&call->result.fault, status, words);
}

bool lib_call_means_folder(struct lib_call *call)
{
    char *path = call->texts[0];
    const size_t bytes = strlen(path);

    if (bytes < 2 || path[bytes - 1] != '/')
        return false;
    path[bytes - 1] = '\0';
    return true;
}

bool lib_take_options(void *ret_options, size_t known_bytes, const void *how)
{
    size_t bytes = 0;

    if (how == NULL)
        return true;
    memcpy(&bytes, how, sizeof bytes); /* each of these structs begins with it */
    memcpy(ret_options, how, bytes < known_bytes ? bytes : known_bytes);
    return bytes >= sizeof bytes;
}

bool lib_take_attributes(const struct dfs_attributes *attributes, uint32_t mode, uint32_t *ret_sets,
                         struct dfs_w_attributes *ret_attributes)
{
    struct dfs_attributes taken = {.size = 0};

    *ret_sets = 0;
    *ret_attributes = (struct dfs_w_attributes){.mode = mode, .uid = DFS_NOBODY, .gid = DFS_NOBODY};
    if (!lib_take_options(&taken, sizeof taken, attributes) || (taken.sets & ~DFS_SETS_ALL) != 0 ||
        ((taken.sets & DFS_SETS_MODE) != 0 && taken.mode > 07777))
        return false;
    *ret_sets = taken.sets;
    if ((taken.sets & DFS_SETS_MODE) != 0)
        ret_attributes->mode = taken.mode;
    if ((taken.sets & DFS_SETS_UID) != 0)
        ret_attributes->uid = taken.uid;
    if ((taken.sets & DFS_SETS_GID) != 0)
        ret_attributes->gid = taken.gid;
    if ((taken.sets & DFS_SETS_MODIFIED) != 0)
        ret_attributes->modified_ns = taken.modified_ns;
    return true;
}

static void ask(struct lib_call *call)
{
    if (call->prepare != NULL)
        call->prepare(call);
    dfs_real_command(call->dfs->real, call->id, call->code, &call->argument);
}

static void begin(void *ctx)
{
    struct lib_call *call = ctx;
    struct dfs *dfs = call->dfs;

    if (call->result.fault.status != DFS_OK) {
        dfs_list_push(&dfs->answered, &call->link);
        return;
    }
    dfs_list_push(&dfs->running, &call->link);
    dfs->watched += call->progress != NULL;
    ask(call);
}

uint64_t lib_call_start(struct lib_call *call)
{
    const uint64_t id = call->id;

    dfs_real_call(call->dfs->real, begin, call);
    return id;
}

uint64_t lib_start_command(struct dfs *dfs, enum dfs_client_command code, const void *argument,
                           void (*take)(void *ctx, const struct dfs_client_result *result), void *take_ctx,
                           dfs_done *done, void *done_ctx)
{
    struct lib_call *call = lib_call_new(dfs, code, "", NULL, done, done_ctx);
    const uint64_t id = call->id;

    call->take = take;
    call->take_ctx = take_ctx;
    dfs_list_push(&dfs->running, &call->link);
    dfs_real_command(dfs->real, id, (uint32_t)code, argument);
    return id;
}

enum dfs_reason lib_reason(const struct dfs_result *result)
{
    return dfs_container_of_const(result, struct lib_call, result)->reason;
}

bool lib_is_busy(const struct dfs *dfs)
{
    return dfs_client_running(dfs->client) > 0;
}

const char *lib_trouble(const struct dfs *dfs)
{
    return lib_is_busy(dfs) ? dfs_client_trouble(dfs->client) : NULL;
}

bool lib_progress(const struct dfs *dfs, uint64_t call, uint64_t *ret_done_bytes, uint64_t *ret_total_bytes)
{
    return dfs_client_progress(dfs->client, call, ret_done_bytes, ret_total_bytes);
}

/* Answers ------------------------------------------------------------------------------------------------------------ */

static struct lib_call *find(const struct dfs *dfs, uint64_t id)
{
    dfs_list_each(at, &dfs->running)
    {
        struct lib_call *call = dfs_container_of(at, struct lib_call, link);

        if (call->id == id)
            return call;
    }
    return NULL;
}

/* Of a command of the client. true: the call has another question. */
static bool take_client(struct lib_call *call, const struct dfs_client_result *from)
{
    struct dfs *dfs = call->dfs;

    dfs->has_worked = dfs->has_worked || from->status == DFS_OK;
    if (call->next != NULL && call->next(call, &from))
        return true;
    const char *words = from->words;

    if (call->omits_head)
        words += from->head_bytes;
    (void)lib_fault(&call->result.fault, from->status, words);
    call->reason = from->reason;
    call->result.fault.retry_after_ms = from->retry_after_ns / DFS_MILLISECONDS;
    call->result.count = from->bytes;
    call->result.copied_bytes = from->copied_bytes;
    if (call->take != NULL && (from->status == DFS_OK || !call->takes_success))
        call->take(call->take_ctx, from);
    else if (from->status == DFS_OK && !call->takes_success)
        lib_take_message(call, from);
    return false;
}

void lib_on_answer(void *ctx, uint64_t id, const void *answer)
{
    struct dfs *dfs = ctx;
    struct lib_call *call = lib_keeper_on_answer(&dfs->keeper, id, answer) ? NULL : find(dfs, id);

    if (id == dfs->leaving)
        dfs->leaving = 0;
    if (call == NULL)
        return;
    dfs_buf_unref(call->buf);
    call->buf = NULL;
    if (call->code >= DFS_FILES_LOOKUP ? call->go(call, answer) : take_client(call, answer)) {
        call->asks_again = true;
        dfs->again++;
        return;
    }
    atomic_store(&call->is_answered, true);
    dfs->watched -= call->progress != NULL;
    dfs_list_remove(&call->link);
    dfs_list_push(&dfs->answered, &call->link);
}

/* Asks the further questions of calls that have some. During a step this was not possible. */
static void ask_again(struct dfs *dfs)
{
    while (dfs->again > 0) {
        struct lib_call *call = NULL;

        dfs_list_each(at, &dfs->running)
        {
            call = dfs_container_of(at, struct lib_call, link);
            if (call->asks_again)
                break;
        }
        DFS_ASSERT(call != NULL && call->asks_again);
        call->asks_again = false;
        dfs->again--;
        ask(call);
    }
}

void lib_on_finishing(void *ctx, uint64_t sink)
{
    struct dfs *dfs = ctx;

    dfs_list_each(at, &dfs->running)
    {
        const struct lib_call *call = dfs_container_of(at, struct lib_call, link);
        const struct dfs_w_item *item;
        bool is_told;

        if (call->local != sink || !call->keeps_attributes)
            continue;
        item = dfs_client_item(dfs->client, call->id);
        if (item == NULL)
            return;
        is_told = item->attributes.uid != DFS_NOBODY || item->attributes.mode != LIB_MODE_FILE;
        dfs_local_sink_attributes(dfs_real_local(dfs->real), sink,
                                  is_told ? item->attributes.mode & 0777 : DFS_LOCAL_MODE_USUAL,
                                  item->attributes.modified_ns);
        return;
    }
}

/* The end ------------------------------------------------------------------------------------------------------------ */

/* The machine knows only the status of a local failure; the host knows its errno. */
static void say_local_fault(struct lib_call *call)
{
    struct dfs_fault *fault = &call->result.fault;
    const int error = dfs_local_error(dfs_real_local(call->dfs->real), call->local);

    if (fault->status != DFS_OK)
        call->result.local_error = error;
    if (call->gave_up && fault->status != DFS_OK) {
        (void)lib_fault(fault, DFS_ABORTED, "aborted by the application's callback");
    } else if (fault->status == DFS_OK || error == 0 || call->local_name == NULL) {
        return;
    } else if (error == DFS_LOCAL_CHANGED) {
        (void)snprintf(fault->words, sizeof fault->words,
                       "%.300s changed while it was being read, and was not stored; retry, or set the option `growing` "
                       "if the file is only appended to",
                       call->local_name);
    } else {
        (void)snprintf(fault->words, sizeof fault->words, "%.300s: %s", call->local_name, strerror(error));
    }
}

static void finish(struct lib_call *call)
{
    const struct dfs *before = lib_inside;

    lib_open_ended(call);
    if (call->done != NULL) {
        lib_inside = call->dfs;
        call->done(call->done_ctx, &call->result);
        lib_inside = before;
    }
    dfs_page_free(call->result.page);
    dfs_properties_free(call->result.properties);
    for (size_t i = 0; i < sizeof call->texts / sizeof call->texts[0]; i++)
        dfs_free(call->texts[i]);
    dfs_free(call->request);
    dfs_free(call->target);
    dfs_free(call->local_name);
    dfs_free(call);
}

void lib_call_returned(struct lib_call *call)
{
    call->is_lent = false;
    if (!call->is_ended)
        return;
    dfs_list_remove(&call->link);
    dfs_list_push(&call->dfs->answered, &call->link);
}

/* Ends the calls whose answers have come. What is lent to a call must have come back first. */
static void end_answered(struct dfs *dfs)
{
    struct dfs_list *at;

    while ((at = dfs_list_pop(&dfs->answered)) != NULL) {
        struct lib_call *call = dfs_container_of(at, struct lib_call, link);
        const uint64_t local = call->local;

        if (local != 0) {
            say_local_fault(call);
            call->local = 0;
            dfs_local_forget(dfs_real_local(dfs->real), local); /* may call lib_call_returned */
        }
        if (!call->is_lent) {
            finish(call);
            continue;
        }
        call->is_ended = true;
        dfs_list_push(&dfs->lent, &call->link);
    }
}

static void show_progress(struct dfs *dfs)
{
    const dfs_time_ns now = dfs_real_mono();
    const struct dfs *before = lib_inside;

    if (dfs->watched == 0 || now < dfs->watched_at + PROGRESS_MS * DFS_MILLISECONDS)
        return;
    dfs->watched_at = now;
    lib_inside = dfs;
    dfs_list_each(at, &dfs->running)
    {
        const struct lib_call *call = dfs_container_of(at, struct lib_call, link);
        uint64_t done = 0;
        uint64_t total = 0;

        if (call->progress != NULL && dfs_client_progress(dfs->client, call->id, &done, &total) &&
            call->progress(call->progress_ctx, done, total) != 0)
            dfs_cancel(dfs, call->id);
    }
    lib_inside = before;
}

void lib_calls_tend(struct dfs *dfs)
{
    ask_again(dfs);
    end_answered(dfs);
    show_progress(dfs);
    lib_keeper_tend(&dfs->keeper, dfs->has_worked && !dfs->is_ending);
}

void lib_poll(struct dfs *dfs, int wait_ms)
{
    /* A command that was given outside a poll may have been answered there. */
    (void)dfs_real_poll(dfs->real, dfs_list_empty(&dfs->answered) ? wait_ms : 0);
    lib_calls_tend(dfs);
}

int lib_calls_wait_ms(const struct dfs *dfs)
{
    return dfs->watched > 0 ? PROGRESS_MS : -1;
}

void lib_calls_abort(struct dfs *dfs)
{
    struct dfs_list *at;

    while ((at = dfs_list_pop(&dfs->running)) != NULL) {
        struct lib_call *call = dfs_container_of(at, struct lib_call, link);

        dfs_buf_unref(call->buf);
        atomic_store(&call->is_answered, true);
        lib_call_refuse(call, DFS_ABORTED, "the connection was closed by dfs_disconnect");
        dfs_list_push(&dfs->answered, &call->link);
    }
    end_answered(dfs);
}

/* Cancelling --------------------------------------------------------------------------------------------------------- */

struct cancel {
    struct dfs *dfs;
    uint64_t call;
};

static void cancel_on_loop(void *ctx)
{
    struct cancel *cancel = ctx;
    const struct lib_call *call = find(cancel->dfs, cancel->call);
    const struct dfs_client_cancel argument = {.command = cancel->call};
    const struct dfs_files_interrupt interrupt = {.command = cancel->call};

    if (call != NULL && call->code >= DFS_FILES_LOOKUP)
        dfs_real_command(cancel->dfs->real, 0, DFS_FILES_INTERRUPT, &interrupt);
    else
        dfs_real_command(cancel->dfs->real, 0, DFS_CLIENT_CANCEL, &argument);
    dfs_free(cancel);
}

void dfs_cancel(struct dfs *dfs, uint64_t call)
{
    struct cancel *cancel = dfs_alloc_zero(sizeof *cancel);

    *cancel = (struct cancel){.dfs = dfs, .call = call};
    dfs_real_call(dfs->real, cancel_on_loop, cancel);
}

void lib_cancel_all(struct dfs *dfs)
{
    dfs_list_each(at, &dfs->running) dfs_cancel(dfs, dfs_container_of(at, struct lib_call, link)->id);
}

void lib_leave(struct dfs *dfs, uint64_t id)
{
    struct dfs_list *const lists[] = {&dfs->running, &dfs->answered, &dfs->lent};

    for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++) {
        dfs_list_each(at, lists[i])
        {
            struct lib_call *call = dfs_container_of(at, struct lib_call, link);

            if (call->id == id)
                call->done = NULL;
        }
    }
}
