#include "core/meta/content/edit.h"

#include "core/base/mem.h"
#include "core/meta/content/truncation.h"
#include "core/meta/content/backup.h"
#include "core/meta/content/patch.h"
#include "core/meta/content/put.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/reply.h"
#include "core/meta/state/past.h"
#include "core/meta/tree/read.h"

#include <string.h>

/* A turn lasts this long, or while its upload runs, but no longer than the second limit. */
#define TURN_NS (2 * DFS_SECONDS)
#define TURN_UPLOAD_NS (30 * DFS_SECONDS)

/* Turns -------------------------------------------------------------------------------------------------- */

static struct meta_turn *turn_of(const struct dfs_meta *meta, uint64_t entry)
{
    return &meta->clients->turns[meta_index_hash(entry) % META_TURNS];
}

static bool is_running(const struct dfs_meta *meta, const struct meta_turn *turn, uint64_t entry)
{
    const bool uploads = meta_uploads_find(meta->uploads, &turn->upload) != NULL;

    return turn->entry == entry && meta->now - turn->given_at < (uploads ? TURN_UPLOAD_NS : TURN_NS);
}

void meta_turn_note_upload(struct dfs_meta *meta, const struct meta_upload *upload)
{
    struct meta_turn *turn = turn_of(meta, upload->entry);

    if (is_running(meta, turn, upload->entry) && turn->session == upload->session)
        turn->upload = upload->file;
}

bool meta_turn_must_wait(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                         const struct meta_upload *upload)
{
    const struct meta_turn *turn = turn_of(meta, upload->entry);

    if (!is_running(meta, turn, upload->entry) || turn->session == upload->session)
        return false;
    if (!meta_park(meta, peer, request, meta->now + TURN_NS / 8, meta->now))
        meta_reply_status(meta, peer, request, DFS_UNAVAILABLE,
                          "another host is saving its changes to this file; try again");
    return true;
}

static void turn_pass(struct dfs_meta *meta, const struct meta_upload *upload, bool has_conflict)
{
    struct meta_turn *turn = turn_of(meta, upload->entry);

    /* A session that conflicts during its own turn does not get another, or it could block the file for ever. */
    if (is_running(meta, turn, upload->entry)) {
        *turn = (struct meta_turn){.entry = 0};
        meta_parked_wake(meta);
    } else if (has_conflict) {
        *turn = (struct meta_turn){.entry = upload->entry, .session = upload->session, .given_at = meta->now};
    }
}

/* Edits -------------------------------------------------------------------------------------------------- */

enum dfs_status meta_edit_target(struct dfs_meta *meta, const struct meta_peer *peer, struct meta_upload *upload,
                                 struct meta_version **ret_newest)
{
    struct meta_session *session;
    const enum dfs_status status = meta_session_find(meta, peer, upload->session, &session);

    *ret_newest = meta_namespace_entry(meta->ns, upload->entry);
    if (status != DFS_OK)
        return status;
    if (*ret_newest == NULL)
        return DFS_NOT_FOUND;
    const struct dfs_text path = meta_path_text_for(meta, peer, "w", *ret_newest);

    upload->path = memcpy(dfs_realloc_array(upload->path, path.count, 1), path.at, path.count);
    upload->path_bytes = path.count;
    return DFS_OK;
}

/* An edit that builds on a spill cannot be applied to another version, so its turn would only delay the others. */
static bool can_be_retried(const struct dfs_w_edit *edit)
{
    return dfs_id_is_zero(&edit->base) || dfs_id_equal(&edit->base, &edit->expected);
}

/* One empty version is as good as another, as when two hosts open a new file. */
static bool is_as_expected(const struct dfs_meta *meta, const struct dfs_w_edit *edit,
                           const struct meta_version *newest)
{
    const struct meta_version *expected = meta_namespace_file(meta->ns, &edit->expected);

    return expected == newest ||
           (expected != NULL && expected->path != 0 && expected->size_bytes == 0 && newest->size_bytes == 0);
}

