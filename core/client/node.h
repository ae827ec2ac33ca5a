/*
 * node.h - connections to data servers, with one stream for each block that is read or written.
 *
 * A connection is made when a block needs the server, and closed when it was idle for a while. A server that failed is avoided for some seconds.
 */
#ifndef DFS_CORE_CLIENT_NODE_H
#define DFS_CORE_CLIENT_NODE_H

#include "core/base/gate.h"
#include "core/base/map.h"
#include "core/client/identity.h"

/* After a server failed, or another server could not reach it, blocks use other servers for this time, if there are any. After that one block tries
 * to connect to it; the others avoid it until that connection is open. */
#define CLIENT_AVOID_NS (5 * DFS_SECONDS)

struct client_nodes {
    const struct dfs_env *env;
    const struct dfs_client_config *config;
    struct client_clock *clock;
    struct dfs_links *links;
    struct dfs_buf_pool *pool;
    const struct client_identity *identity;

    struct dfs_list known; /* connected or not, the longest unused first */
    size_t known_count;
    struct dfs_map by_id;    /* the servers of `known`, by id */
    struct dfs_list retired; /* connections that take no new streams, and close when their last one has ended */
};

#define CLIENT_NODE_PHASES(X) X(CLOSED) X(CONNECTING) X(OPEN)

enum client_node_phase {
#define X(name) CLIENT_NODE_##name,
    CLIENT_NODE_PHASES(X)
#undef X
        CLIENT_NODE_PHASE_COUNT
};

struct client_stream;

struct client_stream_ops {
    /* BLOCK_DATA, BLOCK_END, BLOCK_WRITTEN or STATUS of this stream. The callee drops the reference of in->bulk. */
    void (*message)(struct client_stream *stream, const struct dfs_incoming *in);
    /* The oldest bulk frame of this stream was sent. */
    void (*sent)(struct client_stream *stream);
    /* The connection has ended. The callee calls dfs_client_stream_close. */
    void (*lost)(struct client_stream *stream, enum dfs_status status, const char *words);
};

/* One BLOCK_WRITE or BLOCK_READ. */
struct client_stream {
    struct dfs_list link; /* node->streams */
    struct client_node *node;
    uint32_t request;
    void *owner; /* NULL: abandoned, its frames are dropped */
    const struct client_stream_ops *ops;
    dfs_time_ns heard_at;
};

struct client_node {
    enum client_node_phase phase;
    struct dfs_list link; /* nodes->known or nodes->retired */
    struct client_nodes *nodes;
    struct dfs_id id; /* key of nodes->by_id */
    struct dfs_addr addr;
    struct dfs_link wire;
    struct dfs_list streams;
    uint32_t streams_count;
    uint32_t hello;            /* request id of HELLO; 0: answered */
    uint64_t serial;           /* of the token that this connection showed */
    struct client_timer timer; /* CONNECTING: timeout; OPEN: idle, or silence while only abandoned streams are left */
    dfs_time_ns heard_at;
    dfs_time_ns avoid_until;
    bool failed; /* its last connection failed, and none was open since */
    bool retired;
    bool is_receiving;         /* a message is being handled: the connection must stay open until that is done */
    enum dfs_status close_due; /* not OK: then it is closed with this status */
    char close_words[CLIENT_WORDS_BYTES];
    /* A ring of the bulk frames that are being sent, the oldest first; NULL where the stream has ended. */
    struct client_stream **frames;
    size_t frames_room;
    size_t frames_first;
    size_t frames_count;
};

/* The caller owns all arguments, and keeps them until the nodes are closed. */
void dfs_client_nodes_init(struct client_nodes *nodes, const struct dfs_env *env,
                           const struct dfs_client_config *config, struct client_clock *clock, struct dfs_links *links,
                           struct dfs_buf_pool *pool, const struct client_identity *identity);
void dfs_client_nodes_close(struct client_nodes *nodes); /* after all blocks */
void dfs_client_node_on_event(struct client_node *node, const struct dfs_event *event);

void dfs_client_nodes_disconnect(struct client_nodes *nodes); /* all connections; streams are lost with ABORTED */
void dfs_client_nodes_retire(struct client_nodes *nodes); /* the token has changed: new streams need new connections */

/* The client's own record of a server, for choosing among replicas. */
struct client_node_view {
    uint32_t streams;
    bool avoided;
};
struct client_node_view dfs_client_node_view(const struct client_nodes *nodes, const struct dfs_id *id);

/* The server with a running transfer that has been silent for longest. NULL: no transfer runs. */
const struct dfs_addr *dfs_client_nodes_awaited(const struct client_nodes *nodes);

/* Another server could not reach this one: the client avoids it for a while. */
void dfs_client_node_avoid(struct client_nodes *nodes, const struct dfs_w_replica *replica);

/* The server did not keep to the protocol, or is silent: closes its connection. All its streams are lost with this status. */
void dfs_client_node_fail(struct client_node *node, enum dfs_status status, const char *words);

/* A stream to the server, on its connection or on a new one. The owner ends it by dfs_client_stream_close or _abandon. */
struct client_stream *dfs_client_stream_open(struct client_nodes *nodes, const struct dfs_id *id,
                                             const struct dfs_addr *addr, void *owner,
                                             const struct client_stream_ops *ops);
/* `bulk` may be NULL; the connection takes its own reference. */
void dfs_client_stream_send(struct client_stream *stream, uint32_t number, const void *message, struct dfs_buf *bulk,
                            size_t bulk_offset, size_t bulk_bytes);

/* When a frame for the stream's connection cannot be read because the pool has no buffer: its bytes. Otherwise 0. */
size_t dfs_client_stream_awaited_bytes(const struct client_stream *stream);

/* The server has ended the stream, or its connection is lost: frees it. */
void dfs_client_stream_close(struct client_stream *stream);

/* The owner needs no more of the stream, but the server does not know. Frames that still arrive are dropped. `disconnect`: the connection takes no new
 * streams and is closed when the others on it have ended. That is for a server that waits for frames which will not come, or that has much left to send. */
void dfs_client_stream_abandon(struct client_stream *stream, bool disconnect);

extern const struct dfs_gate dfs_client_node_gate;

#endif
