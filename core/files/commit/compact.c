#include "core/files/commit/compact.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/env/derived.h"
#include "core/env/marks.h"
#include "core/files/cache/refresh.h"
#include "core/files/cache/session.h"

#include <string.h>

/* A share must be larger than the garbage that its commit leaves, or short programs would never catch up. */
#define SHARE_FACTOR 2

#define STALL_NS (2 * DFS_SECONDS)

/* Hosts that write parts of one file close it at about the same time. */
#define GATHER_NS (500 * DFS_MILLISECONDS)
/* A file is idle if this host has seen no new version between two checks. */
#define IDLE_CHECK_NS (15 * DFS_SECONDS)

enum { REWRITE_IDLE, REWRITE_LISTING, REWRITE_READING, REWRITE_WRITING, REWRITE_STATE_COUNT };

static const char *const state_names[REWRITE_STATE_COUNT] = {"IDLE", "LISTING", "READING", "WRITING"};

#define TO(state) (1u << REWRITE_##state)
static const uint32_t state_edges[REWRITE_STATE_COUNT] = {
    [REWRITE_IDLE] = TO(LISTING),
    [REWRITE_LISTING] = TO(IDLE) | TO(READING),
    [REWRITE_READING] = TO(IDLE) | TO(WRITING),
    [REWRITE_WRITING] = TO(IDLE) | TO(LISTING) | TO(READING),
};
static const struct dfs_path paths[] = {
    {REWRITE_IDLE, "begin", TO(LISTING)},
    {REWRITE_LISTING, "OK", TO(READING) | TO(IDLE)},
    {REWRITE_LISTING, "error abandoned stop", TO(IDLE)},
    {REWRITE_READING, "OK", TO(READING) | TO(WRITING)},
    {REWRITE_READING, "error abandoned stop", TO(IDLE)},
    {REWRITE_WRITING, "OK", TO(LISTING) | TO(READING) | TO(IDLE)},
    {REWRITE_WRITING, "error abandoned stop", TO(IDLE)},
};
#undef TO
const struct dfs_gate dfs_files_compaction_gate = {
    "compaction", state_names, state_edges, REWRITE_STATE_COUNT, "the compaction of a file", DFS_GATE_PATHS(paths)};

struct files_rewrite {
    struct dfs_files *files;
    struct files_node *node;
    struct files_call call;
    struct files_pipe pipe;
    unsigned state; /* follows from the command of `call` */

    /* What is left of the server's page. */
    struct dfs_w_span spans[DFS_SPANS_PAGE_MAX];
    uint32_t spans_count;
    uint32_t span;
    uint64_t next;

    /* The batch. */
    struct dfs_w_patch patches[DFS_SPANS_PAGE_MAX];
    uint32_t patches_count;
    uint64_t size_bytes; /* of the version that it reads */
    uint8_t *bytes;
    uint64_t count;
};

static void begin(struct dfs_files *files);
static void advance(struct files_rewrite *rewrite);

static void release_closes(struct files_compaction *compaction)
{
    compaction->owed_bytes = 0;
    dfs_client_timer_stop(&compaction->stall);
    dfs_files_wake(&compaction->closes, DFS_OK, NULL);
}

static void on_stall(struct client_timer *timer)
{
    release_closes(dfs_container_of(timer, struct files_compaction, stall));
}

static void note_progress(struct files_compaction *compaction)
{
    if (!dfs_list_empty(&compaction->closes))
        dfs_client_timer_set_after(&compaction->stall, STALL_NS);
}

static void note_stored(struct files_compaction *compaction, uint64_t bytes)
{
    compaction->owed_bytes -= dfs_min(bytes, compaction->owed_bytes);
    if (compaction->owed_bytes == 0)
        release_closes(compaction);
}

static void on_refreshed(struct files_request *request, enum dfs_status status, const char *words)
{
    if (status == DFS_OK && !request->files->is_stopping && !dfs_files_session_admits(request))
        return; /* an idle mount has no session */
    if (status == DFS_OK && !request->files->is_over)
        dfs_files_compact(request->files, request->node);
    dfs_files_end_status(request, status, words);
}

