/*
 * observer.h - reports a leader's decisions in the order in which it makes them.
 *
 * Replies leave late, out of order or never, so messages do not show that order. The simulator builds its history from
 * these calls; the daemons have no observer. An observer must not change the machine, and all pointers are valid only
 * during the call.
 */
#ifndef DFS_CORE_META_SERVER_OBSERVER_H
#define DFS_CORE_META_SERVER_OBSERVER_H

#include <stdint.h>

struct dfs_meta;
struct meta_early_expiry;
struct meta_peer;

struct meta_observed {
    const struct meta_peer *peer;
    uint32_t request;
    uint32_t number;  /* DFS_MSG_... */
    const void *body; /* of a request: as the client sent it */
};

struct meta_observer {
    void *arg;
    /* An epoch has begun, after batch `batch` of the epoch with this mark. Mark 0: the journal was empty. */
    void (*began)(void *arg, const struct dfs_meta *meta, uint64_t mark, uint64_t batch);
    /* The server starts to decide a request, which stays valid until the call with NULL. A parked one comes again. */
    void (*deciding)(void *arg, const struct dfs_meta *meta, const struct meta_observed *request);
    /* A record, of the type META_RECORD_..., was appended and applied. */
    void (*appended)(void *arg, const struct dfs_meta *meta, uint32_t type, const void *record);
    /* A reply is decided. */
    void (*replied)(void *arg, const struct dfs_meta *meta, const struct meta_observed *reply);
    /* A version is about to leave the trash early (reclaim/reclaim.h). */
    void (*expiring)(void *arg, const struct dfs_meta *meta, const struct meta_early_expiry *expiry);
};

#define META_OBSERVE(meta, call, ...) \
    do { \
        if ((meta)->config.observer != NULL) \
            (meta)->config.observer->call((meta)->config.observer->arg, (meta), __VA_ARGS__); \
    } while (0)

#endif
