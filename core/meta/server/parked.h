/*
 * parked.h - requests that wait for another client: for a lease to be returned, a lock, or the turn to commit.
 *
 * A handler parks its request before it has changed anything. The request is then dispatched again, from the start,
 * whenever something happens that it may be waiting for. After a second it must be answered, because the client would
 * otherwise take the server for dead.
 */
#ifndef DFS_CORE_META_SERVER_PARKED_H
#define DFS_CORE_META_SERVER_PARKED_H

#include "core/meta/server/conn.h"

struct meta_parked_request {
    struct dfs_list link;
    meta_peer_name peer;
    uint32_t request;
    uint32_t number;
    void *body;
    uint64_t ticket;      /* requests are dispatched in this order */
    dfs_time_ns deadline; /* mono */
};

struct meta_parked {
    struct dfs_list all;
    uint32_t count;
    dfs_time_ns due; /* mono: all are dispatched again */

    /* The request that is being handled, set by the dispatcher. */
    uint32_t number;
    const void *body;
    struct meta_parked_request *again; /* NULL: it has just arrived */
    bool stays;                        /* `again` was parked once more */
};

void meta_parked_init(struct dfs_meta *meta);
void meta_parked_close(struct dfs_meta *meta);

/* Parks the request that is being handled until `until` (mono) at the latest. `ticket`: when it first arrived.
 * Returns false if it has waited long enough, or too many are waiting; the caller must then answer it. */
[[nodiscard]] bool meta_park(struct dfs_meta *meta, const struct meta_peer *peer, uint32_t request, dfs_time_ns until,
                             uint64_t ticket);

/* Something that requests wait for has happened. */
void meta_parked_wake(struct dfs_meta *meta);

/* Calls `dispatch` for each parked request if they are due. Returns the next deadline (mono). */
dfs_time_ns meta_parked_step(struct dfs_meta *meta,
                             void (*dispatch)(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                                              uint32_t number, const void *body));

#endif