static void on_gathered(struct client_timer *timer)
{
    struct dfs_files *files = dfs_container_of(timer, struct dfs_files, compaction.gather);
    struct dfs_list *at;

    while ((at = dfs_list_pop(&files->compaction.deferred)) != NULL) {
        struct files_request *request = dfs_files_request_new(files, 0, DFS_FILES_GET_ATTRIBUTES, sizeof *request);

        request->node = dfs_container_of(at, struct files_node, compacts);
        request->go = on_refreshed;
        dfs_files_refresh(request, FILES_REFRESH_CONTENT);
    }
}

/* Other hosts are not asked to compact meanwhile, so this one must include what they commit. */
static void compact_newest(struct dfs_files *files, struct files_node *node, dfs_duration_ns after_ns)
{
    struct files_compaction *compaction = &files->compaction;

    if (!dfs_files_runs_always(files)) {
        dfs_files_compact(files, node);
    } else if (!files->is_stopping && !dfs_list_linked(&node->compacts)) {
        if (dfs_list_empty(&compaction->deferred))
            dfs_client_timer_set_after(&compaction->gather, after_ns);
        dfs_list_push(&compaction->deferred, &dfs_files_node_use(node)->compacts);
    }
}

static struct files_busy *busy_slot(struct dfs_files *files, uint64_t node)
{
    for (size_t i = 0; i < FILES_BUSY_MAX; i++) {
        if (files->compaction.busy[i].node == node)
            return &files->compaction.busy[i];
    }
    return NULL;
}

/* Packs make small blocks cheap enough to leave more of them until the file is idle. */
static void note_busy(struct dfs_files *files, const struct files_node *node)
{
    struct files_busy *slot = busy_slot(files, 0);

    if (!dfs_files_runs_always(files) || files->is_stopping || slot == NULL || busy_slot(files, node->number) != NULL)
        return;
    *slot = (struct files_busy){.node = node->number};
    if (!dfs_heap_has(&files->compaction.idle.item))
        dfs_client_timer_set_after(&files->compaction.idle, IDLE_CHECK_NS);
}

static void on_idle_check(struct client_timer *timer)
{
    struct dfs_files *files = dfs_container_of(timer, struct dfs_files, compaction.idle);

    for (struct files_busy *slot = files->compaction.busy; slot < files->compaction.busy + FILES_BUSY_MAX; slot++) {
        struct files_node *node = dfs_files_node_find(&files->nodes, slot->node);

        if (node != NULL && node->version != slot->version) {
            slot->version = node->version;
            dfs_client_timer_set_after(timer, IDLE_CHECK_NS);
            continue;
        }
        slot->node = 0;
        if (node != NULL)
            compact_newest(files, node, 0);
    }
}

static void end(struct files_rewrite *rewrite, const char *event)
{
    struct dfs_files *files = rewrite->files;

    if (!files->is_over)
        dfs_derived_step(&files->env, &dfs_files_compaction_gate, rewrite->state, REWRITE_IDLE, event);
    dfs_files_call_drop(&files->adapter, &rewrite->call);
    dfs_files_pipe_close(&files->adapter, &rewrite->pipe);
    dfs_files_node_leave(&files->nodes, rewrite->node);
    dfs_free(rewrite->bytes);
    dfs_free(rewrite);
    files->compaction.rewrite = NULL;
    files->compaction.file = (struct dfs_id){{0}};
    begin(files);
    if (files->compaction.rewrite == NULL)
        release_closes(&files->compaction);
}

static void on_push(struct files_pipe *pipe, const struct files_push *push)
{
    struct files_rewrite *rewrite = dfs_container_of(pipe, struct files_rewrite, pipe);

    DFS_ASSERT(rewrite->count + push->offset + push->bytes <= rewrite->files->config.bounds.compact);
    memcpy(rewrite->bytes + rewrite->count + push->offset, push->buf->bytes + push->buf_offset, push->bytes);
    dfs_files_pushed(&rewrite->files->adapter, push->token, DFS_OK);
}

static void on_pull(struct files_pipe *pipe, const struct files_pull *pull)
{
    const struct files_rewrite *rewrite = dfs_container_of(pipe, struct files_rewrite, pipe);
    const uint64_t offset = dfs_min(pull->offset, rewrite->count);
    const uint64_t count = dfs_min(pull->bytes, rewrite->count - offset);

    memcpy(pull->buf->bytes + pull->buf_offset, rewrite->bytes + offset, count);
    dfs_files_pulled(&rewrite->files->adapter, pull->token, count, DFS_OK);
}

static const struct files_pipe_ops pipe_ops = {.pull = on_pull, .push = on_push};

