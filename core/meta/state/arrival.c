#include "core/meta/state/arrival.h"

#include "core/base/minmax.h"

uint64_t meta_version_stored_ms(const struct meta_version *version)
{
    return version->stored_s * UINT64_C(1000) + version->stored_ms;
}

uint64_t meta_version_named_ms(const struct meta_version *version)
{
    return version->named_s * UINT64_C(1000) + version->named_ms;
}

void meta_version_arrival_set(struct meta_version *version, uint64_t stored_ms, uint64_t named_ms)
{
    if (stored_ms == 0)
        stored_ms = named_ms = meta_version_changed_ns(version) / DFS_MILLISECONDS;
    version->stored_s = (uint32_t)(stored_ms / 1000);
    version->stored_ms = (stored_ms % 1000) & 0x3ffu;
    version->named_s = (uint32_t)(named_ms / 1000);
    version->named_ms = (named_ms % 1000) & 0x3ffu;
}

static uint64_t file_arrival_ns(const struct meta_namespace *ns, const struct meta_path *name)
{
    const uint64_t stored_ms = meta_version_stored_ms(meta_path_current(ns, name));

    return dfs_max(stored_ms, meta_version_named_ms(meta_version_at(ns, name->current))) * DFS_MILLISECONDS;
}

static uint64_t or_moved_ns(const struct meta_namespace *ns, const struct meta_folder *folder, uint64_t latest_ns)
{
    for (; folder->path != 0; folder = meta_folder_parent(ns, folder))
        latest_ns = dfs_max(latest_ns, folder->moved_ns);
    return latest_ns;
}

uint64_t meta_arrival_ns(const struct meta_namespace *ns, const struct meta_path *name)
{
    const struct meta_folder *folder = meta_folder_at(&ns->folders, name->is_folder ? name->current : name->folder);

    return or_moved_ns(ns, folder, name->is_folder ? folder->keyed_s * DFS_SECONDS : file_arrival_ns(ns, name));
}

uint64_t meta_replaced_arrival_ns(const struct meta_namespace *ns, const struct meta_version *version)
{
    const uint64_t own_ms = dfs_max(meta_version_stored_ms(version), meta_version_named_ms(version));

    return or_moved_ns(ns, meta_folder_at(&ns->folders, meta_version_path(ns, version)->folder),
                       own_ms * DFS_MILLISECONDS);
}
