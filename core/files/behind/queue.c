#include "core/files/behind/queue.h"

#include "core/base/hash.h"
#include "core/base/minmax.h"
#include "core/env/derived.h"
#include "core/files/cache/dircache.h"
#include "core/files/dirty/dirty.h"
#include "core/files/cache/session.h"
#include "core/files/commit/failure.h"
#include "core/files/commit/writeback.h"
#include "core/wire/value.h"

#include <stdio.h>
#include <string.h>

/* A batch is released after this time, or with this share of the queue. */
#define BATCH_NS (20 * DFS_MILLISECONDS)
#define BATCH_SHARE 8
/* Programs wait while the queue has an older change or more data, which limits what a crash loses. */
#define AGE_MAX_NS DFS_SECONDS
#define PAUSE_NS (60 * DFS_SECONDS)

enum {
    CHANGE_NEW,
    CHANGE_BATCHED,
    CHANGE_BLOCKED,
    CHANGE_READY,
    CHANGE_SENT,
    CHANGE_STORED,
    CHANGE_LOST,
    CHANGE_WITHDRAWN,
    CHANGE_STATE_COUNT
};

static const char *const state_names[CHANGE_STATE_COUNT] = {"NEW",  "BATCHED", "BLOCKED", "READY",
                                                            "SENT", "STORED",  "LOST",    "WITHDRAWN"};

#define TO(state) (1u << CHANGE_##state)
static const uint32_t state_edges[CHANGE_STATE_COUNT] = {
    [CHANGE_NEW] = TO(BATCHED),
    [CHANGE_BATCHED] = TO(BLOCKED) | TO(READY) | TO(WITHDRAWN),
    [CHANGE_BLOCKED] = TO(READY) | TO(WITHDRAWN),
    [CHANGE_READY] = TO(SENT) | TO(STORED) | TO(LOST),
    [CHANGE_SENT] = TO(READY) | TO(STORED) | TO(LOST),
};
static const struct dfs_path paths[] = {
    {CHANGE_NEW, "command", TO(BATCHED)},
    {CHANGE_BATCHED, "timeout batch_full urgent", TO(BLOCKED) | TO(READY)},
    {CHANGE_BLOCKED, "turn", TO(READY)},
    {CHANGE_READY, "turn", TO(SENT)},
    {CHANGE_READY, "OK", TO(STORED)},
    {CHANGE_READY, "doomed error", TO(LOST)},
    {CHANGE_SENT, "OK", TO(STORED)},
    {CHANGE_SENT, "error", TO(LOST)},
    {CHANGE_SENT, "session_over", TO(READY)},
    {CHANGE_BATCHED, "command", TO(WITHDRAWN)},
    {CHANGE_BLOCKED, "command", TO(WITHDRAWN)},
};
#undef TO
const struct dfs_gate dfs_files_queue_gate = {
    "write_behind",       state_names, state_edges, CHANGE_STATE_COUNT, "a change in a mount's write-behind queue",
    DFS_GATE_PATHS(paths)};

struct queued {
    struct files_request base; /* node: what is changed; text: the message */
    struct dfs_list link;
    struct dfs_list ready;
    uint64_t serial;
    enum dfs_client_command code;
    struct files_node *folders[2]; /* with a use; or NULL */
    uint64_t names[2];             /* hashes with the directory, or 0; a collision only costs time */
    uint64_t bytes;
    uint64_t handle;   /* whose close has queued this commit */
    uint32_t blockers; /* earlier changes that it waits for */
    bool is_sent;
    enum dfs_status doom; /* one of them has failed */
    uint8_t traced;
};

static void trace_state(struct queued *change, const char *event)
{
    struct dfs_files *files = change->base.files;
    const unsigned state = change->is_sent                          ? CHANGE_SENT
                           : change->serial > files->queue.released ? CHANGE_BATCHED
                           : change->blockers > 0                   ? CHANGE_BLOCKED
                                                                    : CHANGE_READY;

    dfs_derived_follow(&files->env, &dfs_files_queue_gate, &change->traced, state, event);
}

