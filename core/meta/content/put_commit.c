/*
 * PUT_COMMIT: receipts in pages, then the whole file at once. Journaled, then visible, then answered.
 */
#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/cloning.h"
#include "core/meta/content/compose.h"
#include "core/meta/content/edit.h"
#include "core/meta/content/expiry.h"
#include "core/meta/content/fragments.h"
#include "core/meta/content/multipart.h"
#include "core/meta/content/patch.h"
#include "core/meta/content/publish.h"
#include "core/meta/content/put.h"
#include "core/meta/content/quota.h"
#include "core/meta/content/receipts.h"
#include "core/meta/content/revive.h"
#include "core/meta/content/truncation.h"
#include "core/meta/copies/unfinished.h"
#include "core/meta/nodes/placement.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/following.h"
#include "core/meta/persist/numbers.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/space.h"
#include "core/meta/server/observer.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/outcomes.h"
#include "core/meta/tree/history_change.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/item.h"
#include "core/meta/tree/note.h"
#include "core/meta/tree/object.h"
#include "core/meta/tree/retention.h"
#include "core/meta/tree/scope.h"
#include "core/meta/content/lost.h"

#include <string.h>

#define UNSURE_RETRY_NS (200 * DFS_MILLISECONDS)

/* The client that asked, and with which message. */
struct asker {
    struct meta_peer *peer;
    struct meta_request *request;
    bool is_edit;
    bool may_lack_replicas; /* the file may have been committed with fewer than its `ack` needs */
};

/* A stream cannot be sent again, so it is committed while one replica is left. The acknowledgement then
 * waits for repair. true: the request was parked or answered. */
static bool waits_for_repair(struct dfs_meta *meta, const struct asker *asker, const struct meta_version *version,
                             const struct dfs_m_put_done *done)
{
    if (!asker->may_lack_replicas || version == NULL || !meta_ack_awaits_repair(meta, &version->file))
        return false;
    META_OBSERVE(meta, replied, &(struct meta_observed){asker->peer, asker->request->id, DFS_MSG_PUT_DONE, done});
    if (!meta_park(meta, asker->peer, asker->request->id, meta->now + UNSURE_RETRY_NS, meta->now))
        meta_reply_retry(meta, asker->peer, asker->request->id, DFS_UNAVAILABLE,
                         "the file is stored, but does not have enough replicas yet; see dfs status", UNSURE_RETRY_NS);
    return true;
}

/* The client wanted no more than that, and is told that no copy is on stable storage. */
static bool may_be_lost(const struct dfs_meta *meta, const struct meta_version *version,
                        const struct dfs_m_put_done *done)
{
    const struct meta_upload *upload = meta_uploads_find(meta->uploads, &done->file);

    /* A revived version has the durability of its source, and a repeated commit may be of one. */
    if (upload == NULL || upload->revives.tick != 0)
        return false;
    return version != NULL && version->file.durability == DFS_DURABILITY_ASYNC && done->status == DFS_OK &&
           done->replicas_durable == 0 && meta_numbers_may_tell(meta, done->version);
}

