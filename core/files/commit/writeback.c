#include "core/files/commit/writeback.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"
#include "core/env/trace.h"
#include "core/files/cache/refresh.h"
#include "core/files/cache/session.h"
#include "core/files/commit/compact.h"
#include "core/files/commit/patch.h"
#include "core/files/commit/rebase.h"
#include "core/files/commit/truncation.h"
#include "core/files/commit/unpark.h"
#include "core/files/dirty/appends.h"
#include "core/files/dirty/backpressure.h"
#include "core/files/dirty/by_path.h"
#include "core/files/dirty/fill.h"
#include "core/files/dirty/invariants.h"
#include "core/files/dirty/origin.h"
#include "core/files/dirty/pages.h"
#include "core/files/dirty/upload.h"
#include "core/files/state/suspension.h"

#include <stdio.h>

/* Every so many blocks, an append also merges the small ones at the end of the file. */
#define COMPACT_EVERY 8

/* After one conflict the server gives this host the next turn, so a second one is rare. */
#define CONFLICTS_MAX 2

/* A timed commit waits this long for an append that is certainly complete. */
#define GATHER_NS (500 * DFS_MILLISECONDS)

#define LOST_WORDS "cannot store written data in the local cache: the cache is full, or its disk has failed"

#define QUOTA_WORDS "the file is incomplete because it exceeded a quota; see dfs quota list"

#define FULL_WORDS \
    "the file is incomplete because the cluster is full; deleted files occupy space until the trash is emptied, see " \
    "dfs df"

/* What a commit waits for while it is PREPARING. */
struct files_preparation {
    struct files_request base;
    struct files_dirty *dirty;
};

static void set_tail_merge(struct files_dirty *dirty, bool is_running)
{
    if (dirty->tail_merge != FILES_TAIL_MERGE_SKIPPED)
        dirty->tail_merge = is_running ? FILES_TAIL_MERGE_RUNNING : FILES_TAIL_MERGE_ALLOWED;
}

static void enter(struct files_dirty *dirty, enum files_dirty_phase next, const char *why)
{
    DFS_GATE(&dirty->files->env, &dfs_files_dirty_gate, dirty->phase, next, why);
    if (next == FILES_DIRTY_IDLE) {
        set_tail_merge(dirty, false);
        dfs_files_by_path_forget_lookup(dirty);
    }
    dfs_files_dirty_assert_entered(dirty);
    dfs_files_dirty_due(dirty);
}

void dfs_files_writeback_enter(struct files_dirty *dirty, enum files_dirty_phase next, const char *why)
{
    enter(dirty, next, why);
}

/* Failures --------------------------------------------------------------------------------------------------------- */

static enum dfs_status lack_of(const struct files_dirty *dirty)
{
    return dirty->refusal != DFS_OK ? dirty->refusal : DFS_NO_SPACE;
}

static bool is_refusal(enum dfs_status status)
{
    return status == DFS_NO_SPACE || status == DFS_QUOTA_EXCEEDED;
}

const char *dfs_files_refusal_words(enum dfs_status refusal)
{
    DFS_ASSERT(is_refusal(refusal));
    return refusal == DFS_NO_SPACE ? FULL_WORDS : QUOTA_WORDS;
}

/* Ends the upload, if there is one, without success. What a stream had dropped from the stage is lost. */
static void upload_abort(struct files_dirty *dirty)
{
    if (dirty->upload == NULL)
        return;
    if (dirty->phase == FILES_DIRTY_STREAMING) /* the next one is worthwhile only when much more is there */
        dirty->stream_from = 2 * dirty->size_bytes;
    dfs_files_upload_free(dirty->upload);
    dfs_files_dirty_lose(dirty, 0, dirty->sent_to, lack_of(dirty));
    dirty->sent_to = 0;
    dirty->wants_sent = false;
}

/* The changes stay, and a later fsync or close tries again. */
static void fail(struct files_dirty *dirty, enum dfs_status status, const char *words)
{
    const bool is_refused = dirty->refusal != DFS_OK && status == dirty->refusal;

    dfs_files_suspension_refuse(dirty->files, dirty->node, words != NULL ? words : dfs_status_words(status));
    dirty->failed = dirty->change;
    dirty->is_commit_due = false;
    dfs_files_by_path_end(dirty);
    /* The next write reports it. A log is also closed by its writer's child processes, which ignore the result. */
    if (is_refused && (dfs_list_empty(&dirty->flushes) ||
                       (dfs_files_policy_is_timed(dirty) && !dfs_files_policy_wants_sync(dirty)))) {
        dirty->refuses_until = DFS_NEVER;
        dfs_files_dirty_schedule_commit(dirty);
    }
    if (dfs_list_empty(&dirty->flushes) && words != NULL)
        dfs_trace_note(&dirty->files->env, status, words); /* no program would hear of it */
    dfs_files_wake(&dirty->flushes, status, words);
    if (is_refused) /* that write may be waiting for room already */
        dfs_files_wake(&dirty->files->blocked, DFS_OK, NULL);
}

