#include "core/files/fence.h"

#include "core/base/assert.h"
#include "core/env/marks.h"
#include "core/env/trace.h"
#include "core/files/locks/locks.h"
#include "core/files/dirty/pages.h"
#include "core/files/behind/queue.h"
#include "core/files/state/mode.h"
#include "core/files/cache/session.h"
#include "core/files/behind/write_leases.h"
#include "core/files/commit/failure.h"

#include <stdio.h>

/* Files that the log names, of those with lost locks and of those with lost writes. */
#define NOTED_MAX 16

#define LOST_WORDS "the mount's session ended before this new file was committed, so its content is lost"
#define UNSURE_WORDS "the mount's session ended while this file was being committed, so the changes may be lost"

static bool is_reserved(const struct files_node *node)
{
    const struct files_dirty *dirty = node->dirty;

    /* A lookup may have shown the end of the session as a removal of the file. */
    if (dirty != NULL && dirty->unreserved_at > dirty->files->session.alive_at) {
        DFS_MARK(&dirty->files->adapter.env, MOUNT_RESERVATION_LOST);
        return true;
    }
    return node->state.is_reserved != 0 && node->state.is_removed == 0;
}

static void note_file(struct dfs_files *files, const struct files_node *node, const char *what)
{
    char path[DFS_PATH_BYTES_MAX + 1];
    char words[DFS_PATH_BYTES_MAX + 128];

    (void)snprintf(words, sizeof words, "%s: %s", dfs_files_path_said(&files->nodes, node, path), what);
    dfs_trace_note(&files->env, DFS_SESSION_ENDED, words);
}

static void mark_handles(struct dfs_files *files)
{
    uint32_t noted = 0;

    if (files->fences.count == 0 && files->clock.now >= files->lost_names.until)
        dfs_files_lost_names_clear(&files->lost_names);
    dfs_list_each(at, &files->handles_all)
    {
        struct files_handle *handle = dfs_container_of(at, struct files_handle, link);
        struct files_node *node = handle->node;
        const bool is_locked = node->lockers > 0 && !dfs_files_locks_are_inherited(files, node->entry);
        const bool has_lost_lock = is_locked || (is_reserved(node) && node->is_exclusive);
        /* A later write would go to the older version in the trash, and hide the loss. */
        const bool has_lost_content = handle->target != NULL && handle->target->is_transient;

        if (has_lost_lock || has_lost_content || is_reserved(node)) {
            handle->error = DFS_SESSION_ENDED;
            handle->is_broken = true;
        }
        if (is_reserved(node) && node->is_exclusive && node->parent != NULL)
            dfs_files_lost_names_add(&files->lost_names, node->parent->entry, node->name);
        if (!has_lost_lock)
            continue;
        dfs_files_locks_fences(files, node->entry, true, &files->fences);
        if (is_reserved(node) && node->is_exclusive)
            dfs_files_fences_add(&files->fences, dfs_files_fence_of(files, node->entry, handle->uid, true));
        if (!handle->is_fenced) {
            handle->is_fenced = true;
            if (noted++ < NOTED_MAX)
                note_file(
                    files, node,
                    "the lock on this file was lost; restart the program that has the file open (find it with fuser)");
            dfs_files_pages_stale(files, node);
        }
    }
}

static void discard_writes(struct dfs_files *files, const struct files_fences *lost)
{
    uint32_t noted = 0;

    dfs_list_each(at, &files->dirty_files)
    {
        struct files_dirty *dirty = dfs_container_of(at, struct files_dirty, link);
        struct files_node *node = dirty->node;
        const bool is_fenced = dfs_files_fences_stop(lost, &files->config.processes, dirty->authors, node->entry);

        /* A logger may never call fsync, or check the result of close. */
        if (is_fenced && dfs_files_has_changes(node) && noted++ < NOTED_MAX)
            note_file(files, node, "uncommitted writes were discarded, because a lost lock may have protected them");
        if ((is_fenced || is_reserved(node)) && dirty->phase == FILES_DIRTY_UPLOADING)
            dfs_files_discard(dirty, DFS_IO, UNSURE_WORDS);
        else if (is_fenced || is_reserved(node))
            dfs_files_discard(dirty, DFS_SESSION_ENDED, is_fenced ? dfs_files_fenced_words : LOST_WORDS);
        if (is_reserved(node)) {
            node->state.is_removed = 1;
            dfs_files_node_unname(&files->nodes, node);
        }
    }
}