/* Fills in the item. */
static void done_send(struct dfs_meta *meta, const struct asker *asker, struct dfs_m_put_done *done)
{
    const struct meta_version *version = meta_namespace_file(meta->ns, &done->file);
    void (*reply)(struct dfs_meta *, struct meta_peer *, uint32_t, uint32_t, const void *) =
        may_be_lost(meta, version, done) ? meta_reply_written : meta_reply;

    done->is_extended = true;
    if (done->status == DFS_OK && meta->records->buckets.count > 0)
        done->object_version =
            dfs_object_id_parse(meta_property_value(meta, version, dfs_text_of(DFS_PROPERTY_VERSION)));
    /* A repeated commit may name the id of any file or link. */
    if (version != NULL && version->path != 0 && (version->trash == 0 || asker->is_edit) &&
        meta_version_is_regular(version) && meta_claims_cover(meta, asker->peer, 'w', version)) {
        meta_item_of_version(meta, asker->peer, version, meta_claims_name(meta, asker->peer, "w", version),
                             &done->item);
        done->state = meta_state_of(meta, version);
        done->quota_size = asker->is_edit ? meta_quota_size(meta, asker->peer, version) : 0;
        /* Before a commit is repeated, others may have replaced its version in a file that still has a name. */
        if (version->trash != 0 && dfs_id_is_zero(&done->previous)) {
            const struct meta_version *newest = meta_namespace_entry(meta->ns, version->entry);

            done->state.is_removed = newest == NULL || newest->trash != 0;
        }
    }
    if (done->status != DFS_OK || !waits_for_repair(meta, asker, version, done))
        reply(meta, asker->peer, asker->request->id, DFS_MSG_PUT_DONE, done);
}

/* Was it decided before? Then it is answered as it was then. */
static bool answer_decided(struct dfs_meta *meta, const struct asker *asker, const struct dfs_id *file)
{
    const struct meta_outcome *outcome = meta_outcomes_find(meta->outcomes, file);
    const struct meta_version *version;

    if (outcome != NULL && outcome->status != DFS_OK) {
        meta_reply_status(meta, asker->peer, asker->request->id, (enum dfs_status)outcome->status, NULL);
        return true;
    }
    if (outcome != NULL) {
        done_send(meta, asker,
                  &(struct dfs_m_put_done){.file = *file,
                                           .version = outcome->version,
                                           .blocks = outcome->blocks,
                                           .replicas_durable = outcome->replicas_durable});
        return true;
    }
    version = meta_namespace_file(meta->ns, file);
    if (version == NULL || version->path == 0)
        return false;
    /* Its outcome is too old to be remembered; the version itself is not. The copies were at least what
     * the rule needs. */
    const bool is_sync = version->file.durability == DFS_DURABILITY_SYNC;

    done_send(
        meta, asker,
        &(struct dfs_m_put_done){
            .file = *file,
            .version = version->serial,
            .blocks = meta_version_blocks(meta, version),
            .replicas_durable = is_sync ? (uint8_t)meta_ack_least(version->file.ack, version->file.copies_wanted) : 0});
    return true;
}

/* The whole ---------------------------------------------------------------------------------------------- */

/* Lengths and checksums of the blocks make the file that the client says it has sent. */
static const char *whole_fault(const struct meta_upload *upload, const struct dfs_m_put_commit *body,
                               const struct meta_composition *composition)
{
    const bool known = upload->size_bytes != DFS_SIZE_UNKNOWN;

    for (uint32_t i = 0; i < composition->own && upload->secret != 0; i++) {
        const uint32_t length = upload->placed[i].length_bytes;

        if (dfs_seal_bytes(dfs_seal_plain_bytes(length)) != length)
            return "cannot complete the upload: an encrypted block has an invalid length";
    }
    for (uint32_t i = 0; i < composition->own && !upload->composed; i++) {
        if ((known || i + 1 < composition->own) && upload->placed[i].length_bytes != meta_upload_length(upload, i))
            return "cannot complete the upload: a block is shorter than expected";
    }
    if (composition->blocks != body->blocks || composition->size_bytes != body->size_bytes)
        return "cannot complete the upload: the block lengths do not add up to the file size";
    return composition->digest == body->digest
               ? NULL
               : "cannot complete the upload: the block checksums do not match the checksum of the whole file";
}

static enum dfs_status precondition_test(const struct meta_upload *upload, const struct meta_version *current)
{
    if (upload->precondition == DFS_IF_ABSENT && current != NULL &&
        !(upload->fills_reservation && meta_version_is_reserved(current)))
        return DFS_EXISTS;
    if (upload->precondition == DFS_IF_VERSION && (current == NULL || current->version != upload->if_version))
        return DFS_PRECONDITION_FAILED;
    return DFS_OK;
}