void dfs_files_writeback_discard(struct files_dirty *dirty, enum dfs_status status, const char *words)
{
    struct dfs_files *files = dirty->files;
    struct files_node *node = dirty->node;

    if (!dfs_files_has_changes(node))
        return;
    if (dirty->mapped_change > dirty->committed || dfs_files_is_ending(files))
        dfs_files_note_loss(files, node);
    dfs_list_each(at, &files->handles_all)
    {
        struct files_handle *handle = dfs_container_of(at, struct files_handle, link);

        if (handle->target == node && handle->change > dirty->committed) {
            handle->error = status;
            handle->has_unreported_loss = true;
        }
    }
    upload_abort(dirty);
    dfs_files_rebase_drop(dirty);
    dfs_files_truncation_end(dirty, false);
    dfs_files_fills_drop(dirty);
    dfs_files_layout_drop(&dirty->layout);
    node->has_grown |= node->size_bytes > dirty->size_bytes;
    dfs_files_dirty_reset(dirty);
    if (dirty->phase != FILES_DIRTY_IDLE)
        enter(dirty, FILES_DIRTY_IDLE, "aborted");
    dfs_files_observe_discard(files, node);
    dfs_files_pages_stale(files, node);
    dfs_files_dirty_due(dirty);
    dfs_files_wake(&dirty->flushes, status, words);
    dfs_files_wake(&dirty->waiting, DFS_OK, NULL);
}

/* The end of an upload --------------------------------------------------------------------------------------------- */

/* Answers those whose changes are committed, and as durably as they want. */
static void answer_flushes_if(struct files_dirty *dirty, bool is_durable)
{
    struct dfs_list done_with;

    dfs_list_init(&done_with);
    dfs_list_each(at, &dirty->flushes)
    {
        const struct files_request *request = dfs_container_of(at, struct files_request, waits);

        if (request->change <= dirty->committed && (is_durable || !request->is_sync)) {
            dfs_list_remove(at);
            dfs_list_push(&done_with, at);
        }
    }
    dfs_files_wake(&done_with, DFS_OK, NULL);
}

static void answer_flushes(struct files_dirty *dirty)
{
    answer_flushes_if(dirty, dfs_files_is_durable(dirty->files, dirty->node) || dirty->node->is_frozen);
}

static void upload_end(struct files_upload *upload)
{
    struct files_dirty *dirty = upload->dirty;

    dfs_files_upload_free(upload);
    dirty->sent_to = 0;
    dirty->wants_sent = false;
    dfs_files_appends_trim(dirty);
    enter(dirty, FILES_DIRTY_IDLE, "put_done");
}

static void spilled(struct files_upload *upload, const struct dfs_m_put_done *done)
{
    struct files_dirty *dirty = upload->dirty;
    const uint64_t size_bytes = upload->size_bytes;
    const bool parks = upload->is_optional && (!dfs_files_dirty_is_spilled(dirty) || dfs_files_dirty_is_parked(dirty));

    dfs_files_dirty_note_spill(dirty, &upload->edits, size_bytes);
    if (parks && dirty->spill.state == FILES_SPILL_MOVABLE)
        dirty->spill.state = FILES_SPILL_PARKED;
    dirty->spill.change = upload->change;
    dfs_files_edits_drop_content(&upload->edits);
    dfs_files_dirty_restore(dirty, &upload->edits);
    upload->has_edits = false;
    upload_end(upload);
    dirty->spill.blocks = done->blocks;
    dfs_files_dirty_rebase(dirty, &done->file, size_bytes, false);
    dirty->is_commit_due |= dfs_files_policy_times_all(dirty); /* the upload has stopped the commit timer */
}

static void committed(struct files_upload *upload, const struct dfs_m_put_done *done)
{
    struct files_dirty *dirty = upload->dirty;
    struct dfs_files *files = dirty->files;
    struct files_node *node = dirty->node;
    const bool is_durable = upload->is_sync || done->replicas_durable > 0;
    const uint64_t sent_bytes = upload->bytes;
    const bool may_be_merged = upload->merges && done->state.generation == node->state.generation;
    /* The server accepts an edit of an empty file on top of any other empty version. */
    const bool is_all_own = dfs_files_dirty_is_spilled(dirty) && !may_be_merged && node->size_bytes == 0 &&
                            done->item.size_bytes == upload->size_bytes;
    const bool has_foreign_part = !is_all_own && upload->by_entry && upload->kind != DFS_EDIT_REPLACE &&
                                  upload->reuses_blocks && !dfs_id_equal(&done->previous, &node->file);
    /* The server omits the item if another version has replaced this one already. */
    const struct dfs_w_item implied = {.entry = node->entry,
                                       .attributes = node->attributes,
                                       .changed_ns = node->changed_ns,
                                       .size_bytes = upload->size_bytes,
                                       .version = done->version,
                                       .file = done->file,
                                       .blocks = done->blocks};
    const struct files_sighting seen = {done->item.kind != DFS_KIND_ANY ? &done->item : &implied, &done->state,
                                        ++files->nodes.turn, files->clock.now};

    dirty->committed = upload->change;
    dirty->spill.state = FILES_SPILL_NONE;
    dfs_files_truncation_end(dirty, true);
    dirty->is_long = false;
    dirty->failed = 0;
    dirty->tail_merge = FILES_TAIL_MERGE_ALLOWED;
    dirty->conflicts = 0;
    upload->has_edits = false;
    dfs_files_by_path_end(dirty);
    upload_end(upload);
    files->stores_async = files->stores_async || !is_durable;
    node->is_exclusive = false;
    dfs_files_origin_on_settled(dirty);
    if (done->touched_ns != 0 && node->is_named && node->parent->queued == 0)
        dfs_files_folder_touch(node->parent, done->touched_ns);
    (void)dfs_files_node_use(node);
    dfs_files_observe_commit(files, node, &seen, has_foreign_part);
    if (dfs_id_equal(&dirty->node->file, &done->file)) {
        dirty->node->is_synced = is_durable;
        dirty->node->is_unsynced = !is_durable;
    }
    node->is_transient = done->state.is_removed != 0;
    if (done->may_compact != 0)
        dfs_files_compact_after_commit(files, dirty->node);
    dfs_files_compaction_charge(files, dirty->node, sent_bytes);
    dfs_files_node_leave(&files->nodes, node);
    answer_flushes_if(dirty, is_durable);
}

