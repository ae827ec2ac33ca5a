#include "core/meta/tree/bucket.h"

#include "core/meta/persist/apply.h"
#include "core/meta/persist/folders.h"

#include <stdio.h>
#include <string.h>

#define HISTORY_BYTES (sizeof DFS_HISTORY_NAME - 1)
#define NULL_SUFFIX ".null"
#define MARKER_SUFFIX ".deleted"

static struct meta_folder *bucket_from(const struct dfs_meta *meta, const struct meta_folder *folder)
{
    for (; folder != NULL; folder = meta_folder_parent(meta->ns, folder)) {
        if (meta_buckets_find(&meta->records->buckets, folder->number) != NULL)
            return meta_folder_at(&meta->ns->folders, folder->no);
    }
    return NULL;
}

struct meta_key meta_key_of(const struct dfs_meta *meta, struct dfs_text path)
{
    struct meta_key key = {.path = path};
    char buffer[DFS_PATH_BYTES_MAX];

    if (meta->records->buckets.count == 0 || path.count == 0)
        return key;
    key.top = bucket_from(meta, meta_path_shown_above(meta->ns, path));
    if (key.top == NULL)
        return key;
    key.bucket = *meta_buckets_find(&meta->records->buckets, key.top->number);
    key.bucket_bytes = (uint32_t)meta_path_write(meta->ns, meta_path_at(&meta->ns->paths, key.top->path), buffer) + 1;
    return key;
}

bool meta_folder_is_versioned(const struct dfs_meta *meta, const struct meta_folder *folder)
{
    return meta->records->buckets.count > 0 && bucket_from(meta, folder) != NULL;
}

bool meta_key_is_in_history(const struct meta_key *key)
{
    const size_t end = key->bucket_bytes + HISTORY_BYTES;

    return key->top != NULL && key->path.count >= end &&
           memcmp(key->path.at + key->bucket_bytes, DFS_HISTORY_NAME, HISTORY_BYTES) == 0 &&
           (key->path.count == end || key->path.at[end] == '/');
}

bool meta_folder_is_history(const struct dfs_meta *meta, const struct meta_folder *folder)
{
    const struct meta_path *name = meta_path_at(&meta->ns->paths, folder->path);

    return name->text_bytes == HISTORY_BYTES && memcmp(name->text, DFS_HISTORY_NAME, HISTORY_BYTES) == 0 &&
           meta_buckets_find(&meta->records->buckets, meta_folder_parent(meta->ns, folder)->number) != NULL;
}

/* Names ------------------------------------------------------------------------------------------------------------ */

struct dfs_text meta_history_path(const struct meta_key *key, uint64_t code, char buffer[META_HISTORY_PATH_BYTES])
{
    char id[DFS_OBJECT_ID_BYTES];
    size_t count = key->bucket_bytes;

    memcpy(buffer, key->path.at, count);
    count += (size_t)snprintf(buffer + count, META_HISTORY_PATH_BYTES - count, DFS_HISTORY_NAME "/");
    for (uint32_t i = key->bucket_bytes; i < key->path.count; i++) {
        buffer[count++] = key->path.at[i];
        if (key->path.at[i] == ' ')
            buffer[count++] = '!';
    }
    if (code != 0)
        count += (size_t)snprintf(buffer + count, META_HISTORY_PATH_BYTES - count, META_HISTORY_SEPARATOR "%s%s%s",
                                  dfs_object_id_print(code & ~DFS_OBJECT_NULL, id),
                                  (code & DFS_OBJECT_NULL) != 0 ? NULL_SUFFIX : "",
                                  (code & DFS_OBJECT_MARKER) != 0 ? MARKER_SUFFIX : "");
    return (struct dfs_text){buffer, (uint32_t)count};
}

static bool cut_suffix(struct dfs_text *text, const char *suffix)
{
    const uint32_t bytes = (uint32_t)strlen(suffix);
    const bool has_it = text->count >= bytes && memcmp(text->at + text->count - bytes, suffix, bytes) == 0;

    text->count -= has_it ? bytes : 0;
    return has_it;
}

uint64_t meta_history_cut_version(struct dfs_text *name)
{
    uint64_t flags = cut_suffix(name, MARKER_SUFFIX) ? DFS_OBJECT_MARKER : 0;

    flags |= cut_suffix(name, NULL_SUFFIX) ? DFS_OBJECT_NULL : 0;
    if (name->count <= DFS_OBJECT_ID_DIGITS + strlen(META_HISTORY_SEPARATOR))
        return 0;
    name->count -= DFS_OBJECT_ID_DIGITS;
    const uint64_t code = dfs_object_id_parse((struct dfs_text){name->at + name->count, DFS_OBJECT_ID_DIGITS});

    return code != 0 && cut_suffix(name, META_HISTORY_SEPARATOR) && name->at[name->count - 1] != '/' ? code | flags : 0;
}

bool meta_history_parse(char *path, uint32_t *count, uint32_t bucket_bytes, bool is_folder, uint64_t *ret_code)
{
    const uint32_t above = bucket_bytes + (uint32_t)HISTORY_BYTES + 1;
    struct dfs_text name = {path + above, *count > above ? *count - above : 0};

    *ret_code = is_folder ? 0 : meta_history_cut_version(&name);
    if (name.count == 0 || (!is_folder && *ret_code == 0))
        return false;
    *count = bucket_bytes;
    for (uint32_t i = 0; i < name.count; i++) {
        const char byte = name.at[i];

        if (byte == ' ' && (++i == name.count || name.at[i] != '!'))
            return false;
        path[(*count)++] = byte;
    }
    return true;
}
