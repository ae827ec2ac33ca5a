/*
 * properties.h - what people and programs have noted of versions. Only versions that have something take memory.
 */
#ifndef DFS_CORE_META_STATE_PROPERTIES_H
#define DFS_CORE_META_STATE_PROPERTIES_H

#include "core/meta/state/index.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/pool.h"

/* An origin is a struct dfs_w_origin. Zeros or NULL: none. */
#define META_ORIGIN_BYTES ((size_t)2 * DFS_ID_BYTES)

struct meta_property {
    const char *name;
    const char *value;
    uint16_t name_bytes;
    uint16_t value_bytes;
};

struct meta_noted {
    meta_version_no version; /* 0: this slot of the pool is free */
    uint32_t chain;
    uint32_t bytes;
    bool has_origin;
    uint8_t *at; /* `bytes` of packed properties, and then the origin */
};

struct meta_properties {
    struct meta_pool pool;
    struct meta_index index;
    uint64_t bytes;
};

void meta_properties_init(struct meta_properties *properties);
void meta_properties_close(struct meta_properties *properties); /* drops all */
uint64_t meta_properties_bytes(const struct meta_properties *properties);

/* All of a version, in place of what was noted before; copied. */
void meta_properties_set(struct meta_properties *properties, meta_version_no version, const struct meta_property *all,
                         uint32_t count, const void *origin);
const void *meta_properties_origin(const struct meta_properties *properties, meta_version_no version);
bool meta_origin_is_set(const void *origin);
/* Returns how many there are; the texts point into this module. */
uint32_t meta_properties_get(const struct meta_properties *properties, meta_version_no version,
                             struct meta_property ret_all[DFS_PROPERTIES_MAX]);

/* The packed form has for each property two lengths of two bytes, the name and the value. Unpacked texts point into it. */
#define META_PROPERTIES_PACKED_MAX (DFS_PROPERTIES_BYTES_MAX + 4 * DFS_PROPERTIES_MAX)
size_t meta_properties_packed_bytes(const struct meta_property *all, uint32_t count);
void meta_properties_pack(const struct meta_property *all, uint32_t count, uint8_t *ret_packed);
uint32_t meta_properties_unpack(const uint8_t *packed, size_t bytes, struct meta_property ret_all[DFS_PROPERTIES_MAX]);

#endif
