/*
 * finder.h - which of several metadata servers, or auth servers, a machine asks next.
 *
 * One metadata server leads. A machine that needs it asks one after the other, until one serves:
 *
 *     connect to dfs_finder_addr(&finder)
 *     it serves:       dfs_finder_found(&finder)
 *     it does not:     dfs_finder_failed(&finder, reason), and connect again. At once, unless it returns true: then all were asked, and the next try waits
 *
 * With one address all goes the same way: each failure is the end of a round.
 *
 * Learned addresses follow the configured ones. Once one of them has responded, configured addresses that the cluster no
 * longer lists are skipped for some rounds, so that a removed host does not delay a failover.
 */
#ifndef DFS_CORE_WIRE_FINDER_H
#define DFS_CORE_WIRE_FINDER_H

#include "core/env/cluster_map.h"
#include "core/env/others.h"

/* With another server to ask, a connection that is not there after this time counts as failed. */
#define DFS_FINDER_CONNECT_NS DFS_SECONDS

/* With another server to ask, a silent one is left after this time. A host that is suspended keeps its connections. */
#define DFS_FINDER_SILENCE_NS (2 * DFS_SECONDS)

/* After so many rounds in vain the pauses get as long as with one server. Until then a standby may be about to take over, and is asked soon after that. */
#define DFS_FINDER_ROUNDS_SOON 12

/* For all servers together: each has an equal part of it. */
#define DFS_FINDER_SAID_BYTES 320

struct dfs_finder {
    const struct dfs_addr *addr; /* of server 0 */
    const char *name;
    const struct dfs_others *others;
    const struct dfs_addrs *learned; /* or NULL */
    struct dfs_addr learned_at;      /* a copy of the one that is asked, because the list may change */
    struct dfs_addr hint;            /* is asked next, unless this round has already done so */
    bool prefers_learned;
    uint32_t asked;                   /* a bit for each server that has failed in this round */
    uint32_t rounds;                  /* in which all have failed */
    uint32_t at;                      /* the server that is asked, or that serves */
    uint32_t failed;                  /* servers that did not serve, since one did or since all were asked */
    char said[DFS_FINDER_SAID_BYTES]; /* of this round: "h1:7401 (Connection refused), h2:7401 (no answer in time)" */
};

/* The caller owns the arguments, and keeps them. `name` is how the operator calls the first server; "": it is known by its address only. */
void dfs_finder_init(struct dfs_finder *finder, const struct dfs_addr *addr, const char *name,
                     const struct dfs_others *others);

/* Also asks the servers in `learned`, which the caller keeps and may change. Begins with `first`, if that is among them. */
void dfs_finder_extend(struct dfs_finder *finder, const struct dfs_addrs *learned, const struct dfs_addr *first);

/* The number of different addresses. */
uint32_t dfs_finder_count(const struct dfs_finder *finder);

static inline bool dfs_finder_has_others(const struct dfs_finder *finder)
{
    return dfs_finder_count(finder) > 1;
}

/* Whether the server that is asked is not a configured one. */
static inline bool dfs_finder_is_at_learned(const struct dfs_finder *finder)
{
    return finder->at > finder->others->count;
}

/* How long to wait for this server: `first_ns`, doubled `times` times, since it may only be slow, and at most `most_ns`. With one server always `most_ns`. */
dfs_duration_ns dfs_finder_patience(const struct dfs_finder *finder, dfs_duration_ns first_ns, uint32_t times,
                                    dfs_duration_ns most_ns);

const struct dfs_addr *dfs_finder_addr(const struct dfs_finder *finder);

/* How people call the server that is asked. Returns ret_text. */
const char *dfs_finder_host(const struct dfs_finder *finder, char ret_text[DFS_HOST_TEXT_BYTES]);

void dfs_finder_found(struct dfs_finder *finder);

/* The server that was asked does not serve. `reason` is a clause. The next one is the next to be asked. true: all were asked, and finder->said tells about all of them. */
bool dfs_finder_failed(struct dfs_finder *finder, const char *reason);

#endif