/* Whether the commit can succeed in another way, which is then arranged. */
static bool may_retry(struct files_dirty *dirty, const struct files_upload *upload, enum dfs_status status)
{
    struct dfs_files *files = dirty->files;
    const bool is_conflict = status == DFS_PRECONDITION_FAILED || (status == DFS_EXISTS && !dirty->node->is_exclusive);

    if (is_conflict && !dfs_files_has_changes(dirty->node)) {
        dfs_files_wake(&dirty->flushes, DFS_OK, NULL); /* what was to be synced is no longer the newest version */
        return true;
    }
    if (is_conflict && !dfs_files_by_path_may_race(dirty, status))
        return false;
    if (is_conflict && dfs_files_dirty_is_parked(dirty) && dirty->sent_to == 0) {
        dirty->spill.state = FILES_SPILL_RETURNING;
        dirty->is_behind = true;
        return true;
    }
    if (is_conflict) {
        if (upload->reuses_blocks || ++dirty->conflicts >= CONFLICTS_MAX)
            dirty->tail_merge = FILES_TAIL_MERGE_SKIPPED;
        /* Edits that have left the stage can be applied to another version only from a spill. */
        if (dfs_files_dirty_is_spilled(dirty) && dfs_files_dirty_may_rebase(dirty))
            dirty->spill.state = FILES_SPILL_CONFLICTED;
        dirty->is_behind =
            !dfs_files_dirty_is_spilled(dirty) && (dirty->sent_to == 0 || !dfs_files_merges_edits(files));
        return dirty->is_behind || dirty->spill.state == FILES_SPILL_CONFLICTED;
    }
    if (is_refusal(status) && dirty->tail_merge == FILES_TAIL_MERGE_RUNNING) {
        dirty->tail_merge = FILES_TAIL_MERGE_SKIPPED; /* the appended bytes alone may fit */
        return true;
    }
    if (upload->is_patch && status == DFS_REFUSED) {
        files->lacks_extents = true;
        return true;
    }
    /* Sending the whole file instead would fill its holes. */
    if ((upload->is_patch || (upload->reuses_blocks && dirty->node->state.is_sliced != 0)) &&
        status != DFS_SESSION_ENDED) {
        const bool may_be_unsynced = status == DFS_NOT_FOUND && dirty->reuse == FILES_REUSE_ALL;

        if (may_be_unsynced)
            dirty->reuse = FILES_REUSE_SYNCED;
        return may_be_unsynced;
    }
    if (upload->reuses_blocks && !upload->by_entry && dfs_files_by_path_may_retry(files, status))
        return true;
    if (upload->reuses_blocks && (status == DFS_NOT_FOUND || status == DFS_TOO_LARGE)) {
        dirty->reuse = FILES_REUSE_NONE; /* the base is gone or was not synced, or the file has too many blocks */
        return true;
    }
    if (status == DFS_SESSION_ENDED)
        (void)dfs_files_by_path_takes_over(dirty, status);
    return status == DFS_SESSION_ENDED; /* in the next session, unless the mount is fenced first */
}

static bool is_locked(const struct files_node *node)
{
    const struct files_node *at = node;

    while (at->lockers == 0 && dfs_files_node_sibling(at) != node)
        at = dfs_files_node_sibling(at);
    return at->lockers > 0;
}

/* A hard mount repeats an upload that an outage has ended. The server no longer accepts the old commit, but may have
 * applied it, which matters only for appends. */
static bool outlasts(const struct files_upload *upload, const struct dfs_client_result *result)
{
    const bool is_expired = result->status == DFS_LEASE_EXPIRED || result->status == DFS_SESSION_ENDED;

    if (!dfs_files_is_hard(upload->dirty->files) || upload->dirty->sent_to > 0)
        return false;
    if (result->may_be_committed)
        return is_expired && upload->size_bytes <= upload->edits.append_from;
    return is_expired || dfs_client_is_outage(result->status);
}

static void upload_failed(struct files_upload *upload, const struct dfs_client_result *result)
{
    struct files_dirty *dirty = upload->dirty;
    struct dfs_files *files = dirty->files;
    const bool is_repeated = outlasts(upload, result);
    const bool is_unknown =
        !is_repeated && upload->by_entry && result->may_be_committed && upload->kind != DFS_EDIT_SPILL;
    const bool appends = upload->size_bytes > upload->edits.append_from;
    const bool was_truncated = upload->kind == DFS_EDIT_REPLACE && result->status == DFS_PRECONDITION_FAILED &&
                               dfs_files_dirty_is_announced(dirty); /* and not again since this upload began */
    const bool upload_lacked_file =
        !dfs_files_names_entries(files) && upload->by_entry && result->status == DFS_NOT_FOUND;
    const bool is_again = !is_unknown && (is_repeated || may_retry(dirty, upload, result->status) ||
                                          (upload->by_entry && dfs_files_by_path_takes_over(dirty, result->status)));
    const bool is_final = !is_again && dfs_files_names_entries(files) &&
                          (result->status == DFS_PRECONDITION_FAILED || result->status == DFS_NOT_FOUND);

    upload_abort(dirty);
    if (was_truncated)
        dfs_files_origin_forget_truncation(dirty);
    enter(dirty, FILES_DIRTY_IDLE, is_again ? "retry" : "failed");
    if (is_unknown) {
        dirty->node->cache = 0;
        /* Only the end of the session keeps the commit from landing after the lock has passed to another host. */
        if (is_locked(dirty->node))
            dfs_files_session_abandon(files, files->session.id);
    }
    /* The file itself may be what is gone. Then there is no point in fetching its old bytes for the retry. */
    dirty->is_behind |= is_again && upload_lacked_file;
    /* A retry might append them twice. libdfs leaves that decision to the program. */
    if (is_unknown && appends && dfs_files_runs_always(files))
        dfs_files_writeback_discard(dirty, result->status, result->words);
    else if (is_final)
        dfs_files_writeback_discard(
            dirty, DFS_IO,
            result->status == DFS_NOT_FOUND
                ? "cannot save the changes: the file, or data that was uploaded for it, was permanently deleted while "
                  "this mount was disconnected from the metadata server"
                : "cannot save the changes: another host has also changed the file, and these changes cannot be merged "
                  "with that; lock the file before writing, or mount with --posix");
    else if (!is_again)
        fail(dirty, result->status, result->words);
}

