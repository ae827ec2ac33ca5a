#include "core/data/blocks/digest.h"

#include "core/base/assert.h"

#include <openssl/evp.h>

void data_digest_init(struct data_digest *digest)
{
    *digest = (struct data_digest){.context = EVP_MD_CTX_new()};
    const int done = digest->context != NULL ? EVP_DigestInit_ex2(digest->context, EVP_sha256(), NULL) : 0;

    DFS_ASSERT(done == 1);
}

void data_digest_close(struct data_digest *digest)
{
    dfs_buf_unref(digest->buf);
    EVP_MD_CTX_free(digest->context);
    *digest = (struct data_digest){.context = NULL};
}

static void hash_piece(void *job)
{
    const struct data_digest *digest = job;
    const int done = EVP_DigestUpdate(digest->context, digest->buf->bytes + digest->offset, digest->count);

    DFS_ASSERT(done == 1);
}

bool data_digest_add(struct data_digest *digest, const struct dfs_env *env, struct dfs_buf *buf, uint32_t offset,
                     uint32_t count, uint64_t token)
{
    DFS_ASSERT(digest->buf == NULL);
    digest->buf = dfs_buf_ref(buf);
    digest->offset = offset;
    digest->count = count;
    if (env->local != NULL && env->local->offload != NULL &&
        env->local->offload(env->ctx, hash_piece, digest, count, token))
        return true;
    hash_piece(digest);
    data_digest_added(digest);
    return false;
}

void data_digest_added(struct data_digest *digest)
{
    dfs_buf_unref(digest->buf);
    digest->buf = NULL;
}

void data_digest_finish(struct data_digest *digest, uint8_t ret_bytes[DFS_DIGEST_BYTES])
{
    DFS_ASSERT(digest->buf == NULL);
    const int done = EVP_DigestFinal_ex(digest->context, ret_bytes, NULL);

    DFS_ASSERT(done == 1);
}
