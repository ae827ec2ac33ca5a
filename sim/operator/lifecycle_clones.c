/* The step of the lifecycle that clones ranges of current and trashed versions. */
#include "sim/operator/lifecycle_internal.h"

#include "core/meta/persist/slices.h"

#include <string.h>

#define SOURCES_MAX 3

struct clone {
    struct dfs_w_source sources[SOURCES_MAX];
    uint32_t count;
    uint8_t bytes[LIFE_NEW_BYTES_MAX + 16];
    uint32_t size;
    bool is_denied;
};

/* Half of the ranges are whole versions, whose blocks can all be shared. */
static void add_source(struct sim_lifecycle *life, struct clone *clone, bool is_guest)
{
    const struct sim_inodes *model = &life->model;
    const bool is_trashed = !is_guest && model->trash_count > 0 && life_draw(life, 3) == 0;
    const uint32_t name = life_draw_name(life, is_guest && life_draw(life, 8) != 0 ? SIM_ACCESS_READ : 0, true);
    const struct sim_inode_version *version =
        is_trashed ? &model->trash[life_draw(life, model->trash_count)].version : &model->names[name];

    if (version->inode == 0)
        return;
    const bool is_hidden = is_guest && (model->access[name] & SIM_ACCESS_READ) == 0;
    const uint32_t size = version->content->size;
    const uint32_t offset = life_draw(life, 2) == 0 ? 0 : life_draw(life, size);
    const uint32_t length = offset == 0 ? size : life_draw(life, size - offset + 1);

    /* Whether the guest can still read disclosed content by its ID depends on the trash. */
    if ((is_hidden && sim_bytes_set_has(&model->disclosed, version->content)) ||
        length > sizeof clone->bytes - clone->size)
        return;
    clone->is_denied |= is_hidden;
    clone->sources[clone->count++] = (struct dfs_w_source){version->file, offset, length};
    memcpy(clone->bytes + clone->size, version->content->at + offset, length);
    clone->size += length;
}

/* A grant covers a whole block, so the version must use every byte of each. */
static void check_exposure(struct sim_lifecycle *life, const struct dfs_id *file)
{
    const struct dfs_meta *meta = sim_cluster_meta(life->run->cluster);
    const struct meta_version *version =
        meta != NULL && dfs_meta_is_ready(meta) ? meta_namespace_file(meta->ns, file) : NULL;

    for (uint32_t i = 0; version != NULL && i < meta_version_blocks(meta, version); i++) {
        const meta_block_no block = meta_version_block(meta, version, i);
        const uint32_t bytes = meta_block_bytes(meta_blockmap_block(meta->map, block));
        struct meta_slices slices = meta_slices_of(meta, version, 0, UINT64_MAX);
        bool is_used[LIFE_FILE_BYTES_MAX] = {false};
        struct meta_slice slice;

        while (bytes <= sizeof is_used && meta_slices_next(&slices, &slice)) {
            if (slice.block == block)
                memset(is_used + slice.skip, true, slice.length);
        }
        if (bytes > sizeof is_used || memchr(is_used, false, bytes) != NULL)
            sim_console_mismatch(life->owner, "block %u of the clone has bytes that were not to be copied", i);
    }
}

static bool clones_itself(const struct clone *clone, const struct sim_inode_version *target)
{
    return target->inode != 0 && clone->count == 1 && clone->size == target->content->size &&
           dfs_id_equal(&clone->sources[0].file, &target->file);
}

void life_clone(struct sim_lifecycle *life)
{
    struct sim_inodes_change change = {.verb = SIM_INODES_PUT, .is_guest = life_draw(life, 5) < 2};
    struct clone clone = {.count = 0};

    change.name = life_draw_name(life, change.is_guest ? SIM_ACCESS_WRITE : SIM_ACCESS_NONE, life_draw(life, 2));
    for (uint32_t tries = 1 + life_draw(life, SOURCES_MAX); tries > 0; tries--)
        add_source(life, &clone, change.is_guest);
    if (clone.size < 16)
        return;
    const struct dfs_client_clone command = {
        .put = {.path = life->paths[change.name], .ack = DFS_ACK_ALL, .durability = DFS_DURABILITY_SYNC},
        .sources = clone.sources,
        .sources_count = clone.count,
        .shares_all = life_draw(life, 3) == 0};
    struct sim_console *console = change.is_guest ? &life->guest : life->owner;

    change.content = life_content_of(life, clone.bytes, clone.size);
    change.clones_itself =
        SIM_MARK(life->run, CLONE_ONTO_ITSELF, clones_itself(&clone, &life->model.names[change.name]));
    life_subject(life, "the %s clones %u ranges to %s", change.is_guest ? "guest" : "owner", clone.count,
                 life->paths[change.name]);
    life_predict(life, &change);
    /* Without extents, the upload begins before the sources are read, and may be refused for another reason. */
    if (clone.is_denied)
        life->permitted = (life->permitted & ~SIM_STATUS_BIT(DFS_OK)) | SIM_STATUS_BIT(DFS_DENIED);
    if (life_outcome(life, sim_console_call(console, DFS_CLIENT_CLONE, &command, sizeof command)) &&
        !command.shares_all)
        check_exposure(life, &((const struct dfs_m_put_done *)console->reply)->file);
    life_survey(life);
    life_read(life, change.name);
}
