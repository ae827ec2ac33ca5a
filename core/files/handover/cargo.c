#include "core/files/handover/cargo.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/env/marks.h"
#include "core/files/state/suspension.h"

#include <string.h>

/* Of all files together. The state is copied while programs wait. */
#define BYTES_MAX (UINT64_C(64) << 20)
#define PIECE_BYTES DFS_FRAME_BULK_BYTES_MAX

struct cargo {
    uint64_t change; /* no two files have the same */
    struct dfs_list link;
    struct files_dirty *busy; /* pinned while its stage is read or written; or NULL */
    struct files_join join;
    uint64_t bytes;
    struct dfs_buf **pieces;
};

struct files_cargoes {
    struct dfs_buf_pool pool;
    struct dfs_map by_change;
    struct dfs_list all;
    uint64_t bytes;
};

static size_t pieces_of(uint64_t bytes)
{
    return (size_t)((bytes + PIECE_BYTES - 1) / PIECE_BYTES);
}

static size_t piece_bytes(const struct cargo *cargo, size_t index)
{
    return (size_t)dfs_min(PIECE_BYTES, cargo->bytes - (uint64_t)index * PIECE_BYTES);
}

static struct cargo *cargo_of(const struct files_dirty *dirty)
{
    return dirty->files->cargoes != NULL ? dfs_map_find(&dirty->files->cargoes->by_change, &dirty->change) : NULL;
}

static void cargo_free(struct files_cargoes *cargoes, struct cargo *cargo)
{
    for (size_t i = 0; i < pieces_of(cargo->bytes); i++)
        dfs_buf_unref(cargo->pieces[i]);
    cargoes->bytes -= cargo->bytes;
    (void)dfs_map_remove(&cargoes->by_change, &cargo->change);
    dfs_list_remove(&cargo->link);
    dfs_free(cargo->pieces);
    dfs_free(cargo);
}

/* NULL: there would be too many bytes. */
static struct cargo *cargo_new(const struct files_dirty *dirty)
{
    struct dfs_files *files = dirty->files;

    if (files->cargoes == NULL) {
        files->cargoes = dfs_alloc_zero(sizeof *files->cargoes);
        dfs_buf_pool_init(&files->cargoes->pool, SIZE_MAX / 2);
        dfs_map_init(&files->cargoes->by_change, offsetof(struct cargo, change), sizeof(uint64_t), files->seed);
        dfs_list_init(&files->cargoes->all);
    }
    if (dirty->edits.written.bytes > BYTES_MAX - files->cargoes->bytes)
        return NULL;
    struct cargo *cargo = dfs_alloc_zero(sizeof *cargo);

    cargo->change = dirty->change;
    cargo->bytes = dirty->edits.written.bytes;
    cargo->pieces = dfs_alloc_zero_array(pieces_of(cargo->bytes), sizeof(struct dfs_buf *));
    for (size_t i = 0; i < pieces_of(cargo->bytes); i++)
        cargo->pieces[i] = dfs_buf_new(&files->cargoes->pool, piece_bytes(cargo, i));
    files->cargoes->bytes += cargo->bytes;
    dfs_map_insert(&files->cargoes->by_change, cargo);
    dfs_list_push(&files->cargoes->all, &cargo->link);
    return cargo;
}

/* Between the cargo and the stage ---------------------------------------------------------------------------------- */

/* Moves `bytes` at `offset` of the file from or to `piece`. */
typedef void move_part(struct cargo *cargo, uint64_t offset, struct dfs_buf *piece, size_t piece_offset, size_t bytes);

static void move_all(struct cargo *cargo, struct files_dirty *dirty, move_part *move, void (*done)(struct files_join *))
{
    uint64_t position = 0;

    cargo->busy = dirty;
    cargo->join = (struct files_join){.open = 1, .done = done};
    dirty->pins++;
    for (const struct files_extent *range = dfs_files_extents_find(&dirty->edits.written, 0); range != NULL;
         range = dfs_files_extents_next(range)) {
        for (uint64_t offset = range->from; offset < range->to && !dfs_files_extent_is_zeros(range);) {
            const size_t bytes = (size_t)dfs_min(range->to - offset, PIECE_BYTES - position % PIECE_BYTES);

            move(cargo, offset, cargo->pieces[position / PIECE_BYTES], (size_t)(position % PIECE_BYTES), bytes);
            offset += bytes;
            position += bytes;
        }
    }
    DFS_ASSERT(position == cargo->bytes);
    dfs_files_joined(&cargo->join, DFS_OK);
}

static struct files_dirty *release(struct cargo *cargo)
{
    struct files_dirty *dirty = cargo->busy;

    cargo->busy = NULL;
    dirty->pins--;
    dfs_files_dirty_due(dirty);
    return dirty;
}

