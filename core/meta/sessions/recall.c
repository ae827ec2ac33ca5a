#include "core/meta/sessions/recall.h"

#include "core/env/marks.h"
#include "core/meta/failover/writable.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/space.h"
#include "core/meta/server/parked.h"
#include "core/meta/server/task.h"
#include "core/meta/sessions/reservations.h"
#include "core/meta/state/order.h"
#include "core/meta/tree/inode.h"

#include <string.h>

/* A tenth more than the client counts, for clocks that run at different rates. */
#define LEASE_NS (DFS_LEASE_NS + DFS_LEASE_NS / 10)

/* The kernel rounds the timeout of a name up to its tick. */
#define DENTRY_NS (DFS_DENTRY_NS + 20 * DFS_MILLISECONDS)

/* No lease is granted for this long after a change had to wait, so that a busy directory needs no recalls. */
#define CONTENDED_NS DFS_SECONDS

/* A recall is lost with its connection. */
#define RECALL_AGAIN_NS (250 * DFS_MILLISECONDS)

/* Time for a busy journal to catch up. */
#define RECLAIM_AGAIN_NS (20 * DFS_MILLISECONDS)

#define REMEMBERED_NS (60 * DFS_SECONDS)

/* So many files, such as logs, may appear or keep changing in a directory while even small leases on it last. */
#define BUSY_FILES_MAX 16

/* In place of the one name that a change needs from the leases on its directory. */
#define ALL_NAMES ((struct dfs_text){.count = 0})

void meta_lease_drop(struct dfs_meta *meta, struct meta_lease *lease)
{
    struct meta_session *session = meta_sessions_find(meta->sessions, lease->session);

    if (session != NULL)
        session->leases--;
    if (lease->session != 0)
        meta_sight_add(meta_sights_slot(&meta->clients->sights, lease->folder, false),
                       session != NULL ? session->peer : 0, dfs_time_min(meta->now, lease->used_at + LEASE_NS));
    meta_leases_remove(&meta->clients->leases, lease);
}

static dfs_time_ns leases_step(struct dfs_meta *meta)
{
    struct meta_lease *lease;

    for (uint32_t i = 0;
         i < meta->config.bounds.looks && (lease = meta_leases_oldest(&meta->clients->leases)) != NULL &&
         meta->now - lease->used_at >= REMEMBERED_NS;
         i++)
        meta_lease_drop(meta, lease);
    return DFS_NEVER;
}

static bool is_contended(const struct dfs_meta *meta, uint64_t folder, bool is_large)
{
    const struct meta_lease *contention = meta_leases_find(&meta->clients->leases, folder, 0);

    return contention != NULL && meta->now < (is_large ? contention->closed_until : contention->contended_until);
}

struct dfs_w_lease meta_lease_grant_listed(struct dfs_meta *meta, struct meta_session *session,
                                           const struct meta_folder *folder, uint32_t names)
{
    struct meta_leases *leases = &meta->clients->leases;
    struct dfs_w_lease granted = {.entry = folder->entry};

    const struct meta_hold *writer = meta_holds_of_entry(meta->sessions, folder->entry, 0);

    if (session == NULL || !session->is_mount || (writer != NULL && writer->session != session->id))
        return granted;
    struct meta_lease *lease = meta_leases_find(leases, folder->entry, session->id);
    const bool continues = lease != NULL && lease->recalled_at == 0;
    const bool is_large = names >= meta->config.bounds.names_per_recall || (continues && lease->is_large);

    if (is_contended(meta, folder->entry, is_large) ||
        (lease != NULL ? lease->recalled_at != 0 && meta->now - lease->used_at < LEASE_NS
                       : session->leases >= META_SESSION_LEASES_MAX))
        return granted;
    session->leases += lease == NULL;
    lease = meta_leases_use(leases, folder->entry, session->id, meta->now);
    if (!continues) {
        lease->id = meta->epoch << 40 | ++leases->granted;
        lease->listed = 0;
        (void)meta_exclusions_prune(lease, DFS_NEVER);
    }
    lease->recalled_at = 0;
    lease->listed += names;
    lease->is_large = is_large || lease->listed >= meta->config.bounds.names_per_recall;
    granted.id = lease->id;
    return granted;
}

struct dfs_w_lease meta_lease_grant(struct dfs_meta *meta, struct meta_session *session,
                                    const struct meta_folder *folder)
{
    return meta_lease_grant_listed(meta, session, folder, 0);
}

/* `closes`: even large leases are in the way of changes. */
static void mark_contended(struct dfs_meta *meta, uint64_t folder, bool closes)
{
    struct meta_lease *contention = meta_leases_use(&meta->clients->leases, folder, 0, meta->now);

    contention->contended_until = meta->now + CONTENDED_NS;
    if (closes)
        contention->closed_until = contention->contended_until;
}