/* The commit has gone to a file without a name, where no program would find it. It is repeated by path. */
static void missed_name(struct files_upload *upload, const struct dfs_m_put_done *done)
{
    struct files_dirty *dirty = upload->dirty;

    dfs_files_by_path_fall_back(dirty, upload->kind);
    if (dirty->sent_to > 0) { /* only that version has the bytes of the stream */
        spilled(upload, done);
        if (dirty->files->lacks_extents)
            dirty->reuse = FILES_REUSE_NONE;
        return;
    }
    upload_abort(dirty);
    enter(dirty, FILES_DIRTY_IDLE, "retry");
}

static void on_name(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_upload *upload = dfs_container_of(call, struct files_upload, call);
    const struct dfs_m_looked *looked = result->message;
    struct dfs_m_put_done done = upload->reply;

    done.state.is_removed = 0;
    /* An account that may only write the file has to believe the reply to its commit. */
    if (result->status == DFS_OK ? looked->state.is_removed != 0 : result->status == DFS_DENIED)
        missed_name(upload, &done);
    else
        committed(upload, &done);
}

/* In reply to a repeated commit, released servers say only that its version is no longer current. The file may well
 * have a name. */
static void ask_for_name(struct files_upload *upload, const struct dfs_m_put_done *done)
{
    const struct files_dirty *dirty = upload->dirty;
    const struct dfs_m_look look = {
        .path = dfs_text_of(""), .kind = DFS_KIND_FILE, .session = upload->session, .at = dirty->node->entry};

    upload->reply = (struct dfs_m_put_done){.file = done->file,
                                            .version = done->version,
                                            .blocks = done->blocks,
                                            .replicas_durable = done->replicas_durable,
                                            .item = done->item,
                                            .state = done->state};
    upload->reply.item.name = upload->reply.item.target = look.path;
    dfs_files_call_start(&dirty->files->adapter, &upload->call, DFS_CLIENT_LOOK, &look, on_name);
}

static void on_uploaded(struct files_upload *upload, const struct dfs_client_result *result)
{
    struct files_dirty *dirty = upload->dirty;

    dfs_files_session_check(dirty->files, upload->session, result->status);
    if (upload->is_optional && (is_refusal(result->status) || dfs_client_is_outage(result->status))) {
        dfs_files_suspension_refuse(dirty->files, dirty->node, result->words);
        upload_abort(dirty);
        enter(dirty, FILES_DIRTY_IDLE, "failed");
        return;
    }
    dirty->refusal = is_refusal(result->status) ? result->status : DFS_OK;
    if (dirty->refusal == DFS_OK)
        dirty->refuses_until = 0;
    if (dirty->phase == FILES_DIRTY_STREAMING) { /* nobody waits for it; the close tries once more */
        upload_abort(dirty);
        enter(dirty, FILES_DIRTY_IDLE, "failed");
        if (dirty->refusal != DFS_OK)
            fail(dirty, result->status, result->words);
        else if (result->words != NULL) /* a failing close would blame the cache */
            dfs_trace_note(&dirty->files->env, result->status, result->words);
        return;
    }
    /* Only a successful commit is told that a compaction is due, but this one may need the space that it frees. */
    if (dirty->refusal == DFS_QUOTA_EXCEEDED && upload->by_entry && dirty->node->state.is_sliced != 0) {
        dfs_files_compact(dirty->files, dirty->node);
        dfs_files_compaction_charge(dirty->files, dirty->node, upload->bytes);
    }
    if (result->status != DFS_OK) {
        upload_failed(upload, result);
        return;
    }
    DFS_ASSERT(result->number == DFS_MSG_PUT_DONE);
    const struct dfs_m_put_done *done = result->message;
    const bool needs_name =
        !dfs_files_names_entries(dirty->files) && upload->by_entry && upload->change > dirty->committed;

    if (upload->kind == DFS_EDIT_SPILL)
        spilled(upload, done);
    else if (!needs_name || done->state.is_removed == 0)
        committed(upload, done);
    else if (!dfs_id_is_zero(&done->previous))
        missed_name(upload, done);
    else
        ask_for_name(upload, done);
}

/* PREPARING -------------------------------------------------------------------------------------------------------- */

static void prepared(struct files_request *request, enum dfs_status status, const char *words)
{
    struct files_dirty *dirty = dfs_container_of(request, struct files_preparation, base)->dirty;

    dirty->preparing = NULL;
    /* Without a session, libdfs commits by path. */
    const bool is_handled =
        !dfs_files_names_entries(dirty->files) &&
        (status == DFS_REFUSED ? dirty->files->session.is_refused : dfs_files_by_path_takes_over(dirty, status));

    if (status != DFS_OK && !is_handled) {
        dirty->fill_status = status;
        (void)snprintf(dirty->fill_words, sizeof dirty->fill_words, "%s",
                       words != NULL ? words : dfs_status_words(status));
    }
    dfs_files_dirty_due(dirty);
    dfs_files_end_status(request, status, words);
}