static void trace_end(const struct queued *change, enum dfs_status status)
{
    const bool is_doomed = change->traced == CHANGE_READY && change->doom != DFS_OK;

    dfs_derived_step(&change->base.files->env, &dfs_files_queue_gate, change->traced,
                     status == DFS_OK ? CHANGE_STORED : CHANGE_LOST,
                     status == DFS_OK ? "OK"
                     : is_doomed      ? "doomed"
                                      : "error");
}

static bool creates(const struct queued *change)
{
    return change->code == DFS_CLIENT_CREATE || change->code == DFS_CLIENT_MAKE;
}

static bool is_commit(const struct queued *change)
{
    return change->code == DFS_CLIENT_PUT;
}

static bool depends(const struct queued *later, const struct queued *earlier)
{
    if (later->base.node == earlier->base.node ||
        (later->code == DFS_CLIENT_UNLINK && earlier->code != DFS_CLIENT_UNLINK))
        return true;
    for (size_t i = 0; i < 2; i++) {
        if (later->folders[i] == earlier->base.node || earlier->folders[i] == later->base.node ||
            (later->names[i] != 0 && (later->names[i] == earlier->names[0] || later->names[i] == earlier->names[1])))
            return true;
    }
    return false;
}

/* Marks the nodes for the barriers. `by`: 1, or UINT32_MAX, which wraps around to one less. */
static void count(const struct queued *change, uint32_t by)
{
    struct files_node *node = change->base.node;

    if (is_commit(change)) {
        node->writers += by; /* so that nothing else commits or drops it */
        node->is_closing = by == 1;
    } else {
        node->queued += by;
    }
    if (creates(change))
        node->is_unborn = by == 1;
    if (creates(change) || change->code == DFS_CLIENT_SET_ATTRIBUTES)
        node->unready += by;
    for (size_t i = 0; i < 2 && change->folders[i] != NULL; i++)
        change->folders[i]->queued += by;
    if (node->dirty != NULL)
        dfs_files_dirty_due(node->dirty);
    change->base.files->queue.count += by;
}

/* The end of a change ---------------------------------------------------------------------------------------------- */

/* A directory without a path was lost itself, which is recorded already. */
static void note_loss(struct dfs_files *files, const struct files_node *folder)
{
    char path[DFS_PATH_BYTES_MAX + 1];

    if (folder != NULL && dfs_files_path_of(&files->nodes, folder, "", path) == DFS_OK)
        dfs_files_losses_add(&files->queue.losses, path);
}

static void report(const struct queued *change, enum dfs_status status, const char *words)
{
    struct dfs_files *files = change->base.files;
    char path[DFS_PATH_BYTES_MAX + 1];
    char text[DFS_PATH_BYTES_MAX + 2 * DFS_WORDS_BYTES_MAX];

    (void)snprintf(text, sizeof text, "%s: write-behind could not store %s: %.*s",
                   dfs_files_path_said(&files->nodes, change->base.node, path),
                   creates(change) || is_commit(change) ? "this new file or directory"
                                                        : "a rename, removal or change of attributes",
                   DFS_WORDS_BYTES_MAX, words != NULL ? words : dfs_status_words(status));
    dfs_trace_note(&files->env, status, text);
    note_loss(files, is_commit(change) ? change->base.node->parent : change->folders[0]);
    note_loss(files, change->folders[1]);
    files->queue.errors++;
    files->queue.error = status == DFS_NO_SPACE || status == DFS_QUOTA_EXCEEDED ? status : DFS_IO;
    files->queue.paused_until = files->clock.now + PAUSE_NS;
}

