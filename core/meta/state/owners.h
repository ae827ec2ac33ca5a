/*
 * owners.h - mode, owner, account and extended attributes of files. Many files have the same, so each version has the number of an entry here.
 */
#ifndef DFS_CORE_META_STATE_OWNERS_H
#define DFS_CORE_META_STATE_OWNERS_H

#include "core/meta/state/index.h"
#include "core/meta/state/pool.h"
#include "core/meta/state/usage.h"

/* No program has set the user or the group (DFS_NOBODY). */
#define META_NOBODY UINT32_MAX

/* The modes where no program has set one. */
#define META_MODE_FILE 0644
#define META_MODE_FOLDER 0755

/* What programs may set of a file or a folder. */
struct meta_attributes {
    uint64_t modified_ns; /* wall, since 1970; an int64_t */
    const char *xattrs;   /* core/wire/xattrs.h; not terminated */
    uint32_t xattrs_bytes;
    uint32_t mode; /* permission bits, up to 07777 */
    uint32_t uid;
    uint32_t gid;
};

struct meta_owner {
    struct meta_account *account; /* that committed the version; NULL: none */
    char *xattrs;
    uint32_t xattrs_bytes;
    uint32_t mode;
    uint32_t uid;
    uint32_t gid;
    uint32_t chain;
    uint32_t holders;
};

struct meta_owners {
    struct meta_pool pool;
    struct meta_index index;
    uint64_t seed;
    uint64_t xattrs_bytes; /* once for each holder, as a checkpoint has them */
};

void meta_owners_init(struct meta_owners *owners, uint64_t seed); /* a secret from clients */
void meta_owners_close(struct meta_owners *owners);               /* all were given back */

/* The number of a copy of all but the time, held once more. Give it back. */
uint32_t meta_owners_take(struct meta_owners *owners, const struct meta_attributes *attributes,
                          struct meta_account *account);
void meta_owners_give(struct meta_owners *owners, uint32_t number);

static inline const struct meta_owner *meta_owner_at(const struct meta_owners *owners, uint32_t number)
{
    return meta_pool_at(&owners->pool, number);
}

uint64_t meta_owners_bytes(const struct meta_owners *owners); /* allocated */

#endif
