/*
 * peer.h - connections: accepted ones, the one to metadata, and those to other data servers.
 *
 * A connection that ends ends its requests too, each of which is told. Its memory lives until the end of the step, so that a handler may close the
 * connection that it was called for. Requests know their connection, never the other way round: the connection calls them through their struct.
 */
#ifndef DFS_CORE_DATA_NET_PEER_H
#define DFS_CORE_DATA_NET_PEER_H

#include "core/data/net/sending.h"
#include "core/wire/link.h"

enum data_peer_kind { DATA_PEER_IN, DATA_PEER_OUT, DATA_PEER_CONTROL, DATA_PEER_PROBE, DATA_PEER_KINDS };

/* In the order in which they end with their connection. */
enum data_request_kind {
    DATA_REQUEST_WRITE,   /* a block that the peer sends us */
    DATA_REQUEST_READ,    /* a block that it asked for */
    DATA_REQUEST_FORWARD, /* a block that we send it */
    DATA_REQUEST_FETCH,   /* a part of a shard that we asked it for */
    DATA_REQUEST_ARCHIVE, /* a backup archive that it sends us */
    DATA_REQUEST_KINDS
};

/* Part of the struct that serves the request. A zeroed one has not begun. */
struct data_request {
    struct dfs_list at_peer;
    struct data_peer *peer; /* NULL: not begun, or ended */
    enum data_request_kind kind;
    uint32_t number;
    /* The connection has ended, and the request with it. */
    void (*lost)(struct data_request *request, enum dfs_status status);
};

/* Whom an outgoing connection was made to. */
struct data_peer_key {
    struct dfs_id node;
    struct dfs_addr addr;
};
static_assert(sizeof(struct data_peer_key) == sizeof(struct dfs_id) + sizeof(struct dfs_addr), "a key: no padding");

struct data_peer {
    struct dfs_link link;
    struct dfs_list at; /* peers->all[kind], or peers->dead */
    struct data_peers *peers;
    enum data_peer_kind kind;
    uint64_t frames;    /* received */
    dfs_time_ns active; /* fair time of the last sign that the other side is there */
    bool dead;          /* closed; its memory lives until the end of the step */
    bool was_open;      /* OUT, CONTROL: EV_OPEN came */
    struct dfs_list requests[DATA_REQUEST_KINDS];
    uint32_t requests_count[DATA_REQUEST_KINDS];
    struct dfs_list sent;    /* bulk frames that the transport holds, oldest first */
    struct data_share share; /* of the memory for outgoing frames */
    struct data_timer timer; /* idle, hello, connect */
    struct data_peer_key to; /* OUT; for IN only the address, for the log */

    /* CONTROL, PROBE: the connection was established, or has ended. */
    void (*opened)(void *owner);
    void (*ended)(void *owner, struct data_peer *peer);
    enum dfs_status lost_status; /* for `ended`: why the transport has closed it; OK: this server has, or the peer */
    const char *lost_words;      /* for `ended`: the same as a clause; NULL: the status says it */
    void *owner;

    /* IN: what HELLO said (hello.c). PROBE: `hello` is the answer to it. */
    enum dfs_status hello; /* OK once a good one came */
    uint16_t version;      /* of the protocol, as agreed */
    uint32_t hello_request;
    char key[DFS_KID_BYTES_MAX + 1]; /* that signed the token of a good HELLO; "": it needed none */
    char *token;                     /* of a HELLO that waits for keys, while the link is paused */
    uint32_t token_count;
    void (*hello_late)(struct data_peer *); /* the wait is over; NULL: it does not wait */
};

struct data_peers {
    struct data_server *server;
    struct data_sending sending;
    struct dfs_links links;
    struct dfs_list all[DATA_PEER_KINDS];
    uint32_t count[DATA_PEER_KINDS];
    struct dfs_map out; /* the outgoing ones, by whom they go to */
    struct dfs_list dead;
    bool closed; /* the server has stopped: no connection is accepted */
};

void data_peers_init(struct data_peers *peers, struct data_server *server);
void data_peers_stop(struct data_peers *peers); /* ends all connections, for good */
void data_peers_close(struct data_peers *peers);
void data_peers_settle(struct data_peers *peers); /* at the end of a step: frees those that have ended */

void data_peer_accept(struct data_peers *peers, const struct dfs_event *event);
/* A new connection to a metadata server. The caller sets the callbacks. */
struct data_peer *data_peer_control(struct data_peers *peers, const struct dfs_addr *to);
/* The same to a server of this role, outside the pool. It is closed if it is silent for connect_timeout. */
struct data_peer *data_peer_probe(struct data_peers *peers, enum dfs_role role, const struct dfs_id *node,
                                  const struct dfs_addr *addr);

/*
 * A connection to a data server: one that is open or being opened, a new one if need be. *ret_pooled: it was open before, and may have been
 * dead for long. NULL: there are too many, and all are in use.
 */
struct data_peer *data_peer_out(struct data_peers *peers, const struct dfs_id *node, const struct dfs_addr *addr,
                                bool *ret_pooled);

void data_peer_opened(struct data_peer *peer, const struct dfs_peer *who);              /* EV_OPEN */
void data_peer_lost(struct data_peer *peer, enum dfs_status status, const char *words); /* EV_CLOSED */
void data_peer_close(struct data_peer *peer, enum dfs_status status); /* our decision; its requests hear the status */

/* Ending a request that has not begun, or has ended, is harmless. lost() is not called for a request that its owner has ended. */
void data_request_begin(struct data_request *request, struct data_peer *peer, enum data_request_kind kind,
                        uint32_t number, void (*lost)(struct data_request *request, enum dfs_status status));
void data_request_end(struct data_request *request);
struct data_request *data_request_find(struct data_peer *peer, enum data_request_kind kind, uint32_t number);

/* Bulk frames of one sender that the transport holds. Part of its struct. */
struct data_frames {
    struct dfs_list sent;
    uint32_t count;
    void (*left)(struct data_frames *frames); /* one of them has left */
};

void data_frames_init(struct data_frames *frames, void (*left)(struct data_frames *frames));
void data_frames_forget(struct data_frames *frames); /* the sender goes; what is on its way leaves all the same */

/* Sends `count` bytes of `buf` as BLOCK_DATA. The buffer counts for the peer's share, and is given back when the frame has left. */
void data_frame_send(struct data_peer *peer, struct data_frames *frames, uint32_t request,
                     const struct dfs_m_block_data *head, struct dfs_buf *buf, size_t buf_offset, size_t count);
void data_peer_sent(struct data_peer *peer, const struct dfs_buf *bulk); /* EV_SENT */

#endif