/* Visible ------------------------------------------------------------------------------------------------ */

/* Learns how fast the servers of a file with one block have answered. In a larger file, the last block may have begun late. */
static void note_answers(struct dfs_meta *meta, const struct meta_upload *upload, uint32_t blocks)
{
    const struct meta_placed_copy *copies;
    bool is_late;

    if (blocks != 1 || upload->ack != DFS_ACK_QUORUM ||
        !meta_lateness_judge(meta->nodes->late_blocks,
                             dfs_placement_hash(&upload->file, 0, upload->placed[0].generation), meta->fair, &is_late))
        return;
    copies = meta_upload_copies(upload, 0);
    for (uint32_t i = 0; i < upload->placed[0].copies_count; i++) {
        struct meta_node *node = meta_node_at(meta, copies[i].node);

        if (i + 1u < upload->placed[0].copies_count)
            meta_lateness_answered(&node->lateness, is_late);
        else if (!is_late && (copies[i].flags & META_PLACED_RECEIPT) != 0) /* nobody waits for the last one */
            meta_lateness_answered(&node->lateness, false);
    }
}

static uint64_t commit(struct dfs_meta *meta, const struct meta_upload *upload, const struct meta_commit *wanted)
{
    const uint32_t own = wanted->composition->own;
    const uint64_t number = meta_publish(meta, upload, wanted);

    meta_receipts_enter(meta, upload, meta_namespace_file(meta->ns, &upload->file));
    if (upload->resumed)
        meta_unfinished_committed(meta, upload, own);
    note_answers(meta, upload, own);
    if (upload->entry != 0 && !meta_edit_is_hidden(&wanted->body->edit))
        meta_edit_note_commit(meta, upload);
    meta->counters.commits++;
    for (uint32_t i = 0; i < own; i++)
        meta->counters.committed_bytes += upload->placed[i].length_bytes;
    return number;
}

static void lost_send(struct dfs_meta *meta, const struct asker *asker, const struct meta_upload *upload,
                      struct dfs_w_number *lost, uint32_t count, uint32_t blocks)
{
    struct dfs_m_put_done done = {
        .status = DFS_BLOCK_LOST, .file = upload->file, .blocks = blocks, .lost = lost, .lost_count = count};

    meta->counters.commits_lost++;
    done_send(meta, asker, &done);
}

/* Records the refusal: a delayed copy of this commit must not succeed later. */
static void refuse(struct dfs_meta *meta, const struct asker *asker, struct meta_upload *upload, enum dfs_status status,
                   const char *words)
{
    meta_outcome_refused(meta, &upload->file, status);
    meta_reply_status(meta, asker->peer, asker->request->id, status, words);
    meta_upload_end(meta, upload, false);
}

/* Where the file is to be, if its folder was moved since. OK; NOT_FOUND: the folder is gone; IS_A_FOLDER: another one has got this path. */
static enum dfs_status path_follow(const struct dfs_meta *meta, struct meta_upload *upload)
{
    const struct meta_folder *folder = meta_folders_find(&meta->ns->folders, upload->folder);
    const char *name = upload->path + upload->path_bytes;
    char text[DFS_PATH_BYTES_MAX + 1];
    size_t above = 0;
    size_t bytes;

