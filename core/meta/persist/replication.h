/*
 * replication.h - applies choices of replication (state/replication.h), and counts the files with too few replicas.
 *
 * Nothing records which versions share a block. A *survey* finds that out for all origins at once: each version is
 * visited, and notes at the origins of its blocks how many replicas it needs. Versions that appear or change meanwhile
 * are visited when their records are applied, so the notes are never too low. copies/replication.h runs surveys.
 */
#ifndef DFS_CORE_META_PERSIST_REPLICATION_H
#define DFS_CORE_META_PERSIST_REPLICATION_H

#include "core/meta/journal/record.h"
#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/replication.h"

/* A note is the highest need, and this flag. A version without a choice needs its blocks to stay as they are. */
#define META_NEED_MASK 15u
#define META_NEED_UNCHANGED 15u
#define META_NEED_HAS_SURPLUS 16u /* a version with a choice needs fewer replicas than the origin has */

struct meta_replication {
    bool has_choices;     /* some version has, or had, one */
    uint32_t survey;      /* counts them */
    uint8_t *notes;       /* by the number of the origin; NULL: no survey is running */
    meta_version_no last; /* the highest number in `notes` */

    /* Of copies/replication.c. */
    meta_version_no cursor;
    bool is_lowering;       /* all versions were visited */
    bool has_surplus;       /* some origin was kept higher for one of its holders */
    dfs_time_ns began_at;   /* mono */
    dfs_time_ns due;        /* of the next survey */
    bool is_asked;          /* an operator waits for the next survey */
    bool was_asked;         /* and for the running one */
    uint64_t lowered_batch; /* the newest batch that lowers an origin; 0: it is synced */
};

bool meta_choice_is_valid(uint8_t choice);
enum dfs_status meta_replication_apply(struct dfs_meta *meta, const struct meta_r_replication *record);

/* After a version has appeared, or got other blocks or another choice. Does nothing during a replay. */
void meta_replication_changed(struct dfs_meta *meta, struct meta_version *version);
/* The same for all versions, when a replay has resolved their blocks. */
void meta_replication_replayed(struct dfs_meta *meta);

/* Notes the needs of a version in the running survey. Returns a measure of the work. */
uint32_t meta_survey_visit(struct dfs_meta *meta, const struct meta_version *version);

/* Gives new content of a file the choice of its previous version. */
void meta_replication_inherit(const struct dfs_meta *meta, const struct meta_version *previous,
                              struct meta_r_file_2 *content);

/* Whether some block of the version has fewer replicas than the cluster's setting, although nobody chose that. */
bool meta_version_is_low(const struct dfs_meta *meta, const struct meta_version *version);

/* Old versions count only while the cluster has snapshots. Without any, they all expire soon. */
struct meta_affected {
    uint64_t files;
    uint64_t old_versions;
};

/* The versions that are low, and those that need a lost data secret. O(1). */
struct meta_affected meta_low_files(const struct dfs_meta *meta);
struct meta_affected meta_unreadable_files(const struct dfs_meta *meta);

#endif
