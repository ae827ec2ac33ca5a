/*
 * CREATE: reserves a name for a mount. The reservation is an empty current version that is marked as reserved, so every
 * other change finds the name taken, and only lookups and listings have to hide it. For O_TMPFILE, it creates an
 * unnamed file instead, and for a mount with --posix an ordinary one.
 */
#include "core/env/marks.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/quota.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/folders.h"
#include "core/meta/persist/holds.h"
#include "core/meta/persist/numbers.h"
#include "core/meta/server/reply.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/sessions/write_lease.h"
#include "core/meta/state/outcomes.h"
#include "core/meta/tree/file_id.h"
#include "core/meta/tree/completion.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/scope.h"

/* Why the name can be neither reserved nor opened, or OK. */
static enum dfs_status refusal(const struct dfs_meta *meta, const struct meta_session *session,
                               const struct dfs_m_create *body, const struct meta_found *found, const char **ret_words)
{
    struct meta_folder *around;

    *ret_words = "only a mount can reserve the name of a new file; other clients must upload the file";
    if (!session->is_mount)
        return DFS_BAD_REQUEST;
    *ret_words = META_ENTRY_NOT_FREE;
    if (!meta_entry_is_free(meta, body->session, body->entry))
        return DFS_BAD_REQUEST;
    *ret_words = "too many new files are open in this mount; close some";
    if (session->reservations >= META_SESSION_RESERVATIONS_MAX)
        return DFS_TOO_MANY_LINKS; /* the mount reports ENFILE */
    *ret_words = NULL;
    if (!meta_found_is_any(found))
        return meta_folder_around(meta, body->path, &around);
    return body->exclusive != 0 || found->folder != NULL || !meta_version_is_regular(found->version) ? DFS_EXISTS
                                                                                                     : DFS_OK;
}

static void create(struct dfs_meta *meta, const struct meta_request *request, const struct dfs_m_create *body,
                   const struct dfs_id *file)
{
    struct meta_r_file_2 content = meta_content_without_blocks(meta, file, &body->attributes);
    struct dfs_xattrs_text xattrs;

    (void)meta_path_inherit(meta->ns, body->path, DFS_KIND_FILE, body->umasked, &content.mode, &xattrs);
    content.xattrs = dfs_xattrs_view(&xattrs);
    content.durability = DFS_DURABILITY_SYNC;
    content.touched_ns = content.created_ms * DFS_MILLISECONDS;
    content.is_reserved = body->is_unnamed == 0 && body->publishes == 0;
    content.account = dfs_text_of(request->peer->claims.subject);
    content.entry = body->entry;
    if (body->is_unnamed != 0)
        meta_inode_create_unnamed(meta, body->path, &content);
    else
        meta_inode_create(meta, request, body->path, &content);
    if (body->is_unnamed == 0 && body->publishes != 0) /* as for a reservation, so that all modes give the same keys */
        meta_folder_keep(meta, meta_path_shown_above(meta->ns, body->path));
    if (body->is_unnamed == 0 && body->publishes != 0 && body->is_unfinished != 0)
        meta_completion_mark(meta, file, meta_completion_mark_after(meta, NULL, body->session));
}

static void hold_reservation(struct dfs_meta *meta, uint64_t session, uint64_t entry)
{
    struct meta_hold *hold = meta_holds_find(meta->sessions, session, entry);
    struct meta_r_hold record =
        hold != NULL ? meta_hold_record(hold) : (struct meta_r_hold){.session = session, .entry = entry};

    record.reserves = 1;
    meta_append(meta, META_RECORD_HOLD, &record);
}

static bool is_async(const struct dfs_meta *meta, const struct dfs_m_create *body)
{
    return (body->durability == DFS_DURABILITY_DEFAULT ? meta->config.durability : body->durability) ==
           DFS_DURABILITY_ASYNC;
}

/* The outcome's version is the entry, and `blocks` is 1 if the request made it. The answer to a retry has no lease,
 * because the file may have been renamed since. */
