/*
 * stream.h - bytes of a block file on their way to a connection: read, verified against the block's checksums, sent in frames.
 *
 * One read at a time, while up to `window` frames wait to leave. No byte leaves that was not verified just before. One that does not verify is read once
 * more before the file is called bad: a misdirected read is not a damaged file.
 */
#ifndef DFS_CORE_DATA_NET_STREAM_H
#define DFS_CORE_DATA_NET_STREAM_H

#include "core/data/net/footer.h"
#include "core/data/net/peer.h"

/* What protects the bytes of a block on their way. Zeros: the transport does. */
struct data_guard {
    bool is_sealed; /* as the marks of a buffer (core/base/buf.h) */
    bool is_checked;
    struct dfs_w_tag *tags; /* the writer's, as BLOCK_DATA_2 has them; the owner keeps them, valid below `available` */
    uint32_t tags_each;     /* of one chunk; 0: there are none */
};

/* Verified bytes that come from no file. The stream asks for whole chunks, at most a frame at a time. */
struct data_source {
    /* false: it pumps the stream, or fails it, from a timer. */
    bool (*is_ready)(struct data_source *source, uint32_t offset, uint32_t count);
    void (*take)(struct data_source *source, uint32_t offset, uint32_t count, uint8_t *ret_bytes);
};

/*
 * The owner sets what is marked so, and then pumps. Callbacks:
 *
 * sent_all  every byte was handed to the transport (or verified, without a peer). Called once; may close the stream.
 * failed    reading has failed twice: BLOCK_CORRUPT, BLOCK_MISSING, UNAVAILABLE, IO. Called once; may close the stream.
 * moved     a frame has left, so the other side takes something. May be NULL.
 * verified  without a peer: the next bytes. true: the stream waits for data_stream_release. May be NULL.
 */
struct data_stream {
    struct data_sending *sending; /* NULL: closed */
    struct data_peer *peer;       /* owner. NULL: the bytes are only verified */
    uint32_t request;             /* owner */
    uint32_t window;              /* owner */
    const char *name;             /* owner, who keeps it: the file's */
    struct data_source *source;   /* owner, who keeps it: in place of the file; NULL: none */
    uint32_t length_bytes;        /* owner: of the block */
    const uint32_t *crcs;         /* owner, who keeps them: of the block's chunks, valid below `available` */
    struct dfs_buf *first;        /* owner: the whole block, read already; the stream gives it back. NULL otherwise */
    uint32_t offset;              /* owner: the first byte to send; then the next one */
    uint32_t skip;                /* owner: bytes of the first chunk that are verified, but not sent */
    uint32_t available;           /* owner: bytes of the file that may be read */
    uint32_t end;                 /* owner */
    struct data_guard guard;      /* owner */
    bool hold;                    /* owner: no reads for now, the file is being renamed */
    bool is_uncached;             /* owner: reads bypass the page cache */
    struct dfs_buf *lent;         /* to `verified` */
    bool reading;
    bool done;
    struct data_vain vain; /* of this piece */
    struct data_buf_wait wait;
    struct dfs_list ios;
    struct data_frames frames;
    void (*sent_all)(struct data_stream *stream);
    void (*failed)(struct data_stream *stream, enum dfs_status status);
    void (*moved)(struct data_stream *stream);
    bool (*verified)(struct data_stream *stream, struct dfs_buf *buf, uint32_t offset, uint32_t count);
};

void data_stream_init(struct data_stream *stream, struct data_sending *sending);
/* The bytes are those of a published block whose footer was read. The owner keeps the name and the footer; data that came with it moves to the stream. */
void data_stream_set_file(struct data_stream *stream, const char *name, struct data_footer *footer);
void data_stream_pump(
    struct data_stream *stream); /* goes on; last statement of a caller: the stream may be gone afterwards */
void data_stream_fail(struct data_stream *stream, enum dfs_status status); /* for its source */
void data_stream_close(struct data_stream *stream);                        /* harmless on a zeroed one */
void data_stream_release(struct data_stream *stream);                      /* takes `lent` back, and pumps */

/* A frame that was received just now: sends it out of the same buffer if it is next. False: the stream reads it from the file later. */
bool data_stream_forward(struct data_stream *stream, struct dfs_buf *buf, uint32_t offset, uint32_t count);

#endif
