#include "core/meta/state/properties.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

#include <string.h>

static uint64_t hash_of(const void *owner, uint32_t number)
{
    const struct meta_properties *properties = owner;
    const struct meta_noted *noted = meta_pool_at(&properties->pool, number);

    return meta_index_hash(noted->version);
}

static uint32_t *chain_of(const void *owner, uint32_t number)
{
    const struct meta_properties *properties = owner;
    struct meta_noted *noted = meta_pool_at(&properties->pool, number);

    return &noted->chain;
}

void meta_properties_init(struct meta_properties *properties)
{
    *properties = (struct meta_properties){.bytes = 0};
    meta_pool_init(&properties->pool, sizeof(struct meta_noted));
    meta_index_init(&properties->index, properties, hash_of, chain_of);
}

static uint32_t find(const struct meta_properties *properties, meta_version_no version)
{
    uint32_t number = meta_index_first(&properties->index, meta_index_hash(version));

    while (number != 0) {
        const struct meta_noted *noted = meta_pool_at(&properties->pool, number);

        if (noted->version == version)
            break;
        number = noted->chain;
    }
    return number;
}

static size_t bytes_of(const struct meta_noted *noted)
{
    return noted->bytes + (noted->has_origin ? META_ORIGIN_BYTES : 0);
}

static void drop(struct meta_properties *properties, uint32_t number)
{
    struct meta_noted *noted = meta_pool_at(&properties->pool, number);

    properties->bytes -= bytes_of(noted);
    meta_index_remove(&properties->index, meta_index_hash(noted->version), number);
    dfs_free(noted->at);
    meta_pool_give(&properties->pool, number);
}

void meta_properties_close(struct meta_properties *properties)
{
    for (uint32_t number = 1; number <= properties->pool.used; number++) {
        const struct meta_noted *noted = meta_pool_at(&properties->pool, number);

        if (noted->version != 0)
            drop(properties, number);
    }
    meta_index_close(&properties->index);
    meta_pool_close(&properties->pool);
}

uint64_t meta_properties_bytes(const struct meta_properties *properties)
{
    return meta_pool_bytes(&properties->pool) + properties->bytes +
           (uint64_t)properties->index.room * sizeof properties->index.heads[0];
}

size_t meta_properties_packed_bytes(const struct meta_property *all, uint32_t count)
{
    size_t bytes = 0;

    for (uint32_t i = 0; i < count; i++)
        bytes += 4u + all[i].name_bytes + all[i].value_bytes;
    return bytes;
}

void meta_properties_pack(const struct meta_property *all, uint32_t count, uint8_t *ret_packed)
{
    for (uint32_t i = 0; i < count; i++) {
        memcpy(ret_packed, &all[i].name_bytes, 2);
        memcpy(ret_packed + 2, &all[i].value_bytes, 2);
        memcpy(ret_packed + 4, all[i].name, all[i].name_bytes);
        if (all[i].value_bytes > 0)
            memcpy(ret_packed + 4 + all[i].name_bytes, all[i].value, all[i].value_bytes);
        ret_packed += 4u + all[i].name_bytes + all[i].value_bytes;
    }
}

uint32_t meta_properties_unpack(const uint8_t *packed, size_t bytes, struct meta_property ret_all[DFS_PROPERTIES_MAX])
{
    uint32_t count = 0;

    for (size_t at = 0; at < bytes; count++) {
        struct meta_property *property = &ret_all[count];

        memcpy(&property->name_bytes, packed + at, 2);
        memcpy(&property->value_bytes, packed + at + 2, 2);
        property->name = (const char *)packed + at + 4;
        property->value = property->name + property->name_bytes;
        at += 4u + property->name_bytes + property->value_bytes;
    }
    return count;
}

bool meta_origin_is_set(const void *origin)
{
    return origin != NULL && memcmp(origin, (const uint8_t[META_ORIGIN_BYTES]){0}, META_ORIGIN_BYTES) != 0;
}

void meta_properties_set(struct meta_properties *properties, meta_version_no version, const struct meta_property *all,
                         uint32_t count, const void *origin)
{
    const uint32_t before = find(properties, version);
    struct meta_noted noted = {.version = version,
                               .bytes = (uint32_t)meta_properties_packed_bytes(all, count),
                               .has_origin = meta_origin_is_set(origin)};
    uint32_t number;

    DFS_ASSERT(count <= DFS_PROPERTIES_MAX);
    noted.at = count == 0 && !noted.has_origin ? NULL : dfs_alloc(bytes_of(&noted));
    meta_properties_pack(all, count, noted.at);
    if (noted.has_origin)
        memcpy(noted.at + noted.bytes, origin, META_ORIGIN_BYTES);
    if (before != 0) /* only now: the texts may be those of before */
        drop(properties, before);
    if (noted.at == NULL)
        return;
    number = meta_pool_take(&properties->pool);
    memcpy(meta_pool_at(&properties->pool, number), &noted, sizeof noted);
    meta_index_add(&properties->index, meta_index_hash(version), number);
    properties->bytes += bytes_of(&noted);
}

const void *meta_properties_origin(const struct meta_properties *properties, meta_version_no version)
{
    const uint32_t number = find(properties, version);
    const struct meta_noted *noted = number == 0 ? NULL : meta_pool_at(&properties->pool, number);

    return noted != NULL && noted->has_origin ? noted->at + noted->bytes : NULL;
}

uint32_t meta_properties_get(const struct meta_properties *properties, meta_version_no version,
                             struct meta_property ret_all[DFS_PROPERTIES_MAX])
{
    const uint32_t number = find(properties, version);
    const struct meta_noted *noted = number == 0 ? NULL : meta_pool_at(&properties->pool, number);

    return noted == NULL ? 0 : meta_properties_unpack(noted->at, noted->bytes, ret_all);
}
