/* TARGET/tree is the work area, and its snapshots are the copies. */
#include "apps/cli/snapshot/store.h"

static void take_count(void *ctx, const struct dfs_client_result *result)
{
    *(uint32_t *)ctx = ((const struct dfs_m_folder_page *)result->message)->items_count;
}

static enum dfs_status list_copies(struct store *store)
{
    tree_snapshots_close(&store->copies);
    const enum dfs_status status = tree_snapshots(&store->remote, store->work, &store->copies);

    tree_snapshots_keep_own(&store->copies, store->work);
    return status == DFS_NOT_FOUND ? DFS_OK : status;
}

static enum dfs_status load(struct store *store, json_t **ret_state)
{
    const struct dfs_m_read_folder request = {dfs_text_of(store->path), dfs_text_of(""), .limit = 1};
    uint32_t count = 0;

    (void)dfs_tree_path(store->path, "state", store->state.path);
    (void)dfs_tree_path(store->path, "lock", store->lease.file.path);
    (void)dfs_tree_path(store->path, "tree", store->work);
    (void)dfs_tree_path(store->path, "staging", store->staging);
    enum dfs_status status = json_file_read(&store->remote, &store->state, ret_state);

    if (status != DFS_OK || *ret_state != NULL)
        return status == DFS_OK ? list_copies(store) : status;
    status = remote_call(&store->remote, DFS_CLIENT_READ_FOLDER, &request, take_count, &count);
    if (count > 0)
        return fault_set(DFS_BAD_USAGE, store->state.version != 0 ? STORE_DAMAGED_WORDS : STORE_FOREIGN_WORDS);
    return status == DFS_NOT_FOUND ? DFS_OK : status;
}

static enum dfs_status save(struct store *store, const json_t *state)
{
    const enum dfs_status status = lease_tend(&store->lease);

    return status == DFS_OK ? json_file_write(&store->remote, &store->state, state) : status;
}

static enum dfs_status lock(struct store *store, const json_t *state)
{
    const enum dfs_status status = store->state.version == 0 ? save(store, state) : DFS_OK;

    store->lease.remote = store->remote;
    return status == DFS_OK ? lease_take(&store->lease) : status;
}

static enum dfs_status find(struct store *store, const char *name, struct dfs_sync_tree *ret_tree,
                            char room[DFS_TREE_PATH_BYTES])
{
    const struct tree_snapshot *copy = tree_snapshot_named(&store->copies, name);

    *ret_tree = tree_snapshot_tree(DFS_SITE_SECOND, strcpy(room, store->work), copy);
    return copy != NULL ? DFS_OK : fault_set(DFS_NOT_FOUND, "the copy \"%s\" has been deleted", name);
}

static enum dfs_status set_snapshot(struct store *store, const char *name, struct dfs_m_set_snapshot request)
{
    enum dfs_status status = lease_tend(&store->lease);

    request.path = dfs_text_of(store->work);
    request.name = dfs_text_of(name);
    if (status == DFS_OK)
        status = remote_call(&store->remote, DFS_CLIENT_SET_SNAPSHOT, &request, NULL, NULL);
    return status == DFS_OK ? list_copies(store) : status;
}

static enum dfs_status publish(struct store *store, const char *name, uint64_t created_ms)
{
    const enum dfs_status status =
        set_snapshot(store, name, (struct dfs_m_set_snapshot){.is_protected = 1, .created_ms = created_ms});

    return status == DFS_DENIED ? set_snapshot(store, name, (struct dfs_m_set_snapshot){.created_ms = created_ms})
                                : status;
}

static enum dfs_status remove_copy(struct store *store, const char *name)
{
    return set_snapshot(store, name, (struct dfs_m_set_snapshot){.deletes = 1});
}

const struct store_ops store_cluster = {load, lock, save, find, publish, remove_copy};

enum dfs_status store_state_of(const struct remote *remote, const char *directory, json_t **ret_state)
{
    const char *slash = strrchr(directory, '/');
    const char *name = slash != NULL ? slash + 1 : directory;
    struct json_file file;
    json_auto_t *state = NULL;

    (void)snprintf(file.path, sizeof file.path, "%.*sstate", (int)(name - directory), directory);
    const enum dfs_status status = strcmp(name, "tree") == 0 ? json_file_read(remote, &file, &state) : DFS_OK;

    *ret_state = json_object_get(state, "dfs_mirror") != NULL ? json_incref(state) : NULL;
    return status == DFS_DENIED || status == DFS_IS_A_FOLDER ? DFS_OK : status;
}