/* The locks under which uncommitted writes may have been made. The caller clears the result. */
static struct files_fences lost_locks(const struct dfs_files *files)
{
    const struct files_session *session = &files->session;
    const bool has_lost_unlock =
        session->unlocked_at != 0 && (!dfs_files_mode_keeps_locks(files) || dfs_files_locks_lost_unlock(files));
    struct files_fences lost = {.count = 0};

    for (uint32_t i = 0; i < files->fences.count; i++)
        dfs_files_fences_add(&lost, files->fences.at[i]);
    /* A program that resumes after a pause may unlock before the mount learns that the lock was lost. */
    for (uint32_t i = 0; has_lost_unlock && i < session->unlocked.count; i++)
        dfs_files_fences_add(&lost, session->unlocked.at[i]);
    for (const struct dfs_list *at = files->dirty_files.next; at != &files->dirty_files; at = at->next) {
        const struct files_dirty *dirty = dfs_container_of_const(at, struct files_dirty, link);
        const uint64_t entry = dirty->node->entry;

        if (dfs_files_locks_are_inherited(files, entry) ||
            (files->config.is_posix && dfs_files_fences_have(&files->fences, entry)))
            continue;
        /* A lock can outlive its handles for a moment, while their writes are committed. */
        dfs_files_locks_fences(files, entry, false, &lost);
        /* Mapped pages are committed after the unlock, when it is no longer known whose lock it was. */
        if (dirty->mapped_change > dirty->committed && dfs_map_find(&files->locks, &entry) != NULL)
            dfs_files_fences_add(&lost, dfs_files_fence_of(files, entry, dirty->authors.uids[0], true));
    }
    return lost;
}

static void on_next_session(struct files_call *call, const struct dfs_client_result *result)
{
    struct dfs_files *files = dfs_container_of(call, struct dfs_files, session.call);
    struct files_session *session = &files->session;
    const struct dfs_m_session_opened *opened = result->message;

    DFS_ASSERT(session->is_lost);
    if (session->heir != FILES_HEIR_SOUGHT) /* it was abandoned in this step */
        return;
    session->heir = FILES_HEIR_NONE;
    if (result->status != DFS_OK || opened->block_bytes == 0)
        return;
    session->next = (struct dfs_m_session_opened){.session = opened->session,
                                                  .block_bytes = opened->block_bytes,
                                                  .features = opened->features,
                                                  .has_quotas = opened->has_quotas,
                                                  .writes_behind = opened->writes_behind};
    if (opened->inherited_count > 0)
        session->heir = FILES_HEIR_FOUND;
    for (uint32_t i = 0; i < opened->inherited_count; i++)
        dfs_files_locks_inherit(files, opened->inherited[i].entry);
}

/* Returns whether it is not known yet which locks are lost. No change is sent meanwhile. */
static bool seeks_heir(struct dfs_files *files)
{
    struct files_session *session = &files->session;
    const bool may_have_heir = dfs_files_mode_keeps_locks(files) && !dfs_list_empty(&files->locks_all);

    if (session->heir == FILES_HEIR_UNSOUGHT && may_have_heir && !files->is_stopping) {
        session->heir = FILES_HEIR_SOUGHT;
        dfs_files_session_ask(files, on_next_session);
    }
    return session->heir == FILES_HEIR_SOUGHT;
}

static void draw_consequences(struct dfs_files *files)
{
    mark_handles(files);
    dfs_trace_note(&files->env, DFS_SESSION_ENDED,
                   files->fences.count > 0
                       ? dfs_files_fenced_words
                       : "the session with the metadata server has timed out or was ended; a new one will be opened");
    struct files_fences lost = lost_locks(files);

    dfs_files_queue_abort(files);
    dfs_files_locks_forget(files);
    discard_writes(files, &lost);
    dfs_files_pages_discard_all(files, &lost);
    dfs_files_fences_clear(&lost);
    dfs_files_write_leases_forget(files);
}

void dfs_files_fence_advance(struct dfs_files *files)
{
    struct files_session *session = &files->session;

    if (!session->is_lost || seeks_heir(files))
        return;
    /* It may still exist, if this machine has decided to end it. This also ends an heir that is not used. */
    if (session->heir != FILES_HEIR_FOUND)
        dfs_files_tell(&files->adapter, DFS_CLIENT_SESSION_CLOSE,
                       &(struct dfs_m_session_close){.session = session->id});
    if (session->next.session == 0)
        (void)dfs_files_session_leave(files, "discarded");
    if (dfs_files_holds_leases(files))
        draw_consequences(files);
    if (session->next.session != 0)
        dfs_files_session_succeed(files);
    dfs_files_wake(&session->waiting, DFS_OK, NULL);
    if (files->handles.count > 0)
        dfs_files_session_touch(files);
}