static struct files_request *preparation_new(struct files_dirty *dirty)
{
    struct files_preparation *preparation =
        dfs_files_request_new(dirty->files, 0, DFS_FILES_FLUSH, sizeof *preparation);

    preparation->dirty = dirty;
    preparation->base.node = dfs_files_node_use(dirty->node);
    preparation->base.go = prepared;
    dirty->preparing = &preparation->base;
    return dirty->preparing;
}

static void on_layout(struct files_layout *layout, enum dfs_status status, const char *words)
{
    struct files_dirty *dirty = dfs_container_of(layout, struct files_dirty, layout);

    dfs_files_dirty_due(dirty);
    if (status != DFS_OK && status != DFS_NOT_FOUND && status != DFS_DENIED) {
        dirty->fill_status = status;
        (void)snprintf(dirty->fill_words, sizeof dirty->fill_words, "%s", words);
    } else if (!dfs_id_equal(&layout->file, &dirty->base)) {
        if (!dfs_files_policy_only_appends(dirty) || !dfs_files_by_entry(dirty))
            dirty->reuse = FILES_REUSE_NONE;
        dirty->tail_merge = FILES_TAIL_MERGE_SKIPPED;
    }
}

/* false: it is being fetched. */
static bool has_layout(struct files_dirty *dirty)
{
    struct dfs_files *files = dirty->files;
    char path[DFS_PATH_BYTES_MAX + 1];

    if (dfs_id_equal(&dirty->layout.file, &dirty->base))
        return true;
    dfs_files_layout_ask(&dirty->layout, &files->adapter,
                         dfs_files_by_entry(dirty) ? NULL : dfs_files_path_said(&files->nodes, dirty->node, path),
                         dirty->node->version, &dirty->base, on_layout);
    return false;
}

static struct files_plan_input plan_input(const struct files_dirty *dirty)
{
    const struct dfs_files *files = dirty->files;
    struct files_plan_input input = {.layout = &dirty->layout,
                                     .changed = &dirty->edits.written,
                                     .base_bytes = dirty->base_bytes,
                                     .append_from = dirty->edits.append_from,
                                     .size_bytes = dirty->size_bytes,
                                     .most_bytes = files->session.block_bytes};

    if (!dfs_files_by_entry(dirty))
        dfs_files_by_path_plan(dirty, &input);
    return input;
}

static bool is_small(const struct files_dirty *dirty)
{
    const struct dfs_files *files = dirty->files;

    return dirty->base_bytes <= files->config.bounds.whole && !dfs_files_dirty_is_spilled(dirty) &&
           (!dfs_files_runs_always(files) || dfs_files_stage_can_spare(files, dirty->base_bytes));
}

/* Clients of 0.1 cannot read appended blocks, and they are supported until the cluster's features are enabled. */
static bool appends_by_rewriting(const struct files_dirty *dirty)
{
    return dirty->files->lacks_extents && dirty->base_bytes > 0 && is_small(dirty) &&
           dfs_files_policy_only_appends(dirty) && dirty->tail_merge != FILES_TAIL_MERGE_SKIPPED;
}

/* Returns NONE while the layout is being fetched; otherwise there is a plan, which the caller closes. */
static enum dfs_edit plan_make(struct files_dirty *dirty, struct files_plan *ret_plan)
{
    const struct dfs_files *files = dirty->files;
    const struct files_plan_input input = plan_input(dirty);
    /* Old blocks can be reused only if they are as durable as somebody wants the file to be. */
    const bool may_reuse =
        dirty->reuse == FILES_REUSE_ALL && (dfs_files_dirty_is_spilled(dirty) || !dfs_files_policy_wants_sync(dirty) ||
                                            dfs_files_is_durable(files, dirty->node));

    if (dfs_files_by_entry(dirty) && may_reuse && dfs_files_policy_only_appends(dirty) &&
        dfs_files_policy_wants_commit(dirty)) {
        const bool compacts = dirty->node->blocks % COMPACT_EVERY == COMPACT_EVERY - 1 &&
                              dirty->tail_merge != FILES_TAIL_MERGE_SKIPPED && dirty->node->state.is_sliced == 0 &&
                              !dfs_files_stage_is_short(files);

        if (appends_by_rewriting(dirty)) {
            dfs_files_plan_range(ret_plan, 0, dirty->size_bytes);
            ret_plan->edit.merges = 1;
            return DFS_EDIT_CHANGE;
        }
        if (compacts && !has_layout(dirty))
            return DFS_EDIT_NONE;
        if (compacts && dfs_files_plan_compaction(ret_plan, &input))
            return DFS_EDIT_CHANGE;
        dfs_files_plan_range(ret_plan, dirty->edits.append_from, dirty->size_bytes);
        return DFS_EDIT_APPEND;
    }
    if (dfs_files_patch_is_wanted(dirty)) {
        if (!may_reuse && !dfs_files_patch_has_unsynced(dirty))
            return DFS_EDIT_NONE;
        if (dirty->unsynced.bytes > 0)
            dirty->reuse = FILES_REUSE_SYNCED;
        dfs_files_patch_plan(dirty, dfs_files_policy_upload_kind(dirty), ret_plan);
        return dfs_files_policy_upload_kind(dirty);
    }
    if (!may_reuse || is_small(dirty) || dirty->base_bytes == 0 || dirty->node->state.is_sliced != 0)
        dfs_files_plan_range(ret_plan, 0, dirty->size_bytes);
    else if (has_layout(dirty))
        dfs_files_plan_changes(ret_plan, &input);
    else
        return DFS_EDIT_NONE;
    return dfs_files_policy_upload_kind(dirty);
}