/* The truncation of this replacement was committed already, and others may have written since (truncation.h). After a
 * failover, only the generation shows that. */
static bool is_truncated(const struct dfs_meta *meta, const struct meta_upload *upload, const struct dfs_w_edit *edit,
                         const struct meta_version *newest)
{
    return edit->kind == DFS_EDIT_REPLACE && edit->merges != 0 &&
           (edit->generation == newest->generation ||
            meta_truncation_is_committed(meta, upload->session, upload->entry));
}

static enum dfs_status conflict(struct dfs_meta *meta, const struct meta_upload *upload, bool gets_turn,
                                const char **ret_words)
{
    turn_pass(meta, upload, gets_turn);
    *ret_words = "another host has changed the file";
    return DFS_PRECONDITION_FAILED;
}

/* Whether `newer` begins with all blocks of `older`. */
static bool extends(const struct dfs_meta *meta, const struct meta_version *newer, const struct meta_version *older)
{
    const uint32_t blocks = meta_version_blocks(meta, older);

    if (meta_version_is_sliced(newer) || meta_version_is_sliced(older) || newer->generation != older->generation ||
        meta_version_blocks(meta, newer) < blocks)
        return false;
    for (uint32_t i = 0; i < blocks; i++) {
        if (meta_version_block(meta, newer, i) != meta_version_block(meta, older, i))
            return false;
    }
    return true;
}

/* The file is no longer the expected version. The change still fits if others have only appended, and it leaves the
 * end of the expected version where it was. Returns that version, or NULL. */
static const struct meta_version *rebasable(const struct dfs_meta *meta, const struct meta_upload *upload,
                                            const struct dfs_w_edit *edit, const struct meta_version *newest,
                                            const struct meta_composition *composition)
{
    const struct meta_version *expected = meta_namespace_file(meta->ns, &edit->expected);
    uint64_t fixed_bytes = composition->size_bytes;

    if (expected == NULL || expected->path == 0 || expected->entry != upload->entry || !upload->composed ||
        !extends(meta, newest, expected))
        return NULL;
    for (uint32_t i = composition->own - edit->appended; i < composition->own; i++)
        fixed_bytes -= meta_upload_plain_bytes(upload, upload->placed[i].length_bytes);
    return fixed_bytes == expected->size_bytes ? expected : NULL;
}

enum dfs_status meta_edit_apply(struct dfs_meta *meta, const struct meta_upload *upload, const struct dfs_w_edit *edit,
                                const struct meta_version *newest, struct meta_composition *composition,
                                const char **ret_words)
{
    struct meta_splice splice = {.from = newest};

    if (edit->kind == DFS_EDIT_SPILL)
        return DFS_OK;
    if (edit->kind == DFS_EDIT_APPEND) {
        turn_pass(meta, upload, false);
        if (meta_version_is_sliced(newest))
            return meta_patch(meta, upload, (struct meta_patching){.onto = newest, .keep_bytes = INT64_MAX},
                              composition, ret_words);
        splice.before_own = composition->own;
        return meta_compose_splice(meta, upload, splice, composition, ret_words);
    }
    if (is_truncated(meta, upload, edit, newest))
        return conflict(meta, upload, can_be_retried(edit), ret_words);
    if (edit->kind == DFS_EDIT_REPLACE || is_as_expected(meta, edit, newest)) {
        turn_pass(meta, upload, false);
        return DFS_OK;
    }
    const struct meta_version *expected =
        edit->appended <= composition->own ? rebasable(meta, upload, edit, newest, composition) : NULL;

    /* A host that only wanted to create the file has nothing to retry. Its turn would just delay the others. */
    if (expected == NULL)
        return conflict(meta, upload, composition->size_bytes > 0 && can_be_retried(edit), ret_words);
    turn_pass(meta, upload, false);
    splice.first = meta_version_blocks(meta, expected);
    splice.before_own = edit->appended;
    return meta_compose_splice(meta, upload, splice, composition, ret_words);
}

