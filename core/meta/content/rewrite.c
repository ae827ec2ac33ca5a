#include "core/meta/content/rewrite.h"

#include "core/base/minmax.h"
#include "core/meta/content/put.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/slices.h"
#include "core/meta/tree/scope.h"

/* Only the commit names the kind of an edit, but no other patch asks for a block size. */
bool meta_is_compaction(const struct dfs_m_put_open *body)
{
    return body->at != 0 && body->is_patch != 0 && body->block_size_bytes != 0;
}

bool meta_rewrites_old_version(const struct dfs_meta *meta, const struct dfs_m_put_open *body)
{
    const struct meta_version *newest = body->at != 0 ? meta_namespace_entry(meta->ns, body->at) : NULL;

    return newest != NULL && !dfs_id_is_zero(&body->rewrites) && !dfs_id_equal(&body->rewrites, &newest->file.id);
}

/* The version whose bytes the upload may store again, or NULL. One outside the scope counts as expired. */
static const struct meta_version *rewritten(const struct dfs_meta *meta, const struct meta_peer *peer,
                                            const struct dfs_m_put_open *body)
{
    const struct meta_version *named = meta_namespace_file(meta->ns, &body->rewrites);

    if (named != NULL && named->path != 0 && meta_version_is_regular(named) &&
        (meta_claims_cover(meta, peer, 'r', named) || meta_claims_cover(meta, peer, 'w', named)))
        return named;
    /* Without a session, the version may have expired. */
    if (dfs_id_is_zero(&body->rewrites) && !meta_is_compaction(body) && body->composed == 0 &&
        body->precondition != DFS_IF_VERSION)
        return NULL;
    if (body->at != 0)
        return meta_namespace_entry(meta->ns, body->at);
    return body->in_folder != 0 ? meta_namespace_current(meta->ns, body->path.at, body->path.count) : NULL;
}

struct meta_protection meta_protection_for(const struct dfs_meta *meta, const struct meta_peer *peer,
                                           const struct dfs_m_put_open *body, uint8_t ack)
{
    const struct meta_version *version = rewritten(meta, peer, body);
    const uint8_t setting = (uint8_t)meta->config.replication;
    struct meta_protection protection = {.copies = setting, .copies_wanted = setting, .is_sealed = meta->config.seals};

    if (version == NULL)
        return protection;
    const struct meta_traits traits = meta_version_traits(meta, version);
    const uint32_t usable = traits.copies_wanted > setting ? meta_nodes_usable(meta) : setting;

    protection.copies_wanted = (uint8_t)dfs_max(setting, traits.copies_wanted);
    protection.is_sealed |= traits.oldest_secret != 0;
    /* Operators lower the setting so that programs can write with fewer servers. A compaction can wait. */
    if (meta_is_compaction(body) || usable >= meta_ack_needed(meta, ack, protection.copies_wanted, NULL))
        protection.copies = protection.copies_wanted;
    else
        protection.copies = (uint8_t)dfs_max(setting, usable);
    return protection;
}