static void lose_node(struct dfs_files *files, struct files_node *node)
{
    dfs_list_each(at, &files->handles_all)
    {
        struct files_handle *handle = dfs_container_of(at, struct files_handle, link);

        if (handle->node == node && node->kind == DFS_KIND_FILE) {
            handle->error = files->queue.error;
            handle->is_broken = true;
        }
    }
    if (node->dirty != NULL)
        dfs_files_discard(node->dirty, files->queue.error, NULL);
    node->state.is_removed = 1;
    dfs_files_node_unname(&files->nodes, node);
    dfs_files_dircache_drop(node);
}

/* From now on, programs see what the server has. */
static void undo(const struct queued *change)
{
    struct files_node *node = change->base.node;

    node->cache = 0;
    node->seen_at = 0;
    node->is_lost |= change->code != DFS_CLIENT_UNLINK;
    node->is_scratch &= node->state.is_reserved != 0; /* it was committed before its removal failed */
    if (creates(change))
        lose_node(change->base.files, node);
    for (size_t i = 0; i < 2 && change->folders[i] != NULL; i++)
        dfs_files_dircache_drop(change->folders[i]);
}

static void note_ready(struct queued *change, const char *event)
{
    struct files_queue *queue = &change->base.files->queue;

    if (change->blockers == 0 && change->serial <= queue->released && !change->is_sent &&
        !dfs_list_linked(&change->ready))
        dfs_list_push(&queue->ready, &change->ready);
    trace_state(change, event);
}

static void dequeue(struct queued *change, enum dfs_status status, const char *words)
{
    struct dfs_files *files = change->base.files;
    struct files_queue *queue = &files->queue;

    for (struct dfs_list *at = change->link.next; at != &queue->changes; at = at->next) {
        struct queued *later = dfs_container_of(at, struct queued, link);

        if (later->blockers == 0 || !depends(later, change))
            continue;
        later->blockers--;
        later->doom = later->doom == DFS_OK ? status : later->doom;
        note_ready(later, "turn");
    }
    dfs_list_remove(&change->link);
    count(change, UINT32_MAX);
    queue->bytes -= change->bytes;
    queue->active_at = files->clock.now;
    queue->is_due = true;
    if (status != DFS_OK) {
        report(change, status, words);
        undo(change);
    }
    dfs_files_node_leave(&files->nodes, change->folders[0]);
    dfs_files_node_leave(&files->nodes, change->folders[1]);
    dfs_files_end_status(&change->base, status, NULL);
}

static void finish(struct files_request *request, enum dfs_status status, const char *words)
{
    struct queued *change = dfs_container_of(request, struct queued, base);

    trace_end(change, status);
    dequeue(change, status, words);
}

/* The node already has its name and attributes, which later changes may have advanced. */
static void born(struct queued *change, const struct dfs_m_made *made)
{
    struct files_node *node = change->base.node;

    node->file = made->item.file;
    node->version = made->item.version;
    if (node->dirty != NULL)
        node->dirty->base = node->file;
    if (node->kind == DFS_KIND_FOLDER && node->lease.is_exclusive)
        node->lease.id = dfs_max(node->lease.id, made->lease.id);
}

static void on_replied(struct files_call *call, const struct dfs_client_result *result)
{
    struct queued *change = dfs_container_of(call, struct queued, base.call);
    struct dfs_files *files = change->base.files;
    const struct dfs_m_made *made = result->message;

    dfs_files_session_check(files, change->base.session, result->status);
    /* Only the end of the session keeps the request from taking effect later, out of order. */
    if (result->status == DFS_TIMEOUT || result->status == DFS_UNREACHABLE || result->status == DFS_UNAVAILABLE)
        dfs_files_session_abandon(files, change->base.session);
    if (result->status == DFS_OK && creates(change) && made->item.entry == change->base.node->entry)
        born(change, made);
    if (result->status == DFS_OK && change->code == DFS_CLIENT_UNLINK) /* a commit before it has said otherwise */
        change->base.node->state.is_removed = made->names_left == 0;
    change->base.node->turn = ++files->nodes.turn;
    if (result->status == DFS_OK && change->code == DFS_CLIENT_CREATE && made->state.is_removed != 0)
        finish(&change->base, DFS_IO, "its name expired before the metadata server's reply arrived");
    else
        finish(&change->base, result->status, result->words);
}

