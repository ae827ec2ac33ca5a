#include "core/meta/state/folders.h"

#include "core/base/assert.h"
#include "core/base/list.h"
#include "core/base/mem.h"

#include <string.h>

static_assert(sizeof(struct meta_folder) == 176,
              "the size of struct meta_folder has changed; update the documented memory use");

static uint64_t hash_of(const void *owner, uint32_t no)
{
    return meta_index_hash(meta_folder_at(owner, no)->number);
}

static uint32_t *chain_of(const void *owner, uint32_t no)
{
    return &meta_folder_at(owner, no)->chain;
}

static uint64_t entry_hash_of(const void *owner, uint32_t no)
{
    return meta_index_hash(meta_folder_at(owner, no)->entry);
}

static uint32_t *entry_chain_of(const void *owner, uint32_t no)
{
    return &meta_folder_at(owner, no)->entry_chain;
}

static uint64_t number_of_quota(const struct dfs_avl_node *node)
{
    return dfs_container_of_const(node, struct meta_folder_quota, node)->number;
}

static int compare_quotas(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    return (number_of_quota(a) > number_of_quota(b)) - (number_of_quota(a) < number_of_quota(b));
}

static int compare_trashed(const struct dfs_avl_node *a, const struct dfs_avl_node *b)
{
    const struct meta_folder_trash *left = dfs_container_of_const(a, struct meta_folder_trash, node);
    const struct meta_folder_trash *right = dfs_container_of_const(b, struct meta_folder_trash, node);

    if (left->served_ms != right->served_ms)
        return left->served_ms < right->served_ms ? -1 : 1;
    return (left->number > right->number) - (left->number < right->number);
}

void meta_folders_init(struct meta_folders *folders)
{
    *folders = (struct meta_folders){.newest = META_FOLDERS_FIRST};
    meta_pool_init(&folders->pool, sizeof(struct meta_folder));
    meta_index_init(&folders->index, folders, hash_of, chain_of);
    meta_index_init(&folders->by_entry, folders, entry_hash_of, entry_chain_of);
    dfs_avl_init(&folders->quotas, compare_quotas);
    dfs_avl_init(&folders->trash, compare_trashed);
    struct meta_folder *root = meta_folders_add(folders, META_ROOT);

    DFS_ASSERT(root->no == META_ROOT);
    root->made = true;
    root->attributes = (struct meta_attributes){.mode = META_MODE_FOLDER, .uid = META_NOBODY, .gid = META_NOBODY};
}

void meta_folders_close(struct meta_folders *folders)
{
    meta_folders_remove(folders, meta_folder_at(folders, META_ROOT));
    DFS_ASSERT(folders->pool.count == 0);
    meta_index_close(&folders->index);
    meta_index_close(&folders->by_entry);
    meta_pool_close(&folders->pool);
}

struct meta_folder *meta_folders_find(const struct meta_folders *folders, uint64_t number)
{
    meta_folder_no no = meta_index_first(&folders->index, meta_index_hash(number));

    while (no != 0 && meta_folder_at(folders, no)->number != number)
        no = meta_folder_at(folders, no)->chain;
    return no == 0 ? NULL : meta_folder_at(folders, no);
}

struct meta_folder *meta_folders_add(struct meta_folders *folders, uint64_t number)
{
    const meta_folder_no no = meta_pool_take(&folders->pool);
    struct meta_folder *folder = meta_folder_at(folders, no);

    DFS_ASSERT(number != 0);
    folder->number = number;
    folder->entry = number;
    folder->no = no;
    meta_index_add(&folders->index, meta_index_hash(number), no);
    if (number > folders->newest && number < META_FOLDERS_IMPLIED)
        folders->newest = number;
    return folder;
}

struct meta_folder *meta_folders_find_entry(const struct meta_folders *folders, uint64_t entry)
{
    struct meta_folder *folder = meta_folders_find(folders, entry);
    meta_folder_no no = meta_index_first(&folders->by_entry, meta_index_hash(entry));

    if (folder != NULL && folder->entry == entry)
        return folder;
    while (no != 0 && meta_folder_at(folders, no)->entry != entry)
        no = meta_folder_at(folders, no)->entry_chain;
    return no == 0 ? NULL : meta_folder_at(folders, no);
}

