#include "core/meta/tree/scope.h"

#include "core/meta/state/sessions.h"
#include "core/meta/tree/bucket.h"

#include <string.h>

bool meta_scope_allows(const struct meta_peer *peer, const char *modes, struct dfs_text path)
{
    while (*modes != '\0' && dfs_scope_allows(peer->claims.scope, *modes, path.at, path.count))
        modes++;
    return *modes == '\0';
}

/* An old version of an object is as readable as its key. */
static bool may_read_key(const struct dfs_meta *meta, const struct meta_peer *peer, char *path, uint32_t count)
{
    const struct meta_key key = meta_key_of(meta, (struct dfs_text){path, count});
    uint64_t code;

    return meta_key_is_in_history(&key) && meta_history_parse(path, &count, key.bucket_bytes, false, &code) &&
           meta_scope_allows(peer, "r", (struct dfs_text){path, count});
}

static bool covers(const struct dfs_meta *meta, const struct meta_peer *peer, const char *modes,
                   const struct meta_version *named)
{
    char path[DFS_PATH_BYTES_MAX];
    const size_t bytes = meta_path_write(meta->ns, meta_version_path(meta->ns, named), path);
    const struct dfs_text text = {path, (uint32_t)bytes};

    return meta_scope_allows(peer, modes, text) ||
           (strcmp(modes, "r") == 0 && may_read_key(meta, peer, path, text.count));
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

uint32_t meta_claims_clones(const struct dfs_meta *meta, const struct meta_peer *peer,
                            const struct meta_version *version,
                            const struct meta_version *ret_clones[META_CLONES_FOUND_MAX])
{
    struct {
        const struct meta_version *version;
        uint32_t original; /* its index here */
        bool is_needed;
    } found[1 + META_CLONES_FOUND_MAX];
    uint32_t found_count = 1;
    uint32_t count = 0;

    if (covers(meta, peer, "r", version))
        return 0;
    found[0].version = version;
    for (uint32_t i = 0; i < found_count; i++) {
        for (uint32_t cursor = 0; found_count <= META_CLONES_FOUND_MAX; found_count++) {
            const struct meta_version *clone = meta_clone_next(meta->ns, found[i].version, &cursor);

            if (clone == NULL)
                break;
            found[found_count].version = clone;
            found[found_count].original = i;
            found[found_count].is_needed = covers(meta, peer, "r", clone);
        }
    }
    /* Backward, so the first one is needed for its own path. */
    for (uint32_t i = found_count - 1; i > 0; i--) {
        if (!found[i].is_needed)
            continue;
        found[found[i].original].is_needed = true;
        ret_clones[count++] = found[i].version;
    }
    return count;
}

const struct meta_path *meta_claims_name(const struct dfs_meta *meta, const struct meta_peer *peer, const char *modes,
                                         const struct meta_version *version)
{
    if (meta_version_is_retained(meta->ns, version))
        return NULL;
    const struct meta_path *name = present_name(meta, peer, modes, version);
    const struct meta_version *clones[META_CLONES_FOUND_MAX];

    if (name == NULL && strcmp(modes, "r") == 0 && meta_claims_clones(meta, peer, version, clones) > 0)
        return meta_version_path(meta->ns, clones[0]);
    return name;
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
        if (meta_peer_find(meta, session->peer) == NULL && (!session->has_lapsed || session->pins.count > 0))
            return true;
    }
    /* Also clients without a session: after a failover, libdfs opens files before it can get one. */
    dfs_list_each(at, &meta->conns->all)
    {
        const struct meta_peer *peer = dfs_container_of(at, struct meta_peer, all);

        if (peer->kind == META_PEER_CLIENT && covers(meta, peer, "r", alias) && !covers(meta, peer, "r", version))
            return true;
    }
    return false;
}

bool meta_claims_may_reuse(const struct dfs_meta *meta, const struct meta_peer *peer, const struct meta_version *old,
                           const struct meta_version *inode)
{
    return inode == NULL || meta_claims_cover(meta, peer, 'r', old) || present_name(meta, peer, "r", inode) == NULL;
}