static void on_done(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_rewrite *rewrite = dfs_container_of(call, struct files_rewrite, call);
    const struct dfs_m_extents_page *page = result->message;
    const struct dfs_m_put_done *done = result->message;

    if (result->status != DFS_OK) {
        end(rewrite, "error");
        return;
    }
    note_progress(&rewrite->files->compaction);
    if (result->number == DFS_MSG_EXTENTS_PAGE) {
        for (rewrite->spans_count = 0; rewrite->spans_count < page->spans_count; rewrite->spans_count++)
            rewrite->spans[rewrite->spans_count] = page->spans[rewrite->spans_count];
        rewrite->span = 0;
        rewrite->next = page->next;
    } else if (result->number == DFS_MSG_GET_PLAN) {
        struct dfs_w_span *span = &rewrite->spans[rewrite->span];

        rewrite->patches[rewrite->patches_count++] =
            (struct dfs_w_patch){span->from, span->from + result->bytes, DFS_PATCH_UPLOAD};
        rewrite->count += result->bytes;
        span->from += result->bytes;
    } else {
        dfs_client_forget_plans(rewrite->files->adapter.client, &rewrite->node->file);
        note_stored(&rewrite->files->compaction, rewrite->count);
        rewrite->patches_count = 0;
        rewrite->count = 0;
        if (done->may_compact != 0) {
            DFS_MARK(&rewrite->files->adapter.env, MOUNT_COMPACTION_CONTINUES);
            compact_newest(rewrite->files, rewrite->node, 0);
        }
    }
    advance(rewrite);
}

static void start_call(struct files_rewrite *rewrite, enum dfs_client_command code, const void *argument)
{
    const unsigned from = rewrite->state;

    rewrite->state = code == DFS_CLIENT_EXTENTS ? REWRITE_LISTING
                     : code == DFS_CLIENT_GET   ? REWRITE_READING
                                                : REWRITE_WRITING;
    dfs_derived_step(&rewrite->files->env, &dfs_files_compaction_gate, from, rewrite->state,
                     from == REWRITE_IDLE ? "begin" : "OK");
    dfs_files_call_start(&rewrite->files->adapter, &rewrite->call, code, argument, on_done);
}

/* The bytes to read next; 0: the batch is complete, or the page is used up. Only a batch's first span is split. */
static uint64_t next_bytes(struct files_rewrite *rewrite)
{
    const uint64_t room = rewrite->files->config.bounds.compact - rewrite->count;

    for (; rewrite->span < rewrite->spans_count; rewrite->span++) {
        const struct dfs_w_span *span = &rewrite->spans[rewrite->span];
        const uint64_t to = dfs_min(span->to, rewrite->size_bytes);

        if (span->from < to)
            return to - span->from > room && rewrite->count > 0 ? 0 : dfs_min(to - span->from, room);
    }
    return 0;
}

static void fetch(struct files_rewrite *rewrite, const char *path, uint64_t bytes)
{
    struct dfs_files *files = rewrite->files;
    const uint64_t from = rewrite->spans[rewrite->span].from;
    const struct dfs_client_get get = {.path = path,
                                       .file = files->compaction.file,
                                       .sink = rewrite->pipe.number,
                                       .first = from,
                                       .last = from + bytes - 1};

    if (rewrite->bytes == NULL)
        rewrite->bytes = dfs_alloc(files->config.bounds.compact);
    start_call(rewrite, DFS_CLIENT_GET, &get);
}

static void store(struct files_rewrite *rewrite, const char *path)
{
    struct dfs_files *files = rewrite->files;
    const struct dfs_client_put put = {
        .path = path,
        .source = rewrite->pipe.number,
        .size_bytes = rewrite->count,
        .ack = DFS_ACK_ALL, /* the old blocks are deleted, so the new ones must be at least as safe */
        .durability = DFS_DURABILITY_SYNC,
        .block_size_bytes = DFS_BLOCK_BYTES_MAX,
        .rereadable = true,
        .entry = rewrite->node->entry,
        .session = files->session.id,
        .edit = {.kind = DFS_EDIT_COMPACT, .base = files->compaction.file},
        .is_patch = true,
        .patches = rewrite->patches,
        .patches_count = rewrite->patches_count};

    start_call(rewrite, DFS_CLIENT_PUT, &put);
}