static struct meta_result answer(struct dfs_meta *meta, const struct meta_request *request,
                                 const struct dfs_m_create *body, const struct meta_outcome *outcome)
{
    struct meta_peer *peer = request->peer;
    const bool is_first = request->earlier == NULL;
    const uint64_t session = body->session;
    const struct meta_version *version =
        outcome->status == DFS_OK ? meta_namespace_entry(meta->ns, outcome->version) : NULL;
    struct meta_hold *hold = version == NULL ? NULL : meta_holds_find(meta->sessions, session, version->entry);
    struct dfs_m_made made = {.status = outcome->status, .is_new = outcome->blocks != 0};

    if (hold != NULL)
        hold->reserved_at = meta->now;
    /* The operation ID may be that of another request, whose outcome happens to name a link. */
    const struct meta_path *name =
        version != NULL && meta_version_is_regular(version) ? meta_claims_name(meta, peer, "w", version) : NULL;

    if (name != NULL) {
        meta_item_of_version(meta, peer, version, name, &made.item);
        made.state = meta_state_of(meta, version);
        made.quota_size = meta_quota_size(meta, peer, version);
    }
    if (made.item.kind != DFS_KIND_ANY && version->trash == 0 && is_first)
        made.lease = meta_lease_grant(
            meta, meta_sessions_find(meta->sessions, session),
            meta_folder_at(&meta->ns->folders, meta_namespace_path(meta->ns, body->path.at, body->path.count)->folder));
    if (!is_first || made.is_new == 0 || !is_async(meta, body) || !meta_numbers_may_tell(meta, meta->ns->sequence))
        return meta_answer(meta, request, &made);
    meta_reply_written(meta, peer, request->id, DFS_MSG_MADE, &made);
    return META_ANSWERED;
}

struct meta_intent meta_intent_create(struct dfs_m_create *body)
{
    return (struct meta_intent){.operation = &body->operation,
                                .appends = META_APPENDS_ALWAYS,
                                .answers_retry = true,
                                .session = &body->session,
                                .session_rule = META_SESSION_REQUIRED,
                                .target = {.path = &body->path,
                                           .at = &body->at,
                                           .modes = "w",
                                           .kind = DFS_KIND_FILE,
                                           .changes = body->publishes != 0,
                                           .touches = body->is_unnamed == 0,
                                           .adds_name = true}};
}

struct meta_result meta_on_create(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_create *body)
{
    struct meta_session *session = request->session;
    const char *words;
    struct dfs_id file;

    if (request->earlier != NULL) {
        DFS_MARK(&meta->env, LEADER_CREATE_REPEATED);
        return answer(meta, request, body, request->earlier);
    }
    if (body->sequence > session->sequence) /* an older ABANDON must not end this reservation */
        session->sequence = body->sequence;
    (void)meta_reservations_reclaim(meta, body->path, body->session);
    const struct meta_found found =
        body->is_unnamed != 0 ? (struct meta_found){.folder = NULL} : meta_find(meta, body->path, DFS_KIND_ANY);
    enum dfs_status status = refusal(meta, session, body, &found, &words);

    if (status == DFS_OK && found.version == NULL)
        status = meta_quota_new_file(meta, request->peer, body->path, &words);
    if (status == DFS_OK && found.version == NULL && !meta_file_id_draw(meta, &file))
        status = DFS_INTERNAL;
    if (status != DFS_OK)
        return meta_status(status, words);
    meta_append_group(meta);
    if (found.version == NULL)
        create(meta, request, body, &file);
    const struct meta_version *version = found.version != NULL ? found.version : meta_namespace_file(meta->ns, &file);

    if (version == NULL) /* the journal has failed, and the server is about to close all connections */
        return META_ANSWERED;
    const struct meta_r_outcome outcome = {
        .operation = body->operation, .version = version->entry, .blocks = found.version == NULL};

    if (meta_version_is_reserved(version))
        hold_reservation(meta, body->session, version->entry);
    meta_append(meta, META_RECORD_OUTCOME, &outcome);
    meta_session_note_version(meta, session, version);
    return answer(meta, request, body, &(struct meta_outcome){.version = outcome.version, .blocks = outcome.blocks});
}
