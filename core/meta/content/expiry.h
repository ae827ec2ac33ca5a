/*
 * expiry.h - what ends by itself: uploads whose lease ran out, versions that have been in the trash long
 * enough.
 *
 * A lapsed session keeps the versions that it pins, and its streams. They give way when their space is needed, because
 * the cluster or their account's quota has refused a change, and when the file is purged on request.
 */
#ifndef DFS_CORE_META_CONTENT_EXPIRY_H
#define DFS_CORE_META_CONTENT_EXPIRY_H

#include "core/meta/server/conn.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/uploads.h"

/* Deletes a version in the trash for good: no request finds it any more, and its copies are removed when that is synced. Begins a
 * group of records; what the caller appends then belongs to it. */
void meta_version_expire(struct dfs_meta *meta, struct meta_version *version);

/* The same for people: it is only hidden while a snapshot has it, or a session may need it. */
void meta_version_purge(struct dfs_meta *meta, struct meta_version *version, enum meta_purge purge);

/* Whether a session keeps this version, which is in the trash. */
bool meta_version_is_open(const struct dfs_meta *meta, const struct meta_version *version);

/* Renews the lease of an upload, for a request on this connection. */
void meta_upload_heard(const struct dfs_meta *meta, struct meta_upload *upload, const struct meta_peer *peer);

/* Ends an upload. All copies that it placed are removed, or, when it was committed, those of blocks that were placed again. */
void meta_upload_end(struct dfs_meta *meta, struct meta_upload *upload, bool committed);

/* Hides the version with this number, if the path has just lost it. It stays in the trash if a backup lists it, because
 * a restore would report its blocks as lost. */
void meta_name_skip_trash(struct dfs_meta *meta, struct dfs_text path, uint64_t number);

#endif