/* false: the first missing part is being fetched. If the stage has no room for all of them, the upload relays them. */
static bool has_bytes(struct files_dirty *dirty, const struct files_plan *plan)
{
    struct files_range first = {0};
    uint64_t missing = 0;

    for (uint32_t i = 0; i < plan->ranges_count; i++) {
        const struct files_range *range = &plan->ranges[i];

        for (uint64_t from = range->from, to; dfs_files_dirty_misses(dirty, from, range->to, &from, &to); from = to) {
            first = missing == 0 ? (struct files_range){from, range->to} : first;
            missing += to - from;
        }
    }
    if (missing == 0 || !dfs_files_stage_can_spare(dirty->files, missing))
        return true;
    dfs_files_fill(dirty, first.from, first.to);
    return false;
}

static void upload_begin(struct files_dirty *dirty)
{
    struct files_plan plan;
    const enum dfs_edit kind = plan_make(dirty, &plan);

    if (kind == DFS_EDIT_NONE)
        return;
    set_tail_merge(dirty, kind == DFS_EDIT_CHANGE && dfs_files_policy_only_appends(dirty) &&
                              (plan.appended > 0 || appends_by_rewriting(dirty)));
    if (has_bytes(dirty, &plan)) {
        const bool is_optional = kind == DFS_EDIT_SPILL && !dfs_files_policy_is_heavy(dirty);
        /* What a spill drops from the stage cannot be sent again for an fsync. */
        const enum dfs_status status = dfs_files_upload_start(
            dirty, &plan, kind, dfs_files_policy_wants_sync(dirty) || kind == DFS_EDIT_SPILL, on_uploaded);

        if (status == DFS_OK)
            dirty->upload->is_optional = is_optional;
        enter(dirty, status == DFS_OK ? FILES_DIRTY_UPLOADING : FILES_DIRTY_IDLE,
              status == DFS_OK ? "ready" : "failed");
        if (status != DFS_OK)
            fail(dirty, status,
                 "cannot store the file: its path exceeds 1024 bytes, or a parent directory was removed");
    }
    dfs_files_plan_close(&plan);
}

static bool preparation_has_failed(struct files_dirty *dirty)
{
    const enum dfs_status fetch_status = dirty->fill_status;

    dirty->fill_status = DFS_OK;
    if (fetch_status != DFS_OK && dirty->tail_merge == FILES_TAIL_MERGE_RUNNING) {
        dirty->tail_merge = FILES_TAIL_MERGE_SKIPPED; /* an append does not depend on the old blocks */
        return false;
    }
    if (fetch_status == DFS_OK && dirty->lost == DFS_OK &&
        !(dirty->has_refused_write && dfs_files_policy_wants_commit(dirty)))
        return false;
    enter(dirty, FILES_DIRTY_IDLE, "failed");
    if (fetch_status != DFS_OK) {
        dfs_files_dirty_schedule_commit(dirty); /* as after a failed upload: the servers may come back */
        fail(dirty, fetch_status == DFS_NOT_FOUND ? DFS_IO : fetch_status, dirty->fill_words);
    } else {
        fail(dirty, dirty->lost != DFS_OK ? dirty->lost : lack_of(dirty),
             dirty->refusal != DFS_OK ? dfs_files_refusal_words(dirty->refusal) : LOST_WORDS);
    }
    return true;
}

/* Returns whether the commit waits, because the last append may be only a part of what its program wrote. */
static bool awaits_whole_append(struct files_dirty *dirty)
{
    if (!dirty->may_be_gathered || dirty->has_gathered || !dfs_list_empty(&dirty->flushes) ||
        dfs_files_policy_is_heavy(dirty))
        return false;
    if (dfs_files_is_pausing(dirty->files)) /* the handover has waited already */
        return false;
    if (!dfs_heap_has(&dirty->gather_timer.item))
        dfs_client_timer_set_after(&dirty->gather_timer, GATHER_NS);
    return true;
}

static void advance_preparing(struct files_dirty *dirty)
{
    struct dfs_files *files = dirty->files;

    if (dirty->preparing != NULL || dirty->rebase != NULL || !dfs_list_empty(&dirty->fills) ||
        dfs_files_call_runs(&dirty->layout.call) || dfs_files_call_runs(&dirty->unsynced_call) ||
        preparation_has_failed(dirty))
        return;
    answer_flushes(dirty);
    if (!dfs_files_policy_wants_upload(dirty)) {
        enter(dirty, FILES_DIRTY_IDLE, "aborted");
    } else if (dfs_files_by_entry(dirty) && !dfs_files_session_is_usable(files)) {
        dfs_files_session_await(preparation_new(dirty));
    } else if (dirty->node->unready > 0) {
        files->queue.is_urgent = files->queue.is_due = true; /* the queue makes it due again */
    } else if (dirty->spill.state == FILES_SPILL_CONFLICTED && !dfs_files_edits_replace(&dirty->edits)) {
        dfs_files_rebase_start(dirty);
    } else if (dirty->is_behind || dfs_files_by_path_must_look(dirty)) {
        dirty->is_behind = false;
        dfs_files_refresh(preparation_new(dirty), FILES_REFRESH_CONFLICT);
    } else if (dirty->split_handle == 0 && !awaits_whole_append(dirty)) {
        upload_begin(dirty);
    }
}

/* STREAMING -------------------------------------------------------------------------------------------------------- */

/* Whether the stream may end in a spill although the stage still has its bytes. A spill cannot be sent again, so it
 * must be synced already, and must survive a conflict. */