    if (upload->folder == 0)
        return DFS_OK;
    if (folder == NULL || !meta_folder_is_shown(folder))
        return DFS_NOT_FOUND;
    while (name > upload->path && name[-1] != '/')
        name--;
    bytes = (size_t)(upload->path + upload->path_bytes - name);
    if (folder->path != 0) {
        above = meta_path_write(meta->ns, meta_path_at(&meta->ns->paths, folder->path), text);
        text[above++] = '/';
    }
    if (above + bytes > DFS_PATH_BYTES_MAX)
        return DFS_TOO_LARGE;
    memcpy(text + above, name, bytes);
    dfs_free(upload->path);
    upload->path_bytes = (uint32_t)(above + bytes);
    upload->path = dfs_alloc(upload->path_bytes);
    memcpy(upload->path, text, upload->path_bytes);
    if ((upload->replaces & DFS_REPLACES_BESIDE) != 0)
        return DFS_OK;
    return meta_find(meta, (struct dfs_text){.at = upload->path, .count = upload->path_bytes}, DFS_KIND_FOLDER)
                       .folder != NULL
               ? DFS_IS_A_FOLDER
               : DFS_OK;
}

/* A mount commits its appends within 5 s. */
#define FIRST_COMMIT_MS 6000
#define FIRST_COMMIT_POLL_NS (20 * DFS_MILLISECONDS)

/* libdfs cannot see a reserved file. If one of its appends got EXISTS now, it would conclude that
 * the file was removed since, and replace the first commit of the mount that reserved it. */
static bool awaits_first_commit(const struct dfs_meta *meta, const struct meta_upload *upload)
{
    if (upload->entry != 0 || upload->folder == 0 || upload->precondition != DFS_IF_ABSENT)
        return false;
    const struct meta_version *current = meta_namespace_current(meta->ns, upload->path, upload->path_bytes);

    return current != NULL && meta_version_is_reserved(current) &&
           meta->wall / DFS_MILLISECONDS - current->created_ms < FIRST_COMMIT_MS;
}

static bool admit_removal(struct dfs_meta *meta, struct meta_request *request, struct dfs_text path)
{
    const struct meta_intent intent = {.appends = META_APPENDS_ALWAYS,
                                       .target = {.path = &path, .modes = "w", .changes = true}};

    return meta_admit_again(meta, request, &intent);
}

/* Admits the commit, now that its target is known. false: it was answered or parked. */
static bool admit_target(struct dfs_meta *meta, const struct asker *asker, struct meta_upload *upload,
                         const struct meta_commit *wanted, struct dfs_text paths[2])
{
    const struct meta_version *edited = wanted->previous;
    const bool is_hidden = edited != NULL && meta_edit_is_hidden(&wanted->body->edit);
    const bool changes = !is_hidden && (edited == NULL || edited->trash == 0);
    struct meta_intent intent = {.session = &upload->session,
                                 .appends = META_APPENDS_ALWAYS,
                                 .target = {.path = &paths[0],
                                            .at = &upload->entry,
                                            .modes = "w",
                                            .reach = META_REACH_INODE,
                                            .may_hide_index = (upload->replaces & DFS_REPLACES_BESIDE) != 0,
                                            .changes = changes},
                                 .to = {.path = paths[1].count > 0 ? &paths[1] : NULL, .modes = "r"},
                                 .versions = upload->knows_versions ? META_VERSIONS_WRITE
                                             : upload->may_repair   ? META_VERSIONS_REPAIR
                                                                    : META_VERSIONS_UNAWARE,
                                 .required = upload->required};

    if (upload->consumed.count > 0) /* it is not composed, so it reuses nothing of paths[1] */
        intent.to = (struct meta_target){.path = &upload->consumed, .modes = "w", .changes = true};
    if (awaits_first_commit(meta, upload)) {
        if (!meta_park(meta, asker->peer, asker->request->id, meta->now + FIRST_COMMIT_POLL_NS, meta->now))
            meta_reply_status(meta, asker->peer, asker->request->id, DFS_UNAVAILABLE,
                              "waiting for another host that is creating the same file");
        return false;
    }
    if (edited != NULL && !is_hidden && meta_turn_must_wait(meta, asker->peer, asker->request->id, upload))
        return false;
    return meta_multipart_admit(meta, asker->request, upload, admit_removal) &&
           meta_admit_again(meta, asker->request, &intent);
}

