/*
 * snapshots.h - snapshots, schedules and rows as records.
 */
#ifndef DFS_CORE_META_PERSIST_SNAPSHOTS_H
#define DFS_CORE_META_PERSIST_SNAPSHOTS_H

#include "core/meta/journal/record.h"
#include "core/meta/server/server.h"
#include "core/meta/state/past.h"

/* The texts of the records point into the state. */
struct meta_r_snapshot meta_snapshot_record(const struct meta_snapshot *snapshot,
                                            struct dfs_w_snapshot_hold holds[META_HOLDS_PER_SNAPSHOT_MAX]);
struct meta_r_schedule meta_schedule_record(const struct meta_schedule *schedule);
struct meta_r_row meta_row_record(const struct dfs_meta *meta, const struct meta_past *past,
                                  struct dfs_w_property properties[DFS_PROPERTIES_MAX]);

/* Returns how many there are; the texts point into the state. */
uint32_t meta_past_properties(const struct dfs_meta *meta, const struct meta_past *past,
                              struct dfs_w_property ret_all[DFS_PROPERTIES_MAX]);

/* BAD_REQUEST: the record is damaged. */
enum dfs_status meta_snapshot_apply(struct dfs_meta *meta, const struct meta_r_snapshot *record);
enum dfs_status meta_schedule_apply(struct dfs_meta *meta, const struct meta_r_schedule *record);
enum dfs_status meta_row_apply(struct dfs_meta *meta, const struct meta_r_row *record);

/* A position among the rows that stays valid while they change. Zeros: before the first. */
struct meta_row_cursor {
    uint64_t parent;
    uint64_t until;
    size_t key_bytes;
    char key[DFS_PATH_BYTES_MAX + 1];
};

/* Moves the cursor to the next row. NULL: there is none, and the cursor is before the first again. */
const struct meta_row *meta_row_cursor_next(const struct meta_rows *rows, struct meta_row_cursor *cursor);

#endif