static bool may_keep_stream(const struct files_dirty *dirty)
{
    return dfs_files_upload_syncs(dirty->upload) && dfs_files_dirty_may_rebase(dirty);
}

static void stream_close(struct files_dirty *dirty)
{
    const bool appends =
        !dfs_files_runs_always(dirty->files) && dfs_files_policy_only_appends(dirty); /* a mount streams none */

    const enum dfs_edit kind = appends ? DFS_EDIT_APPEND : dfs_files_policy_upload_kind(dirty);
    /* What has left the stage survives a conflict only in a spill. */
    const bool spills = dirty->sent_to > 0 && dfs_files_dirty_may_rebase(dirty) &&
                        (kind == DFS_EDIT_CHANGE || dfs_files_dirty_is_announced(dirty));
    /* Other hosts may be writing their own parts of a file that existed before. A conflict would waste the stream. */
    const bool is_shared = kind == DFS_EDIT_CHANGE && dirty->node->state.is_reserved == 0 && may_keep_stream(dirty);

    dfs_files_upload_close(dirty->upload, spills || is_shared ? DFS_EDIT_SPILL : kind);
    enter(dirty, FILES_DIRTY_UPLOADING, "command");
}

static void stream_abort(struct files_dirty *dirty)
{
    upload_abort(dirty);
    enter(dirty, FILES_DIRTY_IDLE, "aborted");
}

static void advance_streaming(struct files_dirty *dirty)
{
    const bool is_short = dfs_files_stage_is_short(dirty->files);
    const bool is_unwanted = dirty->node->is_scratch && !dfs_files_policy_is_reachable(dirty);
    const bool syncs = dfs_files_upload_syncs(dirty->upload);

    if (dirty->lost != DFS_OK || is_unwanted || (dirty->has_refused_write && dfs_files_policy_wants_commit(dirty)) ||
        (!syncs && (dfs_files_policy_wants_sync(dirty) || dfs_files_policy_spills_for_handover(dirty)))) {
        stream_abort(dirty);
    } else if (dfs_files_policy_wants_commit(dirty) || dirty->wants_sent) {
        stream_close(dirty);
    } else if (dfs_files_policy_spills_for_handover(dirty)) {
        dirty->upload->is_optional = dirty->sent_to == 0;
        stream_close(dirty);
    } else if (is_short && !syncs) {
        /* What is dropped from the stage cannot be sent again for an fsync, so it must be synced from the start. */
        stream_abort(dirty);
        dirty->stream_from = 0;
        dirty->is_long = true;
    } else {
        if (is_short)
            (void)dfs_files_upload_give(dirty->upload);
        dfs_files_upload_grew(dirty->upload);
    }
}

void dfs_files_writeback_before_change(struct files_dirty *dirty, uint64_t from, uint64_t to)
{
    if (dirty->phase != FILES_DIRTY_STREAMING || from >= dirty->upload->pulled_to)
        return;
    const bool is_small = dfs_min(to, dirty->upload->pulled_to) - from <= dirty->upload->pulled_to / 2;

    if ((dirty->sent_to > 0 && dfs_files_runs_always(dirty->files)) || (is_small && may_keep_stream(dirty)))
        stream_close(dirty);
    else
        stream_abort(dirty);
}

void dfs_files_writeback_before_hole(struct files_dirty *dirty, uint64_t to)
{
    const struct dfs_files *files = dirty->files;
    /* The writeback cache reorders writes, so its small holes are filled soon. */
    const uint64_t ignored = files->config.has_writeback_cache ? files->config.bounds.stream : DFS_CHUNK_BYTES;

    if (dirty->phase != FILES_DIRTY_STREAMING || files->lacks_extents || to <= dirty->size_bytes + ignored)
        return;
    if (dirty->sent_to == 0 && !may_keep_stream(dirty))
        stream_abort(dirty);
    else if (dfs_files_runs_always(files))
        stream_close(dirty);
}

/* IDLE ------------------------------------------------------------------------------------------------------------- */

/* The last changes could not be committed, and no writer is left or they block the stage. */
static void give_up(struct files_dirty *dirty)
{
    struct dfs_files *files = dirty->files;
    struct files_node *node = dirty->node;
    char path[DFS_PATH_BYTES_MAX + 1];
    char words[DFS_PATH_BYTES_MAX + 64];

    (void)snprintf(words, sizeof words, "%s: " FILES_LOST_WORDS, dfs_files_path_said(&files->nodes, node, path));
    dfs_trace_note(&files->env, DFS_IO, words);
    dfs_files_writeback_discard(dirty, dirty->refusal != DFS_OK ? dirty->refusal : DFS_IO, words);
}

void dfs_files_writeback_retract(struct files_handle *handle)
{
    struct files_dirty *dirty = handle->target != NULL ? handle->target->dirty : NULL;

    /* An upload that is under way may have been applied. */
    if (dirty == NULL || handle->change <= dirty->committed || dirty->phase == FILES_DIRTY_UPLOADING)
        return;
    handle->change = 0;
    if (dfs_files_policy_only_appends(dirty) && dirty->upload == NULL && dirty->lost == DFS_OK) {
        dfs_files_appends_retract(dirty, handle->number);
        dirty->node->seen_at = 0;
        dfs_files_pages_stale(dirty->files, dirty->node);
        dfs_files_dirty_due(dirty);
        if (dirty->size_bytes > dirty->edits.append_from)
            return;
    }
    give_up(dirty);
}

