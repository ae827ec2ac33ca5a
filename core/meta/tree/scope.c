#include "core/meta/tree/scope.h"

bool meta_scope_allows(const struct meta_peer *peer, const char *modes, struct dfs_text path)
{
    while (*modes != '\0' && dfs_scope_allows(peer->claims.scope, *modes, path.at, path.count))
        modes++;
    return *modes == '\0';
}

static bool covers(const struct dfs_meta *meta, const struct meta_peer *peer, const char *modes,
                   const struct meta_version *named)
{
    char path[DFS_PATH_BYTES_MAX];
    const size_t bytes = meta_path_write(meta->ns, meta_version_path(meta->ns, named), path);

    return meta_scope_allows(peer, modes, (struct dfs_text){path, (uint32_t)bytes});
}

const struct meta_path *meta_claims_name(const struct dfs_meta *meta, const struct meta_peer *peer, const char *modes,
                                         const struct meta_version *version)
{
    const struct meta_namespace *ns = meta->ns;
    const struct meta_version *alias = NULL;
    const struct meta_version *named = NULL;
    bool was_linked = false;

    if (covers(meta, peer, modes, version))
        return meta_version_path(ns, version);
    while ((alias = meta_namespace_alias(ns, version->entry, alias)) != NULL) {
        was_linked = was_linked || version->trash == 0 || alias->serial <= version->version;
        if (named == NULL && covers(meta, peer, modes, alias))
            named = alias;
    }
    if (was_linked && named == NULL && covers(meta, peer, modes, meta_namespace_entry(ns, version->entry)))
        named = meta_namespace_entry(ns, version->entry);
    return was_linked && named != NULL ? meta_version_path(ns, named) : NULL;
}

bool meta_claims_cover(const struct dfs_meta *meta, const struct meta_peer *peer, char mode,
                       const struct meta_version *version)
{
    return meta_claims_name(meta, peer, (const char[]){mode, '\0'}, version) != NULL;
}

const char *meta_claims_forbid_move(struct dfs_meta *meta, const struct meta_peer *peer, struct dfs_text path,
                                    struct dfs_text to_path, bool is_directory)
{
    if (!dfs_scope_gains_by_move(peer->claims.scope, path.at, path.count, to_path.at, to_path.count, is_directory))
        return NULL;
    meta->counters.denied++;
    return "denied: you may not read the source path, and the move would make its contents readable to you; ask for "
           "read access to the source path";
}
