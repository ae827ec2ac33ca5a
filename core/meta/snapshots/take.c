#include "core/meta/snapshots/take.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/env/derived.h"
#include "core/env/marks.h"
#include "core/meta/failover/writable.h"
#include "core/meta/journal/journal.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/folders.h"
#include "core/meta/persist/space.h"
#include "core/meta/server/task.h"
#include "core/meta/sessions/session.h"
#include "core/meta/sessions/write_lease.h"
#include "core/wire/snapshot.h"

#include <string.h>

enum state { NONE, WAITING, TAKEN, DELETED, SWEEPING, STATES };

static const char *const state_names[STATES] = {"NONE", "WAITING", "TAKEN", "DELETED", "SWEEPING"};

#define TO(state) (1u << (state))
static const uint32_t state_edges[STATES] = {
    [NONE] = TO(WAITING) | TO(TAKEN) | TO(SWEEPING),
    [WAITING] = TO(TAKEN),
    [TAKEN] = TO(DELETED),
    [DELETED] = TO(SWEEPING),
    [SWEEPING] = TO(NONE),
};
static const struct dfs_path paths[] = {
    {NONE, "set_snapshot timeout", TO(WAITING) | TO(TAKEN)},
    {NONE, "start", TO(SWEEPING)},
    {WAITING, "ready timeout", TO(TAKEN)},
    {TAKEN, "set_snapshot timeout", TO(DELETED)},
    {DELETED, "ready", TO(SWEEPING)},
    {SWEEPING, "ready", TO(SWEEPING) | TO(NONE)},
};
#undef TO
const struct dfs_gate meta_snapshot_gate = {"snapshot", state_names,  state_edges,
                                            STATES,     "a snapshot", DFS_GATE_PATHS(paths)};

static void trace(const struct dfs_meta *meta, enum state from, enum state to, const char *event)
{
    dfs_derived_step(&meta->env, &meta_snapshot_gate, from, to, event);
}

/* Limits ------------------------------------------------------------------------------------------------- */

#define CLUSTER_HAS(what) "the cluster has 65,536 " what " snapshots, which is the limit; delete some"
#define ACCOUNT_HAS(what) "your account has created " what " snapshots, which is the limit; delete some"

static const struct {
    const char *cluster_words;
    const char *account_words;
    uint32_t account_max;
} limits[] = {
    [META_CLASS_UNPROTECTED] = {CLUSTER_HAS("unprotected"), ACCOUNT_HAS("256 unprotected"),
                                META_UNPROTECTED_PER_ACCOUNT_MAX},
    [META_CLASS_PROTECTED] = {CLUSTER_HAS("protected"), NULL, UINT32_MAX},
    [META_CLASS_UNDO] = {CLUSTER_HAS("undo"), ACCOUNT_HAS("16,384 undo"), META_UNDO_PER_ACCOUNT_MAX},
    [META_CLASS_TEMPORARY] = {"the cluster has 65,536 temporary snapshots; try again later",
                              "your account has 1,024 temporary snapshots; try again later",
                              META_TEMPORARY_PER_ACCOUNT_MAX},
    [META_CLASS_COPY] = {"the cluster has 65,536 unprotected copies of mirrors, which is the limit; shorten --keep",
                         "your account has created 16,384 copies of mirrors, which is the limit; shorten --keep",
                         DFS_SNAPSHOT_COPIES_MAX},
};

static const char *limit_of_kind(const struct meta_snapshots *snapshots, enum meta_snapshot_class kind)
{
    return snapshots->counts[kind] >= META_SNAPSHOTS_MAX ? limits[kind].cluster_words : NULL;
}

static const char *limit_of_rows(const struct meta_namespace *ns)
{
    return ns->rows.by_slot.count >= META_ROWS_MANY
               ? "snapshots keep 50 million earlier names, so only administrators and schedules can create more; "
                 "delete old snapshots"
               : NULL;
}

static const char *limit_of_folder(const struct meta_snapshots *snapshots, const struct meta_snapshot_order *order)
{
    const uint32_t count = meta_snapshots_count(snapshots, order->folder->number, META_CLASS_PROTECTED);

    if (order->shown_ms != 0)
        return count >= DFS_SNAPSHOT_COPIES_MAX ? "the mirror has 16,384 copies, which is the limit; shorten --keep"
                                                : NULL;
    return count >= META_PROTECTED_PER_FOLDER_MAX
               ? "the directory has 1,024 protected snapshots, which is the limit; delete some, or shorten --keep"
               : NULL;
}

