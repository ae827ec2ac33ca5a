/*
 * object_version.h - the versions of S3 objects and their locks, as gateways and metadata servers name them. Pure.
 *
 * Messages carry a version as a *code*: its order among the versions of its key, and the flags below. 0 means that no
 * version is named, or that the bucket has no versioning. A request names the null version by its flag alone.
 */
#ifndef DFS_CORE_WIRE_OBJECT_VERSION_H
#define DFS_CORE_WIRE_OBJECT_VERSION_H

#include "core/wire/message.h"

/* The directory of a bucket that has its old versions and delete markers. No key may have this component. */
#define DFS_HISTORY_NAME ".dfs-versions"

/* Properties of a version. Only metadata servers set the first. */
#define DFS_PROPERTY_VERSION "s3.version"     /* its ID */
#define DFS_PROPERTY_RETENTION "s3.retention" /* GOVERNANCE or COMPLIANCE, a comma, and the end in seconds since 1970 */
#define DFS_PROPERTY_HOLD "s3.hold"           /* ON */
#define DFS_PROPERTY_TAGS "s3.tags"

/* The auth server adds this entry to the scope of an administrator's access key. It permits bypassing governance. */
#define DFS_SCOPE_GOVERNANCE "w:/.s3/governance"

#define DFS_OBJECT_MARKER UINT64_C(1) /* a delete marker */
#define DFS_OBJECT_NULL UINT64_C(2)   /* written while versioning was off or suspended; its ID is "null" */
#define DFS_OBJECT_LATEST UINT64_C(4)
#define DFS_OBJECT_OLDEST UINT64_C(8) /* only listings set this */
#define DFS_OBJECT_FLAG_BITS 4
#define DFS_OBJECT_VERSIONED (UINT64_C(1) << 63) /* every code has it */
#define DFS_OBJECT_ORDER_MAX ((UINT64_C(1) << 58) - 1)

#define DFS_OBJECT_ID_DIGITS 16
#define DFS_OBJECT_ID_BYTES (DFS_OBJECT_ID_DIGITS + 1)

static inline uint64_t dfs_object_code(uint64_t order, uint64_t flags)
{
    return DFS_OBJECT_VERSIONED | order << DFS_OBJECT_FLAG_BITS | flags;
}

/* It is higher for newer versions. */
static inline uint64_t dfs_object_order(uint64_t code)
{
    return (code & ~DFS_OBJECT_VERSIONED) >> DFS_OBJECT_FLAG_BITS;
}

/* Whether the version has an ID other than "null". */
static inline bool dfs_object_has_id(uint64_t code)
{
    return code != 0 && (code & DFS_OBJECT_NULL) == 0;
}

/* The ID: "null", or digits that sort the newest version first. */
const char *dfs_object_id_print(uint64_t code, char ret_text[DFS_OBJECT_ID_BYTES]);
/* Returns the code; 0: this is no ID. */
uint64_t dfs_object_id_parse(struct dfs_text text);

struct dfs_retention {
    enum dfs_retention_mode mode;
    uint64_t until_s;
};

#define DFS_RETENTION_BYTES 32

const char *dfs_retention_mode_name(enum dfs_retention_mode mode);     /* "" for DFS_RETENTION_NONE */
enum dfs_retention_mode dfs_retention_mode_find(struct dfs_text name); /* DFS_RETENTION_NONE: there is none */

/* The value of DFS_PROPERTY_RETENTION. One that is empty or malformed has the mode DFS_RETENTION_NONE. */
const char *dfs_retention_print(struct dfs_retention retention, char ret_text[DFS_RETENTION_BYTES]);
struct dfs_retention dfs_retention_parse(struct dfs_text text);

#endif
