/* field.h - reads a field of a struct by its descriptor. `base` is the struct. */
#ifndef DFS_CORE_WIRE_FIELD_H
#define DFS_CORE_WIRE_FIELD_H

#include "core/wire/message.h"

static inline bool dfs_field_is_text(const struct dfs_field *field)
{
    return field->kind == DFS_FIELD_TEXT || field->kind == DFS_FIELD_SECRET;
}

static inline uint64_t dfs_field_number(const struct dfs_field *field, const uint8_t *base)
{
    const void *at = base + field->offset;

    switch (field->width) {
    case 1:
        return *(const uint8_t *)at;
    case 2:
        return *(const uint16_t *)at;
    case 4:
        return *(const uint32_t *)at;
    default:
        return *(const uint64_t *)at;
    }
}

static inline bool dfs_field_allows(const struct dfs_field *field, uint64_t number)
{
    return number >= field->min && number <= field->max;
}

static inline const uint8_t *dfs_field_items(const struct dfs_field *field, const uint8_t *base, uint32_t *ret_count)
{
    const uint8_t *items;

    memcpy(&items, base + field->offset, sizeof items);
    memcpy(ret_count, base + field->count_offset, sizeof *ret_count);
    return items;
}

#endif
