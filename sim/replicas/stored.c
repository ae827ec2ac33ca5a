#include "sim/replicas/stored.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/seal.h"
#include "core/meta/copies/copymap.h"
#include "core/meta/persist/seal.h"
#include "core/meta/persist/sharing.h"
#include "core/meta/persist/versions.h"
#include "core/meta/server/server.h"
#include "core/meta/state/trees.h"
#include "sim/replicas/copies_internal.h"
#include "sim/replicas/packed.h"
#include "sim/replicas/shards.h"

#include <string.h>

static bool unseal(const struct dfs_meta *meta, const struct sim_block *block, uint8_t *bytes)
{
    const struct meta_version *origin = meta_namespace_file(meta->ns, &block->id.file);
    struct dfs_key file_key;
    struct dfs_key key;

    if ((origin->file.flags & META_FILE_SEALED) == 0)
        return true;
    meta_seal_file_key(meta, origin->secret, &block->id.file, &file_key);
    dfs_seal_block_key(&file_key, block->id.index, &key);
    struct dfs_seal *seal = dfs_seal_new(&key);
    const bool is_intact = dfs_seal_open(seal, 0, bytes, block->length_bytes);

    dfs_seal_free(seal);
    return is_intact;
}

static bool read_slice(struct sim_run *run, const struct dfs_meta *meta, const struct sim_block *block,
                       struct dfs_w_slice slice, uint8_t *ret_bytes)
{
    uint8_t *bytes = dfs_alloc(block->length_bytes + 1);
    const bool is_read = sim_block_read(run, block, bytes) && unseal(meta, block, bytes);

    if (is_read) {
        DFS_ASSERT(slice.skip + slice.length <= block->length_bytes);
        memcpy(ret_bytes + slice.offset, bytes + slice.skip, slice.length);
    }
    dfs_free(bytes);
    return is_read;
}

static struct dfs_w_slice slice_of(const struct dfs_meta *meta, const struct meta_version *version, uint32_t index)
{
    if (meta_version_is_sliced(version))
        return meta_slice_piece(meta->map, meta_page_slice(meta_version_root(meta, version), index)).slice;
    const uint64_t offset = meta_version_offset(meta, version, index);

    return (struct dfs_w_slice){.offset = offset,
                                .length = (uint32_t)(meta_version_offset(meta, version, index + 1) - offset)};
}

bool sim_read_from_disks(struct sim_run *run, const struct dfs_meta *meta, const struct meta_version *version,
                         uint8_t *ret_bytes)
{
    for (uint32_t i = 0; i < meta_version_blocks(meta, version); i++) {
        struct dfs_block_id id;

        meta_block_id(meta, meta_version_block(meta, version, i), &id);
        const struct sim_block *block = sim_copies_block(run->copies, &id);

        if (block == NULL || block->length_bytes == 0 ||
            !read_slice(run, meta, block, slice_of(meta, version, i), ret_bytes))
            return false;
    }
    return true;
}
