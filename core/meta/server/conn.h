/*
 * conn.h - connections: who is at the other end, and how long it may be silent.
 *
 * Owns struct meta_peer. A peer that is closed stays in memory until the end of the step, so that its caller may still look at it. Whatever outlives a step
 * keeps the peer's name, never its address.
 */
#ifndef DFS_CORE_META_SERVER_CONN_H
#define DFS_CORE_META_SERVER_CONN_H

#include "core/auth/token.h"
#include "core/base/heap.h"
#include "core/base/list.h"
#include "core/meta/server/server.h"
#include "core/wire/link.h"
#include "core/wire/previous.h"

/* Of conns_max, this part is kept for data servers: clients must not keep one from joining. One in eight. */
#define META_CONNS_FOR_NODES_PART 8

/* A client that says nothing for so many request timeouts is taken for gone; it connects again when it
 * needs metadata. */
#define META_IDLE_TIMEOUTS 10

/* What a connection is to metadata; decides which messages it may send. */
enum meta_peer_kind {
    META_PEER_CLIENT,   /* any certificate that is no server's: speaks after a token */
    META_PEER_DATA,     /* a certificate of a data server */
    META_PEER_AUTH,     /* metadata's own connection to auth */
    META_PEER_STANDBY,  /* a certificate of a metadata server: a standby, or a control host's agent */
    META_PEER_INVITED,  /* metadata's own connection to an absent data server */
    META_PEER_WATCHED,  /* the leader's own connection to the auth server of a control host */
    META_PEER_FOLLOWER, /* the leader's own connection to a standby, for the stream */
    META_PEER_LEADER    /* this server's own connection to the leader */
};

#define META_PEER_PHASE_MAP(X) \
    X(STRANGER) /* a client before its HELLO */ \
    X(CHECKING) /* its token waits for newer public keys; reading is paused */ \
    X(KNOWN)    /* client: claims hold. data, auth: from the start */ \
    X(CLOSED)   /* freed at the end of the step */
enum meta_peer_phase {
#define X(name) META_PEER_##name,
    META_PEER_PHASE_MAP(X)
#undef X
        META_PEER_PHASE_COUNT
};

struct meta_peer {
    struct dfs_link link;
    struct dfs_list all; /* in conns->all, in order of arrival; CLOSED: in conns->closed */
    uint32_t slot;       /* with `generation` the peer's name: meta_peer_name_of() */
    uint32_t generation;
    enum meta_peer_kind kind;
    enum meta_peer_phase phase;
    uint16_t version;   /* of the protocol, as agreed in HELLO or JOIN; 0: none is */
    const char *remedy; /* what to upgrade, because there is no common version; otherwise NULL */
    enum dfs_mount_acls acls;
    uint32_t hello_request;
    uint32_t hello_token_count;
    char *hello_token;          /* in CHECKING */
    uint32_t answers_waiting;   /* for the journal */
    size_t answers_bytes;       /* of those */
    struct dfs_heap_item timer; /* in conns->timers, fair time: half-open, idle */
    dfs_time_ns heard_at;       /* fair: the newest complete message */
    dfs_time_ns paused_since;   /* fair; DFS_NEVER: the server is reading from it */
    dfs_duration_ns paused_ns;  /* the sum of its earlier pauses */
    bool halfway;               /* half a message lay there when the timer expired last */
    struct dfs_claims claims;   /* CLIENT in KNOWN */
    struct dfs_addr from;       /* the other end */

    uint64_t order; /* of EV_ACCEPT */
    uint16_t node; /* DATA: index of the member that this connection speaks for; META_NODE_NONE before JOIN or RESUME */
};

struct meta_conns {
    struct dfs_heap timers; /* meta_peer.timer, fair time */
    struct dfs_list all;
    struct dfs_list closed;
    struct dfs_links links;
    struct dfs_buf_pool pool; /* for the batches that a leader sends */
    struct meta_peer **slots;
    uint32_t *generations;
    uint32_t slots_room;
    uint32_t clients_count;
    uint32_t datas_count;
};

typedef uint64_t meta_peer_name; /* 0: no peer */

static inline meta_peer_name meta_peer_name_of(const struct meta_peer *peer)
{
    return (uint64_t)peer->generation << 32 | peer->slot;
}

void meta_conns_init(struct dfs_meta *meta);
void meta_conns_close(struct dfs_meta *meta);

/* EV_ACCEPT. The connection is closed at once when there are too many, or the certificate has no business here. */
void meta_conns_accept(struct dfs_meta *meta, const struct dfs_event *event);
/* Begins a connection of metadata's own. Its end is reported like any other. */
struct meta_peer *meta_peer_connect(struct dfs_meta *meta, const struct dfs_addr *to, enum dfs_role role,
                                    enum meta_peer_kind kind, dfs_duration_ns timeout_ns);
/* At the end of a step: frees what was closed in it. */
void meta_conns_free_closed(struct dfs_meta *meta);

/* The peer of that name, or NULL when it has gone. */
struct meta_peer *meta_peer_find(const struct dfs_meta *meta, meta_peer_name name);

/* The one way to change peer->phase, except to CLOSED; nothing happens when it has that phase. */
void meta_peer_enter(struct dfs_meta *meta, struct meta_peer *peer, enum meta_peer_phase phase, const char *why);

/* Closes a connection and reports its end (struct meta_reports) before this returns. Nothing happens when it is closed already. */
void meta_peer_close(struct dfs_meta *meta, struct meta_peer *peer, enum dfs_status status, const char *why);
/* The same for one that the transport has closed. */
void meta_peer_gone(struct dfs_meta *meta, struct meta_peer *peer);
/* Closes all connections but that to auth. */
void meta_peers_close(struct dfs_meta *meta);

/* Pauses reading from the peer while too many of its answers wait or its token is being checked, and resumes it otherwise. */
void meta_peer_flow(const struct dfs_meta *meta, struct meta_peer *peer);

/* Whether so many bytes of replies wait, for the journal or in the transport, that no further page may be added. */
bool meta_peer_has_backlog(const struct dfs_meta *meta, const struct meta_peer *peer);

/* Logs why the connection is about to be closed. `why` is a clause. */
void meta_peer_log_close(struct dfs_meta *meta, const struct meta_peer *peer, enum dfs_status status, const char *why);

/* For how long in total the server has not read from the peer, in fair time. */
dfs_duration_ns meta_peer_paused_ns(const struct dfs_meta *meta, const struct meta_peer *peer);

extern const struct dfs_gate meta_peer_gate;

#endif
