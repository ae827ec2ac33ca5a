#include "core/wire/value.h"

#include "core/base/mem.h"
#include "core/wire/field.h"

#include <stdio.h>

/* Copy ------------------------------------------------------------------------------------------------------------- */

/* Memory for texts and lists. With `bytes` NULL it only counts. */
struct space {
    uint8_t *bytes;
    size_t used;
};

/* Appends `count` bytes and a NUL. */
static uint8_t *space_add(struct space *space, const void *from, size_t count)
{
    const size_t align = alignof(uint64_t);
    uint8_t *to = space->bytes == NULL ? NULL : space->bytes + space->used;

    space->used += (count + align) / align * align;
    if (to != NULL && count > 0)
        memcpy(to, from, count);
    return to;
}

/* `to` is a shallow copy of `from`, or NULL while counting. */
static void copy_referenced(const struct dfs_layout *layout, const uint8_t *from, uint8_t *to, struct space *space)
{
    for (size_t i = 0; i < layout->count; i++) {
        const struct dfs_field *field = &layout->fields[i];
        uint8_t *member = to == NULL ? NULL : to + field->offset;
        uint8_t *copy = NULL;

        if (field->kind == DFS_FIELD_PART) {
            copy_referenced(field->part, from + field->offset, member, space);
        } else if (dfs_field_is_text(field)) {
            const struct dfs_text *text = (const void *)(from + field->offset);

            copy = space_add(space, text->at, text->count);
        } else if (field->kind == DFS_FIELD_LIST) {
            const size_t each = field->part->bytes;
            uint32_t count;
            const uint8_t *items = dfs_field_items(field, from, &count);

            copy = space_add(space, items, count * each);
            for (size_t k = 0; k < count; k++)
                copy_referenced(field->part, items + k * each, copy == NULL ? NULL : copy + k * each, space);
        }
        if (copy != NULL && member != NULL) /* a text begins with its pointer, too */
            memcpy(member, &copy, sizeof copy);
    }
}

void *dfs_message_copy(uint32_t number, const void *value)
{
    static const union dfs_any_message zeros;
    const uint8_t *from = value != NULL ? value : &zeros;
    const struct dfs_layout *layout = dfs_message_layout(dfs_message_type(number, from));
    struct space space = {.bytes = NULL};

    (void)space_add(&space, from, layout->bytes);
    copy_referenced(layout, from, NULL, &space);
    space = (struct space){.bytes = dfs_alloc_zero(space.used)};
    copy_referenced(layout, from, space_add(&space, from, layout->bytes), &space);
    return space.bytes;
}

/* Validate --------------------------------------------------------------------------------------------------------- */

static bool fields_are_valid(const struct dfs_layout *layout, const uint8_t *base, char *reason);

static bool refuse(char *reason, const struct dfs_field *field, const char *problem, const char *unit)
{
    (void)snprintf(reason, DFS_WORDS_BYTES_MAX, "\"%s\" %s (at most %llu%s)", field->name, problem,
                   (unsigned long long)field->max, unit);
    return false;
}

static bool text_is_valid(const struct dfs_field *field, const struct dfs_text *text, char *reason)
{
    if (text->count > field->max)
        return refuse(reason, field, "is too long", " bytes");
    if (dfs_text_is_utf8(*text))
        return true;
    (void)snprintf(reason, DFS_WORDS_BYTES_MAX, "\"%s\" is not valid UTF-8", field->name);
    return false;
}

static bool list_is_valid(const struct dfs_field *field, const uint8_t *base, char *reason)
{
    uint32_t count;
    const uint8_t *items = dfs_field_items(field, base, &count);

    if (count > field->max)
        return refuse(reason, field, "has too many entries", "");
    for (size_t i = 0; i < count; i++) {
        if (!fields_are_valid(field->part, items + i * field->part->bytes, reason))
            return false;
    }
    return true;
}

static bool field_is_valid(const struct dfs_field *field, const uint8_t *base, char *reason)
{
    const uint8_t *at = base + field->offset;

    if (dfs_field_is_text(field))
        return text_is_valid(field, (const void *)at, reason);
    if (field->kind == DFS_FIELD_PART)
        return fields_are_valid(field->part, at, reason);
    if (field->kind == DFS_FIELD_LIST)
        return list_is_valid(field, base, reason);
    if (field->kind != DFS_FIELD_NUM || dfs_field_allows(field, dfs_field_number(field, base)))
        return true;
    (void)snprintf(reason, DFS_WORDS_BYTES_MAX, "\"%s\" is out of range (%llu to %llu)", field->name,
                   (unsigned long long)field->min, (unsigned long long)field->max);
    return false;
}

static bool fields_are_valid(const struct dfs_layout *layout, const uint8_t *base, char *reason)
{
    for (size_t i = 0; i < layout->count; i++) {
        if (!field_is_valid(&layout->fields[i], base, reason))
            return false;
    }
    return true;
}

bool dfs_message_is_valid(uint32_t number, const void *value, char ret_reason[DFS_WORDS_BYTES_MAX])
{
    const struct dfs_layout *layout = dfs_message_layout(dfs_message_type(number, value));

    if (!fields_are_valid(layout, value, ret_reason))
        return false;
    if (dfs_encoded_bytes(layout, value) <= DFS_FRAME_BODY_BYTES_MAX)
        return true;
    (void)snprintf(ret_reason, DFS_WORDS_BYTES_MAX, "the request is too large (at most %u bytes)",
                   (unsigned)DFS_FRAME_BODY_BYTES_MAX);
    return false;
}
