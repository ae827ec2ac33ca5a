#include "core/sync/tree.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"

#include <stdio.h>

const char *dfs_tree_path(const char *directory, const char *path, char ret_path[DFS_TREE_PATH_BYTES])
{
    const int bytes = (int)strlen(path) - (path[0] != '\0' && dfs_tree_is_directory(path));

    (void)snprintf(ret_path, DFS_TREE_PATH_BYTES, "%s%s%.*s", directory, directory[0] != '\0' && bytes > 0 ? "/" : "",
                   bytes, path);
    return ret_path;
}

bool dfs_xattrs_have(struct dfs_text all, const struct dfs_xattr *xattr)
{
    struct dfs_xattr found;

    return dfs_xattrs_find(all, xattr->name, &found) && found.value_bytes == xattr->value_bytes &&
           memcmp(found.value, xattr->value, found.value_bytes) == 0;
}

static struct dfs_text copy_text(struct dfs_text text, char **room)
{
    char *at = *room;

    if (text.count > 0)
        memcpy(at, text.at, text.count);
    at[text.count] = '\0';
    *room += text.count + 1;
    return (struct dfs_text){at, text.count};
}

struct dfs_tree_entry *dfs_tree_entry_copy(const struct dfs_tree_entry *entry)
{
    const struct dfs_w_details *details = &entry->details;
    const struct dfs_text error = dfs_text_of(entry->error != NULL ? entry->error : "");
    size_t bytes = (size_t)entry->item.name.count + entry->item.target.count + details->xattrs.count + error.count + 4;

    for (uint32_t i = 0; i < details->properties_count; i++)
        bytes +=
            sizeof *details->properties + details->properties[i].name.count + details->properties[i].value.count + 2;
    struct dfs_tree_entry *copy = dfs_alloc(sizeof *copy + bytes);
    struct dfs_w_property *properties = (void *)(copy + 1);
    char *room = (char *)(properties + details->properties_count);

    *copy = *entry;
    copy->item.name = copy_text(entry->item.name, &room);
    copy->item.target = copy_text(entry->item.target, &room);
    copy->details.xattrs = copy_text(details->xattrs, &room);
    copy->error = entry->error != NULL ? copy_text(error, &room).at : NULL;
    copy->details.properties = properties;
    for (uint32_t i = 0; i < details->properties_count; i++) {
        properties[i].name = copy_text(details->properties[i].name, &room);
        properties[i].value = copy_text(details->properties[i].value, &room);
    }
    return copy;
}

void dfs_spans_add(struct dfs_spans_list *spans, uint64_t from, uint64_t to)
{
    if (from >= to)
        return;
    if (spans->count > 0 && spans->at[spans->count - 1].to >= from) {
        spans->at[spans->count - 1].to = dfs_max(spans->at[spans->count - 1].to, to);
        return;
    }
    spans->at = dfs_grow_array(spans->at, spans->count, sizeof *spans->at);
    spans->at[spans->count++] = (struct dfs_w_span){from, to};
}

uint64_t dfs_spans_bytes(const struct dfs_spans_list *spans)
{
    uint64_t bytes = 0;

    for (size_t i = 0; i < spans->count; i++)
        bytes += spans->at[i].to - spans->at[i].from;
    return bytes;
}

void dfs_spans_intersect(struct dfs_spans_list *spans, const struct dfs_spans_list *other)
{
    const struct dfs_spans_list old = *spans;

    *spans = (struct dfs_spans_list){.at = NULL};
    for (size_t i = 0, k = 0; i < old.count && k < other->count;) {
        dfs_spans_add(spans, dfs_max(old.at[i].from, other->at[k].from), dfs_min(old.at[i].to, other->at[k].to));
        if (old.at[i].to < other->at[k].to)
            i++;
        else
            k++;
    }
    dfs_free(old.at);
}

void dfs_spans_invert(struct dfs_spans_list *spans, uint64_t size_bytes)
{
    const struct dfs_spans_list old = *spans;

    *spans = (struct dfs_spans_list){.at = NULL};
    for (size_t i = 0; i <= old.count; i++)
        dfs_spans_add(spans, i > 0 ? old.at[i - 1].to : 0, i < old.count ? old.at[i].from : size_bytes);
    dfs_free(old.at);
}

struct dfs_spans_list dfs_spans_part(const struct dfs_spans_list *spans, uint64_t offset, uint64_t bytes_max,
                                     size_t count_max)
{
    struct dfs_spans_list part = {.at = NULL};

    for (size_t i = 0; i < spans->count && bytes_max > 0 && part.count < count_max; i++) {
        const uint64_t from = dfs_max(spans->at[i].from, offset);
        const uint64_t bytes = from < spans->at[i].to ? dfs_min(spans->at[i].to - from, bytes_max) : 0;

        dfs_spans_add(&part, from, from + bytes);
        bytes_max -= bytes;
    }
    return part;
}
