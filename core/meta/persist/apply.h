/*
 * apply.h - records become state: the one way, live and at replay.
 *
 * Nothing here decides, asks a clock or calls a verb of the env.
 */
#ifndef DFS_CORE_META_PERSIST_APPLY_H
#define DFS_CORE_META_PERSIST_APPLY_H

#include "core/meta/journal/record.h"
#include "core/meta/server/server.h"
#include "core/meta/state/blockmap.h"
#include "core/meta/state/buckets.h"
#include "core/meta/state/incomplete.h"
#include "core/meta/state/layouts.h"
#include "core/meta/state/namespace.h"

/* Blocks read ahead of their FILE record. */
struct meta_staged {
    struct dfs_id file;
    struct meta_extent *extents;
    uint32_t count;
    uint32_t room;
};

/* Runs read ahead of their FILE_2 record. */
struct meta_staged_runs {
    struct dfs_id file;
    struct meta_run *runs;
    uint32_t count;
    uint32_t room;
};

/* What records assign and no other module keeps. */
struct meta_records {
    struct meta_staged staged;
    struct meta_staged_runs staged_runs;
    bool halfway; /* blocks, runs or pages were read whose file has not come yet */
    struct meta_r_rebalance rebalance;
    struct dfs_w_block disputed[META_DISPUTED_MAX];
    uint32_t disputed_count;
    struct dfs_w_folder_label labels[META_LABELS_MAX];
    uint32_t labels_count;
    struct meta_buckets buckets;
    struct meta_incomplete incomplete;
    struct meta_r_backup backup; /* the newest that a client has finished */
    uint32_t format;             /* the newest that the journal names */
    uint32_t least_reader;       /* it may have records that builds with an older format cannot read */
    uint32_t features;           /* DFS_FEATURE_... */
    uint32_t secret_used;        /* the highest number of a data secret that it names */
    uint32_t secret_missing;     /* a data secret that it names and metadata was not given; 0: none */
    uint64_t trashed_ms;         /* the highest served_ms of TRASHED, to which standbys advance their service time */
};

/* OK; BAD_REQUEST: the record makes no sense after those before it (at replay the journal is damaged; live it is metadata's own mistake); WRONG_CLUSTER;
 * REFUSED: a newer build wrote it. */
enum dfs_status meta_apply(struct dfs_meta *meta, enum meta_record_number number, const union meta_any_record *record);

/* What is noted of a version, as records and messages have it. Returns how many there are; the texts are those of the state. */
uint32_t meta_version_properties(const struct dfs_meta *meta, const struct meta_version *version,
                                 struct dfs_w_property ret_all[DFS_PROPERTIES_MAX]);

void meta_state_init(struct dfs_meta *meta);
/* Drops what a bad checkpoint has assigned; others keep their pointers into the state. */
void meta_state_clear(struct dfs_meta *meta);
void meta_state_close(struct dfs_meta *meta);

/* The record that begins an epoch or a checkpoint. */
struct meta_r_format meta_format_record(const struct dfs_meta *meta);

#endif
