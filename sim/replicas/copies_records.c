/*
 * The records of versions and blocks, and which versions share a block.
 */
#include "sim/replicas/copies_internal.h"

#include "core/base/mem.h"

#include <string.h>

/* NULL: the file was never seen. */
static struct sim_copies_about *about_find(const struct sim_copies *copies, const struct dfs_id *file)
{
    struct sim_about *about = sim_files_find(copies->files, file);

    return about == NULL ? NULL : sim_about_part(about, copies->part);
}

static struct sim_copies_about *about_of(struct sim_copies *copies, const struct dfs_id *file)
{
    return sim_about_part(sim_files_of(copies->files, file), copies->part);
}

static bool is_block(const struct sim_block *block, const struct dfs_block_id *id)
{
    return block->id.index == id->index && block->id.generation == id->generation &&
           dfs_id_equal(&block->id.file, &id->file);
}

struct sim_block *sim_block_find(const struct sim_copies *copies, const struct dfs_block_id *id)
{
    struct sim_copies_about *about = about_find(copies, &id->file);

    if (about == NULL || !about->has_block)
        return NULL;
    return is_block(&about->block, id) ? &about->block : dfs_map_find(&copies->blocks_by_id, id);
}

struct sim_block *sim_block_of(struct sim_copies *copies, const struct dfs_block_id *id)
{
    struct sim_copies_about *about = about_of(copies, &id->file);
    struct sim_block *block;

    if (!about->has_block) {
        about->has_block = true;
        about->block.id = *id;
        return &about->block;
    }
    block = sim_block_find(copies, id);
    if (block != NULL)
        return block;
    block = dfs_alloc_zero(sizeof *block);
    block->id = *id;
    dfs_map_insert(&copies->blocks_by_id, block);
    if (copies->blocks_count == copies->blocks_room) {
        copies->blocks_room = copies->blocks_room == 0 ? 64 : copies->blocks_room * 2;
        copies->blocks = dfs_realloc_array(copies->blocks, copies->blocks_room, sizeof(struct sim_block *));
    }
    copies->blocks[copies->blocks_count++] = block;
    return block;
}

const struct sim_block *sim_copies_block(const struct sim_copies *copies, const struct dfs_block_id *id)
{
    return sim_block_find(copies, id);
}

void sim_block_share(struct sim_block *block, struct sim_version *version)
{
    struct sim_sharer *sharer = dfs_alloc(sizeof *sharer);

    *sharer = (struct sim_sharer){.version = version, .next = block->sharers};
    block->sharers = sharer;
}

static void holders_free(struct sim_block *block)
{
    if (block->holders != block->holders_own)
        dfs_free(block->holders);
}

void sim_block_grow_holders(struct sim_block *block)
{
    struct sim_holder *more;

    if (block->holders == NULL) {
        block->holders = block->holders_own;
        block->holders_room = SIM_HOLDERS_OWN;
        return;
    }
    block->holders_room *= 2;
    more = dfs_alloc_zero_array(block->holders_room, sizeof *more);
    memcpy(more, block->holders, block->holders_count * sizeof *more);
    holders_free(block);
    block->holders = more;
}

struct sim_version *sim_version_of(struct sim_copies *copies, const struct dfs_id *file)
{
    struct sim_copies_about *about = about_of(copies, file);
    struct sim_version *version = &about->version;

    if (about->is_heard_of)
        return version;
    about->is_heard_of = true;
    version->file = *file;
    version->path = "";
    dfs_list_init(&version->of_live);
    dfs_list_push(&copies->versions, &version->of_all);
    return version;
}

const struct sim_version *sim_copies_version_of(const struct sim_copies *copies, const struct dfs_id *file)
{
    const struct sim_copies_about *about = about_find(copies, file);

    return about != NULL && about->is_heard_of ? &about->version : NULL;
}

void sim_copies_pin(struct sim_run *run, const struct dfs_id *file, bool pins)
{
    struct sim_copies_about *about = about_find(run->copies, file);

    if (about == NULL || (!pins && about->version.snapshots == 0))
        return;
    about->version.snapshots += pins ? 1 : UINT32_MAX;
    about->version.unpinned_at = pins ? about->version.unpinned_at : sim_world_now(run->world);
}

