/*
 * take.h - creates, deletes and expires snapshots, and sweeps the rows that none of them needs any more.
 *
 * Creation and deletion are one record each. The sweep passes over all rows in the background, after each deletion and
 * whenever a server becomes the leader, because its progress is not journaled.
 */
#ifndef DFS_CORE_META_SNAPSHOTS_TAKE_H
#define DFS_CORE_META_SNAPSHOTS_TAKE_H

#include "core/meta/access/request.h"
#include "core/meta/persist/snapshots.h"

/* A snapshot waits this long for mounts with write-behind, so that none can prevent it. */
#define META_SNAPSHOT_PATIENCE_NS (5 * DFS_SECONDS)
#define META_SNAPSHOT_WAITS 64

extern const struct dfs_gate meta_snapshot_gate;

/* Only the leader uses this. */
struct meta_taking {
    struct meta_row_cursor swept;
    uint32_t passes;  /* that the sweep has yet to finish */
    bool is_sweeping; /* the first of them has begun */
    /* No schedule is due while they are unchanged, and the wall clock stays in this interval. */
    uint64_t schedule_changes;
    uint64_t quiet_from_ms;
    uint64_t quiet_until_ms;
    /* Requests that wait for write leases, across their retries. */
    struct meta_snapshot_wait {
        struct dfs_id operation;
        dfs_time_ns since;
    } waits[META_SNAPSHOT_WAITS];
    uint32_t waits_count; /* ever; the oldest is overwritten */
};

struct meta_snapshot_order {
    const struct meta_folder *folder;
    struct dfs_text name; /* valid, and not taken */
    const char *account;
    uint64_t keep_ms; /* 0: it does not expire */
    uint64_t shown_ms;
    enum dfs_snapshot_use use;
    bool is_protected;
    bool is_privileged;             /* of an administrator or a schedule */
    const struct dfs_id *operation; /* NULL: a schedule takes it */
    bool has_waited;                /* of a schedule: for write leases */
    bool has_given_up;              /* some of them were not returned in time */
};

/* The limit that forbids this snapshot, as static text; or NULL. */
const char *meta_snapshot_limit(const struct dfs_meta *meta, const struct meta_snapshot_order *order);
/* The limit of the whole cluster that has been reached; or NULL. */
const char *meta_snapshots_full(const struct dfs_meta *meta);

/* Recalls the write leases in the tree at `path`. Returns when to try again (mono); 0: there are none. */
dfs_time_ns meta_snapshot_recall(struct dfs_meta *meta, struct dfs_text path);
/* Whether this request has waited for them long enough. The first call starts its time. */
bool meta_snapshot_has_waited(struct dfs_meta *meta, const struct dfs_id *operation);

/* Traces that a schedule begins to wait for them. */
void meta_snapshot_postpone(struct dfs_meta *meta);

/* Both begin a group, which stays open. The first returns the tick. `why` is an event of the gate. */
uint64_t meta_snapshot_take(struct dfs_meta *meta, const struct meta_snapshot_order *order);
void meta_snapshot_delete(struct dfs_meta *meta, uint64_t tick, const char *why);

/* Why this directory must stay, or NULL. */
const char *meta_snapshots_keep_folder(const struct dfs_meta *meta, const struct meta_folder *folder);

#endif
