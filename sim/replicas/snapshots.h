/*
 * snapshots.h - full copies of what each snapshot must contain.
 *
 * A copy is made from the live tree when the snapshot is taken, without rows, births or ticks. The checker `snapshots`
 * owns the copies. The operator compares replies with them.
 */
#ifndef DFS_SIM_REPLICAS_SNAPSHOTS_H
#define DFS_SIM_REPLICAS_SNAPSHOTS_H

#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "sim/world/state.h"

/* The operator's host that works with snapshots. Apart from creating them, it never touches the live tree. */
#define SIM_SNAPSHOTTER_HOST "snapshotter"

/* A key of the greatest length, and a terminator. */
#define SIM_SNAPSHOT_PATH_BYTES (DFS_PATH_BYTES_MAX + 2)

/* What a name stands for. Two are compared as bytes, so there is no padding. */
struct sim_facts {
    struct dfs_id file;
    uint64_t folder; /* the number of a directory */
    uint64_t entry;
    uint64_t version;
    uint64_t size_bytes;
    uint64_t names;
    uint64_t mode;
    uint64_t uid;
    uint64_t gid;
    uint64_t modified_ns;
    uint64_t changed_ns;
    uint64_t kind;
    uint64_t is_implied;
    /* Hashes. */
    uint64_t xattrs;
    uint64_t properties;
    uint64_t content; /* of its blocks or slices, or of a link's target */
};

struct sim_copied {
    char *path; /* relative; that of a directory ends in '/', and that of the top is "" */
    struct sim_facts facts;
};

struct sim_snapshot {
    struct meta_snapshot taken; /* without its pointers */
    struct sim_copied *items;   /* ordered by path */
    size_t count;
    bool is_present;   /* on the leader */
    bool pins;         /* the replicas of its files must stay */
    bool was_extended; /* on any leader */
    uint64_t changes;  /* of is_present */
    const struct sim_change *taken_by;
    uint64_t keep_ms; /* as requested; 0: without a limit */
};

struct sim_snapshots {
    struct sim_snapshot **all;
    size_t count;
};

/* Copies the live tree of a snapshot that was just taken. */
struct sim_snapshot *sim_snapshots_add(struct sim_snapshots *snapshots, const struct dfs_meta *meta,
                                       const struct meta_snapshot *taken);
void sim_snapshots_close(struct sim_snapshots *snapshots);

/* Whether this is the copied one. A tick is used again if its record was lost. `found` may be NULL. */
bool sim_snapshot_is(const struct sim_snapshot *snapshot, const struct meta_snapshot *found);
/* NULL: the copy has no such path. */
const struct sim_copied *sim_snapshot_find(const struct sim_snapshot *snapshot, const char *path);
/* The first item after this one that is not below it. */
const struct sim_copied *sim_snapshot_skip(const struct sim_snapshot *snapshot, const struct sim_copied *item);

void sim_facts_attributes(struct sim_facts *facts, struct meta_attributes attributes);
void sim_facts_properties(struct sim_facts *facts, const struct dfs_w_property *all, uint32_t count);
void sim_facts_content(struct sim_facts *facts, const struct dfs_meta *meta, const struct meta_version *version);
/* The name of the first member that differs, or NULL. */
const char *sim_facts_differ(const struct sim_facts *a, const struct sim_facts *b);

#endif
