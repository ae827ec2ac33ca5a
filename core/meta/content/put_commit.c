/*
 * PUT_COMMIT: receipts in pages, then the whole file at once. Journaled, then visible, then answered.
 *
 * The client's word about stored bytes counts for nothing: only receipts under the servers' own MACs do, of incarnations that are present, or whose block a
 * later complete inventory named.
 */
#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/cloning.h"
#include "core/meta/content/compose.h"
#include "core/meta/content/edit.h"
#include "core/meta/content/expiry.h"
#include "core/meta/content/fragments.h"
#include "core/meta/content/patch.h"
#include "core/meta/content/publish.h"
#include "core/meta/content/put.h"
#include "core/meta/content/quota.h"
#include "core/meta/content/revive.h"
#include "core/meta/content/truncation.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/copies/doubts.h"
#include "core/meta/copies/unfinished.h"
#include "core/meta/nodes/placement.h"
#include "core/meta/persist/following.h"
#include "core/meta/persist/numbers.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/space.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/outcomes.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/item.h"
#include "core/meta/tree/note.h"
#include "core/meta/tree/object.h"
#include "core/meta/tree/scope.h"

#include <string.h>

#define UNSURE_RETRY_NS (200 * DFS_MILLISECONDS)

/* The client that asked, and with which message. */
struct asker {
    struct meta_peer *peer;
    struct meta_request *request;
    bool is_extended;
    bool is_edit;
};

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

/* Fills in the item. The reply has the encoding of the request. */
static void done_send(struct dfs_meta *meta, const struct asker *asker, struct dfs_m_put_done *done)
{
    const struct meta_version *version = meta_namespace_file(meta->ns, &done->file);
    void (*reply)(struct dfs_meta *, struct meta_peer *, uint32_t, uint32_t, const void *) =
        may_be_lost(meta, version, done) ? meta_reply_written : meta_reply;

    done->is_extended = asker->is_extended;
    /* A repeated commit may name the id of any file or link. */
    if (version != NULL && version->path != 0 && (version->trash == 0 || asker->is_edit) &&
        meta_version_is_regular(version) && meta_claims_cover(meta, asker->peer, 'w', version)) {
        meta_item_of_version(meta, asker->peer, version, meta_claims_name(meta, asker->peer, "w", version),
                             &done->item);
        done->state = meta_state_of(meta, version);
        /* Before a commit is repeated, others may have replaced its version in a file that still has a name. */
        if (version->trash != 0 && dfs_id_is_zero(&done->previous)) {
            const struct meta_version *newest = meta_namespace_entry(meta->ns, version->entry);

            done->state.is_removed = newest == NULL || newest->trash != 0;
        }
    }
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

    done_send(meta, asker,
              &(struct dfs_m_put_done){
                  .file = *file,
                  .version = version->serial,
                  .blocks = meta_version_blocks(meta, version),
                  .replicas_durable =
                      is_sync ? (uint8_t)meta_copies_needed(version->file.ack, version->file.copies_wanted) : 0});
    return true;
}

/* Receipts ----------------------------------------------------------------------------------------------- */

static enum dfs_status receipt_take(struct dfs_meta *meta, struct meta_upload *upload,
                                    const struct dfs_w_receipt *receipt)
{
    struct meta_placed_block *block;
    struct meta_placed_copy *copy;
    uint16_t node;

    if (!dfs_id_equal(&receipt->block.file, &upload->file))
        return DFS_BAD_REQUEST;
    if (upload->resumed && receipt->block.index >= upload->placed_room &&
        meta->uploads->copies_count >= META_UPLOADS_COPIES_MAX)
        return DFS_UNAVAILABLE; /* as PUT_PLACE: nothing is known yet of the block, nor of the receipt */
    if (upload->resumed)
        meta_unfinished_recall(meta, upload, &receipt->block);
    if (receipt->block.index >= upload->placed_count)
        return DFS_BAD_REQUEST;
    block = &upload->placed[receipt->block.index];
    if (receipt->block.generation != block->generation)
        return DFS_OK; /* of an earlier try: it proves nothing about this one */
    if (!meta_nodes_receipt_check(meta, receipt, upload->key_oldest, &node))
        return DFS_RECEIPT_INVALID;
    copy = meta_upload_copy(upload, receipt->block.index, receipt->block.generation, node);
    if (copy == NULL && receipt->block.index < upload->placed_before)
        return DFS_OK; /* this server has lost the block since, or is away */
    if (copy == NULL || receipt->length_bytes > meta_upload_length(upload, receipt->block.index))
        return DFS_RECEIPT_INVALID;
    if (block->length_bytes == 0) {
        block->length_bytes = receipt->length_bytes;
        block->crc32c = receipt->crc32c;
    } else if (block->length_bytes != receipt->length_bytes || block->crc32c != receipt->crc32c) {
        block->conflict = 1; /* two servers hold different bytes under one name: neither is the block */
    }
    meta_placed_receipt(copy, receipt->incarnation, receipt->change, receipt->durable != 0);
    return DFS_OK;
}

