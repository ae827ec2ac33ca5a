#include "core/meta/admit/versioned.h"

#include "core/meta/persist/apply.h"
#include "core/meta/tree/history.h"
#include "core/meta/tree/scope.h"
#include "core/meta/server/conn.h"

/* Moving a directory above a locked bucket would let other objects take the place of its own. */
static bool must_stay(const struct dfs_meta *meta, struct dfs_text path)
{
    const struct meta_buckets *buckets = &meta->records->buckets;
    const struct meta_folder *folder = meta_namespace_folder(meta->ns, path.at, path.count);

    for (uint32_t i = 0; folder != NULL && i < buckets->count; i++) {
        const struct meta_folder *at = meta_folders_find(&meta->ns->folders, buckets->at[i].folder);

        while (at != NULL && at != folder && buckets->at[i].versioning.has_lock != 0)
            at = meta_folder_parent(meta->ns, at);
        if (at == folder)
            return true;
    }
    return false;
}

/* A copy of a bucket, or a hard link to a version, makes directories of the history outlast their last file. */
static bool is_unused_history(const struct dfs_meta *meta, const struct meta_key *key)
{
    const struct meta_folder *folder = meta_namespace_folder(meta->ns, key->path.at, key->path.count);

    return folder != NULL && folder->first == 0 && meta_key_is_in_history(key);
}

static bool is_protected(const struct dfs_meta *meta, const struct meta_intent *intent,
                         const struct meta_target *target, enum meta_versions versions)
{
    if (target->path == NULL || !(target->changes || target->touches || target->adds_name))
        return false;
    const struct dfs_text path = *target->path;
    const struct meta_key key = meta_key_of(meta, path);
    const struct meta_version *file = meta_namespace_current(meta->ns, path.at, path.count);

    if (versions == META_VERSIONS_REPAIR && file != NULL)
        return false;
    /* S3 cannot see these, and they would keep the bucket from being deleted. */
    if (key.top != NULL && versions == META_VERSIONS_UNLINK)
        return file != NULL ? meta_version_is_regular(file) : !is_unused_history(meta, &key);
    if (key.top != NULL)
        return versions == META_VERSIONS_UNAWARE || versions == META_VERSIONS_REPAIR || meta_key_is_in_history(&key);
    if (intent->relinks) /* a hard link outside may come and go */
        return versions == META_VERSIONS_UNAWARE && must_stay(meta, path);
    return file != NULL && versions != META_VERSIONS_WRITE && versions != META_VERSIONS_EXEMPT &&
           meta_inode_is_versioned(meta, file);
}

bool meta_bypasses_versioning(const struct dfs_meta *meta, const struct meta_request *request)
{
    const struct meta_intent *intent = &request->intent;

    if (meta->records->buckets.count == 0)
        return false;
    const bool may_not_repair =
        intent->versions == META_VERSIONS_REPAIR && !meta_scope_allows(request->peer, "a", dfs_text_of(""));

    return is_protected(meta, intent, &intent->target, may_not_repair ? META_VERSIONS_UNAWARE : intent->versions) ||
           is_protected(meta, intent, &intent->to, META_VERSIONS_UNAWARE);
}
