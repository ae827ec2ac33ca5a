/*
 * CREATE: reserves a name for a mount. The reservation is an empty current version that is marked as reserved, so every
 * other change finds the name taken, and only lookups and listings have to hide it.
 */
#include "core/meta/access/hello.h"
#include "core/meta/content/quota.h"
#include "core/meta/names/names.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/folders.h"
#include "core/meta/persist/holds.h"
#include "core/meta/persist/numbers.h"
#include "core/meta/persist/space.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/sessions/write_lease.h"
#include "core/meta/state/outcomes.h"
#include "core/meta/tree/change.h"
#include "core/meta/tree/file_id.h"

/* Why the name can be neither reserved nor opened, or OK. */
static enum dfs_status refusal(const struct dfs_meta *meta, const struct meta_session *session,
                               const struct dfs_m_create *body, const struct meta_found *found, const char **ret_words)
{
    struct meta_folder *around;

    *ret_words = "invalid name: it must be UTF-8 without control characters";
    if (!meta_path_is_valid(body->path.at, body->path.count))
        return DFS_BAD_REQUEST;
    *ret_words = "only a mount can reserve the name of a new file; other clients must upload the file";
    if (!session->is_mount)
        return DFS_BAD_REQUEST;
    *ret_words = META_ENTRY_NOT_FREE;
    if (!meta_entry_is_free(meta, body->session, body->entry))
        return DFS_BAD_REQUEST;
    *ret_words = META_PATHS_FULL;
    if (meta_paths_are_full(&meta->ns->paths))
        return DFS_NO_SPACE;
    *ret_words = "too many new files are open in this mount; close some";
    if (session->reservations >= META_SESSION_RESERVATIONS_MAX)
        return DFS_TOO_MANY_LINKS; /* the mount reports ENFILE */
    *ret_words = NULL;
    if (!meta_found_is_any(found))
        return meta_folder_around(meta, body->path, &around);
    return body->exclusive != 0 || found->folder != NULL || !meta_version_is_regular(found->version) ? DFS_EXISTS
                                                                                                     : DFS_OK;
}

static void reserve(struct dfs_meta *meta, const struct meta_peer *peer, const struct dfs_m_create *body,
                    const struct dfs_id *file)
{
    struct meta_r_file_2 record = meta_blockless_record(meta, file, body->path, &body->attributes);

    record.durability = DFS_DURABILITY_SYNC;
    record.touched_ns = record.created_ms * DFS_MILLISECONDS;
    record.is_reserved = 1;
    record.account = dfs_text_of(peer->claims.subject);
    record.entry = body->entry != 0 ? body->entry : record.entry;
    meta_folder_keep(meta, meta_folders_find(&meta->ns->folders, record.folder));
    meta_append(meta, META_RECORD_FILE_2, &record);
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
static void answer(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_create *body,
                   const struct meta_outcome *outcome, bool is_first)
{
    const uint64_t session = body->session;
    const struct meta_version *version =
        outcome->status == DFS_OK ? meta_namespace_entry(meta->ns, outcome->version) : NULL;
    struct meta_hold *hold = version == NULL ? NULL : meta_holds_find(meta->sessions, session, version->entry);
    struct dfs_m_made made = {.status = outcome->status, .is_new = outcome->blocks != 0};

    if (hold != NULL)
        hold->reserved_at = meta->now;
    /* The operation ID may be that of another request, whose outcome happens to name a link. */
    if (version != NULL && meta_version_is_regular(version) && meta_claims_cover(meta, peer, 'w', version)) {
        meta_item_of_version(meta, peer, version, NULL, &made.item);
        made.state = meta_state_of(meta, version);
    }
    if (made.item.kind != DFS_KIND_ANY && version->trash == 0 && is_first)
        made.lease = meta_lease_grant(
            meta, meta_sessions_find(meta->sessions, session),
            meta_folder_at(&meta->ns->folders, meta_namespace_path(meta->ns, body->path.at, body->path.count)->folder));
    if (is_first && made.is_new != 0 && is_async(meta, body) && meta_numbers_may_tell(meta, meta->ns->sequence))
        meta_reply_written(meta, peer, request, DFS_MSG_MADE, &made);
    else
        meta_reply(meta, peer, request, DFS_MSG_MADE, &made);
}

void meta_on_create(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, const struct dfs_m_create *body)
{
    const struct meta_outcome *before = meta_outcomes_find(meta->outcomes, &body->operation);
    struct meta_session *session = meta_session_of(meta, peer, request, body->session);
    const char *words;
    struct dfs_id file;

    if (session == NULL)
        return;
    if (before != NULL) {
        answer(meta, peer, request, body, before, false);
        return;
    }
    if (meta_change_must_wait(meta, peer, request))
        return;
    if (body->sequence > session->sequence) /* an older ABANDON must not end this reservation */
        session->sequence = body->sequence;
    (void)meta_reservations_reclaim(meta, body->path, body->session);
    const struct meta_found found = meta_find(meta, body->path, DFS_KIND_ANY);
    enum dfs_status status = refusal(meta, session, body, &found, &words);

    if (status == DFS_OK && found.version == NULL)
        status = meta_quota_new_file(meta, peer, body->path, &words);
    if (status == DFS_OK && found.version == NULL && !meta_file_id_draw(meta, &file))
        status = DFS_INTERNAL;
    if (status != DFS_OK) {
        meta_made_refused(meta, peer, request, &body->operation, status, words);
        return;
    }
    const struct meta_r_outcome outcome = {.operation = body->operation,
                                           .version = found.version != NULL ? found.version->entry
                                                      : body->entry != 0    ? body->entry
                                                                            : meta_entry_of(meta->ns->sequence + 1),
                                           .blocks = found.version == NULL};

    meta_append_group(meta);
    if (found.version == NULL)
        reserve(meta, peer, body, &file);
    if (found.version == NULL || meta_version_is_reserved(found.version))
        hold_reservation(meta, body->session, outcome.version);
    meta_append(meta, META_RECORD_OUTCOME, &outcome);
    answer(meta, peer, request, body, &(struct meta_outcome){.version = outcome.version, .blocks = outcome.blocks},
           true);
}