const char *meta_snapshot_limit(const struct dfs_meta *meta, const struct meta_snapshot_order *order)
{
    const struct meta_namespace *ns = meta->ns;
    const struct meta_account *account = meta_accounts_find(&ns->accounts, order->account, strlen(order->account));
    const enum meta_snapshot_class kind =
        meta_snapshot_class_of(&(struct meta_snapshot){.is_undo = order->use == DFS_SNAPSHOT_UNDO,
                                                       .is_temporary = order->use == DFS_SNAPSHOT_TEMPORARY,
                                                       .is_protected = order->is_protected,
                                                       .shown_ms = order->shown_ms});
    const char *words = limit_of_kind(&ns->snapshots, kind);

    if (words == NULL && kind == META_CLASS_PROTECTED)
        words = limit_of_folder(&ns->snapshots, order);
    if (words != NULL)
        return words;
    if (account != NULL && account->snapshots[kind] >= limits[kind].account_max)
        return limits[kind].account_words;
    return order->is_privileged ? NULL : limit_of_rows(ns);
}

const char *meta_snapshots_full(const struct dfs_meta *meta)
{
    const char *words = limit_of_kind(&meta->ns->snapshots, META_CLASS_PROTECTED);

    words = words != NULL ? words : limit_of_kind(&meta->ns->snapshots, META_CLASS_UNPROTECTED);
    words = words != NULL ? words : limit_of_kind(&meta->ns->snapshots, META_CLASS_UNDO);
    words = words != NULL ? words : limit_of_kind(&meta->ns->snapshots, META_CLASS_COPY);
    return words != NULL ? words : limit_of_rows(meta->ns);
}

/* Creation and deletion ---------------------------------------------------------------------------------- */

dfs_time_ns meta_snapshot_recall(struct dfs_meta *meta, struct dfs_text path)
{
    return meta_recall_for_snapshot(meta, path);
}

static const struct meta_snapshot_wait *wait_of(const struct meta_taking *taking, const struct dfs_id *operation)
{
    for (uint32_t i = 0; i < dfs_min(taking->waits_count, META_SNAPSHOT_WAITS); i++) {
        if (dfs_id_equal(&taking->waits[i].operation, operation))
            return &taking->waits[i];
    }
    return NULL;
}

bool meta_snapshot_has_waited(struct dfs_meta *meta, const struct dfs_id *operation)
{
    struct meta_taking *taking = meta->taking;
    const struct meta_snapshot_wait *wait = wait_of(taking, operation);

    if (wait != NULL)
        return meta->now - wait->since >= META_SNAPSHOT_PATIENCE_NS;
    trace(meta, NONE, WAITING, "set_snapshot");
    taking->waits[taking->waits_count++ % META_SNAPSHOT_WAITS] = (struct meta_snapshot_wait){*operation, meta->now};
    return false;
}

void meta_snapshot_postpone(struct dfs_meta *meta)
{
    trace(meta, NONE, WAITING, "timeout");
}

uint64_t meta_snapshot_take(struct dfs_meta *meta, const struct meta_snapshot_order *order)
{
    const bool keeps_folder = order->use != DFS_SNAPSHOT_TEMPORARY;

    meta_sight_add(meta_sights_slot(&meta->clients->sights, order->folder->entry, true), 0, meta->now);
    const struct meta_r_snapshot record = {.tick = meta->ns->sequence + 1,
                                           .folder = order->folder->number,
                                           .name = order->name,
                                           .account = dfs_text_of(order->account),
                                           .created_ms = meta->wall / DFS_MILLISECONDS,
                                           .due_ms = order->keep_ms != 0 ? meta_served_ms(meta) + order->keep_ms
                                                                         : META_FOREVER,
                                           .is_protected = order->is_protected,
                                           .shown_ms = order->shown_ms,
                                           .use = (uint8_t)order->use};

    meta_append_group(meta);
    if (keeps_folder && !order->folder->made)
        meta_folder_keep_keyless(meta, order->folder);
    meta_append(meta, META_RECORD_SNAPSHOT, &record);
    DFS_MARK(&meta->env, SNAPSHOT_TAKEN);
    if (order->operation != NULL ? wait_of(meta->taking, order->operation) != NULL : order->has_waited)
        trace(meta, WAITING, TAKEN, order->has_given_up ? "timeout" : "ready");
    else
        trace(meta, NONE, TAKEN, order->operation != NULL ? "set_snapshot" : "timeout");
    return record.tick;
}

void meta_snapshot_delete(struct dfs_meta *meta, uint64_t tick, const char *why)
{
    const struct meta_snapshot *snapshot = meta_snapshots_find(&meta->ns->snapshots, tick);
    /* Most copies are of quiet directories, and must not each cause a pass over all rows. */
    const bool sweeps = !snapshot->is_temporary || meta_rows_of_folder(&meta->ns->rows, snapshot->folder, tick) != NULL;

    trace(meta, TAKEN, DELETED, why);
    meta_append_group(meta);
    meta_append(meta, META_RECORD_SNAPSHOT, &(struct meta_r_snapshot){.tick = tick, .is_gone = 1});
    /* A running pass is not restarted, or frequent deletions could keep it from ever reaching the last rows. */
    if (sweeps)
        meta->taking->passes = meta->taking->passes > 0 ? 2 : 1;
}