static void read_part(struct cargo *cargo, uint64_t offset, struct dfs_buf *piece, size_t piece_offset, size_t bytes)
{
    dfs_files_dirty_copy(cargo->busy, &cargo->busy->extents, offset, piece, piece_offset, bytes, &cargo->join);
}

static void on_read(struct files_join *join)
{
    struct cargo *cargo = dfs_container_of(join, struct cargo, join);
    const struct files_dirty *dirty = release(cargo);

    if (join->status != DFS_OK)
        dfs_files_suspension_refuse(dirty->files, dirty->node, "its refused writes cannot be read from the cache");
    if (join->status != DFS_OK || dirty->files->suspension == NULL)
        cargo_free(dirty->files->cargoes, cargo);
}

void dfs_files_cargo_collect(struct files_dirty *dirty)
{
    struct cargo *cargo = cargo_of(dirty);

    DFS_ASSERT(dirty->phase == FILES_DIRTY_IDLE && dirty->lost == DFS_OK && dirty->edits.written.bytes > 0);
    if (cargo != NULL && (cargo->busy != NULL || cargo->bytes == dirty->edits.written.bytes))
        return;
    if (cargo != NULL) /* appends were taken back */
        cargo_free(dirty->files->cargoes, cargo);
    cargo = cargo_new(dirty);
    if (cargo != NULL)
        move_all(cargo, dirty, read_part, on_read);
    else
        dfs_files_suspension_refuse(
            dirty->files, dirty->node,
            "over 64 MiB of writes were refused for lack of space; free some, or close the file");
}

bool dfs_files_cargo_is_ready(const struct files_dirty *dirty)
{
    const struct cargo *cargo = cargo_of(dirty);

    return cargo != NULL && cargo->busy == NULL && cargo->bytes == dirty->edits.written.bytes;
}

static void write_part(struct cargo *cargo, uint64_t offset, struct dfs_buf *piece, size_t piece_offset, size_t bytes)
{
    struct files_dirty *dirty = cargo->busy;
    uint64_t position;

    if (!dfs_files_stage_take(dirty->stage, bytes, &position)) {
        cargo->join.status = DFS_NO_SPACE;
        return;
    }
    dfs_files_extents_put(&dirty->extents, offset, offset + bytes, position);
    dfs_files_stage_write(dirty->stage, position, piece, piece_offset, bytes, &cargo->join);
}

static void on_written(struct files_join *join)
{
    struct cargo *cargo = dfs_container_of(join, struct cargo, join);
    struct files_dirty *dirty = release(cargo);

    if (join->status != DFS_OK)
        dfs_files_dirty_lose(dirty, 0, dirty->size_bytes, join->status);
    cargo_free(dirty->files->cargoes, cargo);
}

void dfs_files_cargo_unload(struct files_dirty *dirty)
{
    struct cargo *cargo = cargo_of(dirty);

    if (cargo == NULL || dirty->edits.written.bytes == 0)
        return;
    DFS_MARK(&dirty->files->adapter.env, REPLACEMENT_CARRIES_DATA);
    move_all(cargo, dirty, write_part, on_written);
}

/* The saved state -------------------------------------------------------------------------------------------------- */

void dfs_files_cargo_carry(struct files_codec *codec, struct files_dirty *dirty)
{
    const bool is_complete = dirty->edits.written.bytes <= dfs_rd_left(&codec->in) && cargo_of(dirty) == NULL;
    struct cargo *cargo = !codec->loads ? cargo_of(dirty) : is_complete ? cargo_new(dirty) : NULL;

    DFS_ASSERT(codec->loads || dfs_files_cargo_is_ready(dirty));
    (void)dfs_files_codec_expect(codec, cargo != NULL, "refused writes");
    for (size_t i = 0; cargo != NULL && i < pieces_of(cargo->bytes); i++) {
        const size_t bytes = piece_bytes(cargo, i);

        if (codec->loads) {
            memcpy(cargo->pieces[i]->bytes, dfs_rd_bytes(&codec->in, bytes), bytes);
        } else {
            dfs_files_codec_reserve(codec, bytes);
            dfs_wr_bytes(&codec->out, cargo->pieces[i]->bytes, bytes);
        }
    }
}

void dfs_files_cargoes_drop(struct dfs_files *files)
{
    if (files->cargoes == NULL)
        return;
    dfs_list_each(at, &files->cargoes->all)
    {
        struct cargo *cargo = dfs_container_of(at, struct cargo, link);

        if (cargo->busy == NULL)
            cargo_free(files->cargoes, cargo);
    }
}

void dfs_files_cargoes_close(struct dfs_files *files)
{
    if (files->cargoes == NULL)
        return;
    dfs_files_cargoes_drop(files);
    DFS_ASSERT(dfs_list_empty(&files->cargoes->all));
    dfs_map_close(&files->cargoes->by_change);
    dfs_buf_pool_close(&files->cargoes->pool);
    dfs_free(files->cargoes);
}
