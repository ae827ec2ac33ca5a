/*
 * leases.c - LEASES, LEASE_RETURN and WRITE_LEASE.
 */
#include "core/base/minmax.h"
#include "core/meta/admit/admit.h"
#include "core/meta/content/quota.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/folders.h"
#include "core/meta/persist/holds.h"
#include "core/meta/sessions/queue_room.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/sessions/reservations.h"
#include "core/meta/sessions/write_lease.h"
#include "core/meta/sessions/writers.h"
#include "core/meta/tree/bucket.h"
#include "core/meta/tree/item.h"
#include "core/meta/tree/read.h"
#include "core/meta/tree/save.h"

/* With more reservations of other sessions than this, a lease is refused rather than checked. */
#define RESERVATIONS_CHECKED_MAX 16384

struct meta_intent meta_intent_leases(struct dfs_m_leases *body)
{
    return (struct meta_intent){.session = &body->session, .session_rule = META_SESSION_REQUIRED};
}

struct meta_result meta_on_leases(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_leases *body)
{
    struct meta_session *session = request->session;
    struct dfs_w_lease extended[DFS_LEASES_PAGE_MAX];
    struct dfs_m_leases_done done = {.leases = extended};

    for (uint32_t i = 0; i < body->leases_count; i++) {
        const struct dfs_w_lease *wanted = &body->leases[i];
        const struct meta_lease *lease = meta_leases_find(&meta->clients->leases, wanted->entry, session->id);
        const struct meta_folder *folder = meta_folders_find_entry(&meta->ns->folders, wanted->entry);

        if (lease != NULL && lease->id == wanted->id && lease->recalled_at == 0 && folder != NULL &&
            meta_lease_grant(meta, session, folder).id == wanted->id)
            extended[done.leases_count++] = *wanted;
    }
    return meta_answer(meta, request, &done);
}

struct meta_intent meta_intent_lease_return(struct dfs_m_lease_return *body)
{
    return (struct meta_intent){.session = &body->session, .session_rule = META_SESSION_REQUIRED};
}

struct meta_result meta_on_lease_return(struct dfs_meta *meta, struct meta_request *request,
                                        const struct dfs_m_lease_return *body)
{
    (void)request;
    meta_lease_return(meta, body);
    return meta_status(DFS_OK, NULL);
}

/* Write leases ------------------------------------------------------------------------------------------- */

/* The holder's listing would not show such a name. */
static bool has_foreign_reservation(const struct dfs_meta *meta, const struct meta_folder *folder, uint64_t own)
{
    const struct meta_session *session;
    uint32_t checked = 0;

    for (uint64_t id = 0; (session = meta_sessions_after(meta->sessions, id)) != NULL; id = session->id) {
        const struct meta_hold *hold = session->id != own && session->reservations > 0
                                           ? meta_holds_of_session(meta->sessions, session->id, 0)
                                           : NULL;

        for (; hold != NULL; hold = meta_holds_of_session(meta->sessions, session->id, hold->entry)) {
            const struct meta_version *version = hold->reserves ? meta_namespace_entry(meta->ns, hold->entry) : NULL;

            if (++checked > RESERVATIONS_CHECKED_MAX ||
                (version != NULL && meta_version_path(meta->ns, version)->folder == folder->no))
                return true;
        }
    }
    return false;
}

/* Never the root: a holder that dies would block every path. */
static bool may_grant(struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_session *session,
                      const struct meta_folder *folder)
{
    if (folder == NULL || folder->path == 0 || !meta_folder_is_shown(folder) || session->has_lapsed ||
        session->reservations >= META_SESSION_RESERVATIONS_MAX || meta_folder_is_versioned(meta, folder))
        return false;
    const struct dfs_text path = meta_path_text(meta, meta_path_at(&meta->ns->paths, folder->path));

    if (!dfs_scope_allows(peer->claims.scope, 'r', path.at, path.count) ||
        !dfs_scope_allows(peer->claims.scope, 'w', path.at, path.count))
        return false;
    return !meta_lease_is_shared(meta, folder->entry, session->id) &&
           !has_foreign_reservation(meta, folder, session->id) && !meta_writers_use_folder(meta, folder, session->id) &&
           meta_queue_has_room(meta, session, folder);
}

/* They come from the numbers of directories, because those of files are also their version numbers. */
static void assign_entries(struct dfs_meta *meta, const struct meta_session *session)
{
    const struct meta_session copy = *session; /* applying the record overwrites the texts of the original */
    struct meta_r_session record = meta_session_record(&copy);
    struct meta_r_folder root;

    meta_folder_record(meta->ns, meta_folder_at(&meta->ns->folders, META_ROOT), &root);
    record.first_entry = root.newest + 1;
    root.newest += DFS_ENTRY_RANGE;
    meta_append(meta, META_RECORD_FOLDER, &root);
    meta_append(meta, META_RECORD_SESSION, &record);
}

static void acquire(struct dfs_meta *meta, const struct meta_peer *peer, struct meta_session *session,
                    const struct dfs_m_write_lease *body, struct dfs_m_write_leased *reply)
{
    const struct meta_found found = {.folder = meta_folders_find_entry(&meta->ns->folders, body->entry)};

    if (may_grant(meta, peer, session, found.folder))
        reply->lease = meta_lease_grant(meta, session, found.folder);
    if (reply->lease.id == 0)
        return;
    meta_save_implied(meta, found.folder);
    meta_append_group(meta);
    if (session->first_entry == 0 || session->first_entry == body->used_up)
        assign_entries(meta, session);
    meta_folder_keep(meta, found.folder); /* otherwise changes in it could affect its parent */
    meta_write_lease_append(meta, session->id, body->entry);
    struct meta_hold *hold = meta_holds_find(meta->sessions, session->id, body->entry);

    if (hold != NULL) /* unless the journal has failed */
        hold->sequence = dfs_max(hold->sequence, body->sequence);
    meta_item_of(meta, peer, &found, &reply->item);
    reply->state = meta_state_of_found(meta, &found);
    reply->first_entry = session->first_entry;
    reply->has_quotas = meta_quota_may_apply(meta, peer);
}

struct meta_intent meta_intent_write_lease(struct dfs_m_write_lease *body)
{
    return (struct meta_intent){
        .session = &body->session, .session_rule = META_SESSION_REQUIRED, .appends = META_APPENDS_ALWAYS};
}

struct meta_result meta_on_write_lease(struct dfs_meta *meta, struct meta_request *request,
                                       const struct dfs_m_write_lease *body)
{
    struct meta_session *session = request->session;
    const struct meta_hold *hold = meta_holds_find(meta->sessions, body->session, body->entry);
    struct dfs_m_write_leased reply = {.first_entry = 0};

    if (body->releases == 0) {
        acquire(meta, request->peer, session, body, &reply);
    } else if (hold != NULL && hold->reserves && hold->sequence < body->sequence) {
        meta_sight_add(meta_sights_slot(&meta->clients->sights, body->entry, false), session->peer, meta->now);
        meta_reservation_leave(meta, hold);
        meta_lease_note_return(meta, body->entry);
    }
    return meta_answer(meta, request, &reply);
}