const struct sim_version *sim_copies_version_next(const struct sim_copies *copies, const struct sim_version *after)
{
    const struct dfs_list *next = after == NULL ? copies->versions.next : after->of_all.next;

    return next == &copies->versions ? NULL : dfs_container_of_const(next, struct sim_version, of_all);
}

void sim_version_resize(struct sim_version *version, uint32_t count)
{
    struct sim_block *const first = version->blocks_count > 0 ? version->blocks[0] : NULL;
    const bool was_own = version->blocks == &version->block_own;

    if (count == version->blocks_count)
        return;
    if (count <= 1) {
        if (!was_own)
            dfs_free(version->blocks);
        version->blocks = &version->block_own;
    } else {
        version->blocks = dfs_realloc_array(was_own ? NULL : version->blocks, count, sizeof(struct sim_block *));
    }
    if (count > 0)
        version->blocks[0] = first;
    for (uint32_t i = version->blocks_count > 0 ? version->blocks_count : 1; i < count; i++)
        version->blocks[i] = NULL;
    version->blocks_count = count;
}

/* Is this block one of those that were uploaded for the version? One that nobody has seen may be it. */
static bool was_uploaded_for(const struct sim_version *version, const struct dfs_block_id *id)
{
    const bool has_own = version->own != NULL || version->is_sliced;
    struct sim_block *const *blocks = has_own ? version->own : version->blocks;
    const uint32_t count = has_own ? version->own_count : version->blocks_count;

    for (uint32_t i = 0; version->is_edit && i < version->blocks_count; i++) {
        if (is_block(version->blocks[i], id))
            return true;
    }

    return (!version->is_edit || version->is_sliced) && blocks != NULL && id->index < count &&
           (blocks[id->index] == NULL || blocks[id->index]->id.generation == id->generation);
}

const struct sim_version *sim_copies_owner(const struct sim_run *run, const struct dfs_block_id *block,
                                           bool (*is_wanted)(const struct sim_run *run,
                                                             const struct sim_version *version))
{
    const struct sim_version *version = sim_copies_version_of(run->copies, &block->file);
    const struct sim_block *known = sim_block_find(run->copies, block);

    if (version != NULL && was_uploaded_for(version, block) && is_wanted(run, version))
        return version;
    for (const struct sim_sharer *at = known == NULL ? NULL : known->sharers; at != NULL; at = at->next) {
        if (is_wanted(run, at->version))
            return at->version;
    }
    return NULL;
}

static void shared_add(const struct sim_block *block, void (*seen)(void *arg, const struct sim_block *block), void *arg)
{
    if (block->sharers != NULL)
        seen(arg, block);
}

void sim_copies_shared_each(struct sim_run *run, void (*seen)(void *arg, const struct sim_block *block), void *arg)
{
    const struct sim_copies *copies = run->copies;

    for (size_t i = 0; i < copies->files->count; i++) {
        const struct sim_copies_about *about = sim_about_part(copies->files->all[i], copies->part);

        if (about->has_block)
            shared_add(&about->block, seen, arg);
    }
    for (size_t i = 0; i < copies->blocks_count; i++)
        shared_add(copies->blocks[i], seen, arg);
}

static void version_close(struct sim_version *version)
{
    if (version->blocks != &version->block_own)
        dfs_free(version->blocks);
    dfs_free(version->own);
    dfs_free(version->links);
    while (version->stays != NULL) {
        struct sim_stay *stay = version->stays;

        version->stays = stay->before;
        dfs_free(stay);
    }
}

static void sharers_free(struct sim_block *block)
{
    while (block->sharers != NULL) {
        struct sim_sharer *first = block->sharers;

        block->sharers = first->next;
        dfs_free(first);
    }
}

void sim_records_close(struct sim_copies *copies)
{
    for (size_t i = 0; i < copies->blocks_count; i++) {
        dfs_free(copies->blocks[i]->stripe);
        holders_free(copies->blocks[i]);
        sharers_free(copies->blocks[i]);
        dfs_free(copies->blocks[i]);
    }
    for (size_t i = 0; i < copies->files->count; i++) {
        struct sim_copies_about *about = sim_about_part(copies->files->all[i], copies->part);

        version_close(&about->version);
        dfs_free(about->block.stripe);
        holders_free(&about->block);
        sharers_free(&about->block);
    }
    dfs_free(copies->blocks);
    dfs_map_close(&copies->blocks_by_id);
}
