/*
 * put_block.h - one block of a PUT: from the source, in frames, to the first server of its placement, until its receipts are good.
 *
 *     FILLING   the whole block is read before it is sent, because the source can be read only once
 *     PLACING   metadata names servers for it
 *     SENDING   frames go from the source to the server
 *     AWAITING  everything was sent; the receipts are on their way
 *     PAUSING   it is placed or sent again after a while
 *     DONE, FAILED
 */
#ifndef DFS_CORE_CLIENT_PUT_BLOCK_H
#define DFS_CORE_CLIENT_PUT_BLOCK_H

#include "core/client/frame.h"
#include "core/client/put.h"

#define CLIENT_PUT_BLOCK_PHASES(X) X(FILLING) X(PLACING) X(SENDING) X(AWAITING) X(PAUSING) X(DONE) X(FAILED)

enum client_put_block_phase {
#define X(name) CLIENT_PUT_BLOCK_##name,
    CLIENT_PUT_BLOCK_PHASES(X)
#undef X
        CLIENT_PUT_BLOCK_PHASE_COUNT
};

struct client_put_block {
    struct dfs_list link; /* put->running */
    struct client_put *put;
    enum client_put_block_phase phase;
    uint32_t index;
    uint64_t offset;           /* in the file */
    uint32_t length;           /* FILLING: the most it may be */
    size_t reserved;           /* of the client's memory */
    bool has_slot;             /* not while it waits for servers */
    struct client_timer timer; /* silence of the server, or the end of a pause */
    bool pause_replace;        /* after the pause: placed again; otherwise sent again */

    /* Placement */
    bool has_grant;
    struct client_grant granted;
    struct dfs_key tag_keys[DFS_REPLICAS_MAX]; /* of its replicas, if the grant has DFS_GRANT_CHECKED */
    struct client_request place;
    struct client_request recheck; /* repeats the placement while its servers are silent, to learn of an eviction */
    uint32_t generation;           /* of the next placement */
    uint32_t tries;
    struct dfs_w_failure excluded[DFS_CLIENT_MOST_excluded]; /* servers that the next placement avoids */
    uint32_t excluded_count;

    /* The server */
    struct client_stream *stream;
    uint32_t attempt; /* number of the last BLOCK_WRITE */
    uint32_t resends; /* to the present server */
    uint64_t serial;  /* of the token that its connection showed */

    /* Bytes. `pulled` from the source, `sent` to the connection, `left` through the connection. `sent` counts them as the server gets them, which is more if they
     * are sealed; the others count those of the file. */
    struct client_local pulls; /* and the work on their frames */
    struct client_buffer_waiter buffer;
    struct client_frame *window[DFS_CLIENT_MOST_put_window];
    /* Frame n is at n modulo frames_room, or NULL until it is ready. This is `window`, or room for a whole block. */
    struct client_frame **frames;
    uint32_t frames_room;
    uint32_t pulled_bytes;
    uint32_t pulled_frames;
    uint32_t filled_bytes; /* FILLING: received from the source */
    uint32_t sent_bytes;
    uint32_t sent_frames;
    uint32_t left_bytes; /* counted in base.done_bytes */
    uint32_t left_frames;
    bool is_sealed; /* each frame, as soon as it was pulled */
    struct dfs_key seal_key;
    bool kept; /* all frames stay in memory until the receipts are good: the source cannot be read again */
    uint32_t crc;
};

/* Memory that a block of `length` bytes reserves. */
size_t dfs_client_put_block_cost(const struct client_put *put, uint32_t length);

/* Starts a block for which the caller has reserved `reserved` bytes. `generation` 1: with its first placement; more: it was lost. */
void dfs_client_put_block_start(struct client_put *put, uint32_t index, uint32_t generation, size_t reserved);

/* Copies the block's placement. `tag_keys`: one for each replica, if the grant has DFS_GRANT_CHECKED. */
void dfs_client_put_block_granted(struct client_put_block *block, const struct dfs_w_grant *grant,
                                  const struct dfs_w_tag_key *tag_keys);

/* A page of first placements has come: the block may have waited for it. */
void dfs_client_put_block_page_came(struct client_put_block *block);

/* Stops and frees the block, and gives back its memory. */
void dfs_client_put_block_drop(struct client_put_block *block);

extern const struct dfs_gate dfs_client_put_block_gate;

#endif
