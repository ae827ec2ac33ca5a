#include "core/meta/content/expiry.h"

#include "core/base/mem.h"
#include "core/env/marks.h"
#include "core/meta/admit/finish.h"
#include "core/meta/content/backup.h"
#include "core/meta/content/shortage.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/copies/missed.h"
#include "core/meta/copies/removals.h"
#include "core/meta/copies/unfinished.h"
#include "core/meta/failover/writable.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/space.h"
#include "core/meta/persist/trash.h"
#include "core/meta/server/reply.h"
#include "core/meta/server/task.h"
#include "core/meta/sessions/session.h"
#include "core/meta/tree/directory.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/read.h"

/* What a session keeps is examined again after this time. */
#define PINNED_AGAIN_NS (2 * DFS_SECONDS)

/* Whether the cluster, or the account if there is one, has lacked space since the examination before `due` (mono). */
static bool is_space_needed(const struct dfs_meta *meta, const struct meta_account *account, dfs_time_ns due)
{
    const dfs_time_ns refused_at = dfs_time_max(meta->clients->full_at, account != NULL ? account->refused_at : 0);

    return refused_at != 0 && refused_at + PINNED_AGAIN_NS >= due;
}

/* Uploads ------------------------------------------------------------------------------------------------ */

static void order_placed(struct dfs_meta *meta, const struct meta_upload *upload, uint32_t index)
{
    const struct meta_placed_copy *copies = meta_upload_copies(upload, index);
    const struct dfs_block_id id = {
        .file = upload->file, .index = index, .generation = upload->placed[index].generation};

    for (uint32_t i = 0; i < upload->placed[index].copies_count; i++)
        meta_removal_add(meta, meta_node_at(meta, copies[i].node), &id, DFS_REMOVE_ORPHAN);
}

void meta_upload_end(struct dfs_meta *meta, struct meta_upload *upload, bool committed)
{
    for (uint32_t i = 0; !committed && i < upload->placed_count; i++) {
        if (upload->placed[i].generation != 0)
            order_placed(meta, upload, i);
    }
    for (uint32_t i = 0; i < upload->vain_count; i++) {
        const struct meta_vain_copy *vain = &upload->vain[i];
        const struct dfs_block_id id = {.file = upload->file, .index = vain->index, .generation = vain->generation};

        meta_removal_add(meta, meta_node_at(meta, vain->node), &id, DFS_REMOVE_ORPHAN);
    }
    /* The request to go on with it, sent before over a connection that stalled, may still come, and must not open it again. */
    if (!committed && upload->resumed) {
        meta_outcome_refused(meta, &upload->file, DFS_LEASE_EXPIRED);
        meta_unfinished_abandoned(meta, upload);
    }
    meta_uploads_end(meta->uploads, upload);
}

void meta_upload_heard(const struct dfs_meta *meta, struct meta_upload *upload, const struct meta_peer *peer)
{
    upload->heard_at = meta->fair;
    upload->peer = meta_peer_name_of(peer);
    upload->peer_paused_ns = meta_peer_paused_ns(meta, peer);
}

/*
 * Time in which the server did not read from the client is not the client's silence: the commit may be waiting behind
 * other requests. Otherwise a client with a long queue would restart its uploads until they fail.
 */
static bool lease_extend(struct dfs_meta *meta, struct meta_upload *upload)
{
    const struct meta_peer *peer = meta_peer_find(meta, upload->peer);
    const dfs_duration_ns lease_ns = meta->config.upload_lease_ns;
    const dfs_duration_ns paused_ns = peer == NULL ? 0 : meta_peer_paused_ns(meta, peer) - upload->peer_paused_ns;

    if (paused_ns < lease_ns / 4) /* clients renew after half a lease */
        return false;
    upload->peer_paused_ns += paused_ns;
    upload->heard_at = dfs_time_min(upload->heard_at + paused_ns, meta->fair);
    dfs_heap_set(&meta->uploads->leases, &upload->lease, dfs_time_add(upload->heard_at, lease_ns));
    return true;
}

/* A mount drops what it has streamed from its cache, so it could not repeat the upload after a pause. */
static bool is_paused_stream(const struct dfs_meta *meta, const struct meta_upload *upload)
{
    const struct meta_session *session = meta_sessions_find(meta->sessions, upload->session);

    if (session == NULL || !session->is_mount || upload->size_bytes != DFS_SIZE_UNKNOWN)
        return false;
    /* The mount's timers stood still, so it renews the upload up to half a lease after the pause. */
    if (session->returned_at != 0 && meta->fair - session->returned_at < meta->config.upload_lease_ns)
        return true;
    return session->has_lapsed ? !is_space_needed(meta, upload->account, meta->now - PINNED_AGAIN_NS)
                               : meta_session_silent_ns(meta, session) >= PINNED_AGAIN_NS;
}

