#include "sim/model/keys.h"

#include "core/base/assert.h"

#include <openssl/hmac.h>
#include <string.h>

static struct dfs_key hmac(const struct dfs_key *key, const void *bytes, size_t count)
{
    struct dfs_key tag;

    DFS_ASSERT(HMAC(EVP_sha256(), key->bytes, sizeof key->bytes, bytes, count, tag.bytes, NULL) != NULL);
    return tag;
}

/* No salt, and one block of output. */
static struct dfs_key derive(const struct dfs_key *from, const char *label, const void *context, size_t context_bytes)
{
    const struct dfs_key extracted = hmac(&(struct dfs_key){{0}}, from->bytes, sizeof from->bytes);
    const size_t label_bytes = strlen(label);
    uint8_t info[64];

    memcpy(info, label, label_bytes + 1);
    memcpy(info + label_bytes, context, context_bytes);
    info[label_bytes + context_bytes] = 1;
    return hmac(&extracted, info, label_bytes + context_bytes + 1);
}

struct dfs_key sim_file_key(const struct dfs_key *secret, const struct dfs_id *cluster, const struct dfs_id *file)
{
    const struct dfs_id ids[] = {*cluster, *file};

    return derive(secret, "dfs sealed file", ids, sizeof ids);
}

struct dfs_key sim_block_key(const struct dfs_key *file_key, uint32_t index)
{
    const uint8_t number[] = {(uint8_t)(index >> 24), (uint8_t)(index >> 16), (uint8_t)(index >> 8), (uint8_t)index};

    return derive(file_key, "dfs sealed block", number, sizeof number);
}
