#include "core/meta/tree/scope.h"

#include "core/meta/state/sessions.h"
#include "core/meta/tree/clone.h"

#include <string.h>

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

static const struct meta_path *present_name(const struct dfs_meta *meta, const struct meta_peer *peer,
                                            const char *modes, const struct meta_version *version)
{
    const struct meta_namespace *ns = meta->ns;
    const struct meta_version *alias = NULL;
    const struct meta_path *name = NULL;
    bool is_linked = false;

    if (covers(meta, peer, modes, version))
        return meta_version_path(ns, version);
    while ((alias = meta_namespace_alias(ns, version->entry, alias)) != NULL) {
        if (version->trash != 0 && alias->version > version->version)
            return NULL; /* the inode has got a name that this version never had, and any of them may be that one */
        is_linked = true;
        if (name == NULL && covers(meta, peer, modes, alias))
            name = meta_version_path(ns, alias);
        if (name != NULL && version->trash == 0)
            break;
    }
    if (name != NULL)
        return name;
    const struct meta_version *newest = is_linked ? meta_namespace_entry(ns, version->entry) : NULL;

    return newest != NULL && covers(meta, peer, modes, newest) ? meta_version_path(ns, newest) : NULL;
}

const struct meta_version *meta_claims_clone(const struct dfs_meta *meta, const struct meta_peer *peer,
                                             const struct meta_version *version, uint32_t *cursor)
{
    const struct meta_version *clone;

    if (covers(meta, peer, "r", version))
        return NULL;
    while ((clone = meta_clone_next(meta->ns, version, cursor)) != NULL && !covers(meta, peer, "r", clone))
        continue;
    return clone;
}

const struct meta_path *meta_claims_name(const struct dfs_meta *meta, const struct meta_peer *peer, const char *modes,
                                         const struct meta_version *version)
{
    const struct meta_path *name = present_name(meta, peer, modes, version);
    uint32_t cursor = 0;
    const struct meta_version *clone =
        name == NULL && strcmp(modes, "r") == 0 ? meta_claims_clone(meta, peer, version, &cursor) : NULL;

    return clone != NULL ? meta_version_path(meta->ns, clone) : name;
}

bool meta_claims_cover(const struct dfs_meta *meta, const struct meta_peer *peer, char mode,
                       const struct meta_version *version)
{
    return meta_claims_name(meta, peer, (const char[]){mode, '\0'}, version) != NULL;
}

bool meta_sessions_need_alias(const struct dfs_meta *meta, const struct meta_version *version,
                              const struct meta_version *alias)
{
    for (const struct meta_session *session = meta_sessions_after(meta->sessions, 0); session != NULL;
         session = meta_sessions_after(meta->sessions, session->id)) {
        const struct meta_peer *peer = meta_peer_find(meta, session->peer);

        if (peer == NULL ? !session->has_lapsed : !covers(meta, peer, "r", version) && covers(meta, peer, "r", alias))
            return true;
    }
    return false;
}

bool meta_claims_may_reuse(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_version *old,
                           const struct meta_version *inode)
{
    return inode == NULL || meta_claims_cover(meta, peer, 'r', old) || present_name(meta, peer, "r", inode) == NULL;
}