/* The lease that ran out is final: the upload is gone before anything of it is removed, and later commits
 * find nothing. */
static void expire_uploads(struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->config.bounds.uploads_ended; i++) {
        struct meta_upload *upload = meta_uploads_expired(meta->uploads, meta->fair, meta->config.upload_lease_ns);

        if (upload == NULL)
            return;
        if (lease_extend(meta, upload)) {
            DFS_MARK(&meta->env, LEADER_UPLOAD_LEASE_EXTENDED);
            continue;
        }
        if (is_paused_stream(meta, upload)) {
            dfs_heap_set(&meta->uploads->leases, &upload->lease, meta->fair + PINNED_AGAIN_NS);
            continue;
        }
        meta->counters.uploads_expired++;
        /* After LEASE_EXPIRED, a repeated commit may have been applied, so a mount could not upload an append again. */
        if (upload->session != 0 && upload->size_bytes != DFS_SIZE_UNKNOWN && !upload->resumed)
            meta_outcome_refused(meta, &upload->file, DFS_UPLOAD_LOST);
        meta_upload_end(meta, upload, false);
    }
}

/* Trash -------------------------------------------------------------------------------------------------- */

/* A copy to be removed, noted before its block leaves the map. */
struct leftover {
    struct dfs_block_id block;
    uint16_t node;
};

static size_t copies_of(const struct dfs_meta *meta, const meta_block_no *blocks, uint32_t blocks_count)
{
    size_t count = 0;

    for (uint32_t i = 0; i < blocks_count; i++) {
        for (meta_copy_no at = 0; (at = meta_blockmap_stored_next(meta->map, blocks[i], at)) != 0;)
            count++;
    }
    return count;
}

/* The EXPIRE record is on the disk: now the version goes, and copies of blocks that no other version has may be removed. */
static void expire_synced(struct dfs_meta *meta, const struct meta_after *after)
{
    struct meta_version *version = meta_namespace_file(meta->ns, &after->id);
    struct leftover *leftovers;
    meta_block_no *blocks;
    uint32_t blocks_count;
    size_t count = 0;

    if (version == NULL)
        return;
    blocks_count = meta_version_release(meta, version, &blocks);
    leftovers = dfs_alloc_zero_array(copies_of(meta, blocks, blocks_count), sizeof *leftovers);
    for (uint32_t i = 0; i < blocks_count; i++) {
        for (meta_copy_no at = 0; (at = meta_blockmap_stored_next(meta->map, blocks[i], at)) != 0;) {
            meta_block_id(meta, meta_copy_block(meta->map, at), &leftovers[count].block);
            leftovers[count++].node = meta_blockmap_copy(meta->map, at)->node;
        }
    }
    for (uint32_t i = 0; i < blocks_count; i++) {
        struct dfs_block_id id;

        meta_block_id(meta, blocks[i], &id);
        meta_missed_note(meta, &id);
        meta_block_forget(meta, blocks[i]);
    }
    meta_blocks_drop(meta, version, blocks, blocks_count);
    dfs_free(blocks);
    meta->counters.expired++;
    for (size_t i = 0; i < count; i++)
        meta_removal_add(meta, meta_node_at(meta, leftovers[i].node), &leftovers[i].block, DFS_REMOVE_DELETED);
    dfs_free(leftovers);
}

/* The name goes at once. The blocks stay until the record is synced, since a crash before that brings it back. */
void meta_version_expire(struct dfs_meta *meta, struct meta_version *version)
{
    const struct meta_r_expire record = {.file = version->file.id};
    const struct meta_after after = {.id = version->file.id};

    meta_namespace_expiring(meta->ns, version);
    meta_append_group(meta);
    meta_journal_append(meta->journal, META_RECORD_EXPIRE, &record);
    meta_after_sync(meta, expire_synced, &after);
}

bool meta_version_is_open(const struct dfs_meta *meta, const struct meta_version *version)
{
    const struct meta_trash *trash = meta_trash_at(meta->ns, version->trash);
    const bool is_wanted = trash->purge == META_PURGE_REQUESTED ||
                           is_space_needed(meta, meta_version_account(meta->ns, version), trash->due);
    bool (*const have)(const struct meta_sessions *, struct meta_pin_key) =
        is_wanted ? meta_pins_have_live : meta_pins_have;

    return have(meta->sessions, (struct meta_pin_key){.file = version->file.id}) ||
           have(meta->sessions, (struct meta_pin_key){version->file.id, META_PIN_CLONE}) ||
           ((version->marks & META_VERSION_NEWEST) != 0 &&
            have(meta->sessions, (struct meta_pin_key){.entry = version->entry}));
}