void meta_folders_set_entry(struct meta_folders *folders, struct meta_folder *folder, uint64_t entry)
{
    if (folder->entry != folder->number)
        meta_index_remove(&folders->by_entry, meta_index_hash(folder->entry), folder->no);
    folder->entry = entry;
    if (entry != folder->number)
        meta_index_add(&folders->by_entry, meta_index_hash(entry), folder->no);
}

void meta_folders_set_attributes(struct meta_folders *folders, struct meta_folder *folder,
                                 const struct meta_attributes *attributes)
{
    const uint32_t bytes = attributes->xattrs_bytes;
    char *xattrs = bytes == 0 ? NULL : memcpy(dfs_alloc(bytes), attributes->xattrs, bytes);

    folders->xattrs_bytes = folders->xattrs_bytes - folder->attributes.xattrs_bytes + bytes;
    dfs_free(folder->xattrs);
    folder->attributes = *attributes;
    folder->attributes.xattrs = folder->xattrs = xattrs;
}

void meta_folders_set_limits(struct meta_folders *folders, struct meta_folder *folder, struct meta_limits limits)
{
    if (folder->quota != NULL)
        dfs_avl_remove(&folders->quotas, &folder->quota->node);
    dfs_free(folder->quota);
    folder->quota = NULL;
    if (!meta_is_limited(limits))
        return;
    folder->quota = dfs_alloc(sizeof *folder->quota);
    *folder->quota = (struct meta_folder_quota){.number = folder->number, .limits = limits};
    (void)dfs_avl_insert(&folders->quotas, &folder->quota->node);
}

struct meta_folder *meta_folders_limited_from(const struct meta_folders *folders, uint64_t number)
{
    const struct meta_folder_quota probe = {.number = number};
    const struct dfs_avl_node *node = dfs_avl_at_least(&folders->quotas, &probe.node);

    return node == NULL ? NULL : meta_folders_find(folders, number_of_quota(node));
}

void meta_folders_set_trash(struct meta_folders *folders, struct meta_folder *folder,
                            const struct meta_folder_trash *trash)
{
    if (folder->trash != NULL)
        dfs_avl_remove(&folders->trash, &folder->trash->node);
    dfs_free(folder->trash);
    folder->trash = NULL;
    if (trash == NULL)
        return;
    folder->trash = memcpy(dfs_alloc(sizeof *trash), trash, sizeof *trash);
    folder->trash->number = folder->number;
    (void)dfs_avl_insert(&folders->trash, &folder->trash->node);
}

struct meta_folder *meta_folders_oldest_trashed(const struct meta_folders *folders)
{
    const struct dfs_avl_node *first = dfs_avl_first(&folders->trash);

    if (first == NULL)
        return NULL;
    return meta_folders_find(folders, dfs_container_of_const(first, struct meta_folder_trash, node)->number);
}

void meta_folders_remove(struct meta_folders *folders, struct meta_folder *folder)
{
    DFS_ASSERT(folder->names == 0 && folder->first == 0);
    meta_folders_set_attributes(folders, folder, &(struct meta_attributes){.xattrs = NULL});
    meta_folders_set_entry(folders, folder, folder->number);
    meta_folders_set_limits(folders, folder, META_NO_LIMITS);
    meta_folders_set_trash(folders, folder, NULL);
    meta_index_remove(&folders->index, meta_index_hash(folder->number), folder->no);
    meta_pool_give(&folders->pool, folder->no);
}

struct meta_folder *meta_folders_each(const struct meta_folders *folders, meta_folder_no *no)
{
    while (*no < folders->pool.used) {
        struct meta_folder *folder = meta_folder_at(folders, ++*no);

        if (folder->number != 0)
            return folder;
    }
    return NULL;
}

uint64_t meta_folders_bytes(const struct meta_folders *folders)
{
    return meta_pool_bytes(&folders->pool) + folders->xattrs_bytes +
           folders->quotas.count * sizeof(struct meta_folder_quota) +
           folders->trash.count * sizeof(struct meta_folder_trash) +
           ((uint64_t)folders->index.room + folders->by_entry.room) * sizeof folders->index.heads[0];
}
