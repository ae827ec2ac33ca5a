#include "core/meta/sessions/reservations.h"

#include "core/meta/failover/writable.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/holds.h"
#include "core/meta/persist/space.h"
#include "core/meta/server/task.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/save.h"

static bool is_held(const struct dfs_meta *meta, uint64_t entry)
{
    for (const struct meta_hold *hold = meta_holds_of_entry(meta->sessions, entry, 0); hold != NULL;
         hold = meta_holds_of_entry(meta->sessions, entry, hold->session)) {
        if (hold->reserves)
            return true;
    }
    return false;
}

void meta_reservation_settle(struct dfs_meta *meta, uint64_t entry)
{
    struct meta_version *version = meta_namespace_entry(meta->ns, entry);

    if (is_held(meta, entry))
        return;
    if (version == NULL || !meta_version_is_reserved(version))
        return;
    meta_save_above(meta, meta_version_path(meta->ns, version));
    meta_append_group(meta);
    meta_reservation_drop(meta, version);
}

void meta_reservation_leave(struct dfs_meta *meta, const struct meta_hold *hold)
{
    struct meta_r_hold record = meta_hold_record(hold);

    record.reserves = 0;
    meta_append_group(meta);
    meta_append(meta, META_RECORD_HOLD, &record);
    meta_reservation_settle(meta, record.entry);
}

void meta_reservations_settle(struct dfs_meta *meta, const uint64_t *entries, uint32_t count)
{
    uint32_t done = 0;

    while (done < count && !meta_journal_is_busy(meta->journal))
        meta_reservation_settle(meta, entries[done++]);
    if (done < count)
        meta_reservations_scan(meta);
}

void meta_reservations_sweep(struct dfs_meta *meta, const struct meta_session *session, dfs_time_ns before)
{
    const struct meta_hold *hold;
    uint64_t entry = 0;

    while (!meta_journal_is_busy(meta->journal) &&
           (hold = meta_holds_of_session(meta->sessions, session->id, entry)) != NULL) {
        entry = hold->entry;
        if (hold->reserves && hold->reserved_at < before &&
            meta_folders_find_entry(&meta->ns->folders, entry) == NULL &&
            !meta_pins_have(meta->sessions, (struct meta_pin_key){.entry = entry}))
            meta_reservation_leave(meta, hold);
    }
}

/* The scan ----------------------------------------------------------------------------------------------- */

void meta_reservations_scan(struct dfs_meta *meta)
{
    struct meta_reservation_scan *scan = &meta->clients->scan;

    /* It continues where it is, so that frequent restarts cannot keep it from reaching some versions. */
    scan->end = meta->ns->versions.used;
    scan->left = scan->end;
}

static dfs_time_ns reservations_step(struct dfs_meta *meta)
{
    struct meta_reservation_scan *scan = &meta->clients->scan;

    for (uint32_t looks = 0; scan->left > 0 && looks < meta->config.bounds.walk_slice; looks++) {
        const meta_version_no next = scan->at % scan->end + 1;
        const struct meta_version *version = meta_version_at(meta->ns, next);

        if (meta_version_is_reserved(version) && !is_held(meta, version->entry)) {
            if (meta_no_changes_now(meta) != NULL || meta_journal_is_busy(meta->journal))
                return DFS_NEVER; /* the event that ends this wakes the server */
            meta_reservation_settle(meta, version->entry);
        }
        scan->at = next;
        scan->left--;
    }
    return scan->left > 0 ? meta->now : DFS_NEVER;
}

const struct meta_task meta_reservations_task = {.step = reservations_step};
