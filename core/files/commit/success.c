#include "core/files/commit/success.h"

#include "core/env/marks.h"
#include "core/files/dirty/room.h"
#include "core/files/cache/refresh.h"
#include "core/files/commit/compact.h"
#include "core/files/commit/phase.h"
#include "core/files/commit/policy.h"
#include "core/files/commit/private/truncation.h"
#include "core/files/dirty/by_path.h"
#include "core/files/dirty/origin.h"
#include "core/files/state/unfinished.h"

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

void dfs_files_answer_flushes(struct files_dirty *dirty)
{
    answer_flushes_if(dirty, dfs_files_is_durable(dirty->files, dirty->node) || dirty->node->is_frozen);
}

void dfs_files_take_spill(struct files_upload *upload, const struct dfs_m_put_done *done)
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
    dfs_files_phase_end_upload(upload);
    dirty->spill.blocks = done->blocks;
    dfs_files_dirty_rebase(dirty, &done->file, size_bytes, false);
    dirty->is_commit_due |= dfs_files_policy_times_all(dirty); /* the upload has stopped the commit timer */
}

void dfs_files_take_commit(struct files_upload *upload, const struct dfs_m_put_done *done)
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

    if (is_all_own)
        DFS_MARK(&files->adapter.env, MOUNT_SPILL_ONTO_EMPTY_FILE);
    if (!upload->is_unfinished)
        dfs_files_unfinished_unmark(files, node->entry);
    dirty->committed = upload->change;
    dirty->spill.state = FILES_SPILL_NONE;
    dfs_files_truncation_end(dirty, true);
    dirty->stream.is_long = false;
    dirty->failed = 0;
    dirty->has_stored_much = is_durable && sent_bytes >= files->config.bounds.stream;
    dirty->tail_merge = FILES_TAIL_MERGE_ALLOWED;
    dirty->conflicts = 0;
    upload->has_edits = false;
    dfs_files_by_path_end(dirty);
    dfs_files_phase_end_upload(upload);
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
    dfs_files_room_note(files, node, done->quota_size);
    node->is_transient = done->state.is_removed != 0;
    if (done->may_compact != 0)
        dfs_files_compact_after_commit(files, dirty->node);
    dfs_files_compaction_charge(files, dirty->node, sent_bytes);
    dfs_files_node_leave(&files->nodes, node);
    answer_flushes_if(dirty, is_durable);
}