void meta_lease_note_return(struct dfs_meta *meta, uint64_t folder)
{
    meta_leases_use(&meta->clients->leases, folder, 0, meta->now)->recalled_at = meta->now;
    meta_parked_wake(meta);
}

bool meta_lease_is_shared(const struct dfs_meta *meta, uint64_t folder, uint64_t session)
{
    const struct meta_lease *lease;

    for (uint64_t holder = 0; (lease = meta_leases_after(&meta->clients->leases, folder, holder)) != NULL;
         holder = lease->session)
        if (lease->session != session && meta->now - lease->used_at < LEASE_NS)
            return true;
    return meta->now < meta->clients->leases_end;
}

static void confirm_exclusion(struct dfs_meta *meta, const struct meta_lease *lease, uint64_t serial)
{
    for (struct meta_exclusion *at = lease->exclusions; at != NULL; at = at->older)
        at->is_confirmed = at->is_confirmed || at->serial == serial;
    meta_parked_wake(meta);
}

void meta_lease_return(struct dfs_meta *meta, const struct dfs_m_lease_return *returned)
{
    struct meta_lease *lease = meta_leases_find(&meta->clients->leases, returned->entry, returned->session);

    if (lease == NULL || lease->id != returned->lease)
        return;
    if (returned->serial != 0) {
        confirm_exclusion(meta, lease, returned->serial);
        return;
    }
    mark_contended(meta, returned->entry, lease->is_large);
    meta_lease_drop(meta, lease);
    meta_lease_note_return(meta, returned->entry);
}

/* Changes ------------------------------------------------------------------------------------------------ */

void meta_lease_note_move(struct dfs_meta *meta, uint64_t session, const struct meta_folder *folder)
{
    const struct meta_session *mover = meta_sessions_find(meta->sessions, session);

    if (mover == NULL || !mover->is_mount)
        return;
    struct meta_lease *move = meta_leases_use(&meta->clients->leases, folder->entry, 0, meta->now);

    move->moved_at = meta->now;
    move->moved_by = session;
}

/* When the kernel of another mount that has moved this directory forgets its name; 0: it has. */
static dfs_time_ns moved_name_expiry(const struct dfs_meta *meta, const struct meta_folder *folder, uint64_t changer)
{
    const struct meta_lease *move = meta_leases_find(&meta->clients->leases, folder->entry, 0);

    if (move == NULL || move->moved_at == 0 || move->moved_by == changer || meta->now - move->moved_at >= DENTRY_NS)
        return 0;
    return move->moved_at + DENTRY_NS;
}

dfs_time_ns meta_write_lease_recall(struct dfs_meta *meta, uint64_t folder, uint64_t session)
{
    struct meta_hold *hold = meta_holds_of_entry(meta->sessions, folder, 0);

    if (hold == NULL || !hold->reserves || hold->session == session)
        return 0;
    struct meta_session *holder = meta_sessions_find(meta->sessions, hold->session);

    if (holder->has_lapsed && meta_no_changes_now(meta) == NULL) {
        DFS_MARK(&meta->env, RECALL_FROM_LAPSED_MOUNT);
        meta_session_give_way(meta, holder, folder, "wanted");
        return meta->now; /* that has changed the namespace */
    }
    if (hold->recalled_at == 0 || meta->now - hold->recalled_at >= RECALL_AGAIN_NS) {
        DFS_MARK(&meta->env, RECALL_WRITE_LEASE);
        hold->wanted_at = hold->recalled_at == 0 ? meta->now : hold->wanted_at;
        hold->recalled_at = meta->now;
        meta_session_recall(meta, holder, folder, DFS_WRITE_LEASE_ID);
    }
    mark_contended(meta, folder, true);
    return meta->now + RECALL_AGAIN_NS;
}

dfs_time_ns meta_write_lease_recall_for_read(struct dfs_meta *meta, uint64_t folder, uint64_t session)
{
    const dfs_time_ns until = meta_write_lease_recall(meta, folder, session);
    const struct meta_hold *hold = until > meta->now ? meta_holds_of_entry(meta->sessions, folder, 0) : NULL;

    if (hold == NULL || meta->now - hold->wanted_at < LEASE_NS)
        return until;
    const struct meta_peer *peer = meta_peer_find(meta, meta_sessions_find(meta->sessions, hold->session)->peer);

    if (peer != NULL && meta->fair - peer->heard_at < LEASE_NS)
        return until;
    DFS_MARK(&meta->env, RECALL_READER_PASSES);
    return 0;
}

