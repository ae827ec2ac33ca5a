/*
 * control.h - the control connection of a data server: whose stream it is, and whether anything still comes through.
 *
 * Metadata sends orders over it. A member without one keeps its copies and is SUSPECT. All times are fair.
 */
#ifndef DFS_CORE_META_NODES_CONTROL_H
#define DFS_CORE_META_NODES_CONTROL_H

#include "core/meta/server/conn.h"

/* Batches of removals that may stay without an answer before the connection is taken for dead: one may be a slow disk. */
#define META_UNANSWERED_MAX 2

/* So many heartbeats must have come after an answer to metadata's keys was due before the connection is taken for dead. */
#define META_ASKED_BEATS 2

/* A member without a control connection is not acknowledged after so many intervals: it may not know, and finds out when its lease ends. */
#define META_UNLINKED_INTERVALS 10

/* A data server that needs so long for an answer may be slow (admin/checks.h compares it with the others). */
#define META_SLOW_NS (500 * DFS_MILLISECONDS)

/* Part of struct meta_node. One direction of a connection may be dead without an error, while heartbeats go on beside it: these are the messages that are due. */
struct meta_control {
    struct meta_peer *peer;  /* NULL: there is no connection */
    uint64_t order;          /* of the newest connection on which the server has joined or resumed */
    uint16_t version;        /* of the protocol, as agreed at JOIN */
    dfs_time_ns unlinked_at; /* when the connection ended; 0: it is there, or never was */
    dfs_time_ns
        behind_since; /* heartbeats count changes that have not come, and none came since; 0: nothing is missing */
    uint64_t behind_applied; /* the newest applied change then */
    uint32_t unanswered;     /* batches of removals in succession */
    uint32_t asked_request;  /* the newest KEYS_UPDATE */
    uint32_t asked_beats;    /* heartbeats since its answer is overdue */
    dfs_time_ns asked_since; /* KEYS_UPDATEs are unanswered, and no answer came since; 0: none is */
    dfs_time_ns asked_at;    /* the newest one was sent */
    dfs_duration_ns took_ns; /* its answer, from the question on; 0: none came yet */
    uint64_t certificate_s;  /* when the server's certificate ends, in seconds since 1970; 0: not known */
    dfs_time_ns
        rejoin_since;  /* heartbeats go on though the server was told that its incarnation is void; 0: they do not */
    bool rejoin_asked; /* it was told that its incarnation is void */
};

/*
 * Has the server joined or resumed on a connection that it opened after this one? Then a JOIN or RESUME on this one is refused: no process reads the answer any
 * more. If it counted, it would end the present incarnation and tell the process that has it to stop for good.
 */
bool meta_control_is_outdated(const struct meta_node *node, const struct meta_peer *peer);
/* Takes over the control connection; an older one is closed. */
void meta_node_link(struct dfs_meta *meta, struct meta_node *node, struct meta_peer *peer);
/* The control connection carries nothing any more, though both ends keep it: closed, the server becomes SUSPECT until it has another. */
void meta_node_cut(struct dfs_meta *meta, struct meta_node *node);

/* Tells the server that its incarnation is void: it has to join again, and lists its blocks anew. */
void meta_node_ask_rejoin(struct dfs_meta *meta, struct meta_node *node, const char *words);

/* The member this connection speaks for, if it still does: NULL otherwise (it was superseded, or has not
 * joined); then the peer was told STALE_INCARNATION. */
struct meta_node *meta_node_of_peer(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request);

/* The request id of a KEYS_UPDATE that is to be sent now: its answer is awaited. The server is connected. */
uint32_t meta_control_ask(struct dfs_meta *meta, struct meta_node *node);
/* Operation ids of orders: slot, generation, epoch. false: it is none of this epoch. An answer whose generation is old finds no order. */
void meta_order_id(const struct dfs_meta *meta, uint32_t slot, uint32_t generation, struct dfs_id *ret_id);
bool meta_order_id_parse(const struct dfs_meta *meta, const struct dfs_id *id, uint32_t *ret_slot,
                         uint32_t *ret_generation);

/* STATUS came for a request of metadata's. */
void meta_control_answered(struct dfs_meta *meta, struct meta_node *node, uint32_t request);
/* A heartbeat came beside the connection, and counts `change` changes: cuts a connection that is dead. */
void meta_control_test(struct dfs_meta *meta, struct meta_node *node, uint64_t change);
/* No lease without orders: true when the server has been without a control connection for too long to be acknowledged. */
bool meta_control_is_away(const struct dfs_meta *meta, const struct meta_node *node);

#endif