/* Sending ---------------------------------------------------------------------------------------------------------- */

static void send(struct queued *change)
{
    struct files_request *request = &change->base;
    const struct files_node *node = request->node;
    const bool has_content = is_commit(change) && dfs_files_has_changes(node) && !node->is_scratch;

    change->is_sent = true;
    if (change->doom == DFS_OK && (!is_commit(change) || has_content))
        trace_state(change, "turn");
    if (change->doom != DFS_OK)
        finish(request, change->doom, NULL);
    else if (!is_commit(change))
        dfs_files_call_start(&request->files->adapter, &request->call, change->code, request->text, on_replied);
    else if (has_content)
        dfs_files_commit(node->dirty, request, node->dirty->change, false);
    else
        finish(request, node->state.is_reserved != 0 && !node->is_scratch ? DFS_IO : DFS_OK, NULL);
}

static void release(struct files_queue *queue, uint64_t serial, const char *event)
{
    struct dfs_list *at = &queue->changes;

    while (at->prev != &queue->changes && dfs_container_of(at->prev, struct queued, link)->serial > queue->released)
        at = at->prev;
    queue->released = dfs_max(queue->released, serial);
    for (; at != &queue->changes; at = at->next)
        note_ready(dfs_container_of(at, struct queued, link), event);
    queue->is_due = true;
    if (queue->released < queue->newest)
        dfs_client_timer_set_after(&queue->timer, BATCH_NS);
    else
        dfs_client_timer_stop(&queue->timer);
}

/* A file that was just closed often gets its attributes next, which can still join its commit. */
static void on_timer(struct client_timer *timer)
{
    struct files_queue *queue = dfs_container_of(timer, struct files_queue, timer);

    release(queue, queue->newest - (queue->released + 1 < queue->newest), "timeout");
}

static const struct queued *oldest_of(const struct files_queue *queue)
{
    return queue->count > 0 ? dfs_container_of(queue->changes.next, struct queued, link) : NULL;
}

static bool has_room(const struct dfs_files *files)
{
    const struct files_queue *queue = &files->queue;

    return queue->count == 0 ||
           (queue->count < files->config.bounds.behind && queue->bytes < DFS_QUEUE_BYTES &&
            dfs_list_empty(&queue->draining) && files->clock.now - oldest_of(queue)->base.asked_at < AGE_MAX_NS);
}

void dfs_files_queue_advance(struct dfs_files *files)
{
    struct files_queue *queue = &files->queue;
    struct dfs_list *at;

    if (queue->is_urgent)
        release(queue, queue->newest, "urgent");
    while ((at = dfs_list_pop(&queue->ready)) != NULL)
        send(dfs_container_of(at, struct queued, ready));
    queue->is_due = queue->is_urgent = false;
    queue->settled = queue->count > 0 ? oldest_of(queue)->serial - 1 : queue->newest;
    if (queue->count == 0)
        dfs_files_wake(&queue->draining, DFS_OK, NULL);
    if (has_room(files))
        dfs_files_wake(&queue->blocked, DFS_OK, NULL);
}

/* Adding ----------------------------------------------------------------------------------------------------------- */

bool dfs_files_queue_admits(struct files_request *request)
{
    struct files_queue *queue = &request->files->queue;

    if (has_room(request->files))
        return true;
    dfs_list_push(&queue->blocked, &request->waits);
    if (oldest_of(queue)->serial > queue->released)
        release(queue, queue->newest, "urgent");
    return false;
}

