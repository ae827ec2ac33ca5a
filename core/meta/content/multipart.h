/*
 * multipart.h - what the server knows of the multipart uploads that S3 gateways keep as files
 * (core/s3/operations/upload.h).
 *
 * Any client with access to /.s3 can imitate those files, so nothing here relies on a gateway's cooperation.
 */
#ifndef DFS_CORE_META_CONTENT_MULTIPART_H
#define DFS_CORE_META_CONTENT_MULTIPART_H

#include "core/meta/access/request.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/uploads.h"

/* The path of the object that a part is for. It is empty if this is no part, or if the peer may not write there. */
struct dfs_text meta_multipart_target(const struct dfs_meta *meta, const struct meta_peer *peer,
                                      const struct meta_upload *part, char buffer[DFS_PATH_BYTES_MAX]);
/* Of the parts that the same multipart upload has now. */
meta_total meta_multipart_bytes(const struct dfs_meta *meta, const struct meta_upload *part);

/* Whether the peer's account has stored this version, which may be NULL, by completing the upload with this ID. */
bool meta_multipart_has_stored(const struct dfs_meta *meta, const struct meta_peer *peer, struct dfs_text id,
                               const struct meta_version *version);

/*
 * A quota on the root counts both an object and its parts. So if there is one, the step that commits the object also
 * discards the parts, which the gateway would do later. These three do nothing for any other commit.
 */
struct meta_usage meta_multipart_credit(const struct dfs_meta *meta, const struct meta_upload *upload);
/* Passes each path that will change. false: the request was answered or parked. */
typedef bool (*meta_removal_admitter)(struct dfs_meta *meta, struct meta_request *request, struct dfs_text path);
[[nodiscard]] bool meta_multipart_admit(struct dfs_meta *meta, struct meta_request *request,
                                        const struct meta_upload *upload, meta_removal_admitter admit_removal);
void meta_multipart_discard_parts(struct dfs_meta *meta, const struct meta_upload *upload);

#endif