void meta_version_purge(struct dfs_meta *meta, struct meta_version *version, enum meta_purge purge)
{
    const struct meta_version *newest = meta_namespace_entry(meta->ns, version->entry);

    meta_backup_note_loss(meta, version);
    /* What was written to the file after its removal is hidden, so no request can name it. */
    if (purge == META_PURGE_REQUESTED && newest != NULL && meta_version_is_hidden(newest))
        meta_trash_at(meta->ns, newest->trash)->purge = META_PURGE_REQUESTED;
    if (meta->sessions->all.count == 0 && !meta_rows_pin(&meta->ns->rows, &version->file.id)) {
        meta_version_expire(meta, version);
        return;
    }
    meta_append_group(meta);
    meta_version_hide(meta, version);
    meta_trash_at(meta->ns, version->trash)->purge = purge & 3u;
}

void meta_name_skip_trash(struct dfs_meta *meta, struct dfs_text path, uint64_t number)
{
    const struct meta_version *removed = meta_version_removed(meta, path, number);

    if (removed != NULL && removed->trash != 0 && (removed->size_bytes == 0 || !meta_backup_needs(meta, removed)))
        meta_version_hide(meta, removed);
}

/* Returns whether a version that is due stays for a backup. Otherwise the caller lets it expire. */
static bool defer_for_backup(struct dfs_meta *meta, const struct meta_version *version)
{
    if (meta_backup_holds(meta, version) && !meta_shortage_takes_overdue(meta, version)) {
        meta_namespace_defer(meta->ns, version);
        return true;
    }
    meta_backup_note_loss(meta, version);
    return false;
}

/*
 * Whether a session may have opened the version since its last report. A write that lacks space does not wait for
 * the next one if the version was in the trash before that report, and nobody has asked for it since.
 */
static bool awaits_reports(const struct dfs_meta *meta, const struct meta_version *version, dfs_time_ns due)
{
    const dfs_time_ns reported_at = meta->clients->reported_at;

    if (due < reported_at)
        return false;
    const bool may_be_known = meta_version_unseen_ns(meta->ns, version) <= meta->now - reported_at;

    return may_be_known || !is_space_needed(meta, meta_version_account(meta->ns, version), due);
}

static dfs_time_ns expire_trash(struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->config.bounds.uploads_ended; i++) {
        const dfs_time_ns due = dfs_heap_next(&meta->ns->due);

        if (due > meta->now)
            return due; /* without examining the version */
        struct meta_version *version = meta_version_at(meta->ns, meta_namespace_due(meta->ns)->version);

        if (awaits_reports(meta, version, due))
            return DFS_NEVER; /* the task of the sessions wakes the server */
        if (defer_for_backup(meta, version))
            continue;
        const bool is_open = meta_version_is_open(meta, version);
        const bool is_needed = is_open || meta_rows_pin(&meta->ns->rows, &version->file.id);
        const dfs_duration_ns hold_ns =
            is_needed || !meta_version_is_hidden(version) ? 0 : meta_trash_hold_ns(meta, version);

        if (hold_ns > 0)
            meta_namespace_due_set(meta->ns, version, meta->now + hold_ns);
        else if (!is_needed)
            meta_version_expire(meta, version);
        else if (!meta_version_is_hidden(version))
            meta_version_purge(meta, version, META_PURGE_DUE);
        else /* the removal of its last row makes it due again */
            meta_namespace_due_set(meta->ns, version, is_open ? meta->now + PINNED_AGAIN_NS : DFS_NEVER);
    }
    return meta->now;
}

static dfs_time_ns expire_folders(struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->config.bounds.uploads_ended; i++) {
        const struct meta_folder *oldest = meta_folders_oldest_trashed(&meta->ns->folders);
        const dfs_time_ns due = oldest != NULL ? meta_trash_folder_due(meta, oldest) : DFS_NEVER;

        if (due > meta->now && meta->ns->folders.trash.count <= META_TRASHED_FOLDERS_MAX)
            return due;
        meta_append_group(meta);
        meta_folder_purge(meta, oldest);
    }
    return meta->now;
}

static dfs_time_ns expiry_step(struct dfs_meta *meta)
{
    dfs_time_ns next = DFS_NEVER;

    expire_uploads(meta);
    if (meta_no_changes_now(meta) == NULL && !meta_journal_is_full(meta->journal)) {
        next = expire_trash(meta);
        next = dfs_time_min(next, expire_folders(meta));
    }
    return dfs_time_min(next, meta_mono(meta, meta_uploads_next(meta->uploads)));
}

const struct meta_task meta_expiry_task = {.step = expiry_step};