static enum dfs_status receipts_take(struct dfs_meta *meta, struct meta_upload *upload,
                                     const struct dfs_m_put_commit *body)
{
    DFS_ASSERT(upload->placed_count <= upload->placed_room);
    for (uint32_t i = 0; i < body->receipts_count; i++) {
        const enum dfs_status status = receipt_take(meta, upload, &body->receipts[i]);

        if (status == DFS_RECEIPT_INVALID)
            meta->counters.receipts_bad++;
        if (status != DFS_OK)
            return status;
    }
    return DFS_OK;
}

/* Has its server other bytes under the name of the block? */
static bool copy_is_wrong(const struct meta_placed_block *block, const struct meta_placed_copy *copy)
{
    return ((copy->flags & META_PLACED_STORED) != 0 && copy->length_bytes != block->length_bytes) ||
           ((copy->flags & META_PLACED_CHECKED) != 0 && copy->crc32c != block->crc32c);
}

/* Proved by its server, in an incarnation that is present, or reported again since. */
static bool copy_is_proved(const struct dfs_meta *meta, const struct meta_placed_block *block,
                           const struct meta_placed_copy *copy)
{
    if ((copy->flags & META_PLACED_RECEIPT) == 0 || copy_is_wrong(block, copy))
        return false;
    return meta_nodes_is_present(meta, copy->node, copy->incarnation) ||
           (copy->confirmed != 0 && meta_nodes_is_present(meta, copy->node, copy->confirmed));
}

/* A drained server may be switched off at any moment. */
static bool copy_counts(const struct dfs_meta *meta, const struct meta_placed_block *block,
                        const struct meta_placed_copy *copy)
{
    return copy_is_proved(meta, block, copy) && !meta_nodes_is_drained(meta, copy->node) &&
           !meta_nodes_has_backlog(meta, copy->node);
}

struct tally {
    uint32_t copies;
    uint32_t durable;
    uint32_t listed; /* copies that their servers are about to report again: these have restarted */
    uint32_t stored; /* copies that their servers had stored, be they there or not */
};

static struct tally block_tally(const struct dfs_meta *meta, const struct meta_upload *upload, uint32_t index)
{
    const struct meta_placed_block *block = &upload->placed[index];
    const struct meta_placed_copy *copies = meta_upload_copies(upload, index);
    struct tally tally = {0};

    if (block->conflict != 0 || block->lost != 0)
        return tally;
    for (uint32_t i = 0; i < block->copies_count; i++) {
        if ((copies[i].flags & META_PLACED_RECEIPT) != 0 && !copy_is_wrong(block, &copies[i])) {
            tally.stored += upload->durability != DFS_DURABILITY_SYNC || (copies[i].flags & META_PLACED_DURABLE) != 0;
            tally.listed += meta_nodes_is_listing(meta, copies[i].node) && !copy_counts(meta, block, &copies[i]);
        }
        if (!copy_counts(meta, block, &copies[i]))
            continue;
        tally.copies++;
        tally.durable += (copies[i].flags & META_PLACED_DURABLE) != 0;
    }
    return tally;
}

static bool has_receipt(const struct meta_upload *upload, uint32_t index)
{
    const struct meta_placed_copy *copies = meta_upload_copies(upload, index);

    for (uint32_t i = 0; i < upload->placed[index].copies_count; i++) {
        if ((copies[i].flags & META_PLACED_RECEIPT) != 0)
            return true;
    }
    return false;
}