/* Whether the lease may lose another name, beyond the `count` that it has lost lately. */
static bool afford_exclusion(const struct dfs_meta *meta, const struct meta_session *holder, struct meta_lease *lease,
                             uint32_t count)
{
    const struct dfs_meta_bounds *bounds = &meta->config.bounds;
    const struct meta_peer *peer = meta_peer_find(meta, holder->peer);

    if (count >= bounds->exclusions)
        return false;
    if (count < BUSY_FILES_MAX && peer != NULL)
        return true;
    if (lease->listed < bounds->names_per_recall)
        return false;
    lease->listed -= bounds->names_per_recall;
    return true;
}

/* Recalls the name, unless that was done. NULL: the whole lease must be recalled. */
static const struct meta_exclusion *exclude(struct dfs_meta *meta, const struct meta_session *holder,
                                            struct meta_lease *lease, struct dfs_text name)
{
    if (holder == NULL || name.count == 0 || lease->recalled_at != 0)
        return NULL;
    const uint32_t count = meta_exclusions_prune(lease, meta->now > DFS_EXCLUDED_NS ? meta->now - DFS_EXCLUDED_NS : 0);
    const struct meta_exclusion *exclusion = meta_exclusions_find(lease, name.at, name.count);

    if (exclusion != NULL)
        return exclusion->is_confirmed || meta->now - exclusion->sent_at < RECALL_AGAIN_NS ? exclusion : NULL;
    if (!afford_exclusion(meta, holder, lease, count))
        return NULL;
    exclusion = meta_exclusions_add(&meta->clients->leases, lease, name.at, name.count, meta->now);
    DFS_MARK(&meta->env, RECALL_ONE_NAME);
    meta_session_recall_name(meta, holder, lease, exclusion);
    return exclusion;
}

/* Returns when the change may be tried next; 0: this lease does not cover the name. */
static dfs_time_ns recall_lease(struct dfs_meta *meta, struct meta_lease *lease, struct dfs_text wanted)
{
    const struct meta_session *session = meta_sessions_find(meta->sessions, lease->session);
    const struct meta_exclusion *exclusion = exclude(meta, session, lease, wanted);
    const dfs_time_ns end = lease->used_at + LEASE_NS;

    if (exclusion != NULL)
        return exclusion->is_confirmed ? 0 : dfs_time_min(end, exclusion->sent_at + RECALL_AGAIN_NS);
    if (session != NULL && (lease->recalled_at == 0 || meta->now - lease->recalled_at >= RECALL_AGAIN_NS)) {
        DFS_MARK(&meta->env, RECALL_WHOLE_LEASE);
        if (lease->recalled_at != 0)
            DFS_MARK(&meta->env, RECALL_REPEATED);
        lease->recalled_at = meta->now;
        meta_session_recall(meta, session, lease->folder, lease->id);
    }
    mark_contended(meta, lease->folder, lease->is_large);
    return dfs_time_min(end, meta->now + RECALL_AGAIN_NS);
}

/* Recalls the leases of others. Returns when the change may be tried next; 0: now.
 * `child`: the subdirectory whose name changes, or NULL. */
static dfs_time_ns recall_folder(struct dfs_meta *meta, uint64_t folder, uint64_t changer,
                                 const struct meta_folder *child, struct dfs_text wanted)
{
    struct meta_leases *leases = &meta->clients->leases;
    dfs_time_ns until = child != NULL ? moved_name_expiry(meta, child, changer) : 0;
    struct meta_lease *lease;

    until = dfs_time_max(until, meta_write_lease_recall(meta, folder, changer));
    if (child != NULL)
        until = dfs_time_max(until, meta_write_lease_recall(meta, child->entry, changer));
    for (uint64_t holder = 0; (lease = meta_leases_after(leases, folder, holder)) != NULL;) {
        holder = lease->session;
        if (holder == changer)
            continue;
        if (meta->now - lease->used_at < LEASE_NS) {
            until = dfs_time_max(until, recall_lease(meta, lease, wanted));
            continue;
        }
        if (lease->recalled_at != 0)
            DFS_MARK(&meta->env, RECALL_LEASE_EXPIRED);
        meta_lease_drop(meta, lease);
    }
    const struct meta_lease *contention = meta_leases_find(leases, folder, 0);

    /* A holder returns its lease at once, but its kernel may still have the names of subdirectories. */
    if (child != NULL && contention != NULL && contention->recalled_at != 0 &&
        meta->now - contention->recalled_at < DENTRY_NS)
        until = dfs_time_max(until, contention->recalled_at + DENTRY_NS);
    if (until != 0 && wanted.count == 0)
        mark_contended(meta, folder, true);
    return until;
}

/* An implied directory appears with its first name and disappears with its last, which changes its parent too. */
static bool may_appear_or_go(const struct meta_namespace *ns, const struct meta_folder *folder)
{
    const struct meta_path *first = folder->first == 0 ? NULL : meta_path_at(&ns->paths, folder->first);

    return !meta_folder_is_key(folder) && (first == NULL || (first->left == 0 && first->right == 0));
}