const char *meta_snapshots_keep_folder(const struct dfs_meta *meta, const struct meta_folder *folder)
{
    const struct meta_schedule *schedule = meta_schedules_after(&meta->ns->snapshots, folder->number, "");

    if (meta_snapshots_has_ordinary(&meta->ns->snapshots, folder->number))
        return "the directory has snapshots; see dfs snapshot list, and delete them first";
    if (schedule != NULL && schedule->folder == folder->number)
        return "the directory has a schedule of snapshots; see dfs snapshot list, and turn it off first";
    return NULL;
}

/* In the background -------------------------------------------------------------------------------------- */

static void snapshots_start(struct dfs_meta *meta)
{
    meta->taking->passes = meta->ns->rows.by_slot.count > 0;
    meta->taking->is_sweeping = meta->taking->passes > 0;
    if (meta->taking->is_sweeping)
        trace(meta, NONE, SWEEPING, "start");
}

/* Drops the holds that have lapsed, and an expired snapshot that has no others. */
static void age(struct dfs_meta *meta, const struct meta_snapshot *snapshot, uint64_t served_ms)
{
    struct dfs_w_snapshot_hold holds[META_HOLDS_PER_SNAPSHOT_MAX];
    struct meta_r_snapshot record = meta_snapshot_record(snapshot, holds);

    record.is_expired |= snapshot->due_ms <= served_ms;
    record.holds_count = 0;
    for (uint32_t i = 0; i < snapshot->holds_count; i++) {
        if (holds[i].until_ms > served_ms)
            holds[record.holds_count++] = holds[i];
    }
    if (record.is_expired != 0 && record.holds_count == 0) {
        meta_snapshot_delete(meta, snapshot->tick, "timeout");
        return;
    }
    meta_append_group(meta);
    meta_append(meta, META_RECORD_SNAPSHOT, &record);
}

static dfs_time_ns expire(struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->config.bounds.uploads_ended; i++) {
        const struct meta_snapshot *snapshot = meta->ns->snapshots.due;
        const uint64_t served_ms = meta_served_ms(meta);

        if (snapshot == NULL)
            return DFS_NEVER;
        if (snapshot->next_ms > served_ms)
            return dfs_time_add(meta->now, dfs_min(snapshot->next_ms - served_ms, DFS_KEEP_MS_MAX) * DFS_MILLISECONDS);
        age(meta, snapshot, served_ms);
    }
    return meta->now;
}

static dfs_time_ns sweep(struct dfs_meta *meta)
{
    struct meta_taking *taking = meta->taking;

    if (taking->passes == 0)
        return DFS_NEVER;
    if (!taking->is_sweeping)
        trace(meta, DELETED, SWEEPING, "ready");
    for (uint32_t i = 0; taking->passes > 0 && i < meta->config.bounds.looks; i++) {
        const struct meta_row *row = meta_row_cursor_next(&meta->ns->rows, &taking->swept);

        if (row == NULL) {
            taking->passes--;
            continue;
        }
        const struct meta_past past = meta_past_of_row(row);

        if (meta_past_is_needed(meta->ns, &past))
            continue;
        meta_append_group(meta);
        meta_append(meta, META_RECORD_ROW,
                    &(struct meta_r_row){.parent = past.parent,
                                         .name = {taking->swept.key, (uint32_t)past.name_bytes},
                                         .is_folder = past.is_folder,
                                         .until = past.meaning.until,
                                         .is_gone = 1});
    }
    taking->is_sweeping = taking->passes > 0;
    trace(meta, SWEEPING, taking->is_sweeping ? SWEEPING : NONE, "ready");
    return taking->passes > 0 ? meta->now : DFS_NEVER;
}

static dfs_time_ns snapshots_step(struct dfs_meta *meta)
{
    if (meta->ns->snapshots.due == NULL && meta->taking->passes == 0)
        return DFS_NEVER;
    if (meta_no_changes_now(meta) != NULL || meta_journal_is_busy(meta->journal))
        return DFS_NEVER; /* the event that ends this wakes the server */
    const dfs_time_ns next = expire(meta);

    return dfs_time_min(next, sweep(meta));
}

static void snapshots_init(struct dfs_meta *meta)
{
    meta->taking = dfs_alloc_zero(sizeof *meta->taking);
}

static void snapshots_close(struct dfs_meta *meta)
{
    dfs_free(meta->taking);
}

const struct meta_task meta_snapshots_task = {
    .init = snapshots_init, .close = snapshots_close, .start = snapshots_start, .step = snapshots_step};
