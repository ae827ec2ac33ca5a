/*
 * link.h - one connection as a machine sees it: messages, request ids and the buffers for both.
 *
 * The link is the dfs_sink of its connection. It grants the transport room for the next header, then for the body, then
 * a buffer from the machine's pool for the bulk. When the pool is empty or the machine has paused the link, it grants
 * no room, and the transport stops reading. When room comes back, the link enters the list `due`. The machine calls
 * dfs_links_resume_due at the end of each step.
 *
 *     EV_ACCEPT:  dfs_link_open(link, env, pool, ..., event.net.conn, ...), which calls net.attach
 *     EV_RECV:    status = dfs_link_take(link, &in);  then the handler of in.number
 *     EV_CLOSED:  dfs_link_closed(link)
 */
#ifndef DFS_CORE_WIRE_LINK_H
#define DFS_CORE_WIRE_LINK_H

#include "core/base/arena.h"
#include "core/base/buf.h"
#include "core/base/mac.h"
#include "core/env/env.h"
#include "core/wire/frame.h"
#include "core/wire/message.h"

/*
 * Memory for the one message that a machine handles at a time. All its links share it, so an idle connection has no
 * buffer.
 */
struct dfs_links {
    struct dfs_list due;      /* links with room again, for dfs_links_resume_due */
    union dfs_any_message in; /* the message taken last */
    struct dfs_arena arena;   /* its lists */
    uint8_t *body;            /* its bytes; its texts point into them */
    dfs_time_ns log_after;    /* dfs_links_log_close is silent until then */
    uint64_t unlogged;        /* and counts what it leaves out */
};

struct dfs_link {
    struct dfs_sink sink; /* must be first; the transport has a pointer to it */
    const struct dfs_env *env;
    struct dfs_buf_pool *pool; /* NULL: a link that takes no bulk (a frame with bulk is BAD_REQUEST) */
    struct dfs_links *links;
    dfs_conn conn; /* 0: closed */
    bool open;     /* accepted, or EV_OPEN came */
    bool paused;
    bool complete;       /* dfs_link_take can take a frame */
    enum dfs_status bad; /* not OK: the peer sent no valid frame; dfs_link_take returns this */
    uint32_t request_next;
    size_t sent_bytes; /* control bytes of the frame that was sent last */

    uint8_t header[DFS_FRAME_HEADER_BYTES];
    size_t header_count;
    struct dfs_frame frame;
    uint8_t *body; /* of the incoming frame; NULL between frames */
    size_t body_count;
    struct dfs_buf *bulk;
    size_t bulk_count;

    struct dfs_peer peer;
    struct dfs_buf_waiter waiter;
    struct dfs_list due; /* in links->due */
};

/* A received message. `body` is a const struct dfs_m_NAME *. It is valid until the end of the step, or until the next
 * dfs_link_take of any link of the machine. `bulk` (with its count set) belongs to the caller, who drops the
 * reference. */
struct dfs_incoming {
    uint32_t number;
    uint32_t request;
    const void *body;
    struct dfs_buf *bulk;
};

void dfs_links_init(struct dfs_links *links);
void dfs_links_close(struct dfs_links *links); /* after the last link */

/* Takes over an accepted connection, with the peer from EV_ACCEPT, and attaches it with `user`. With conn 0 the link
 * stays closed until dfs_link_connect. */
void dfs_link_open(struct dfs_link *link, const struct dfs_env *env, struct dfs_buf_pool *pool, struct dfs_links *links,
                   dfs_conn conn, const struct dfs_peer *peer, void *user);

/* Starts an outgoing connection. EV_OPEN or EV_CLOSED follows with `user`. Messages sent before that are queued. */
void dfs_link_connect(struct dfs_link *link, const struct dfs_env *env, struct dfs_buf_pool *pool,
                      struct dfs_links *links, const struct dfs_addr *to, enum dfs_role role, const struct dfs_id *node,
                      void *user);

/* Called on EV_OPEN; stores who the peer is. */
void dfs_link_opened(struct dfs_link *link, const struct dfs_peer *peer);

/* Closes the connection if it is open, and releases buffers and memory. Harmless on a closed or zeroed link. */
void dfs_link_close(struct dfs_link *link);

/* Called on EV_CLOSED. As dfs_link_close, but the transport has closed the connection already. */
void dfs_link_closed(struct dfs_link *link);

/* A new request id for this link (never 0). */
uint32_t dfs_link_request(struct dfs_link *link);

/* Encodes and enqueues a message. `value` is the struct of message `number`. With bulk, `bulk_bytes` of `bulk` from
 * `bulk_offset` follow, and later EV_SENT. On a closed link nothing happens; the machine learns of that by
 * EV_CLOSED. */
void dfs_link_send(struct dfs_link *link, uint32_t request, uint32_t number, const void *value);
void dfs_link_send_bulk(struct dfs_link *link, uint32_t request, uint32_t number, const void *value,
                        struct dfs_buf *bulk, size_t bulk_offset, size_t bulk_bytes);

/* Sends a STATUS. With `words` NULL it has the usual words of the status. */
void dfs_link_send_status(struct dfs_link *link, uint32_t request, enum dfs_status status, const char *words);

/*
 * Takes the complete frame, decoded. Reading goes on after it.
 *
 * OK            *ret_in is filled.
 * UNAVAILABLE   nothing is complete (a transport may report EV_RECV too often).
 * ABORTED       the transport has no room for this peer. It was told so; the caller closes the link.
 * BAD_REQUEST, TOO_LARGE   the peer sent no valid message. The error is traced (FRAME_BAD). The caller counts it and
 * closes the link.
 */
enum dfs_status dfs_link_take(struct dfs_link *link, struct dfs_incoming *ret_in);

/* Stops reading from the connection until dfs_link_unpause. A frame that is already complete can still be taken. */
void dfs_link_pause(struct dfs_link *link);
void dfs_link_unpause(struct dfs_link *link);

/* Logs that a server closes or refuses the connection of `from` for an abnormal reason, which `why` gives as a clause.
 * Peers can cause this at will, so it logs at most one line a second, and counts the others. */
void dfs_links_log_close(struct dfs_links *links, const struct dfs_env *env, dfs_time_ns now,
                         const struct dfs_addr *from, enum dfs_status status, const char *why);

#define DFS_WORDS_CONNS_MAX "the server has too many connections; raise the setting conns_max"
#define DFS_WORDS_HALF_MESSAGE "it stopped sending in the middle of a message"
#define DFS_WORDS_UNEXPECTED "it sent an unexpected message; check the peer's address, port and version"

/* Called at the end of a machine's step: resumes all links that have room again. */
void dfs_links_resume_due(struct dfs_links *links);

/* Encodes header and message of a datagram and returns the length. If `mac` is not NULL, the last field must be
 * FIXED(mac, 16). It gets the tag over all bytes before it. */
size_t dfs_datagram_encode(uint32_t number, const void *value, struct dfs_mac *mac,
                           uint8_t ret_bytes[DFS_DATAGRAM_BYTES_MAX]);

/* Decodes header and message of a datagram (only messages without lists). The caller then finds the key by the ids of
 * the message and checks the tag with dfs_datagram_check. */
enum dfs_status dfs_datagram_decode(const uint8_t *bytes, size_t count, uint32_t *ret_number,
                                    union dfs_any_message *ret_value);
bool dfs_datagram_check(const uint8_t *bytes, size_t count, struct dfs_mac *mac);

#endif
