#include "core/meta/names/details.h"

#include "core/base/cursor.h"
#include "core/base/mac.h"
#include "core/meta/content/cloning.h"
#include "core/meta/copies/margin.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/seal.h"
#include "core/meta/persist/slices.h"
#include "core/meta/persist/snapshots.h"
#include "core/meta/persist/versions.h"
#include "core/meta/tree/read.h"
#include "core/wire/acl.h"
#include "core/meta/content/lost.h"

#include <string.h>

/* Mirrors store keys, so nothing in their calculation may change. */
#define DIGEST_BYTES 32
#define SLICE_BYTES 40
#define SLICES_PER_ROUND 100

/* SHA-256 in rounds, each of which begins with the digest of the one before. Users choose the slices, so with a weaker
 * hash they could give a file the key of another. */
struct hasher {
    uint8_t bytes[DIGEST_BYTES + SLICES_PER_ROUND * SLICE_BYTES];
    size_t count;
};

static void end_round(struct hasher *hasher)
{
    uint8_t digest[DIGEST_BYTES];

    dfs_sha256(hasher->bytes, hasher->count, digest);
    memcpy(hasher->bytes, digest, sizeof digest);
    hasher->count = sizeof digest;
}

static void hash_slice(struct hasher *hasher, const struct meta_block *block, struct meta_slice slice)
{
    if (hasher->count == sizeof hasher->bytes)
        end_round(hasher);
    struct dfs_wr w = dfs_wr_make(hasher->bytes + hasher->count, SLICE_BYTES);

    dfs_wr_bytes(&w, block->file->id.bytes, sizeof block->file->id.bytes);
    dfs_wr_be(&w, block->index, 4);
    dfs_wr_be(&w, block->crc32c, 4);
    dfs_wr_be(&w, slice.offset, 8);
    dfs_wr_be(&w, slice.skip, 4);
    dfs_wr_be(&w, slice.length, 4);
    DFS_ASSERT(!w.bad && w.at == w.end);
    hasher->count += SLICE_BYTES;
}

static bool continues(struct meta_slice slice, struct meta_slice next)
{
    return next.block == slice.block && next.offset == meta_slice_end(&slice) && next.skip == slice.skip + slice.length;
}

static void add_content(const struct dfs_meta *meta, const struct meta_version *version, struct dfs_w_details *details)
{
    const uint32_t current_secret = meta_seal_shared(meta);
    struct meta_slices slices = meta_slices_of(meta, version, 0, UINT64_MAX);
    struct hasher hasher = {.count = DIGEST_BYTES};
    struct dfs_wr w = dfs_wr_make(hasher.bytes, DIGEST_BYTES);
    struct meta_slice next;

    dfs_wr_be(&w, version->size_bytes, 8);
    for (bool has_next = meta_slices_next(&slices, &next); has_next;) {
        const struct meta_block *block = meta_blockmap_block(meta->map, next.block);
        const uint32_t secret = meta_seal_number(block);
        struct meta_slice slice = next;

        while ((has_next = meta_slices_next(&slices, &next)) && continues(slice, next))
            slice.length += next.length;
        hash_slice(&hasher, block, slice);
        details->is_lost |= meta_block_needs_copy(meta, slice.block);
        details->has_old_secret |= secret != 0 && meta_seal_name(meta, secret) != current_secret;
    }
    end_round(&hasher);
    memcpy(details->key.bytes, hasher.bytes, sizeof details->key.bytes);
    details->key.bytes[0] |= dfs_id_is_zero(&details->key);
    details->origin = meta_version_origin(meta, version);
}

static void *keep(struct dfs_meta *meta, const void *from, size_t bytes)
{
    if (bytes == 0)
        return NULL;
    void *copy = dfs_arena_take_raw(&meta->scratch, bytes, 1);

    DFS_ASSERT(copy != NULL);
    return memcpy(copy, from, bytes);
}

/* `version` may be NULL. */
static struct dfs_w_details describe(struct dfs_meta *meta, const struct meta_version *version,
                                     struct meta_attributes attributes, bool is_readable)
{
    struct dfs_xattrs_text shown;

    dfs_xattrs_select((struct dfs_text){attributes.xattrs, attributes.xattrs_bytes},
                      is_readable ? DFS_XATTRS_ALL : DFS_XATTRS_ACL, attributes.mode, &shown);
    struct dfs_w_details details = {.xattrs = {keep(meta, shown.at, shown.count), shown.count}};

    if (version != NULL && meta_version_is_regular(version))
        add_content(meta, version, &details);
    return details;
}

struct dfs_w_details meta_details_of(struct dfs_meta *meta, const struct meta_found *found, bool is_readable)
{
    struct dfs_w_details details = describe(meta, found->version, meta_found_attributes(meta, found), is_readable);
    struct dfs_w_property all[DFS_PROPERTIES_MAX];

    if (found->version != NULL) {
        details.properties_count = meta_version_properties(meta, found->version, all);
        details.properties = keep(meta, all, details.properties_count * sizeof *all);
    }
    return details;
}

struct dfs_w_details meta_details_of_seen(struct dfs_meta *meta, const struct meta_seen *seen, bool is_readable)
{
    if (seen->view.tick == DFS_TICK_INDEX)
        return (struct dfs_w_details){0};
    const struct meta_version *version = meta_past_version(meta->ns, &seen->past);
    struct dfs_w_details details = describe(meta, version, meta_past_attributes(meta->ns, &seen->past), is_readable);
    struct dfs_w_property all[DFS_PROPERTIES_MAX];

    details.properties_count = meta_past_properties(meta, &seen->past, all);
    details.properties = keep(meta, all, details.properties_count * sizeof *all);
    if (version == NULL && !seen->past.is_folder) { /* a damaged journal has lost it */
        details.key = seen->past.meaning.subject.file;
        details.is_lost = 1;
    }
    return details;
}

/* A short property takes much more of the client's DFS_DECODE_BYTES_MAX than of the frame. */
size_t meta_details_bytes(const struct dfs_w_details *details)
{
    return dfs_encoded_bytes(&dfs_layout_details, details) +
           details->properties_count * sizeof *details->properties / 4;
}

bool meta_details_afford(const struct dfs_meta *meta, const struct dfs_w_item *item, uint64_t *work)
{
    const bool is_first = *work == 0;

    *work += item->blocks;
    return is_first || *work <= meta->config.bounds.fsck_blocks;
}
