#include "core/meta/tree/history.h"

#include "core/base/minmax.h"
#include "core/meta/persist/apply.h"
#include "core/meta/state/order.h"
#include "core/meta/tree/inode.h"
#include "core/meta/tree/note.h"
#include "core/meta/tree/object.h"

#include <string.h>

/* A write looks for the permissions of its key behind so many delete markers. */
#define MARKERS_MAX 64

bool meta_inode_is_versioned(const struct dfs_meta *meta, const struct meta_version *inode)
{
    const struct meta_version *cursor = NULL;
    const struct meta_path *name;

    while (meta->records->buckets.count > 0 && (name = meta_inode_next_name(meta->ns, inode, &cursor)) != NULL) {
        if (meta_folder_is_versioned(meta, meta_folder_at(&meta->ns->folders, name->folder)))
            return true;
    }
    return false;
}

struct meta_object_version meta_history_before(const struct dfs_meta *meta, const struct meta_key *key, uint64_t order)
{
    const struct meta_namespace *ns = meta->ns;
    const struct meta_object_version none = {.code = 0};
    char buffer[META_HISTORY_PATH_BYTES];

    if (order == 0)
        return none;
    const struct dfs_text path =
        meta_history_path(key, dfs_object_code(dfs_min(order - 1, DFS_OBJECT_ORDER_MAX), 0), buffer);
    uint32_t above = path.count;

    while (path.at[above - 1] != '/')
        above--;
    const struct meta_folder *folder =
        above < DFS_PATH_BYTES_MAX ? meta_namespace_folder(ns, path.at, above - 1) : NULL;
    const struct dfs_text stem = {path.at + above, path.count - above - DFS_OBJECT_ID_DIGITS};

    for (const struct meta_path *name =
             folder != NULL ? meta_order_at_least(&ns->paths, folder->first, stem.at, path.count - above) : NULL;
         name != NULL && name->text_bytes >= stem.count && memcmp(name->text, stem.at, stem.count) == 0;
         name = meta_order_next(&ns->paths, name)) {
        struct dfs_text text = {name->text, name->text_bytes};
        struct meta_version *version = name->is_folder ? NULL : meta_path_current(ns, name);
        const uint64_t code = version != NULL && meta_version_is_regular(version) ? meta_history_cut_version(&text) : 0;

        if (code != 0 && text.count + strlen(META_HISTORY_SEPARATOR) == stem.count &&
            !meta_version_is_reserved(version))
            return (struct meta_object_version){{.version = version, .name = name}, code};
    }
    return none;
}

static uint64_t stored_code(const struct dfs_meta *meta, const struct meta_version *version)
{
    return dfs_object_id_parse(meta_property_value(meta, version, dfs_text_of(DFS_PROPERTY_VERSION)));
}

static struct meta_object_version latest_of(const struct dfs_meta *meta, const struct meta_key *key)
{
    const struct meta_found current = meta_object_find(meta, key->path, DFS_KIND_FILE);
    struct meta_object_version newest = meta_history_before(meta, key, UINT64_MAX);

    if (current.version == NULL) {
        /* Only a partial copy of a bucket lacks the file of a version that is not hidden. */
        newest.code |= newest.code != 0 ? DFS_OBJECT_LATEST : 0;
        return newest;
    }
    const uint64_t stored = stored_code(meta, current.version);
    /* A null version has no order of its own, and a file that was copied here may have too low a one. */
    const uint64_t order = dfs_max(dfs_object_order(stored), dfs_object_order(newest.code) + 1);

    return (struct meta_object_version){
        current, dfs_object_code(order, DFS_OBJECT_LATEST | (dfs_object_has_id(stored) ? 0 : DFS_OBJECT_NULL))};
}

struct meta_object_version meta_history_find(const struct dfs_meta *meta, const struct meta_key *key, uint64_t code)
{
    struct meta_object_version version = latest_of(meta, key);

    if (code == 0)
        return version;
    if ((code & DFS_OBJECT_NULL) != 0) {
        while (dfs_object_has_id(version.code))
            version = meta_history_before(meta, key, dfs_object_order(version.code));
        return version;
    }
    if (dfs_object_order(version.code) > dfs_object_order(code))
        version = meta_history_before(meta, key, dfs_object_order(code) + 1);
    return dfs_object_has_id(version.code) && dfs_object_order(version.code) == dfs_object_order(code)
               ? version
               : (struct meta_object_version){.code = 0};
}

uint64_t meta_history_date_ns(const struct dfs_meta *meta, const struct meta_object_version *version)
{
    const uint64_t untouched = DFS_OBJECT_NULL | DFS_OBJECT_LATEST;

    if ((version->code & (untouched | DFS_OBJECT_MARKER)) == untouched &&
        stored_code(meta, version->found.version) == 0)
        return meta_object_date_ns(meta, &version->found);
    return meta_version_attributes(meta->ns, version->found.version).modified_ns;
}

const struct meta_version *meta_history_predecessor(const struct dfs_meta *meta, struct dfs_text path)
{
    const struct meta_version *current = meta_namespace_current(meta->ns, path.at, path.count);
    const struct meta_key key = meta_key_of(meta, path);
    uint64_t order = UINT64_MAX;

    if (current != NULL && meta_version_is_regular(current))
        return current;
    for (uint32_t markers = 0; key.top != NULL; markers++) {
        const struct meta_object_version version = meta_history_before(meta, &key, order);

        /* A marker itself is private. */
        if ((version.code & DFS_OBJECT_MARKER) == 0 || markers == MARKERS_MAX)
            return version.found.version;
        order = dfs_object_order(version.code);
    }
    return NULL;
}
