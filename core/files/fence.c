#include "core/files/fence.h"

#include "core/env/trace.h"
#include "core/files/locks/locks.h"
#include "core/files/dirty/pages.h"
#include "core/files/behind/queue.h"
#include "core/files/cache/session.h"
#include "core/files/behind/write_leases.h"
#include "core/files/commit/failure.h"

#include <stdio.h>

/* Handles that the log names. */
#define NOTED_MAX 16

#define LOST_WORDS "the mount's session ended before this new file was committed, so its content is lost"

static bool is_reserved(const struct files_node *node)
{
    const struct files_dirty *dirty = node->dirty;

    /* A lookup may have shown the end of the session as a removal of the file. */
    if (dirty != NULL && dirty->unreserved_at > dirty->files->session.alive_at)
        return true;
    return node->state.is_reserved != 0 && node->state.is_removed == 0;
}

static void note_fenced(struct dfs_files *files, const struct files_node *node)
{
    char path[DFS_PATH_BYTES_MAX + 1];
    char words[DFS_PATH_BYTES_MAX + 128];

    (void)snprintf(
        words, sizeof words,
        "%s: the lock on this file was lost; restart the program that has the file open (find it with fuser)",
        dfs_files_path_said(&files->nodes, node, path));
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
        const bool has_lost_lock = node->lockers > 0 || (is_reserved(node) && node->is_exclusive);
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
        dfs_files_locks_fences(files, node->entry, &files->fences);
        if (is_reserved(node) && node->is_exclusive)
            dfs_files_fences_add(&files->fences, dfs_files_fence_of(files, node->entry, handle->uid, true));
        if (!handle->is_fenced) {
            handle->is_fenced = true;
            if (noted++ < NOTED_MAX)
                note_fenced(files, node);
            dfs_files_pages_stale(files, node);
        }
    }
}

static void discard_writes(struct dfs_files *files, const struct files_fences *lost)
{
    dfs_list_each(at, &files->dirty_files)
    {
        struct files_dirty *dirty = dfs_container_of(at, struct files_dirty, link);
        struct files_node *node = dirty->node;
        const bool is_fenced = dfs_files_fences_stop(lost, &dirty->authors, node->entry);

        if (is_fenced || is_reserved(node))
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
    struct files_fences lost = {.count = 0};

    for (uint32_t i = 0; i < files->fences.count; i++)
        dfs_files_fences_add(&lost, files->fences.at[i]);
    /* A program that resumes after a pause may unlock before the mount learns that the lock was lost. */
    for (uint32_t i = 0; session->unlocked_at != 0 && i < session->unlocked.count; i++)
        dfs_files_fences_add(&lost, session->unlocked.at[i]);
    for (const struct dfs_list *at = files->dirty_files.next; at != &files->dirty_files; at = at->next) {
        const struct files_dirty *dirty = dfs_container_of_const(at, struct files_dirty, link);
        const uint64_t entry = dirty->node->entry;

        /* A lock can outlive its handles for a moment, while their writes are committed. */
        dfs_files_locks_fences(files, entry, &lost);
        /* Mapped pages are committed after the unlock, when it is no longer known whose lock it was. */
        if (dirty->mapped_change > dirty->committed && dfs_map_find(&files->locks, &entry) != NULL)
            dfs_files_fences_add(&lost, dfs_files_fence_of(files, entry, dirty->authors.uids[0], true));
    }
    return lost;
}

void dfs_files_fence_advance(struct dfs_files *files)
{
    if (!files->session.is_lost)
        return;
    /* It may still exist, if this machine has decided to end it. */
    dfs_files_tell(&files->adapter, DFS_CLIENT_SESSION_CLOSE,
                   &(struct dfs_m_session_close){.session = dfs_files_session_leave(files, "discarded")});
    if (dfs_files_holds_leases(files)) {
        mark_handles(files);
        dfs_trace_note(
            &files->env, DFS_SESSION_ENDED,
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
    dfs_files_wake(&files->session.waiting, DFS_OK, NULL);
    if (files->handles.count > 0)
        dfs_files_session_touch(files);
}
