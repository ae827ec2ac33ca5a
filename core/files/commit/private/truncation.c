#include "core/files/commit/private/truncation.h"

#include "core/files/cache/session.h"
#include "core/files/dirty/origin.h"
#include "core/files/state/unfinished.h"

/* Most new files are closed sooner, and then cost no message. */
#define EMPTY_AFTER_NS (50 * DFS_MILLISECONDS)

static void on_looked(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_dirty *dirty = dfs_container_of(call, struct files_dirty, truncation.call);
    struct files_truncation *truncation = &dirty->truncation;
    const struct dfs_m_looked *looked = result->message;

    if (result->status != DFS_OK || looked->state.is_removed != 0 ||
        (looked->state.generation == truncation->generation &&
         (!truncation->was_empty || looked->item.size_bytes == 0)))
        return; /* it would be refused again */
    dfs_files_origin_set_announcement(dirty, FILES_ANNOUNCEMENT_REVISED, "looked");
    truncation->generation = looked->state.generation;
    truncation->was_empty = looked->item.size_bytes == 0;
    truncation->epoch = UINT64_MAX;
    dfs_files_dirty_due(dirty);
}

static void on_announced(struct files_call *call, const struct dfs_client_result *result)
{
    struct files_dirty *dirty = dfs_container_of(call, struct files_dirty, truncation.call);

    dfs_files_session_check(dirty->files, dirty->truncation.session, result->status);
    if (result->status == DFS_OK)
        dfs_files_origin_set_announcement(dirty, FILES_ANNOUNCEMENT_ACCEPTED, "status");
    dirty->truncation.turn = dirty->files->nodes.turn;
    /* The truncation also applies to versions that this host had not seen. */
    if (result->status == DFS_PRECONDITION_FAILED && !dfs_files_dirty_is_announced(dirty) &&
        dfs_files_edits_replace(&dirty->edits))
        dfs_files_call_start(
            &dirty->files->adapter, call, DFS_CLIENT_LOOK,
            &(struct dfs_m_look){.path = dfs_text_of(""), .kind = DFS_KIND_FILE, .at = dirty->node->entry}, on_looked);
}

static bool is_private(const struct files_dirty *dirty)
{
    const struct dfs_files_config *config = &dirty->files->config;
    const struct files_node *node = dirty->node;

    return dfs_files_merges_edits(dirty->files) && !config->has_writeback_cache &&
           (dfs_files_edits_replace(&dirty->edits) || dirty->origin == FILES_ORIGIN_EMPTY) && node->writers > 0 &&
           !node->is_frozen && node->state.is_removed == 0 && node->unready == 0;
}

static bool is_delayed(struct files_dirty *dirty)
{
    struct files_truncation *truncation = &dirty->truncation;

    if (truncation->send_at == 0) {
        truncation->send_at = dirty->files->clock.now + EMPTY_AFTER_NS;
        dfs_client_timer_set(&truncation->timer, truncation->send_at);
    }
    return dirty->files->clock.now < truncation->send_at;
}

void dfs_files_truncation_announce(struct files_dirty *dirty)
{
    struct dfs_files *files = dirty->files;
    struct files_truncation *truncation = &dirty->truncation;

    if (!is_private(dirty) || dfs_files_call_runs(&truncation->call) || !dfs_files_session_is_usable(files) ||
        (truncation->session == files->session.id && truncation->epoch == files->session.newest.epoch))
        return;
    if (dirty->node->size_bytes == 0 && is_delayed(dirty))
        return;
    if (truncation->announcement == FILES_ANNOUNCEMENT_NONE) {
        truncation->generation = dirty->node->state.generation;
        truncation->was_empty = dirty->node->size_bytes == 0;
    }
    truncation->session = files->session.id;
    truncation->epoch = files->session.newest.epoch;
    const struct dfs_m_truncating message = {.session = truncation->session,
                                             .entry = dirty->node->entry,
                                             .generation = truncation->generation,
                                             .was_empty = truncation->was_empty,
                                             .is_unfinished = dfs_files_unfinished_mark(files, dirty->node->entry)};

    dfs_files_call_start(&files->adapter, &truncation->call, DFS_CLIENT_TRUNCATING, &message, on_announced);
}

void dfs_files_truncation_end(struct files_dirty *dirty, bool is_committed)
{
    struct dfs_files *files = dirty->files;
    struct files_truncation *truncation = &dirty->truncation;
    /* A retry of the announcement may have arrived after the commit. */
    const bool may_remain = !is_committed || dfs_files_call_runs(&truncation->call);

    dfs_files_call_drop(&files->adapter, &truncation->call);
    dfs_client_timer_stop(&truncation->timer);
    if (may_remain && truncation->session != 0 && truncation->session == files->session.id)
        dfs_files_tell(
            &files->adapter, DFS_CLIENT_TRUNCATING,
            &(struct dfs_m_truncating){.session = truncation->session, .entry = dirty->node->entry, .withdraws = 1});
    truncation->session = truncation->recut_bytes = 0;
    truncation->send_at = 0;
    dfs_files_origin_set_announcement(dirty, FILES_ANNOUNCEMENT_NONE, is_committed ? "put_done" : "aborted");
}