static bool may_compact(const struct dfs_meta *meta, const struct meta_upload *upload, const struct meta_commit *done)
{
    const uint8_t kind = done->body->edit.kind;

    return kind != DFS_EDIT_SPILL && kind != DFS_EDIT_REBASE &&
           meta_fragments_are_due(
               meta, kind == DFS_EDIT_COMPACT ? done->previous : meta_namespace_file(meta->ns, &upload->file), upload,
               kind == DFS_EDIT_COMPACT);
}

/* Names and blocks have 32-bit numbers, and other uploads may have used them up since this one was opened. */
static enum dfs_status numbers_check(const struct dfs_meta *meta, const struct meta_commit *wanted, uint32_t blocks,
                                     const char **ret_words)
{
    if (wanted->previous == NULL && meta_paths_are_exhausted(&meta->ns->paths)) {
        *ret_words = META_PATHS_FULL;
        return DFS_NO_SPACE;
    }
    if (blocks > META_BLOCKS_MAX - meta->map->blocks.count) {
        *ret_words = "cannot store the file: the metadata server is full (its limit is 536 million blocks); delete "
                     "files and empty the trash";
        return DFS_NO_SPACE;
    }
    return DFS_OK;
}

static enum dfs_status patch(struct dfs_meta *meta, const struct meta_upload *upload, const struct meta_commit *wanted,
                             struct meta_composition *composition, const char **ret_words)
{
    const struct dfs_w_edit *edit = &wanted->body->edit;
    bool is_whole = false;
    const enum dfs_status status =
        upload->sources_count > 0 ? meta_cloning_check(meta, wanted->peer, upload, edit, &is_whole, ret_words) : DFS_OK;

    if (status != DFS_OK)
        return status;
    if (!is_whole)
        return meta_edit_patch(meta, wanted->peer, upload, edit, wanted->previous, composition, ret_words);
    meta_cloning_compose(meta, upload, composition);
    return DFS_OK;
}

/* Composes the new version on top of `wanted->previous`, commits it and answers. */
static void commit_composed(struct dfs_meta *meta, const struct asker *asker, struct meta_upload *upload,
                            struct meta_commit *wanted)
{
    const struct dfs_m_put_commit *body = wanted->body;
    const struct meta_history_plan *history = asker->request->history;
    struct meta_composition composition = {.runs = NULL};
    struct dfs_m_put_done done = {.file = upload->file};
    const char *words = NULL;
    const char *fault = NULL;
    struct meta_draft draft;
    enum dfs_status status = meta_required_check(meta, upload->required, &words);

