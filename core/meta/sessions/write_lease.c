#include "core/meta/sessions/write_lease.h"

#include "core/base/minmax.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/folders.h"
#include "core/meta/persist/holds.h"
#include "core/meta/persist/space.h"
#include "core/meta/tree/item.h"
#include "core/meta/tree/read.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/sessions/reservations.h"
#include "core/meta/sessions/session.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/reply.h"

#include <string.h>

/* With more reservations of other sessions than this, a lease is refused rather than checked. */
#define RESERVATIONS_CHECKED_MAX 16384

bool meta_entry_is_free(const struct dfs_meta *meta, uint64_t session, uint64_t entry)
{
    const struct meta_session *owner = entry != 0 ? meta_sessions_find(meta->sessions, session) : NULL;

    return entry == 0 ||
           (owner != NULL && owner->first_entry != 0 && entry - owner->first_entry < DFS_ENTRY_RANGE &&
            owner->reservations < META_SESSION_RESERVATIONS_MAX && meta_namespace_entry(meta->ns, entry) == NULL &&
            meta_folders_find_entry(&meta->ns->folders, entry) == NULL);
}

void meta_write_lease_append(struct dfs_meta *meta, uint64_t session, uint64_t folder)
{
    meta_append(meta, META_RECORD_HOLD, &(struct meta_r_hold){.session = session, .entry = folder, .reserves = 1});
}

/* Granting ----------------------------------------------------------------------------------------------- */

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
        session->reservations >= META_SESSION_RESERVATIONS_MAX)
        return false;
    const struct dfs_text path = meta_path_text(meta, meta_path_at(&meta->ns->paths, folder->path));

    return dfs_scope_allows(peer->claims.scope, 'r', path.at, path.count) &&
           dfs_scope_allows(peer->claims.scope, 'w', path.at, path.count) &&
           !meta_lease_is_shared(meta, folder->entry, session->id) &&
           !has_foreign_reservation(meta, folder, session->id);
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
}

void meta_on_write_lease(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                         const struct dfs_m_write_lease *body)
{
    struct meta_session *session = meta_session_of(meta, peer, request, body->session);
    const struct meta_hold *hold = meta_holds_find(meta->sessions, body->session, body->entry);
    struct dfs_m_write_leased reply = {.first_entry = 0};

    if (session == NULL || meta_change_must_wait(meta, peer, request))
        return;
    if (body->releases == 0) {
        acquire(meta, peer, session, body, &reply);
    } else if (hold != NULL && hold->reserves && hold->sequence < body->sequence) {
        meta_reservation_leave(meta, hold);
        meta_lease_note_return(meta, body->entry);
    }
    meta_reply(meta, peer, request, DFS_MSG_WRITE_LEASED, &reply);
}

/* Readers ------------------------------------------------------------------------------------------------ */

/* What a request depends on, beside the directory around its path. */
enum reach { REACH_NOTHING, REACH_NAME, REACH_FOLDER, REACH_TREE };

struct reading {
    enum reach reach;
    struct dfs_text path;
    uint64_t session;
};

#define AS(name) ((const struct dfs_m_##name *)body)

static struct reading reading_of(uint32_t number, const void *body)
{
    switch (number) {
    case DFS_MSG_LOOK:
        return (struct reading){REACH_NAME, AS(look)->path, AS(look)->session};
    case DFS_MSG_CREATE:
        return (struct reading){REACH_NAME, AS(create)->path, AS(create)->session};
    case DFS_MSG_XATTRS:
        return (struct reading){REACH_NAME, AS(xattrs)->path, AS(xattrs)->session};
    case DFS_MSG_PUT_OPEN:
        return (struct reading){AS(put_open)->at == 0 ? REACH_NAME : REACH_NOTHING, AS(put_open)->path, 0};
    case DFS_MSG_GET_OPEN:
        return (struct reading){dfs_id_is_zero(&AS(get_open)->file) ? REACH_NAME : REACH_NOTHING, AS(get_open)->path,
                                0};
    case DFS_MSG_STAT:
        return (struct reading){REACH_NAME, AS(stat)->path, 0};
    case DFS_MSG_VERSIONS:
        return (struct reading){REACH_NAME, AS(versions)->path, 0};
    case DFS_MSG_PROPERTIES:
        return (struct reading){REACH_NAME, AS(properties)->path, 0};
    case DFS_MSG_READ_FOLDER:
        return (struct reading){REACH_FOLDER, AS(read_folder)->path, AS(read_folder)->session};
    case DFS_MSG_LIST:
        return (struct reading){AS(list)->recursive != 0 ? REACH_TREE : REACH_NAME, AS(list)->prefix, 0};
    case DFS_MSG_TRASH:
        return (struct reading){REACH_TREE, AS(trash)->prefix, 0};
    default:
        return (struct reading){.reach = REACH_NOTHING};
    }
}

static dfs_time_ns recall_tree(struct dfs_meta *meta, struct dfs_text prefix)
{
    const struct meta_session *session;
    char path[DFS_PATH_BYTES_MAX];
    dfs_time_ns until = 0;

    for (uint64_t id = 0; (session = meta_sessions_after(meta->sessions, id)) != NULL;) {
        const struct meta_hold *hold;

        id = session->id;
        for (uint64_t entry = META_FOLDERS_FIRST; (hold = meta_holds_of_session(meta->sessions, id, entry)) != NULL;) {
            const struct meta_folder *folder = meta_folders_find_entry(&meta->ns->folders, hold->entry);

            entry = hold->entry;
            if (folder != NULL &&
                meta_path_write(meta->ns, meta_path_at(&meta->ns->paths, folder->path), path) >= prefix.count &&
                (prefix.count == 0 || memcmp(path, prefix.at, prefix.count) == 0))
                until = dfs_time_max(until, meta_write_lease_recall(meta, entry, 0));
        }
    }
    return until;
}

static dfs_time_ns recall(struct dfs_meta *meta, const struct reading *reading)
{
    const struct dfs_text path = reading->path;
    const struct meta_folder *folder =
        reading->reach == REACH_FOLDER && path.count > 0 ? meta_namespace_folder(meta->ns, path.at, path.count) : NULL;
    struct meta_place place = {.folder = META_ROOT};

    if (path.count > 0)
        meta_namespace_follow(meta->ns, path.at, path.count, &place);
    /* A removed directory that the trash keeps may be about to be created again. */
    if (folder == NULL)
        folder = meta_folder_at(&meta->ns->folders, place.folder);
    while (folder->path != 0 && !meta_folder_is_shown(folder))
        folder = meta_folder_at(&meta->ns->folders, meta_path_at(&meta->ns->paths, folder->path)->folder);
    const dfs_time_ns until = meta_write_lease_recall(meta, folder->entry, reading->session);

    return reading->reach == REACH_TREE ? dfs_time_max(until, recall_tree(meta, path)) : until;
}

bool meta_write_lease_blocks(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t number,
                             const void *body)
{
    const struct reading reading = reading_of(number, body);

    if (reading.reach == REACH_NOTHING || meta->sessions->holds_by_entry.count == 0)
        return false;
    const dfs_time_ns until = recall(meta, &reading);

    if (until != 0 && !meta_park(meta, peer, request, until, meta->now))
        meta_reply_status(
            meta, peer, request, DFS_UNAVAILABLE,
            "a mount with --write-behind has not stored its changes to this directory yet; if its host is "
            "down, wait 60 s or end its session (see dfs sessions)");
    return until != 0;
}