/*
 * How many copies the block needs at the commit. A client may be unable to send it again: it came out of a pipe. Then it is enough that all copies were
 * stored, and one is left: servers that were lost meanwhile count as if they had been lost right after the commit, and repair replaces their copies. A block
 * that was placed before metadata failed over had its copies, or the client would not have gone on.
 */
static uint32_t needed_now(const struct meta_upload *upload, bool once, uint32_t index, const struct tally *tally)
{
    const uint32_t needed = meta_copies_needed(upload->ack, upload->copies_wanted);
    const bool was_stored = tally->stored >= needed || index < upload->placed_before;

    return once && was_stored ? 1 : needed;
}

/*
 * Blocks that have to be placed again; *ret_durable: the fewest durable copies of any block; *ret_wait: it is not known yet whether others have to. A block
 * that was reported lost stays lost, though its server may come back: the client may have given up, and the same commit, sent before over a connection that
 * stalled, may still come. (Without a receipt no such commit would do.)
 */
static uint32_t lost_find(const struct dfs_meta *meta, const struct meta_upload *upload, bool once, uint32_t blocks,
                          struct dfs_w_number *ret_lost, uint8_t *ret_durable, bool *ret_wait)
{
    uint32_t count = 0;

    *ret_wait = false;
    *ret_durable = blocks == 0 ? upload->copies_wanted : UINT8_MAX;
    DFS_ASSERT(blocks <= upload->placed_count);
    for (uint32_t i = 0; i < blocks && count < meta->config.bounds.lost; i++) {
        const struct tally tally = block_tally(meta, upload, i);
        const uint32_t counted = upload->durability == DFS_DURABILITY_SYNC ? tally.durable : tally.copies;
        const uint32_t needed = needed_now(upload, once, i, &tally);

        if (counted < needed && counted + tally.listed >= needed) {
            *ret_wait = true;
        } else if (counted < needed) {
            upload->placed[i].lost |= has_receipt(upload, i);
            ret_lost[count++].value = i;
        }
        if (tally.durable < *ret_durable)
            *ret_durable = (uint8_t)tally.durable;
    }
    return count;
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

/* A copy without a receipt: has its server reported it, so that it enters the map, and with which flags? One that only an inventory names has to be
 * read first, because an inventory has no checksums. */
static bool copy_is_reported(const struct dfs_meta *meta, const struct meta_placed_block *block,
                             const struct meta_placed_copy *copy, uint8_t *ret_flags)
{
    if ((copy->flags & (META_PLACED_STORED | META_PLACED_BAD)) == 0 ||
        !(meta_nodes_serves(meta, copy->node) || meta_nodes_is_early(meta, copy->node)) ||
        !meta_nodes_is_present(meta, copy->node, copy->confirmed))
        return false;
    if ((copy->flags & META_PLACED_UNREAD) != 0)
        *ret_flags = META_COPY_BAD | META_COPY_UNREAD;
    else if ((copy->flags & META_PLACED_BAD) != 0 || copy_is_wrong(block, copy))
        *ret_flags = META_COPY_BAD;
    else
        *ret_flags = (copy->flags & META_PLACED_CHECKED) != 0 ? 0 : META_COPY_DOUBTED;
    return true;
}

static void copy_enter(struct dfs_meta *meta, meta_block_no number, const struct meta_placed_block *block,
                       const struct meta_placed_copy *copy)
{
    uint8_t flags = (copy->flags & META_PLACED_DURABLE) != 0 ? META_COPY_DURABLE : 0;

    if (!copy_is_proved(meta, block, copy) && !copy_is_reported(meta, block, copy, &flags))
        return;
    (void)meta_blockmap_put(meta->map, number, copy->node, flags);
    if ((flags & META_COPY_DOUBTED) != 0)
        meta_copy_doubted(meta, number, copy->node);
}

/* The client had enough copies before this server answered. */
static bool copy_is_awaited(const struct dfs_meta *meta, const struct meta_upload *upload,
                            const struct meta_placed_copy *copy)
{
    return upload->answers_early && copy->flags == 0 && meta_nodes_serves(meta, copy->node) &&
           !meta_nodes_is_drained(meta, copy->node);
}

/* The copies that were proved, and those that their servers reported. The second kind does not count for the answer, but it exists. */
static void copies_enter(struct dfs_meta *meta, const struct meta_upload *upload, const struct meta_version *version)
{
    DFS_ASSERT(version != NULL && version->file.blocks_count <= upload->placed_count);
    for (uint32_t i = 0; i < version->file.blocks_count; i++) {
        const struct meta_placed_block *block = &upload->placed[i];
        const struct meta_placed_copy *copies = meta_upload_copies(upload, i);

        bool is_awaited = false;

        for (uint32_t j = 0; j < block->copies_count; j++) {
            copy_enter(meta, meta_file_at(&version->file, i), block, &copies[j]);
            is_awaited = is_awaited || copy_is_awaited(meta, upload, &copies[j]);
        }
        if (is_awaited)
            meta_block_awaited(meta, meta_file_at(&version->file, i));
        else
            meta_block_changed(meta, meta_file_at(&version->file, i));
    }
}

/* Learns how fast the servers of a file with one block have answered. In a larger file, the last block may have begun late. */
static void note_answers(struct dfs_meta *meta, const struct meta_upload *upload, uint32_t blocks)
{
    const struct meta_placed_copy *copies;
    bool is_late;

    if (blocks != 1 || !upload->answers_early ||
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

    copies_enter(meta, upload, meta_namespace_file(meta->ns, &upload->file));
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
    meta_outcome_refused(meta, &upload->file, status, 0);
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

/* Older mounts and libdfs cannot see a reserved file. If one of their appends got EXISTS now, they would conclude that
 * the file was removed since, and replace the first commit of the mount that reserved it. */
static bool awaits_first_commit(const struct dfs_meta *meta, const struct meta_upload *upload)
{
    if (upload->entry != 0 || upload->folder == 0 || upload->precondition != DFS_IF_ABSENT)
        return false;
    const struct meta_version *current = meta_namespace_current(meta->ns, upload->path, upload->path_bytes);

    return current != NULL && meta_version_is_reserved(current) &&
           meta->wall / DFS_MILLISECONDS - current->created_ms < FIRST_COMMIT_MS;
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
                                 .format = meta_exact_format(wanted->body->exact, wanted->body->exact_count),
                                 .target = {.path = &paths[0],
                                            .at = &upload->entry,
                                            .modes = "w",
                                            .reach = META_REACH_INODE,
                                            .may_hide_index = (upload->replaces & DFS_REPLACES_BESIDE) != 0,
                                            .changes = changes},
                                 .to = {.path = paths[1].count > 0 ? &paths[1] : NULL, .modes = "r"},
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
    return meta_admit_again(meta, asker->request, &intent);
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
    uint32_t lost_count;
    uint8_t durable;
    bool is_listing;

    if (own > upload->placed_count || (upload->size_bytes != DFS_SIZE_UNKNOWN && own != upload->blocks)) {
        meta_reply_status(meta, asker->peer, asker->request->id, DFS_BAD_REQUEST,
                          "cannot complete the upload: the client reported a wrong number of blocks");
        return;
    }
    lost_count = lost_find(meta, upload, once, own, lost, &durable, &is_listing);
    if (lost_count > 0)
        lost_send(meta, asker, upload, lost, lost_count, own);
    else if (is_listing)
        meta_reply_status(
            meta, asker->peer, asker->request->id, DFS_UNAVAILABLE,
            "cannot complete the upload yet: a data server has restarted and is still reporting its blocks");
    else
        commit_whole(meta, asker, upload, body, durable);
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
    if (upload->resumed && !meta_nodes_have_reported(meta)) { /* who has its blocks is not known yet */
        done_send(meta, asker, &(struct dfs_m_put_done){.status = DFS_UNAVAILABLE, .file = upload->file});
        return;
    }
    if (upload->is_spare) { /* the request that names its file was lost or refused */
        refuse(meta, asker, upload, DFS_UPLOAD_LOST, NULL);
        return;
    }
    status = receipts_take(meta, upload, body);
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
                         .is_extended = body->is_extended,
                         .is_edit = body->edit.kind != DFS_EDIT_NONE},
         body);
    return META_ANSWERED;
}
