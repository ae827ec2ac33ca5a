/* TARGET/tree is the work area, and its snapshots are the copies. */
#include "apps/cli/snapshot/cluster_target.h"
#include "apps/cli/snapshot/lease.h"
#include "apps/cli/snapshot/store.h"
#include "core/base/mem.h"

#include <stdio.h>

struct cluster_store {
    struct store store;
    struct cluster_target to;
    struct remote remote; /* waits while the lease is overdue */
    struct lease lease;
    struct json_file state;
    const char *path;
    char tree[TREE_PATH_BYTES];
    char staging[TREE_PATH_BYTES];
    struct tree_snapshots copies;
    bool knows_copies;
};

static struct cluster_store *cluster_of(struct store *store)
{
    return dfs_container_of(store, struct cluster_store, store);
}

/* State ------------------------------------------------------------------------------------------------------------ */

static enum dfs_status check_empty(const struct cluster_store *cluster)
{
    struct tree_listing listing = {.at = NULL};
    struct tree tree;
    enum dfs_status status = tree_open(&cluster->remote, cluster->path, NULL, &tree);

    if (status == DFS_OK)
        status = tree_list(&tree, "", &tree.root, &listing);
    if (status == DFS_OK && listing.count > 0)
        status = fault_set(DFS_BAD_USAGE, STORE_FOREIGN_WORDS);
    tree_listing_close(&listing);
    return status == DFS_NOT_FOUND ? DFS_OK : status;
}

static enum dfs_status load(struct store *store, json_t **ret_state)
{
    struct cluster_store *cluster = cluster_of(store);
    const enum dfs_status status = json_file_read(&cluster->remote, &cluster->state, ret_state);

    if (status != DFS_OK || *ret_state != NULL)
        return status;
    return cluster->state.version != 0 ? fault_set(DFS_BAD_USAGE, STORE_DAMAGED_WORDS) : check_empty(cluster);
}

static enum dfs_status save_state(struct store *store, const json_t *state)
{
    return json_file_write(&cluster_of(store)->remote, &cluster_of(store)->state, state);
}

static enum dfs_status lock(struct store *store, const json_t *state, json_t **ret_cursor)
{
    struct cluster_store *cluster = cluster_of(store);
    enum dfs_status status = DFS_OK;

    if (cluster->state.version == 0)
        status = cluster_make_directory(&cluster->remote, cluster->path, 0755);
    if (status == DFS_OK && cluster->state.version == 0)
        status = save_state(store, state);
    if (status == DFS_OK)
        status = lease_take(&cluster->lease, ret_cursor);
    cluster->remote.valid_until = &cluster->lease.valid_until;
    return status;
}

static enum dfs_status save_cursor(struct store *store, json_t *cursor, bool unlocks)
{
    struct lease *lease = &cluster_of(store)->lease;

    lease->remote.outlasts_stop = unlocks;
    return lease_renew(lease, cursor, unlocks);
}

/* Copies ----------------------------------------------------------------------------------------------------------- */

static enum dfs_status find_copy(struct cluster_store *cluster, const char *name, const struct tree_snapshot **ret_copy)
{
    enum dfs_status status = DFS_OK;

    if (!cluster->knows_copies) {
        tree_snapshots_close(&cluster->copies);
        status = tree_snapshots(&cluster->remote, cluster->tree, &cluster->copies);
        tree_snapshots_keep_own(&cluster->copies, cluster->tree);
        cluster->knows_copies = status == DFS_OK;
    }
    *ret_copy = tree_snapshot_named(&cluster->copies, name);
    if (status == DFS_OK && *ret_copy == NULL) {
        (void)fault_set(DFS_NOT_FOUND, "the copy \"%s\" has been deleted", name);
        return DFS_NOT_FOUND;
    }
    return status;
}

static enum dfs_status find(struct store *store, const char *name)
{
    struct cluster_store *cluster = cluster_of(store);
    const struct tree_snapshot *copy;
    struct tree tree;

    return name != NULL ? find_copy(cluster, name, &copy) : tree_open(&cluster->remote, cluster->tree, NULL, &tree);
}

static enum dfs_status use_base(struct store *store, const char *name)
{
    struct cluster_store *cluster = cluster_of(store);
    const struct tree_snapshot *copy;