static void list(struct files_rewrite *rewrite, struct dfs_id file)
{
    const bool is_busy = busy_slot(rewrite->files, rewrite->node->number) != NULL;

    start_call(rewrite, DFS_CLIENT_EXTENTS,
               &(struct dfs_m_extents){file, is_busy ? DFS_SPANS_BUSY : DFS_SPANS_FRAGMENTED, rewrite->next});
}

static void advance(struct files_rewrite *rewrite)
{
    struct dfs_files *files = rewrite->files;
    char path[DFS_PATH_BYTES_MAX + 1];

    if (rewrite->count == 0) {
        files->compaction.file = rewrite->node->file;
        rewrite->size_bytes = rewrite->node->size_bytes;
    }
    const uint64_t bytes = next_bytes(rewrite);
    const bool is_complete = bytes == 0 && rewrite->count == 0 && rewrite->next == UINT64_MAX;

    (void)dfs_files_path_said(&files->nodes, rewrite->node, path);
    if (is_complete || rewrite->node->is_frozen || !dfs_files_session_is_usable(files))
        end(rewrite, is_complete ? "OK" : "abandoned");
    else if (bytes > 0)
        fetch(rewrite, path, bytes);
    else if (rewrite->count > 0)
        store(rewrite, path);
    else
        list(rewrite, files->compaction.file);
}

static void begin(struct dfs_files *files)
{
    struct dfs_list *at = files->compaction.rewrite == NULL ? dfs_list_pop(&files->compaction.queue) : NULL;

    if (at == NULL)
        return;
    struct files_rewrite *rewrite = dfs_alloc_zero(sizeof *rewrite);

    rewrite->files = files;
    rewrite->node = dfs_container_of(at, struct files_node, compacts);
    files->compaction.rewrite = rewrite;
    dfs_files_pipe_open(&files->adapter, &rewrite->pipe, &pipe_ops);
    list(rewrite, rewrite->node->file);
}

void dfs_files_compaction_init(struct dfs_files *files)
{
    dfs_list_init(&files->compaction.queue);
    dfs_list_init(&files->compaction.closes);
    dfs_list_init(&files->compaction.deferred);
    dfs_client_timer_init(&files->compaction.gather, &files->clock, on_gathered);
    dfs_client_timer_init(&files->compaction.idle, &files->clock, on_idle_check);
    dfs_client_timer_init(&files->compaction.stall, &files->clock, on_stall);
}

void dfs_files_compact(struct dfs_files *files, struct files_node *node)
{
    if (files->is_stopping || dfs_list_linked(&node->compacts))
        return;
    dfs_list_push(&files->compaction.queue, &dfs_files_node_use(node)->compacts);
    begin(files);
}

void dfs_files_compact_after_commit(struct dfs_files *files, struct files_node *node)
{
    note_busy(files, node);
    if (node->state.hole_bytes > 0)
        compact_newest(files, node, GATHER_NS);
    else
        dfs_files_compact(files, node);
}

static bool is_compacted(const struct dfs_files *files, const struct files_node *node)
{
    return dfs_list_linked(&node->compacts) ||
           (files->compaction.rewrite != NULL && files->compaction.rewrite->node == node);
}

void dfs_files_compaction_charge(struct dfs_files *files, const struct files_node *node, uint64_t bytes)
{
    if (!dfs_files_runs_always(files) && is_compacted(files, node))
        files->compaction.owed_bytes += SHARE_FACTOR * bytes + 1; /* at least one batch */
}

bool dfs_files_compaction_admits_close(struct files_request *request, const struct files_node *node)
{
    struct files_compaction *compaction = &request->files->compaction;

    if (compaction->owed_bytes == 0 || !is_compacted(request->files, node))
        return true;
    dfs_list_push(&compaction->closes, &request->waits);
    if (!dfs_heap_has(&compaction->stall.item))
        note_progress(compaction);
    return false;
}

void dfs_files_compaction_stop(struct dfs_files *files)
{
    struct dfs_list *at;

    dfs_client_timer_stop(&files->compaction.gather);
    dfs_client_timer_stop(&files->compaction.idle);
    memset(files->compaction.busy, 0, sizeof files->compaction.busy);
    while ((at = dfs_list_pop(&files->compaction.queue)) != NULL ||
           (at = dfs_list_pop(&files->compaction.deferred)) != NULL)
        dfs_files_node_leave(&files->nodes, dfs_container_of(at, struct files_node, compacts));
    if (files->compaction.rewrite != NULL)
        end(files->compaction.rewrite, "stop");
}
