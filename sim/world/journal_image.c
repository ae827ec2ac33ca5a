#include "sim/world/journal_image.h"

#include "core/base/assert.h"
#include "core/base/cursor.h"
#include "core/base/mem.h"
#include "core/meta/journal/epochs.h"

/* The checkpoint, its epoch, and the segment that would follow it. */
#define FIRST 1

/* Replay goes on behind this batch. */
#define BATCH 1

/* A piece is written when it is longer than this. Then the largest record still fits into a batch. */
#define PIECE_BYTES (META_BATCH_BYTES_MAX / 2)

struct sim_image {
    uint64_t sequence;
    uint64_t records;
    uint64_t chunks;
    uint8_t *bytes; /* the file, and the piece that is being filled */
    size_t room;
    size_t begin; /* of that piece */
    size_t count; /* of it, with room for its header */
    uint32_t piece_records;
};

static void piece_begin(struct sim_image *image)
{
    image->count = META_BATCH_HEADER_BYTES;
    image->piece_records = 0;
    if (image->room < image->begin + META_BATCH_BYTES_MAX) {
        image->room = 2 * (image->begin + META_BATCH_BYTES_MAX);
        image->bytes = dfs_realloc_array(image->bytes, image->room, 1);
    }
}

static void piece_end(struct sim_image *image)
{
    const struct meta_batch batch = {.magic = META_MAGIC_CHECKPOINT,
                                     .number = ++image->chunks,
                                     .epoch = FIRST,
                                     .segment = FIRST,
                                     .bytes = (uint32_t)(image->count - META_BATCH_HEADER_BYTES),
                                     .records = image->piece_records};

    image->begin += meta_batch_seal(&batch, image->bytes + image->begin, META_BATCH_BYTES_MAX);
}

void sim_image_put(struct sim_image *image, enum meta_record_number number, const void *record)
{
    struct dfs_wr w = dfs_wr_make(image->bytes + image->begin + image->count, META_BATCH_BYTES_MAX - image->count);

    meta_record_encode(number, record, &w);
    DFS_ASSERT(!w.bad);
    image->count += dfs_wr_count(&w);
    image->piece_records++;
    image->records++;
    if (image->count > PIECE_BYTES) {
        piece_end(image);
        piece_begin(image);
    }
}

struct sim_image *sim_image_new(const struct dfs_id *cluster, uint64_t mark, uint64_t sequence,
                                struct meta_r_format format)
{
    struct sim_image *image = dfs_alloc_zero(sizeof *image);

    image->sequence = sequence;
    piece_begin(image);
    sim_image_put(image, META_RECORD_CHECKPOINT,
                  &(struct meta_r_checkpoint){.cluster = *cluster,
                                              .number = FIRST,
                                              .epoch = FIRST,
                                              .sequence = sequence,
                                              .batch = BATCH + 1,
                                              .segment = FIRST,
                                              .position = (uint64_t)FIRST << 40 | BATCH});
    sim_image_put(image, META_RECORD_FORMAT, &format);
    sim_image_put(image, META_RECORD_EPOCH,
                  &(struct meta_r_epoch){.mark = mark, .epoch = FIRST, .batch_end = META_EPOCH_RUNS});
    return image;
}

void sim_image_end(struct sim_image *image, struct sim_disk *disk)
{
    char name[DFS_FILE_NAME_BYTES_MAX];

    sim_image_put(
        image, META_RECORD_CHECKPOINT_END,
        &(struct meta_r_checkpoint_end){.number = FIRST, .records = image->records, .sequence = image->sequence});
    if (image->count > META_BATCH_HEADER_BYTES)
        piece_end(image);
    meta_checkpoint_name(FIRST, name);
    sim_disk_put(disk, name, image->bytes, image->begin);
    dfs_free(image->bytes);
    dfs_free(image);
}