static bool needs_base(const struct meta_upload *upload)
{
    for (uint32_t i = 0; i < upload->patches_count; i++) {
        if (upload->patches[i].source == DFS_PATCH_BASE)
            return true;
    }
    return false;
}

/* The first step begins a turn, so that the file is still the same when the result is committed. */
static enum dfs_status rebase(struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_upload *upload,
                              const struct dfs_w_edit *edit, struct meta_composition *composition,
                              const char **ret_words)
{
    const bool is_first = dfs_id_is_zero(&edit->expected);
    const struct meta_patching patching = {
        is_first ? meta_namespace_entry(meta->ns, upload->entry)
                 : meta_compose_base(meta, peer, upload, &(struct dfs_w_edit){.base = edit->expected}),
        meta_compose_base(meta, peer, upload, edit), edit->keep_bytes, edit->least_bytes};

    if (patching.onto == NULL || patching.base == NULL)
        return DFS_NOT_FOUND;
    if (is_first && !is_running(meta, turn_of(meta, upload->entry), upload->entry))
        turn_pass(meta, upload, true);
    return meta_patch(meta, upload, patching, composition, ret_words);
}

enum dfs_status meta_edit_patch(struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_upload *upload,
                                const struct dfs_w_edit *edit, const struct meta_version *newest,
                                struct meta_composition *composition, const char **ret_words)
{
    const struct meta_version *base = meta_compose_base(meta, peer, upload, edit);
    const bool merges = edit->kind == DFS_EDIT_CHANGE && edit->merges != 0;
    const struct meta_patching patching = {merges ? newest : base, base, edit->keep_bytes, edit->least_bytes};

    *ret_words = "cannot store only the changes to this file, because its previous version no longer exists";
    if (edit->kind == DFS_EDIT_COMPACT) {
        /* What the trash, a backup or a snapshot keeps is never rewritten, because the bytes come from a client. */
        if (base == NULL || !meta_version_is_sliced(newest) ||
            (newest->trash != 0 && !meta_version_is_hidden(newest)) || meta_backup_may_have(meta, newest->serial) ||
            meta_past_has_version(meta->ns, newest, NULL, NULL))
            return DFS_NOT_FOUND;
        return meta_patch_compact(meta, upload, (struct meta_patching){newest, base, INT64_MAX, INT64_MAX}, composition,
                                  ret_words);
    }
    if (edit->kind == DFS_EDIT_REBASE)
        return rebase(meta, peer, upload, edit, composition, ret_words);
    if (is_truncated(meta, upload, edit, newest) ||
        (edit->kind == DFS_EDIT_CHANGE && !is_as_expected(meta, edit, newest) &&
         (!merges || upload->is_overtaken || edit->generation != newest->generation)))
        return conflict(meta, upload, can_be_retried(edit), ret_words);
    if (base == NULL && ((!merges && edit->keep_bytes > 0) || needs_base(upload)))
        return DFS_NOT_FOUND;
    const enum dfs_status status = meta_patch(meta, upload, patching, composition, ret_words);

    if (status == DFS_OK && upload->entry != 0 && edit->kind != DFS_EDIT_SPILL)
        turn_pass(meta, upload, false);
    return status;
}

void meta_edit_note_commit(const struct dfs_meta *meta, const struct meta_upload *upload)
{
    meta_truncations_remove(meta->sessions, upload->session, upload->entry);
    for (struct dfs_list *at = upload->all.prev; at != &meta->uploads->all; at = at->prev) {
        struct meta_upload *earlier = dfs_container_of(at, struct meta_upload, all);

        if (earlier->entry == upload->entry && earlier->session == upload->session)
            earlier->is_overtaken = true;
    }
}
