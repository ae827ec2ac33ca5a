/*
 * change.h - what the messages share that change names.
 */
#ifndef DFS_CORE_META_TREE_CHANGE_H
#define DFS_CORE_META_TREE_CHANGE_H

#include "core/meta/persist/folders.h"
#include "core/meta/server/conn.h"
#include "core/meta/state/namespace.h"

/* The answer to MOVE, REMOVE and RESTORE; words NULL: the status's own. */
void meta_changed_send(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, enum dfs_status status,
                       uint64_t version, const char *words);

/* Answers as it was answered then, when this operation has changed something before; or refuses when the
 * journal is full. true: answered. */
bool meta_change_answered(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                          const struct dfs_id *operation);

/* A version of a path, current or in its trash; number 0: the one that was removed last. NULL: there is none. */
struct meta_version *meta_version_removed(const struct dfs_meta *meta, struct dfs_text path, uint64_t number);

/* Why a version stops being current. */
enum meta_ends {
    META_ENDS_REMOVED,
    META_ENDS_REPLACED,
    META_ENDS_EDITED /* it is hidden, and expires as soon as no session needs it */
};

/* Appends and applies: the current version goes to the trash of its path (REMOVED is traced when synced). A reservation
 * ends, and its version is hidden. Part of the caller's group. */
void meta_version_discard(struct dfs_meta *meta, struct meta_version *version, enum meta_ends ends);

/* Appends and applies: a version in the trash is no longer listed, and expires as soon as no session needs it. */
void meta_version_hide(struct dfs_meta *meta, const struct meta_version *version);

/* The generation of a version that replaces this one. Readers of an empty file have no content to keep. */
uint32_t meta_generation_after(const struct meta_version *version);

/* Appends and applies: the version is current at `spot` under a new number, which is returned. `entry`: what programs see as the file's number. */
uint64_t meta_version_show(struct dfs_meta *meta, const struct meta_version *version, const struct meta_spot *spot,
                           uint64_t entry, uint32_t generation);

/*
 * Remembers that an operation (of a PUT: the file's id) has changed nothing: the same request, sent before over a connection that stalled, may still come, and
 * must not succeed after its sender got the refusal. In memory only: no connection outlives this process.
 */
void meta_outcome_refused(struct dfs_meta *meta, const struct dfs_id *operation, enum dfs_status status,
                          uint64_t version);

/* The same, and the answer to it. */
void meta_change_refused(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                         const struct dfs_id *operation, enum dfs_status status, uint64_t version, const char *words);

/* Appends the outcome of a request that changed something. */
void meta_change_outcome(struct dfs_meta *meta, const struct dfs_id *operation, uint64_t version);

/* Traces a change when the journal has it on the disk. */
void meta_trace_change(struct dfs_meta *meta, enum dfs_trace_kind kind, const struct dfs_id *file, struct dfs_text path,
                       struct dfs_text to_path, uint64_t size_bytes, uint64_t number);

/* COMMITTED, when synced: a version is visible. */
void meta_trace_committed(struct dfs_meta *meta, const struct dfs_id *file, struct dfs_text path, uint64_t size_bytes,
                          uint64_t number);
/* MOVED, when synced: a file, or a folder (`file` and size_bytes are zeros, `number` is its own), has got another path. */
void meta_trace_moved(struct dfs_meta *meta, const struct dfs_id *file, struct dfs_text path, struct dfs_text to_path,
                      uint64_t size_bytes, uint64_t number);

#endif