    if (status == DFS_OK)
        status = meta_consumed_check(meta, upload->consumed, &words);
    if (status == DFS_OK && upload->entry == 0)
        status = precondition_test(upload, wanted->previous);
    if (status == DFS_OK)
        status = meta_note_check(body->properties, body->properties_count);
    if (status == DFS_OK && upload->knows_versions)
        status = meta_retention_check_new(meta, history != NULL ? &history->key : &(struct meta_key){.top = NULL},
                                          body->properties, body->properties_count, &words);
    if (status == DFS_OK)
        status = meta_commit_draft(meta, upload, wanted, &draft, &words);
    if (status == DFS_OK && upload->revives.tick != 0)
        status = meta_revive(meta, upload, wanted, &words);
    if (status == DFS_OK)
        status = meta_compose(meta, asker->peer, upload, body, &composition, &words);
    if (status == DFS_OK)
        status = numbers_check(meta, wanted, composition.own, &words);
    if (status == DFS_OK)
        fault = whole_fault(upload, body, &composition);
    if (status == DFS_OK && fault == NULL && upload->is_patch)
        status = patch(meta, upload, wanted, &composition, &words);
    else if (status == DFS_OK && fault == NULL && upload->entry != 0)
        status = meta_edit_apply(meta, upload, &body->edit, wanted->previous, &composition, &words);
    wanted->composition = &composition;
    wanted->draft = &draft;
    if (status == DFS_OK && fault == NULL && upload->may_repair)
        status = meta_lost_check_repair(meta, wanted->previous, wanted, &words);
    if (status == DFS_OK && fault == NULL)
        status = meta_quota_commit(meta, upload, wanted, meta_commit_hides_previous(meta, upload, wanted), &words);
    if (status == DFS_UNAVAILABLE) {
        meta_reply_status(meta, asker->peer, asker->request->id, status, words);
    } else if (status != DFS_OK) {
        refuse(meta, asker, upload, status, words);
    } else if (fault != NULL) {
        meta_reply_status(meta, asker->peer, asker->request->id, DFS_BAD_REQUEST, fault);
    } else {
        wanted->durable = composition.has_async ? 0 : wanted->durable;
        if (upload->entry != 0)
            done.previous = wanted->previous->file.id;
        if (upload->entry != 0 && !meta_edit_is_hidden(&body->edit))
            done.touched_ns = meta_inode_shows_at(meta, wanted->previous);
        done.version = commit(meta, upload, wanted);
        meta_session_note_version(meta, meta_sessions_find(meta->sessions, upload->session),
                                  meta_namespace_file(meta->ns, &upload->file));
        done.blocks = composition.blocks;
        done.replicas_durable = wanted->durable;
        done.may_compact = may_compact(meta, upload, wanted);
        done_send(meta, asker, &done);
        meta_multipart_discard_parts(meta, upload);
        meta_upload_end(meta, upload, true);
    }
    wanted->composition = NULL;
    wanted->draft = NULL;
    meta_composition_close(&composition);
}

static bool fits_upload(const struct meta_upload *upload, const struct dfs_w_edit *edit)
{
    if (upload->is_patch)
        return !upload->composed && edit->kind != DFS_EDIT_APPEND;
    return edit->kind != DFS_EDIT_COMPACT && edit->kind != DFS_EDIT_REBASE &&
           !(upload->composed && edit->kind == DFS_EDIT_APPEND);
}

/* All pages are here, and each block has its copies. */
static void commit_whole(struct dfs_meta *meta, const struct asker *asker, struct meta_upload *upload,
                         const struct dfs_m_put_commit *body, uint8_t durable)
{
    struct meta_commit wanted = {.body = body, .durable = durable, .peer = asker->peer, .request = asker->request};
    const bool is_edit = upload->entry != 0;
    enum dfs_status status =
        is_edit ? meta_edit_target(meta, asker->peer, upload, &wanted.previous) : path_follow(meta, upload);

    if (status == DFS_OK && (is_edit != asker->is_edit || !fits_upload(upload, &body->edit) ||
                             (is_edit && !meta_version_is_regular(wanted.previous))))
        status = DFS_BAD_REQUEST;
    if (status != DFS_OK) {
        refuse(meta, asker, upload, status, NULL);
        return;
    }
    struct dfs_text paths[2] = {{upload->path, upload->path_bytes}, body->from};

    if (!admit_target(meta, asker, upload, &wanted, paths))
        return;
    if (!is_edit)
        wanted.previous = meta_namespace_current(meta->ns, upload->path, upload->path_bytes);
    if (is_edit && meta_truncation_precedes(meta, upload, &body->edit)) {
        meta_truncation_retire_superseded(meta, upload->session, wanted.previous);
        if (meta_truncation_is_pending(meta, upload->session, wanted.previous))
            meta_truncation_commit(meta, asker->request, upload->session, paths[0]);
        wanted.previous = meta_namespace_entry(meta->ns, upload->entry);
    }
    commit_composed(meta, asker, upload, &wanted);
}

