/* versioned.h - keeps all requests but those of S3 from changing a versioned bucket. */
#ifndef DFS_CORE_META_ADMIT_VERSIONED_H
#define DFS_CORE_META_ADMIT_VERSIONED_H

#include "core/meta/access/request.h"

#define META_VERSIONED_WORDS "this would change a versioned S3 bucket, which only S3 gateways can change"

/* Whether the request would change a versioned bucket in a way that keeps no version. */
bool meta_bypasses_versioning(const struct dfs_meta *meta, const struct meta_request *request);

#endif
