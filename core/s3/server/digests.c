#include "core/s3/server/digests.h"

#include "core/base/hash.h"
#include "core/base/mem.h"

#include <string.h>

/* With the default limits, the cache has 262,144 slots in 8 MiB. A new file takes the slot of any older one. */
#define SLOTS_PER_EXCHANGE 256

struct s3_known_digest {
    struct dfs_id file;
    uint8_t md5[S3_MD5_BYTES];
};

static size_t count_slots(const struct dfs_s3 *s3)
{
    return (size_t)s3->config.limits.exchanges * SLOTS_PER_EXCHANGE;
}

static struct s3_known_digest *slot_of(const struct dfs_s3 *s3, const struct dfs_id *file)
{
    return &s3->digests[dfs_hash64(s3->seed, file, sizeof *file) % count_slots(s3)];
}

bool s3_digest_is_missing(const struct dfs_s3 *s3, struct s3_object *object, const struct dfs_w_item *item)
{
    if (item->kind != DFS_KIND_FILE || s3_object_has_etag(object) ||
        item->size_bytes > (uint64_t)S3_DIGEST_PIECES_MAX * s3->config.limits.piece_bytes)
        return false;
    if (item->size_bytes == 0) {
        s3_object_set_md5(object, NULL);
        return false;
    }
    const struct s3_known_digest *known = s3->digests != NULL ? slot_of(s3, &item->file) : NULL;

    if (known == NULL || !dfs_id_equal(&known->file, &item->file))
        return true;
    s3_object_set_md5(object, known->md5);
    return false;
}

static void remember(const struct s3_digest *digest)
{
    struct dfs_s3 *s3 = digest->s3;

    if (s3->digests == NULL)
        s3->digests = dfs_alloc_zero_array(count_slots(s3), sizeof *s3->digests);
    struct s3_known_digest *known = slot_of(s3, &digest->file);

    known->file = digest->file;
    memcpy(known->md5, digest->md5, sizeof known->md5);
}

static void on_read(struct s3_call *call, const struct dfs_client_result *result)
{
    struct s3_digest *digest = dfs_container_of(call, struct s3_digest, call);

    if (result->status == DFS_OK) {
        s3_hash_finish(&digest->hash, digest->md5);
        remember(digest);
    }
    s3_hash_close(&digest->hash);
    digest->done(digest, result);
}

void s3_digest_start(struct s3_digest *digest, struct dfs_s3 *s3, struct s3_client *client, const char *path,
                     const struct dfs_w_item *item, s3_digest_done done)
{
    DFS_ASSERT(digest->call.id == 0 && item->size_bytes > 0);
    *digest = (struct s3_digest){.call = {.hash = &digest->hash}, .s3 = s3, .file = item->file, .done = done};
    s3_hash_init(&digest->hash, s3->hashes, S3_MD5);
    s3_call_start(
        client, &digest->call, DFS_CLIENT_GET,
        &(struct dfs_client_get){
            .path = path, .file = item->file, .last = item->size_bytes - 1, .ordered = true, .use = DFS_GET_OPEN_FILE},
        on_read);
}

void s3_digest_cancel(struct s3_digest *digest)
{
    s3_call_cancel(&digest->call);
    s3_hash_close(&digest->hash);
}

bool s3_digest_was_overtaken(const struct dfs_client_result *result)
{
    return result->status == DFS_NOT_FOUND || result->status == DFS_DENIED;
}
