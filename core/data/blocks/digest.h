/* digest.h - the SHA-256 of a block, computed piece by piece in the host's I/O threads. */
#ifndef DFS_CORE_DATA_BLOCKS_DIGEST_H
#define DFS_CORE_DATA_BLOCKS_DIGEST_H

#include "core/env/env.h"
#include "core/wire/schema/replicas.h"

struct data_digest {
    struct evp_md_ctx_st *context; /* NULL: closed */
    struct dfs_buf *buf;           /* the piece that a thread is hashing; NULL: none */
    uint32_t offset;
    uint32_t count;
};

void data_digest_init(struct data_digest *digest);
/* Not while a thread has a piece, unless the machine has ended. Harmless on a zeroed one. */
void data_digest_close(struct data_digest *digest);

/* true: a thread has taken the piece. Call data_digest_added at the EV_SOURCE with this token, and nothing before. */
[[nodiscard]] bool data_digest_add(struct data_digest *digest, const struct dfs_env *env, struct dfs_buf *buf,
                                   uint32_t offset, uint32_t count, uint64_t token);
void data_digest_added(struct data_digest *digest);

void data_digest_finish(struct data_digest *digest, uint8_t ret_bytes[DFS_DIGEST_BYTES]);

#endif
