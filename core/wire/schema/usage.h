/* usage.h - free space and quotas. See core/wire/schema.h. */
#ifndef DFS_CORE_WIRE_SCHEMA_USAGE_H
#define DFS_CORE_WIRE_SCHEMA_USAGE_H

#include "core/wire/schema/parts.h"

/* clang-format off */

/* How much there is and can still be stored, with the copies that are wanted. For anybody.
 * seals: clients get keys to encrypt new files.
 * has_trash: the server fills the fields after it. trash_bytes: the sum of the sizes of the versions in the trash.
 * quotas: the tightest that apply to this account at `path`. */
#define DFS_FIELDS_M_SPACE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) DFS_U8(NUM, S, reserved) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_U64(NUM, S, session) DFS_U64(NUM, S, at)
#define DFS_FIELDS_M_SPACE_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, capacity_bytes) DFS_U64(NUM, S, usable_bytes) DFS_U64(NUM, S, files) DFS_BOOL(NUM, S, seals) \
    DFS_BOOL(NUM, S, has_trash) DFS_U64(NUM, S, trash_versions) DFS_U64(NUM, S, trash_bytes) \
    LIST(S, quotas, quota, 4) \
    PART(S, trash, trash_state)

/* is_account: `path` is the name of an account; empty: the sender's. */
#define DFS_FIELDS_M_USAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, is_account)
#define DFS_FIELDS_M_USAGE_DONE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, usage, quota) PART(S, links, links) \
    PART(S, trash_limit, trash_limit)

/* Changes the limits that are selected. A quota whose limits are all DFS_UNLIMITED is removed. Only an account
 * can have links_max, and only a directory trash_max. */
#define DFS_FIELDS_M_SET_QUOTA(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    ID(S, operation) TEXT(S, path, DFS_PATH_BYTES_MAX) DFS_BOOL(NUM, S, is_account) \
    DFS_BOOL(NUM, S, sets_files) DFS_U64(NUM, S, files_max) DFS_BOOL(NUM, S, sets_bytes) DFS_U64(NUM, S, bytes_max) \
    DFS_BOOL(NUM, S, sets_links) DFS_U64(NUM, S, links_max) \
    DFS_BOOL(NUM, S, sets_trash) DFS_U64(NUM, S, trash_max)

/* `next` is `after` of the next page; 0: this is the last one. links: one for each quota. */
#define DFS_FIELDS_M_QUOTAS(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, after)
#define DFS_FIELDS_M_QUOTAS_PAGE(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, next) LIST(S, quotas, quota, DFS_QUOTAS_PAGE_MAX) LIST(S, links, links, DFS_QUOTAS_PAGE_MAX) \
    LIST(S, trash_limits, trash_limit, DFS_QUOTAS_PAGE_MAX)

/* Answers as the commit of `own` would after those of the `others`. It reserves nothing. A write for which the trash
 * makes room fits. */
#define DFS_FIELDS_M_QUOTA_CHECK(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    PART(S, own, growth) LIST(S, others, growth, DFS_GROWTHS_MAX)

/* quota_size: the smallest size of the file that a quota might refuse now; 0: no quota limits it. */
#define DFS_FIELDS_M_QUOTA_CHECKED(S, NUM, ID, ADDR, FIXED, KEY, TEXT, SECRET, PART, LIST) \
    DFS_U64(NUM, S, quota_size)

/* clang-format on */

#endif
