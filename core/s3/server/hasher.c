#include "core/s3/server/hasher.h"

#include "core/base/mem.h"
#include "core/base/minmax.h"

/* Further jobs run in the machine's own thread. This bounds the memory that jobs of closed spools hold. */
#define JOBS_MAX 32

struct s3_hasher *s3_hasher_new(struct s3_spool *spool)
{
    DFS_ASSERT(spool->hasher == NULL);
    spool->hasher = dfs_alloc(sizeof *spool->hasher);
    *spool->hasher = (struct s3_hasher){.spool = spool, .piece_bytes = spool->buffers->piece_bytes};
    dfs_list_init(&spool->hasher->link);
    return spool->hasher;
}

void s3_hasher_close(struct s3_hasher *hasher)
{
    hasher->spool = NULL;
    if (hasher->bytes > 0)
        return;
    s3_hash_close(&hasher->md5);
    s3_hash_close(&hasher->sha256);
    s3_hash_close(&hasher->checksum);
    dfs_free(hasher);
}

static void begin_job(struct s3_hasher *hasher, size_t bytes)
{
    const struct s3_spool *spool = hasher->spool;
    const uint64_t first = hasher->offset / hasher->piece_bytes;

    DFS_ASSERT(hasher->offset % hasher->piece_bytes == 0 && first >= spool->first);
    hasher->bytes = bytes;
    hasher->token = ++spool->buffers->last_token;
    for (uint32_t i = 0; (size_t)i * hasher->piece_bytes < bytes; i++)
        hasher->pieces[i] = dfs_buf_ref(spool->pieces[first - spool->first + i]);
}

/* Runs in any thread. */
static void run_job(void *job)
{
    struct s3_hasher *hasher = job;

    for (size_t done = 0; done < hasher->bytes; done += hasher->piece_bytes) {
        const uint8_t *bytes = hasher->pieces[done / hasher->piece_bytes]->bytes;
        const size_t count = dfs_min(hasher->bytes - done, hasher->piece_bytes);

        s3_hash_add(&hasher->md5, bytes, count);
        s3_hash_add(&hasher->sha256, bytes, count);
        s3_hash_add(&hasher->checksum, bytes, count);
    }
}

static void end_job(struct s3_hasher *hasher)
{
    for (uint32_t i = 0; (size_t)i * hasher->piece_bytes < hasher->bytes; i++)
        dfs_buf_unref(hasher->pieces[i]);
    dfs_list_remove(&hasher->link);
    hasher->offset += hasher->bytes;
    hasher->bytes = 0;
}

void s3_hasher_advance(struct s3_hasher *hasher, const struct dfs_env *env, uint64_t end, bool is_urgent)
{
    struct s3_buffers *buffers = hasher->spool->buffers;
    const size_t most = (size_t)S3_HASHER_PIECES * hasher->piece_bytes;

    while (hasher->bytes == 0 && end - hasher->offset >= (is_urgent ? 1 : most)) {
        begin_job(hasher, dfs_min(end - hasher->offset, most));
        if (buffers->hashing_count < JOBS_MAX &&
            env->local->offload(env->ctx, run_job, hasher, hasher->bytes, hasher->token)) {
            dfs_list_push(&buffers->hashing, &hasher->link);
            buffers->hashing_count++;
        } else {
            run_job(hasher);
            end_job(hasher);
        }
    }
}

struct s3_spool *s3_hasher_on_done(struct s3_buffers *buffers, uint64_t token)
{
    dfs_list_each(at, &buffers->hashing)
    {
        struct s3_hasher *hasher = dfs_container_of(at, struct s3_hasher, link);
        struct s3_spool *spool = hasher->spool;

        if (hasher->token != token)
            continue;
        buffers->hashing_count--;
        end_job(hasher);
        if (spool == NULL)
            s3_hasher_close(hasher);
        return spool;
    }
    dfs_unreachable("unknown job");
}
