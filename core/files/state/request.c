#include "core/files/state/request.h"

#include "core/base/assert.h"
#include "core/base/escape.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>

/* Answers ------------------------------------------------------------------------------------------------------------------ */

void dfs_files_answer(struct dfs_files *files, uint64_t id, struct dfs_files_result *result)
{
    if (result->words == NULL)
        result->words = dfs_status_words(result->status);
    if (id != 0 && !files->is_over)
        files->env.local->answer(files->env.ctx, id, result);
}

void dfs_files_answer_status(struct dfs_files *files, uint64_t id, enum dfs_status status, const char *words)
{
    struct dfs_files_result result = {.status = status, .words = words};

    dfs_files_answer(files, id, &result);
}

void dfs_files_note_loss(struct dfs_files *files, const struct files_node *node)
{
    char path[DFS_PATH_BYTES_MAX + 1];

    if (files->stop_status != DFS_OK || node->is_scratch)
        return;
    files->stop_status = DFS_IO;
    (void)snprintf(files->stop_words, sizeof files->stop_words, "%.180s: " FILES_LOST_WORDS,
                   dfs_files_path_said(&files->nodes, node, path));
}

static void patience_begin(struct files_request *request)
{
    request->progress_seen = request->progress == NULL ? 0 : request->progress(request);
    dfs_client_timer_set_after(&request->patience, FILES_PATIENCE_NS);
}

static void on_patience(struct client_timer *timer)
{
    struct files_request *request = dfs_container_of(timer, struct files_request, patience);

    if (request->progress != NULL && request->progress(request) != request->progress_seen) {
        patience_begin(request);
        return;
    }
    if (request->written_bytes > 0)
        dfs_files_answer(request->files, request->id,
                         &(struct dfs_files_result){.count = request->written_bytes, .is_direct = request->is_direct});
    else
        dfs_files_answer_status(request->files, request->id, DFS_ABORTED,
                                "interrupted while waiting for the servers to respond");
    request->id = 0;
}

void *dfs_files_request_new(struct dfs_files *files, uint64_t id, uint32_t code, size_t bytes)
{
    struct files_request *request = dfs_alloc_zero(bytes);

    request->files = files;
    request->id = id;
    request->code = code;
    request->uid = files->caller;
    request->pid = files->caller_pid;
    request->turn = files->nodes.turn;
    request->asked_at = files->clock.now;
    dfs_list_init(&request->waits);
    dfs_client_timer_init(&request->patience, &files->clock, on_patience);
    dfs_list_push(&files->requests, &request->link);
    return request;
}

static void request_free(struct files_request *request)
{
    struct dfs_files *files = request->files;

    DFS_ASSERT(!dfs_files_call_runs(&request->call));
    dfs_client_timer_stop(&request->patience);
    dfs_list_remove(&request->waits);
    dfs_list_remove(&request->link);
    if (request->handle != NULL)
        request->handle->uses--;
    dfs_files_node_leave(&files->nodes, request->node);
    dfs_files_node_leave(&files->nodes, request->other);
    dfs_free(request->text);
    dfs_buf_unref(request->buf);
    dfs_free(request);
}

void dfs_files_end(struct files_request *request, struct dfs_files_result *result)
{
    dfs_files_answer(request->files, request->id, result);
    request_free(request);
}

void dfs_files_end_status(struct files_request *request, enum dfs_status status, const char *words)
{
    struct dfs_files_result result = {.status = status, .words = words};

    dfs_files_end(request, &result);
}

void dfs_files_interrupt(struct dfs_files *files, const struct dfs_files_interrupt *wanted)
{
    dfs_list_each(at, &files->requests)
    {
        struct files_request *request = dfs_container_of(at, struct files_request, link);

        if (wanted->command == 0 || request->id != wanted->command)
            continue;
        if (request->code == DFS_FILES_WRITE && !wanted->is_fatal)
            return;
        request->is_interrupted = true;
        request->is_killed = wanted->is_fatal;
        /* A program that lives on must not hold a lock that it does not know of. */
        if (request->code != DFS_FILES_LOCK || wanted->is_fatal)
            patience_begin(request);
        if (request->cancel != NULL)
            request->cancel(request);
        return;
    }
}

void dfs_files_requests_drop(struct dfs_files *files)
{
    struct dfs_list *at;

    while ((at = dfs_list_first(&files->requests)) != NULL) {
        struct files_request *request = dfs_container_of(at, struct files_request, link);

        dfs_files_call_drop(&files->adapter, &request->call);
        request_free(request);
    }
}

bool dfs_files_request_is_fenced(const struct files_request *request)
{
    const struct dfs_files *files = request->files;

    return dfs_files_fences_stop(&files->fences, &files->config.processes, dfs_files_request_user(request),
                                 request->node->entry);
}

void dfs_files_wake(struct dfs_list *waiting, enum dfs_status status, const char *words)
{
    struct dfs_list woken;
    struct dfs_list *at;

    dfs_list_init(&woken);
    dfs_list_move_all(&woken, waiting);
    while ((at = dfs_list_pop(&woken)) != NULL) {
        struct files_request *request = dfs_container_of(at, struct files_request, waits);

        request->go(request, status, words);
    }
}

/* Handles ------------------------------------------------------------------------------------------------------------------- */

