/*
 * control.h - the connection to metadata: JOIN until it is answered, RESUME when the connection broke, and an end only when told so.
 *
 * JOIN is retried for ever, with a back-off of at most five intervals. This process ends only if the server
 * was removed, or with SUPERSEDED: another process has the same identity.
 *
 * With several metadata servers, the next one is asked when one is away, does not take this server, or acknowledges no heartbeats. Orders count as long as the
 * connection is there by which they came.
 */
#ifndef DFS_CORE_DATA_MEMBER_CONTROL_H
#define DFS_CORE_DATA_MEMBER_CONTROL_H

#include "core/data/member/heartbeat.h"
#include "core/data/member/hello.h"
#include "core/data/member/inventory.h"
#include "core/wire/discovery.h"
#include "core/wire/finder.h"

#define DATA_NODE_PHASES(X) X(LOADING) X(WAITING) X(JOINING) X(RESUMING) X(REPORTING) X(SERVING) X(STOPPED) X(LEFT)
enum data_node_phase {
#define X(name) DATA_NODE_##name,
    DATA_NODE_PHASES(X)
#undef X
        DATA_NODE_COUNT
};
extern const struct dfs_gate data_node_gate;

struct data_control {
    struct data_server *server;
    struct data_store *store;
    struct data_peers *peers;
    struct data_keys keys;
    struct data_hello hello;
    struct data_lease lease;
    struct data_heartbeat heartbeat;
    struct data_inventory inventory;

    enum data_node_phase phase;
    struct dfs_finder finder; /* the metadata server that is asked */
    struct dfs_discovery discovery;
    /* This round's OLDER_JOURNAL reply, whose advice is too long for finder.said. */
    char refusal[DFS_WORDS_BYTES_MAX];
    bool goes_on;              /* it does not take this server: the next one is asked at once */
    struct dfs_addr joined_at; /* the metadata server that was joined */
    struct data_peer *peer;    /* NULL: no connection */
    uint64_t
        connection;   /* grows with every connection, so that an answer goes back by the one that the order came by */
    uint32_t request; /* of JOIN or RESUME */
    dfs_time_ns join_sent;
    bool resume;                    /* the next connection to the server that was joined may RESUME */
    uint32_t attempts;              /* in vain */
    struct data_timer timer;        /* the back-off */
    struct data_timer answer_timer; /* how long metadata has for its answer */
    struct data_timer news_timer;   /* new copies wait, so that one message tells of several */
    dfs_time_ns told_at;            /* when the last such message left */

    struct dfs_id boot;         /* drawn by this process */
    bool is_early;              /* as in JOINED */
    bool accepted;              /* --accept-older-journal has been used up */
    uint64_t epoch;             /* of the metadata server that was joined */
    struct dfs_trouble trouble; /* why this server is no member */
    enum dfs_status failure;    /* STOPPED: why */
    const char *failure_words;
    bool is_removed;                   /* from the cluster */
    char removal[DFS_WORDS_BYTES_MAX]; /* then `failure_words` points here */

    uint32_t leave_request;
    bool leave_said; /* metadata has answered LEAVE, or cannot be told */
};

void data_control_init(struct data_control *control, struct data_server *server, struct data_store *store,
                       struct data_peers *peers);
void data_control_halt(struct data_control *control); /* the machine ends: forgets the connection, sends no heartbeat */
void data_control_close(struct data_control *control); /* after that */

void data_control_begin(struct data_control *control); /* the store is known: join */

/* Drops the connection, and joins or resumes after the back-off. Not before the store is known, and not after the end. */
void data_control_again(struct data_control *control, bool resume, const char *why);

/* Replaces the connection at once, if there is one, and answers the command. */
void data_control_reconnect(struct data_control *control, uint64_t command);

/* For good: the machine ends everything else once it sees the phase. `words` stay; NULL: the status's own. */
void data_control_stop(struct data_control *control, enum dfs_status status, const char *words, const char *why);
/* It has stopped because an operator removed it from the cluster. */
bool data_control_is_removed(const struct data_control *control);

void data_control_leave(struct data_control *control); /* sends LEAVE, if metadata can be told */
void data_control_left(struct data_control *control);

void data_control_flush(
    struct data_control *control); /* at the end of a step: sends the changes that it made, or soon */
void data_control_tell(struct data_control *control); /* sends all of them now */
void data_control_news(struct data_control *control); /* a heartbeat now */
void data_control_datagram(struct data_control *control, const uint8_t *bytes, size_t count);

/* The order came by the connection that this server has now. */
static inline bool data_control_obeys(const struct data_control *control, uint64_t connection)
{
    return control->peer != NULL && control->connection == connection;
}

/* Metadata takes answers and events only from a server whose inventory it has. */
static inline bool data_control_serves(const struct data_control *control)
{
    return control->phase == DATA_NODE_SERVING && control->peer != NULL;
}

void data_on_status(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in);
void data_on_welcome(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in);
void data_on_cluster_map(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in);
void data_on_joined(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in);
void data_on_resumed(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in);
void data_on_position(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in);
void data_on_keys_update(struct data_control *control, struct data_peer *peer, const struct dfs_incoming *in);

#endif
