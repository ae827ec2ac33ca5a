#include "core/meta/reclaim/thin.h"

#include "core/meta/content/expiry.h"
#include "core/meta/content/shortage.h"
#include "core/meta/reclaim/ranks.h"
#include "core/meta/server/observer.h"

/* For one commit. Each adds one version, so a backlog shrinks. */
#define LOOKS_MAX 16

/* No deletion or replacement of the whole content lies between the two. */
static bool is_edit_of(const struct meta_version *version, const struct meta_version *current)
{
    return version != NULL && version->entry == current->entry && version->generation == current->generation;
}

/* A client that cannot pin a version may be reading it. A synced one may have the only durable copy of some bytes. */
static bool is_dispensable(const struct dfs_meta *meta, const struct meta_version *version,
                           const struct meta_version *older, const struct meta_version *newer)
{
    const uint64_t part_ms = meta->config.trash_keep_ns / DFS_MILLISECONDS / META_THIN_PARTS;

    return meta_version_removed_ms(meta->ns, version) < meta_version_removed_ms(meta->ns, older) + part_ms &&
           (version->marks & META_VERSION_SEEN) == 0 &&
           (version->file.durability == DFS_DURABILITY_ASYNC || newer->file.durability != DFS_DURABILITY_ASYNC) &&
           meta_rank_of(meta, version) == META_RANK_INTERMEDIATE;
}

void meta_thin(struct dfs_meta *meta, const struct meta_version *current)
{
    const struct meta_namespace *ns = meta->ns;
    const meta_trash_no first = meta_version_path(ns, current)->trash;
    struct meta_version *version = first != 0 ? meta_version_at(ns, meta_trash_at(ns, first)->version) : NULL;
    const struct meta_version *newer = current;

    if (version != NULL && !meta_version_is_listed(version))
        version = meta_listed_beside(ns, version, true);
    for (uint32_t looks = 0; looks < LOOKS_MAX && is_edit_of(version, current); looks++) {
        struct meta_version *older = meta_listed_beside(ns, version, true);
        const struct meta_early_expiry expiry = {.version = version, .kind = META_LIMIT_OVERWRITES};

        if (looks >= META_THIN_NEWEST && is_edit_of(older, current) && is_dispensable(meta, version, older, newer)) {
            META_OBSERVE(meta, expiring, &expiry);
            meta_version_purge(meta, version, META_PURGE_DUE);
            meta->reclaim->expired++;
        } else {
            newer = version;
        }
        version = older;
    }
}