struct files_handle *dfs_files_handle_new(struct dfs_files *files, struct files_node *node)
{
    struct files_handle *handle;

    if (files->handles.count >= files->config.bounds.handles)
        return NULL;
    handle = dfs_alloc_zero(sizeof *handle);
    handle->number = ++files->handle_last;
    handle->node = dfs_files_node_use(node);
    handle->errors_seen = files->queue.reported;
    node->handles++;
    dfs_map_insert(&files->handles, handle);
    dfs_list_push(&files->handles_all, &handle->link);
    return handle;
}

struct files_handle *dfs_files_handle_find(const struct dfs_files *files, uint64_t number)
{
    return dfs_map_find(&files->handles, &number);
}

void dfs_files_request_handle(struct files_request *request, struct files_handle *handle)
{
    DFS_ASSERT(request->handle == NULL && request->node == NULL);
    request->handle = handle;
    request->node = dfs_files_node_use(handle->node);
    handle->uses++;
}

void dfs_files_handle_target(struct dfs_files *files, struct files_handle *handle, struct files_node *node)
{
    struct files_node *before = handle->target;

    handle->target = node;
    if (node != NULL && node->writers == 0)
        node->merges = handle->access.merges;
    if (node != NULL)
        dfs_files_node_use(node)->writers++;
    if (before != NULL)
        before->writers--;
    dfs_files_node_leave(&files->nodes, before);
}

/* Arguments ----------------------------------------------------------------------------------------------------------------- */

struct files_handle *dfs_files_handle_of(struct dfs_files *files, uint64_t id, uint64_t number)
{
    struct files_handle *handle = dfs_files_handle_find(files, number);

    if (handle == NULL)
        dfs_files_answer_status(files, id, DFS_BAD_USAGE, "invalid file handle");
    return handle;
}

struct files_node *dfs_files_node_of(struct dfs_files *files, uint64_t id, uint64_t number)
{
    struct files_node *node = dfs_files_node_find(&files->nodes, number);

    if (node == NULL)
        dfs_files_answer_status(
            files, id, DFS_PRECONDITION_FAILED,
            "stale inode number: the file is no longer known to this client; open it again by its path");
    else
        node->is_moving = false;
    return node;
}

bool dfs_files_name_literal(const struct dfs_files *files, struct files_name *name)
{
    if (!dfs_files_has_kernel(files) || name->is_long)
        return false;
    const size_t bytes = strlen(dfs_path_unescape(name->text));

    memcpy(name->text + bytes, "\n", sizeof "\n");
    name->is_beside = false;
    return dfs_path_escape(name->text, name->text);
}

bool dfs_files_name_of(struct dfs_files *files, uint64_t id, uint64_t parent, const char *text,
                       struct files_name *ret_name)
{
    struct files_node *folder = dfs_files_node_of(files, id, parent);

    if (folder == NULL)
        return false;
    if (folder->kind != DFS_KIND_FOLDER)
        dfs_files_answer_status(files, id, DFS_NOT_A_FOLDER, NULL);
    else if (strlen(text) > DFS_PATH_BYTES_MAX)
        dfs_files_answer_status(files, id, DFS_TOO_LARGE, "a path must not exceed 1024 bytes");
    else if (!dfs_files_name_set(ret_name, folder, text))
        dfs_files_answer_status(files, id, DFS_BAD_REQUEST, "invalid file name");
    else if (dfs_files_has_kernel(files) && !dfs_path_escape(ret_name->text, ret_name->text))
        dfs_files_answer_status(files, id, DFS_TOO_LARGE, "a path must not exceed 1024 bytes");
    else
        return true;
    return false;
}

bool dfs_files_name_of_new(struct dfs_files *files, uint64_t id, uint64_t parent, const char *text,
                           struct files_name *ret_name)
{
    if (!dfs_files_name_of(files, id, parent, text, ret_name))
        return false;
    if (ret_name->is_beside && !dfs_files_name_literal(files, ret_name))
        dfs_files_answer_status(files, id, DFS_BAD_REQUEST, "a name cannot contain a newline");
    return !ret_name->is_beside;
}

enum dfs_status dfs_files_address(const struct dfs_files *files, const struct files_node *node, const char *name,
                                  struct files_address *ret_address)
{
    if (dfs_files_names_entries(files) && node->kind != DFS_KIND_FOLDER && dfs_files_node_is_past(node)) {
        name = node->name;
        node = node->parent;
    }
    if (node == NULL)
        return DFS_NOT_FOUND;
    const bool has_entry = node == files->nodes.root ? dfs_files_root_may_move(files) : dfs_files_names_entries(files);

    ret_address->at = has_entry ? node->entry : 0;
    ret_address->within = (struct dfs_w_past){.tick = node->past.tick, .folder = node->past.folder};
    ret_address->within_count = ret_address->at != 0 && node->past.tick != 0;
    if (ret_address->at == 0)
        return dfs_files_path_of(&files->nodes, node, name, ret_address->path);
    (void)snprintf(ret_address->path, sizeof ret_address->path, "%s", name);
    return DFS_OK;
}

uint64_t dfs_files_request_stamp(struct files_request *request)
{
    struct dfs_files *files = request->files;

    request->turn = ++files->nodes.turn;
    request->asked_at = files->clock.now;
    request->session = dfs_files_holds_leases(files) ? files->session.id : 0;
    return request->session;
}
