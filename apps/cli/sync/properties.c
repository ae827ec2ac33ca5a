/*
 * The value of DFS_XATTR_PROPERTIES: a stamp, and then names and values in turn, each of them ended by NUL. A directory
 * has the attribute if it is implied.
 *
 * The stamp has the size and the modification time in milliseconds. Without it, an edited copy would keep the ETag of
 * its old content.
 */
#include "apps/cli/sync/local.h"
#include "core/wire/service.h"

#define STAMP_BYTES 48

static size_t print_stamp(const struct dfs_w_item *item, char ret_stamp[STAMP_BYTES])
{
    return 1 + (size_t)snprintf(ret_stamp, STAMP_BYTES, "%llu %lld",
                                item->kind == DFS_KIND_FILE ? (unsigned long long)item->size_bytes : 0,
                                (long long)item->attributes.modified_ns / (long long)DFS_MILLISECONDS);
}

static char *add_text(char *to, struct dfs_text text)
{
    return stpcpy(mempcpy(to, text.at, text.count), "") + 1;
}

size_t properties_encode(const struct dfs_tree_entry *entry, char ret_value[PROPERTIES_VALUE_BYTES])
{
    char *end = ret_value + print_stamp(&entry->item, ret_value);

    for (uint32_t i = 0; i < entry->details.properties_count; i++) {
        const struct dfs_w_property *property = &entry->details.properties[i];

        if ((size_t)(end - ret_value) + property->name.count + property->value.count + 2 > PROPERTIES_VALUE_BYTES)
            return 0; /* no correct server sends so much */
        end = add_text(add_text(end, property->name), property->value);
    }
    return entry->is_implied || entry->details.properties_count > 0 ? (size_t)(end - ret_value) : 0;
}

static bool take_text(const char **at, const char *end, size_t bytes_max, struct dfs_text *ret_text)
{
    if (*at == end)
        return false;
    *ret_text = dfs_text_of(*at);
    *at += ret_text->count + 1;
    return ret_text->count <= bytes_max && dfs_printable_bytes(*ret_text) == ret_text->count;
}

void properties_decode(struct properties *room, struct dfs_tree_entry *entry)
{
    const ssize_t bytes = room->value_bytes;
    char stamp[STAMP_BYTES];
    const char *at = room->value + print_stamp(&entry->item, stamp);
    uint32_t count = 0;

    if (bytes <= 0 || room->value[bytes - 1] != '\0' || strcmp(room->value, stamp) != 0)
        return;
    entry->is_implied = entry->item.kind == DFS_KIND_FOLDER;
    for (const char *end = room->value + bytes; at < end && !entry->is_implied; count++)
        if (count == DFS_PROPERTIES_MAX || !take_text(&at, end, DFS_PROPERTY_NAME_BYTES_MAX, &room->at[count].name) ||
            !take_text(&at, end, DFS_PROPERTIES_BYTES_MAX, &room->at[count].value))
            return;
    entry->details.properties = room->at;
    entry->details.properties_count = count;
}
