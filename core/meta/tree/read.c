#include "core/meta/tree/read.h"

#include "core/base/assert.h"
#include "core/meta/nodes/table.h"
#include "core/meta/tree/scope.h"
#include "core/wire/grant.h"
#include "core/meta/copies/disputes.h"
#include "core/meta/copies/readable.h"

#include <string.h>

struct dfs_text meta_path_text_in(const struct dfs_meta *meta, const struct meta_path *path,
                                  char buffer[DFS_PATH_BYTES_MAX])
{
    return (struct dfs_text){.at = buffer, .count = (uint32_t)meta_path_write(meta->ns, path, buffer)};
}

struct dfs_text meta_path_text(struct dfs_meta *meta, const struct meta_path *path)
{
    char text[DFS_PATH_BYTES_MAX];
    const size_t bytes = meta_path_write(meta->ns, path, text);
    char *copy = dfs_arena_take(&meta->scratch, bytes, 1);

    DFS_ASSERT(copy != NULL);
    memcpy(copy, text, bytes);
    return (struct dfs_text){.at = copy, .count = (uint32_t)bytes};
}

struct dfs_text meta_path_text_for(struct dfs_meta *meta, const struct meta_peer *peer, const char *modes,
                                   const struct meta_version *version)
{
    const struct meta_path *name = meta_claims_name(meta, peer, modes, version);

    return meta_path_text(meta, name != NULL ? name : meta_version_path(meta->ns, version));
}

uint32_t meta_entries_max(const struct dfs_meta *meta, uint32_t limit)
{
    const uint32_t most = meta->config.list_page;

    return most > 0 && most < limit ? most : limit;
}

struct dfs_text meta_folder_of(struct dfs_text prefix)
{
    if (prefix.count > 0 && prefix.at[prefix.count - 1] == '/')
        prefix.count--;
    return prefix;
}

struct meta_version *meta_version_asked(const struct dfs_meta *meta, struct dfs_text path, uint64_t number)
{
    struct meta_version *version = number == 0 ? meta_namespace_current(meta->ns, path.at, path.count)
                                               : meta_namespace_version(meta->ns, path.at, path.count, number);

    if (!meta_version_is_public(version))
        return NULL;
    version->marks |= META_VERSION_SEEN;
    return version;
}

static bool is_listed(const uint16_t *nodes, uint32_t count, uint16_t node)
{
    for (uint32_t i = 0; i < count; i++) {
        if (nodes[i] == node)
            return true;
    }
    return false;
}

static bool has_unrejected_replica(const struct dfs_meta *meta, meta_block_no block)
{
    for (meta_copy_no no = meta_blockmap_first(meta->map, block); no != 0; no = meta_blockmap_next(meta->map, no)) {
        const struct meta_copy *copy = meta_blockmap_copy(meta->map, no);

        if ((copy->flags & META_COPY_BAD) == 0 && !copy->stays_closed)
            return true;
    }
    return false;
}

uint32_t meta_block_readable(const struct dfs_meta *meta, meta_block_no block, uint16_t ret_nodes[DFS_REPLICAS_MAX])
{
    const bool is_sealed = (meta_blockmap_block(meta->map, block)->file->flags & META_FILE_SEALED) != 0;
    const struct meta_stripe *stripe = meta_stripe_of(meta->map, block);
    /* A block with both forms lists both, because either may be deleted before the plan is used. In a dispute, the
     * shards may all stem from a wrong replica. */
    const bool lists_shards =
        stripe != NULL && !(meta_block_is_disputed(meta, block) && has_unrejected_replica(meta, block));
    uint32_t count = lists_shards ? meta_stripe_readable(meta, stripe, ret_nodes) : 0;

    for (uint32_t rank = 0; rank < 3; rank++) {
        meta_copy_no at = meta_blockmap_first(meta->map, block);

        for (; at != 0 && count < DFS_REPLICAS_MAX; at = meta_blockmap_next(meta->map, at)) {
            const struct meta_copy *copy = meta_blockmap_copy(meta->map, at);

            if (copy->stays_closed && !is_sealed) /* an operator has rejected it, and readers cannot tell */
                continue;
            if (meta_copy_rank(copy) == rank && meta_copy_is_readable(meta, copy) &&
                !is_listed(ret_nodes, count, copy->node))
                ret_nodes[count++] = copy->node;
        }
    }
    return count;
}

static bool is_slow(const struct dfs_meta *meta, uint16_t node)
{
    return meta_room_fitness(&meta->nodes->rooms, node) != META_FIT;
}

uint32_t meta_block_without_slow(const struct dfs_meta *meta, meta_block_no block, uint16_t nodes[DFS_REPLICAS_MAX],
                                 uint32_t count)
{
    uint32_t good = 0;
    uint32_t left = 0;

    if (meta_stripe_of(meta->map, block) != NULL) /* any of its shards may be needed */
        return count;
    for (uint32_t i = 0; i < count; i++)
        good += !is_slow(meta, nodes[i]) &&
                meta_copy_rank(meta_blockmap_copy(meta->map, meta_blockmap_find(meta->map, block, nodes[i]))) == 0;
    /* An operator may want to inspect each replica of a disputed block. */
    if (good < 2 || meta_blockmap_copy(meta->map, meta_blockmap_first(meta->map, block))->is_disputed)
        return count;
    for (uint32_t i = 0; i < count; i++) {
        if (!is_slow(meta, nodes[i]))
            nodes[left++] = nodes[i];
    }
    return left;
}