static void end(struct files_dirty *dirty)
{
    struct dfs_files *files = dirty->files;
    struct files_node *node = dirty->node;

    if (dfs_files_has_changes(node) && !node->is_scratch)
        give_up(dirty);
    dfs_files_truncation_end(dirty, false);
    if (node->entry == 0 || (node->state.is_reserved != 0 && node->state.is_removed == 0)) {
        node->state.is_removed = 1;
        dfs_files_node_unname(&files->nodes, node);
        if (node->entry != 0 && files->session.id != 0)
            dfs_files_tell(&files->adapter, DFS_CLIENT_ABANDON,
                           &(struct dfs_m_abandon){files->session.id, ++files->session.sequence, node->entry});
    }
    dfs_files_dirty_free(dirty);
}

static void advance_idle(struct files_dirty *dirty)
{
    const struct dfs_files *files = dirty->files;
    const struct files_node *node = dirty->node;
    const bool is_quiet = dirty->pins == 0 && dfs_list_empty(&dirty->fills) && dfs_list_empty(&dirty->waiting) &&
                          dirty->preparing == NULL;
    /* Most of the stage holds bytes that were overwritten since. */
    const bool is_bloated =
        dirty->stage->end > files->stages.memory_file && dirty->stage->end > 4 * dirty->extents.bytes;

    if (is_quiet && (dfs_files_stage_is_short(files) || is_bloated))
        dfs_files_dirty_evict(dirty);
    answer_flushes(dirty);
    if (!dfs_files_policy_wants_commit(dirty) && !dfs_files_policy_spills_for_handover(dirty) &&
        dfs_files_policy_wants_stream(dirty) &&
        dfs_files_upload_start(dirty, NULL, DFS_EDIT_NONE, dirty->is_long, on_uploaded) == DFS_OK) {
        enter(dirty, FILES_DIRTY_STREAMING, "command");
    } else if (dfs_files_policy_wants_upload(dirty)) {
        dirty->fill_status = DFS_OK;
        enter(dirty, FILES_DIRTY_PREPARING, "command");
    } else if (is_quiet && dfs_files_policy_is_unused(dirty)) {
        end(dirty);
    } else if (!dfs_files_has_changes(node)) {
        dfs_files_stage_rest(dirty->stage);
    }
}

/* The machine ------------------------------------------------------------------------------------------------------ */

void dfs_files_writeback_advance(struct files_dirty *dirty)
{
    dfs_files_dirty_assert_valid(dirty);
    /* Clients of 0.1 must be able to read a small file, so it must not consist of a spill's blocks. */
    if (dirty->spill.state == FILES_SPILL_PARKED && dirty->upload == NULL && dirty->files->lacks_extents &&
        dfs_files_policy_wants_commit(dirty) && dirty->size_bytes <= dirty->files->config.bounds.whole)
        dirty->spill.state = FILES_SPILL_RETURNING;
    if (dirty->spill.state == FILES_SPILL_RETURNING && dirty->upload == NULL && !dfs_files_unpark(dirty))
        return;
    if (dirty->upload == NULL && !dfs_list_empty(&dirty->idle)) {
        dfs_files_dirty_due(dirty);
        dfs_files_wake(&dirty->idle, DFS_OK, NULL);
        return;
    }
    if (dirty->must_yield && dirty->phase == FILES_DIRTY_IDLE)
        give_up(dirty);
    dirty->must_yield = false;
    if (dirty->phase != FILES_DIRTY_UPLOADING && !dfs_files_policy_wants_commit(dirty))
        dfs_files_truncation_announce(dirty);
    switch (dirty->phase) {
    case FILES_DIRTY_IDLE:
        advance_idle(dirty);
        return;
    case FILES_DIRTY_PREPARING:
        advance_preparing(dirty);
        return;
    case FILES_DIRTY_STREAMING:
        DFS_ASSERT(dirty->upload != NULL);
        advance_streaming(dirty);
        return;
    case FILES_DIRTY_UPLOADING:
        DFS_ASSERT(dirty->upload != NULL);
        if (dirty->lost != DFS_OK) /* the upload may read what was not written */
            upload_failed(dirty->upload, &(struct dfs_client_result){
                                             .status = dirty->lost, .words = LOST_WORDS, .may_be_committed = true});
        return;
    case FILES_DIRTY_PHASE_COUNT:
        break;
    }
    dfs_unreachable("unexpected file upload state");
}

/* Bytes that were fetched for the file, and bytes that were sent. */
static uint64_t progress_of(const struct files_request *request)
{
    const struct files_dirty *dirty = request->node->dirty;
    uint64_t done = 0;
    uint64_t total;

    if (dirty == NULL)
        return 0;
    if (dirty->upload != NULL)
        (void)dfs_client_progress(dirty->files->adapter.client, dirty->upload->call.number, &done, &total);
    return done + dirty->extents.bytes;
}

bool dfs_files_writeback_admits(struct files_dirty *dirty, struct files_request *request, enum files_edits_kind kind)
{
    if (dirty->phase != FILES_DIRTY_UPLOADING || !dfs_files_policy_throttles(dirty, kind))
        return true;
    request->progress = progress_of;
    dfs_list_push(&dirty->idle, &request->waits);
    return false;
}

void dfs_files_commit(struct files_dirty *dirty, struct files_request *request, uint64_t change, bool is_sync)
{
    request->progress = progress_of;
    request->change = change;
    request->is_sync = is_sync;
    dfs_list_push(&dirty->flushes, &request->waits);
    dfs_files_dirty_due(dirty);
}

void dfs_files_writeback_drop(struct files_dirty *dirty)
{
    upload_abort(dirty);
    dfs_files_rebase_drop(dirty);
    dfs_files_fills_drop(dirty);
    dfs_files_dirty_free(dirty);
}