/* A mount may have cached a file with hard links under any of its names. */
static dfs_time_ns recall_links(struct dfs_meta *meta, struct dfs_text path, uint64_t changer)
{
    const struct meta_namespace *ns = meta->ns;
    const struct meta_version *file = ns->aliases.count == 0 ? NULL : meta_namespace_current(ns, path.at, path.count);
    const struct meta_version *cursor = NULL;
    const struct meta_path *name;
    dfs_time_ns until = 0;

    if (file == NULL || meta_inode_names(ns, file) == 1)
        return 0;
    DFS_MARK(&meta->env, RECALL_HARD_LINKS);
    while ((name = meta_inode_next_name(ns, file, &cursor)) != NULL)
        until = dfs_time_max(
            until, recall_folder(meta, meta_folder_at(&ns->folders, name->folder)->entry, changer, NULL, ALL_NAMES));
    return until;
}

static dfs_time_ns recall_path(struct dfs_meta *meta, struct dfs_text path, uint64_t changer)
{
    const struct meta_namespace *ns = meta->ns;
    struct meta_place place;

    if (path.count == 0)
        return 0;
    meta_namespace_follow(ns, path.at, path.count, &place);
    const struct meta_folder *folder = meta_folder_at(&ns->folders, place.folder);
    const struct meta_folder *named = meta_namespace_folder(ns, path.at, path.count);
    /* Kernels cache the names of subdirectories too. A longer path creates an implied one. */
    const bool is_single = named == NULL && memchr(place.name, '/', place.name_bytes) == NULL;
    const struct dfs_text single = {place.name, (uint32_t)place.name_bytes};
    /* Links come first, because a lease that is recalled whole needs no exclusion. */
    dfs_time_ns until = recall_links(meta, path, changer);

    until = dfs_time_max(until, recall_folder(meta, folder->entry, changer, named, is_single ? single : ALL_NAMES));

    while (folder->path != 0 && may_appear_or_go(ns, folder)) {
        const struct meta_folder *child = folder;

        folder = meta_folder_at(&ns->folders, meta_path_at(&ns->paths, folder->path)->folder);
        until = dfs_time_max(until, recall_folder(meta, folder->entry, changer, child, ALL_NAMES));
    }
    return until;
}

/* Returns whether the version was reserved, and is gone now. */
static bool reclaim(struct dfs_meta *meta, const struct meta_version *version, uint64_t changer)
{
    const uint64_t entry = version != NULL ? version->entry : 0;
    const struct meta_hold *hold;

    if (version == NULL || !meta_version_is_reserved(version))
        return false;
    for (uint64_t holder = 0; (hold = meta_holds_of_entry(meta->sessions, entry, holder)) != NULL;) {
        struct meta_session *session = meta_sessions_find(meta->sessions, hold->session);

        holder = hold->session;
        if (hold->reserves && session->has_lapsed && holder != changer)
            meta_session_give_way(meta, session, entry, "wanted");
    }
    meta_reservation_settle(meta, entry); /* a crash may have cut the end of its session short */
    return !meta_version_is_reserved(version);
}

bool meta_reservations_reclaim(struct dfs_meta *meta, struct dfs_text path, uint64_t changer)
{
    if (path.count == 0)
        return true;
    const struct meta_folder *folder = meta_namespace_folder(meta->ns, path.at, path.count);

    (void)reclaim(meta, meta_namespace_current(meta->ns, path.at, path.count), changer);
    while (folder != NULL && folder->made && folder->first != 0) {
        const struct meta_path *child = meta_path_at(&meta->ns->paths, folder->first);

        if (child->is_folder || !reclaim(meta, meta_path_current(meta->ns, child), changer))
            break;
        if (meta_journal_is_busy(meta->journal))
            return false;
    }
    return true;
}

dfs_time_ns meta_recall_for_change(struct dfs_meta *meta, uint64_t session, struct dfs_text path,
                                   struct dfs_text to_path)
{
    dfs_time_ns until = meta->now < meta->clients->leases_end ? meta->clients->leases_end : 0;

    if (!meta_reservations_reclaim(meta, path, session) || !meta_reservations_reclaim(meta, to_path, session))
        until = dfs_time_max(until, meta->now + RECLAIM_AGAIN_NS);
    if (meta->clients->leases.all.count > 0 || meta->sessions->holds_by_entry.count > 0) {
        until = dfs_time_max(until, recall_path(meta, path, session));
        until = dfs_time_max(until, recall_path(meta, to_path, session));
    }
    return until;
}

const struct meta_task meta_leases_task = {.step = leases_step};