/* All pages are here. */
static void commit_last(struct dfs_meta *meta, const struct asker *asker, struct meta_upload *upload,
                        const struct dfs_m_put_commit *body)
{
    struct dfs_w_number lost[DFS_META_MOST_lost];
    const uint32_t own = meta_compose_own(upload, body);
    const bool once = body->once != 0 || (upload->size_bytes == DFS_SIZE_UNKNOWN && !upload->composed);
    struct asker judged = *asker;

    if (own > upload->placed_count || (upload->size_bytes != DFS_SIZE_UNKNOWN && own != upload->blocks)) {
        meta_reply_status(meta, asker->peer, asker->request->id, DFS_BAD_REQUEST,
                          "cannot complete the upload: the client reported a wrong number of blocks");
        return;
    }
    const struct meta_receipts_verdict verdict = meta_receipts_judge(meta, upload, once, own, lost);

    judged.may_lack_replicas = verdict.needs_repair;
    if (verdict.lost > 0)
        lost_send(meta, asker, upload, lost, verdict.lost, own);
    else if (verdict.must_wait && upload->resumed) /* the client then repeats all receipts */
        done_send(meta, asker, &(struct dfs_m_put_done){.status = DFS_UNAVAILABLE, .file = upload->file});
    else if (verdict.must_wait)
        meta_reply_status(
            meta, asker->peer, asker->request->id, DFS_UNAVAILABLE,
            "cannot complete the upload yet: a data server has restarted and is still reporting its blocks");
    else
        commit_whole(meta, &judged, upload, body, verdict.durable);
}

/* A journal that may be outdated does not prove that a commit is lost. */
static bool answer_unsure(struct dfs_meta *meta, const struct asker *asker)
{
    const char *trouble = meta_following_trouble(meta);

    if (trouble != NULL)
        meta_reply_retry(meta, asker->peer, asker->request->id, DFS_UNAVAILABLE, trouble, UNSURE_RETRY_NS);
    return trouble != NULL;
}

static void take(struct dfs_meta *meta, const struct asker *asker, const struct dfs_m_put_commit *body)
{
    struct meta_upload *upload;
    enum dfs_status status;

    if (meta_uploads_find(meta->uploads, &body->file) == NULL &&
        (answer_decided(meta, asker, &body->file) || answer_unsure(meta, asker)))
        return;
    upload = meta_upload_of(meta, asker->peer, asker->request->id, &body->file, body->epoch);
    if (upload == NULL)
        return;
    /* DFS_ACK_AVAILABLE, and a commit of one page, wait for a server that has stopped with the last leader only if a
     * block needs it. */
    if (body->last == 0 && upload->resumed && upload->ack != DFS_ACK_AVAILABLE && !meta_nodes_have_reported(meta)) {
        done_send(meta, asker, &(struct dfs_m_put_done){.status = DFS_UNAVAILABLE, .file = upload->file});
        return;
    }
    if (upload->is_spare) { /* the request that names its file was lost or refused */
        refuse(meta, asker, upload, DFS_UPLOAD_LOST, NULL);
        return;
    }
    status = meta_receipts_take(meta, upload, body);
    if (status == DFS_OK)
        status = meta_patches_take(upload, body);
    if (status != DFS_OK) {
        meta_reply_status(meta, asker->peer, asker->request->id, status, NULL);
        return;
    }
    if (body->last != 0)
        commit_last(meta, asker, upload, body);
    else
        meta_send_status(meta, asker->peer, asker->request->id, DFS_OK, NULL); /* says nothing about journaled state */
}

struct meta_intent meta_intent_put_commit(struct dfs_m_put_commit *body)
{
    (void)body;
    return (struct meta_intent){0}; /* the upload has the target */
}

struct meta_result meta_on_put_commit(struct dfs_meta *meta, struct meta_request *request,
                                      const struct dfs_m_put_commit *body)
{
    take(meta,
         &(struct asker){.peer = request->peer,
                         .request = request,
                         .is_edit = body->edit.kind != DFS_EDIT_NONE,
                         .may_lack_replicas = body->once != 0},
         body);
    return META_ANSWERED;
}