    cluster->to.base = (struct tree){.remote = &cluster->remote};
    if (name == NULL)
        return DFS_OK;
    const enum dfs_status status = find_copy(cluster, name, &copy);

    return status == DFS_OK ? tree_open(&cluster->remote, cluster->tree, copy, &cluster->to.base) : status;
}

static enum dfs_status reset(const struct cluster_store *cluster, const char *path, const struct tree *wanted)
{
    struct tree now;
    const enum dfs_status status = tree_open(&cluster->remote, path, NULL, &now);

    if (status != DFS_OK || cluster_reset(&now, wanted, "RESET"))
        return status;
    return fault_set(remote_is_stopped() ? DFS_ABORTED : DFS_IO, "cannot discard earlier work in %s", path);
}

static enum dfs_status begin(struct store *store, bool resumes)
{
    struct cluster_store *cluster = cluster_of(store);
    enum dfs_status status = cluster_make_directory(&cluster->remote, cluster->staging, 0700);

    if (status == DFS_OK)
        status = cluster_make_directory(&cluster->remote, cluster->tree, 0700);
    return status == DFS_OK && !resumes ? reset(cluster, cluster->tree, &cluster->to.base) : status;
}

static enum dfs_status publish(struct store *store, const char *name)
{
    struct cluster_store *cluster = cluster_of(store);
    struct dfs_m_set_snapshot request = {
        .path = dfs_text_of(cluster->tree), .name = dfs_text_of(name), .is_protected = 1};
    enum dfs_status status = reset(cluster, cluster->staging, &(struct tree){.remote = &cluster->remote});

    cluster->knows_copies = false;
    if (status != DFS_OK)
        return status;
    status = remote_call(&cluster->remote, DFS_CLIENT_SET_SNAPSHOT, &request, NULL, NULL);
    request.is_protected = 0;
    return status == DFS_DENIED ? remote_call(&cluster->remote, DFS_CLIENT_SET_SNAPSHOT, &request, NULL, NULL) : status;
}

static enum dfs_status remove_copy(struct store *store, const char *name)
{
    struct cluster_store *cluster = cluster_of(store);
    const struct dfs_m_set_snapshot request = {
        .path = dfs_text_of(cluster->tree), .name = dfs_text_of(name), .deletes = 1};

    cluster->knows_copies = false;
    return remote_call(&cluster->remote, DFS_CLIENT_SET_SNAPSHOT, &request, NULL, NULL);
}

static void close_store(struct store *take_store)
{
    struct cluster_store *cluster = cluster_of(take_store);

    tree_snapshots_close(&cluster->copies);
    dfs_free(cluster);
}

enum dfs_status store_is_work_area(const struct remote *remote, const char *directory, bool *ret_is)
{
    const char *slash = strrchr(directory, '/');
    const char *name = slash != NULL ? slash + 1 : directory;
    struct json_file file;
    json_t *state = NULL;

    (void)snprintf(file.path, sizeof file.path, "%.*sstate", (int)(name - directory), directory);
    const enum dfs_status status = strcmp(name, "tree") == 0 ? json_file_read(remote, &file, &state) : DFS_OK;

    *ret_is = json_object_get(state, "dfs_mirror") != NULL;
    json_decref(state);
    return status == DFS_DENIED || status == DFS_IS_A_FOLDER ? DFS_OK : status;
}

struct store *store_cluster(struct cli_session *session, const char *path)
{
    static const struct store_ops ops = {load,     lock,  save_state, save_cursor, find,
                                         use_base, begin, publish,    remove_copy, close_store};
    struct cluster_store *cluster = dfs_alloc_zero(sizeof *cluster);

    cluster->store = (struct store){&ops, &cluster->to.target};
    cluster->remote.session = cluster->lease.remote.session = session;
    cluster->path = path;
    (void)tree_path(path, "state", cluster->state.path);
    (void)tree_path(path, "lock", cluster->lease.file.path);
    cluster->to = cluster_target(&cluster->remote, tree_path(path, "tree", cluster->tree));
    cluster->to.staging = tree_path(path, "staging", cluster->staging);
    cluster->to.durability = DFS_DURABILITY_SYNC; /* the cursor says that finished files are safe */
    return &cluster->store;
}
