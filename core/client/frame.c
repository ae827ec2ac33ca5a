#include "core/client/frame.h"

#include "core/base/assert.h"
#include "core/base/crc32c.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "core/base/seal.h"
#include "core/base/tag.h"
#include "core/wire/grant.h"

#include <string.h>

static void release(struct client_job *job)
{
    dfs_client_frame_unref(dfs_container_of(job, struct client_frame, job));
}

struct client_frame *dfs_client_frame_new(struct dfs_buf *buf, uint32_t offset, const struct dfs_key *key)
{
    struct client_frame *frame = dfs_alloc_zero(sizeof *frame);

    DFS_ASSERT(key == NULL || offset % DFS_CHUNK_BYTES == 0);
    dfs_list_init(&frame->link);
    frame->references = 1;
    frame->job.release = release;
    frame->buf = dfs_buf_ref(buf);
    frame->offset = offset;
    frame->is_sealed = key != NULL;
    if (key != NULL)
        frame->key = *key;
    return frame;
}

void dfs_client_frame_unref(struct client_frame *frame)
{
    if (frame == NULL || --frame->references > 0)
        return;
    DFS_ASSERT(!dfs_list_linked(&frame->link));
    dfs_buf_unref(frame->buf);
    dfs_wipe(&frame->key, sizeof frame->key);
    dfs_wipe(frame->tag_keys, sizeof frame->tag_keys);
    dfs_free(frame);
}

/* How many bytes from `at` on belong to the same chunk. */
static uint32_t piece_at(const struct client_frame *frame, uint32_t at)
{
    return (uint32_t)dfs_min(frame->bytes - at, DFS_CHUNK_BYTES - (frame->offset + at) % DFS_CHUNK_BYTES);
}

uint32_t dfs_client_frame_crc(const struct client_frame *frame, uint32_t skip)
{
    uint32_t piece = skip / DFS_CHUNK_BYTES;

    DFS_ASSERT(!frame->job.is_running && skip < frame->bytes);
    if (skip > 0 && !frame->is_sealed)
        return dfs_crc32c(0, frame->buf->bytes + skip, frame->bytes - skip);
    DFS_ASSERT(skip % DFS_CHUNK_BYTES == 0);
    uint32_t crc = frame->crcs[piece++].crc32c;

    for (uint32_t at = skip + piece_at(frame, skip); at < frame->bytes; at += piece_at(frame, at))
        crc = dfs_crc32c_combine(crc, frame->crcs[piece++].crc32c, piece_at(frame, at));
    return crc;
}

/* Checksums alone cost less than a handover. */
static void run(struct client_frame *frame, struct client_local *local, void (*work)(void *job))
{
    if (frame->is_sealed && dfs_client_offload(local, &frame->job, work, frame->bytes))
        frame->references++;
    else
        work(&frame->job);
}

/* Uploads ---------------------------------------------------------------------------------------------------------- */

void dfs_client_frame_address(struct client_frame *frame, uint32_t attempt, const struct dfs_key *tag_keys,
                              uint32_t tag_keys_count)
{
    DFS_ASSERT(!frame->job.is_running && attempt > 0 && tag_keys_count <= DFS_REPLICAS_MAX);
    frame->attempt = attempt;
    frame->tag_keys_count = tag_keys_count;
    memcpy(frame->tag_keys, tag_keys, tag_keys_count * sizeof *tag_keys);
}

void dfs_client_frame_sign(struct client_frame *frame)
{
    struct dfs_tagger tagger = {.keys = NULL};
    uint32_t sums[DFS_CHUNKS_PER_FRAME_MAX];

    frame->crcs_count = (uint32_t)dfs_crc32c_chunks(frame->buf->bytes, frame->bytes, sums, DFS_CHUNKS_PER_FRAME_MAX);
    frame->tags_count = 0;
    for (uint32_t chunk = 0; chunk < frame->crcs_count; chunk++) {
        const uint32_t at = chunk * DFS_CHUNK_BYTES;
        const uint64_t number = dfs_chunk_tag_number(frame->attempt, (frame->offset + at) / DFS_CHUNK_BYTES);

        frame->crcs[chunk].crc32c = sums[chunk];
        for (uint32_t i = 0; i < frame->tag_keys_count; i++)
            dfs_tag_make(&tagger, &frame->tag_keys[i], number, frame->buf->bytes + at, piece_at(frame, at),
                         frame->tags[frame->tags_count++].bytes);
    }
    dfs_tagger_close(&tagger);
}

static void work_close(void *job)
{
    struct client_frame *frame = dfs_container_of((struct client_job *)job, struct client_frame, job);

    if (frame->is_sealed) {
        struct dfs_seal *seal = dfs_seal_new(&frame->key);

        (void)dfs_seal_close(seal, frame->offset / DFS_CHUNK_BYTES, frame->buf->bytes, frame->plain_at,
                             frame->plain_bytes);
        dfs_seal_free(seal);
    }
    if (frame->attempt != 0)
        dfs_client_frame_sign(frame);
}

void dfs_client_frame_close(struct client_frame *frame, struct client_local *local, uint32_t plain_at,
                            uint32_t plain_bytes)
{
    DFS_ASSERT(plain_bytes > 0 && frame->offset % DFS_CHUNK_BYTES == 0);
    frame->plain_at = plain_at;
    frame->plain_bytes = plain_bytes;
    frame->bytes = frame->is_sealed ? dfs_seal_bytes(plain_bytes) : plain_bytes;
    frame->buf->count = frame->bytes;
    run(frame, local, work_close);
}

/* Downloads -------------------------------------------------------------------------------------------------------- */

static bool checksums_match(const struct client_frame *frame)
{
    uint32_t piece = 0;

    for (uint32_t at = 0; at < frame->bytes; at += piece_at(frame, at)) {
        if (piece == frame->crcs_count ||
            dfs_crc32c(0, frame->buf->bytes + at, piece_at(frame, at)) != frame->crcs[piece++].crc32c)
            return false;
    }
    return piece == frame->crcs_count;
}

static void work_open(void *job)
{
    struct client_frame *frame = dfs_container_of((struct client_job *)job, struct client_frame, job);

    if (!checksums_match(frame)) {
        frame->verdict = CLIENT_FRAME_BAD_CHECKSUM;
    } else if (frame->is_sealed) {
        struct dfs_seal *seal = dfs_seal_new(&frame->key);

        if (!dfs_seal_open(seal, frame->offset / DFS_CHUNK_BYTES, frame->buf->bytes, frame->bytes))
            frame->verdict = CLIENT_FRAME_BAD_SEAL;
        dfs_seal_free(seal);
    }
}

void dfs_client_frame_open(struct client_frame *frame, struct client_local *local, const struct dfs_m_block_data *head)
{
    DFS_ASSERT(frame->buf->count > 0 && head->crcs_count <= DFS_CHUNKS_PER_FRAME_MAX + 1); /* the schema's limit */
    frame->bytes = (uint32_t)frame->buf->count;
    frame->crcs_count = head->crcs_count;
    for (uint32_t i = 0; i < head->crcs_count; i++)
        frame->crcs[i] = head->crcs[i];
    run(frame, local, work_open);
}