void dfs_files_queue_add(struct dfs_files *files, const struct files_change *change)
{
    struct files_queue *queue = &files->queue;
    struct queued *added = dfs_files_request_new(files, 0, DFS_FILES_FLUSH, sizeof *added);
    const struct files_name *const names[] = {change->name, change->to};

    added->base.node = dfs_files_node_use(change->node);
    added->base.go = finish;
    added->base.session = files->session.id;
    added->serial = ++queue->newest;
    added->code = change->code;
    added->handle = change->handle;
    dfs_list_init(&added->ready);
    if (is_commit(added))
        added->bytes = dfs_files_visible_size(change->node);
    else
        added->base.text = dfs_message_copy(dfs_client_request_of(change->code), change->message);
    if (change->code == DFS_CLIENT_SET_ATTRIBUTES)
        added->folders[0] = dfs_files_node_use(change->node->parent);
    for (size_t i = 0; i < 2 && names[i] != NULL; i++) {
        added->folders[i] = dfs_files_node_use(names[i]->parent);
        added->names[i] = dfs_hash64(names[i]->parent->number, names[i]->text, strlen(names[i]->text)) | 1;
    }
    dfs_list_each(at, &queue->changes) added->blockers += depends(added, dfs_container_of(at, struct queued, link));
    dfs_list_push(&queue->changes, &added->link);
    count(added, 1);
    queue->bytes += added->bytes;
    trace_state(added, "command");
    if (queue->newest - queue->released > files->config.bounds.behind / BATCH_SHARE)
        release(queue, queue->newest - 1, "batch_full");
    else if (!dfs_heap_has(&queue->timer.item))
        dfs_client_timer_set_after(&queue->timer, BATCH_NS);
}

/* The commit that is queued for the node, if no later change waits for it. */
static struct queued *last_commit_of(struct files_queue *queue, const struct files_node *node)
{
    for (struct dfs_list *at = queue->changes.prev; at != &queue->changes; at = at->prev) {
        struct queued *change = dfs_container_of(at, struct queued, link);

        if (change->base.node == node || change->code == DFS_CLIENT_UNLINK)
            return change->base.node == node && is_commit(change) ? change : NULL;
    }
    return NULL;
}

void dfs_files_queue_withdraw(struct dfs_files *files, const struct files_handle *handle)
{
    struct queued *commit = handle->node->is_closing ? last_commit_of(&files->queue, handle->node) : NULL;
    const bool is_waiting = commit != NULL && !commit->is_sent && !dfs_list_linked(&commit->ready);

    if (!is_waiting || commit->handle != handle->number || commit->bytes > 0 || commit->doom != DFS_OK)
        return;
    dfs_derived_step(&files->env, &dfs_files_queue_gate, commit->traced, CHANGE_WITHDRAWN, "command");
    dequeue(commit, DFS_OK, NULL);
}

void dfs_files_queue_abort(struct dfs_files *files)
{
    struct files_queue *queue = &files->queue;

    dfs_list_each(at, &queue->changes)
    {
        struct queued *change = dfs_container_of(at, struct queued, link);

        change->doom = DFS_SESSION_ENDED;
        if (dfs_files_call_runs(&change->base.call)) { /* a commit ends when its writes are discarded */
            dfs_files_call_drop(&files->adapter, &change->base.call);
            change->is_sent = false;
            note_ready(change, "session_over");
        }
    }
    queue->is_urgent = queue->is_due = true;
}

void dfs_files_queue_init(struct dfs_files *files)
{
    struct files_queue *queue = &files->queue;

    dfs_list_init(&queue->changes);
    dfs_list_init(&queue->ready);
    dfs_list_init(&queue->draining);
    dfs_list_init(&queue->blocked);
    dfs_client_timer_init(&queue->timer, &files->clock, on_timer);
    if (files->config.follows_loss) {
        queue->errors = 1;
        queue->error = DFS_IO;
        dfs_files_losses_assume(&queue->losses, files->nodes.root_path);
    }
}
