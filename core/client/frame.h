/*
 * frame.h - one frame of a block in memory, and the CPU work on it: encryption, checksums and tags.
 *
 * The work on a sealed frame is offered to the host, which may do it in another thread. It uses only the frame and the
 * bytes of its buffer. While its job runs, the client touches nothing but `link` and `references`.
 */
#ifndef DFS_CORE_CLIENT_FRAME_H
#define DFS_CORE_CLIENT_FRAME_H

#include "core/base/buf.h"
#include "core/base/mac.h"
#include "core/client/local.h"
#include "core/wire/message.h"

enum client_frame_verdict { CLIENT_FRAME_GOOD, CLIENT_FRAME_BAD_CHECKSUM, CLIENT_FRAME_BAD_SEAL };

struct client_frame {
    struct dfs_list link; /* for its holder */
    uint32_t references;
    struct client_job job;
    struct dfs_buf *buf;
    uint32_t offset; /* in the block as data servers have it */
    uint32_t bytes;  /* likewise */
    bool is_sealed;
    struct dfs_key key; /* of the block */
    uint32_t crcs_count;
    struct dfs_w_crc crcs[DFS_CHUNKS_PER_FRAME_MAX + 1]; /* of the part of each chunk that is in the frame */

    /* A download */
    enum client_frame_verdict verdict;

    /* An upload */
    uint32_t plain_at; /* where the source has put its bytes in the buffer */
    uint32_t plain_bytes;
    uint32_t attempt; /* for which the checksums and tags are made; 0: none yet */
    uint32_t tag_keys_count;
    struct dfs_key tag_keys[DFS_REPLICAS_MAX];
    uint32_t tags_count;
    struct dfs_w_tag tags[DFS_CHUNKS_PER_FRAME_MAX * DFS_REPLICAS_MAX];
};

/* The frame has one reference, and takes its own of `buf`. `key` is that of a sealed block, or NULL. */
struct client_frame *dfs_client_frame_new(struct dfs_buf *buf, uint32_t offset, const struct dfs_key *key);
void dfs_client_frame_unref(struct client_frame *frame); /* NULL is fine */

/* Names the attempt that will send the frame, and a tag key for each replica that checks tags. */
void dfs_client_frame_address(struct client_frame *frame, uint32_t attempt, const struct dfs_key *tag_keys,
                              uint32_t tag_keys_count);

/* Makes the checksums and tags for that attempt at once. */
void dfs_client_frame_sign(struct client_frame *frame);

/* The next two either finish at once, or start the frame's job. Then `local` reports when it has finished. */

/* Seals the source's bytes if the frame has a key, and signs the frame if it has an attempt. */
void dfs_client_frame_close(struct client_frame *frame, struct client_local *local, uint32_t plain_at,
                            uint32_t plain_bytes);

/* Verifies a received frame, and sets `verdict`. The file's bytes then start at the beginning of the buffer. */
void dfs_client_frame_open(struct client_frame *frame, struct client_local *local, const struct dfs_m_block_data *head);

/* The checksum of a signed or good frame, without its first `skip` bytes. A sealed frame skips only whole chunks. */
uint32_t dfs_client_frame_crc(const struct client_frame *frame, uint32_t skip);

#endif
