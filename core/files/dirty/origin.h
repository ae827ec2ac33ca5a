/*
 * origin.h - decides whether the changes of a dirty file replace the file or edit it.
 *
 * No other module assigns the file's origin, the phase of its announcement, or FILES_EDITS_REPLACEMENT.
 */
#ifndef DFS_CORE_FILES_DIRTY_ORIGIN_H
#define DFS_CORE_FILES_DIRTY_ORIGIN_H

#include "core/files/dirty/dirty.h"

/* What has happened to the file. */
void dfs_files_origin_on_create(struct files_dirty *dirty, bool truncates);
void dfs_files_origin_on_offsets(struct files_dirty *dirty); /* a change other than an append or a truncation */
void dfs_files_origin_on_truncate(struct files_dirty *dirty, uint64_t size_bytes);
void dfs_files_origin_on_snapshot(struct files_dirty *dirty);
void dfs_files_origin_on_foreign_base(struct files_dirty *dirty);
void dfs_files_origin_on_settled(struct files_dirty *dirty); /* its changes were committed or discarded */

/* The changes cannot be applied to another version, so they become a replacement. */
void dfs_files_origin_replace(struct files_dirty *dirty);

/* The file was seen with this generation. If another host has replaced it while this one was writing it after an O_EXCL
 * create, the changes become a replacement, so that the two are not mixed. Returns whether they just did. */
bool dfs_files_origin_stays_whole(struct files_dirty *dirty, uint32_t generation);

/* `why` is as in DFS_GATE. Does nothing if the announcement has that phase already. */
void dfs_files_origin_set_announcement(struct files_dirty *dirty, enum files_announcement next, const char *why);

/* The server has committed the announced truncation, so the changes no longer replace the file. No upload may run. */
void dfs_files_origin_forget_truncation(struct files_dirty *dirty);

extern const struct dfs_gate dfs_files_announcement_gate;

#endif
