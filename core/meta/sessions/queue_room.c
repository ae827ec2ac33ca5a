#include "core/meta/sessions/queue_room.h"

#include "core/env/marks.h"
#include "core/meta/copies/ack.h"
#include "core/meta/sessions/recall.h"
#include "core/meta/sessions/write_lease.h"

#include <string.h>

/* Between two checks, a mount stores less than one queue. */
#define CHECK_EVERY_NS (50 * DFS_MILLISECONDS)

/* Queued changes may exceed a quota by this many queues. */
#define OVERDRAFT_QUEUES 4

/* The disks cannot be overdrawn, and their free space is known only from heartbeats. */
#define DISK_MARGIN_QUEUES 8

/* What the holders of write leases need, and one queue more for the time until a recall has taken effect. */
struct need {
    struct meta_usage usage;
    bool fits_disks;
};

static bool has_write_lease(const struct dfs_meta *meta, const struct meta_session *session)
{
    uint64_t after = 0;

    return meta_write_lease_next(meta, session->id, &after) != NULL;
}

/* `asker` counts as a holder. It may be NULL. */
static uint32_t count_holders(const struct dfs_meta *meta, const struct meta_session *asker)
{
    const struct meta_session *session;
    uint32_t count = 0;

    for (uint64_t id = 0; (session = meta_sessions_after(meta->sessions, id)) != NULL; id = session->id)
        count += session == asker || (!session->has_lapsed && has_write_lease(meta, session));
    return count;
}

static struct need need_of(const struct dfs_meta *meta, uint32_t holders)
{
    const struct dfs_meta_bounds *bounds = &meta->config.bounds;
    const uint64_t queues = (uint64_t)holders + 1;

    DFS_ASSERT(holders > 0);
    return (struct need){
        .usage = {.files = (int64_t)(queues * bounds->queue_changes), .bytes = queues * bounds->queue_bytes},
        .fits_disks = meta_ack_usable_bytes(meta) >= (queues + DISK_MARGIN_QUEUES) * bounds->queue_bytes};
}

static bool fits(struct meta_usage used, const struct need *need, struct meta_limits limits)
{
    meta_usage_add(&used, need->usage, 1);
    return (uint64_t)used.files <= limits.files && (limits.bytes == META_UNLIMITED || used.bytes <= limits.bytes);
}

static bool has_room(const struct dfs_meta *meta, const struct meta_session *session, const struct meta_folder *folder,
                     const struct need *need)
{
    const struct meta_account *account = meta_accounts_find(&meta->ns->accounts, session->user, strlen(session->user));

    if (!need->fits_disks || (account != NULL && !fits(account->usage, need, account->limits)))
        return false;
    for (; folder != NULL && meta->ns->folders.quotas.count > 0; folder = meta_folder_parent(meta->ns, folder)) {
        if (folder->quota != NULL && !fits(folder->usage, need, meta_folder_limits(folder)))
            return false;
    }
    return true;
}

bool meta_queue_has_room(const struct dfs_meta *meta, const struct meta_session *session,
                         const struct meta_folder *folder)
{
    const struct need need = need_of(meta, count_holders(meta, session));

    return has_room(meta, session, folder, &need);
}

void meta_queue_room_check(struct dfs_meta *meta)
{
    const struct meta_session *session;

    if (meta->sessions->holds_by_entry.count == 0 || meta->now < meta->clients->room_check_at)
        return;
    meta->clients->room_check_at = meta->now + CHECK_EVERY_NS;
    const uint32_t holders = count_holders(meta, NULL);

    if (holders == 0)
        return;
    const struct need need = need_of(meta, holders);

    for (uint64_t id = 0; (session = meta_sessions_after(meta->sessions, id)) != NULL; id = session->id) {
        const struct meta_folder *folder;

        /* Recalling from a lapsed session would change the namespace in the middle of the caller's request. */
        for (uint64_t after = 0; !session->has_lapsed && (folder = meta_write_lease_next(meta, session->id, &after));) {
            if (has_room(meta, session, folder, &need))
                continue;
            DFS_MARK(&meta->env, RECALL_FOR_ROOM);
            /* The holder may be creating subdirectories, and each of them comes with a lease. */
            if (meta_holds_find(meta->sessions, session->id, folder->entry)->recalled_at == 0)
                meta->clients->room_check_at = meta->now;
            (void)meta_write_lease_recall(meta, folder->entry, 0);
        }
    }
}

void meta_queue_room_on_move(struct dfs_meta *meta)
{
    if (meta->ns->folders.quotas.count == 0)
        return;
    meta->clients->room_check_at = meta->now;
    meta_queue_room_check(meta);
}

static uint64_t raised(uint64_t limit, uint64_t queue)
{
    return limit == META_UNLIMITED ? limit : limit + OVERDRAFT_QUEUES * queue;
}

struct meta_limits meta_queue_limits(const struct dfs_meta *meta, const struct meta_folder *folder,
                                     struct meta_limits limits)
{
    const struct meta_hold *hold = folder != NULL ? meta_holds_of_entry(meta->sessions, folder->entry, 0) : NULL;

    /* Nobody but its holder can add a file to a directory that has a write lease. */
    if (hold != NULL && hold->reserves) {
        limits.files = raised(limits.files, meta->config.bounds.queue_changes);
        limits.bytes = raised(limits.bytes, meta->config.bounds.queue_bytes);
    }
    return limits;
}
