#include "core/meta/state/owners.h"

#include "core/base/assert.h"
#include "core/base/hash.h"
#include "core/base/mem.h"

#include <string.h>

static uint64_t hash_of_fields(const struct meta_owners *owners, const struct meta_owner *at, const char *xattrs)
{
    const uint32_t fields[4] = {at->mode, at->uid, at->gid, at->account != NULL ? (uint32_t)at->account->key : 0};

    return dfs_hash64(dfs_hash64(owners->seed, fields, sizeof fields), xattrs, at->xattrs_bytes);
}

static uint64_t hash_of(const void *owner, uint32_t number)
{
    const struct meta_owner *at = meta_owner_at(owner, number);

    return hash_of_fields(owner, at, at->xattrs);
}

static uint32_t *chain_of(const void *owner, uint32_t number)
{
    const struct meta_owners *owners = owner;
    struct meta_owner *at = meta_pool_at(&owners->pool, number);

    return &at->chain;
}

void meta_owners_init(struct meta_owners *owners, uint64_t seed)
{
    *owners = (struct meta_owners){.seed = seed};
    meta_pool_init(&owners->pool, sizeof(struct meta_owner));
    meta_index_init(&owners->index, owners, hash_of, chain_of);
}

void meta_owners_close(struct meta_owners *owners)
{
    DFS_ASSERT(owners->pool.count == 0);
    meta_index_close(&owners->index);
    meta_pool_close(&owners->pool);
}

uint32_t meta_owners_take(struct meta_owners *owners, const struct meta_attributes *attributes,
                          struct meta_account *account)
{
    const uint32_t bytes = attributes->xattrs_bytes;
    const struct meta_owner wanted = {.account = account,
                                      .xattrs_bytes = bytes,
                                      .mode = attributes->mode,
                                      .uid = attributes->uid,
                                      .gid = attributes->gid,
                                      .holders = 1};
    const uint64_t hash = hash_of_fields(owners, &wanted, attributes->xattrs);
    uint32_t number = meta_index_first(&owners->index, hash);
    struct meta_owner *at;

    owners->xattrs_bytes += bytes;
    while (number != 0) {
        at = meta_pool_at(&owners->pool, number);
        if (at->mode == wanted.mode && at->uid == wanted.uid && at->gid == wanted.gid && at->xattrs_bytes == bytes &&
            at->account == account && (bytes == 0 || memcmp(at->xattrs, attributes->xattrs, bytes) == 0)) {
            at->holders++;
            return number;
        }
        number = at->chain;
    }
    number = meta_pool_take(&owners->pool);
    at = meta_pool_at(&owners->pool, number);
    *at = wanted;
    if (bytes > 0)
        at->xattrs = memcpy(dfs_alloc(bytes), attributes->xattrs, bytes);
    meta_index_add(&owners->index, hash, number);
    return number;
}

void meta_owners_give(struct meta_owners *owners, uint32_t number)
{
    struct meta_owner *at = meta_pool_at(&owners->pool, number);

    DFS_ASSERT(at->holders > 0);
    owners->xattrs_bytes -= at->xattrs_bytes;
    if (--at->holders > 0)
        return;
    meta_index_remove(&owners->index, hash_of(owners, number), number);
    dfs_free(at->xattrs);
    meta_pool_give(&owners->pool, number);
}

uint64_t meta_owners_bytes(const struct meta_owners *owners)
{
    return meta_pool_bytes(&owners->pool) + owners->xattrs_bytes +
           (uint64_t)owners->index.room * sizeof owners->index.heads[0];
}
