/*
 * auth_probe.h - whether the other auth servers would answer if the first one were lost.
 *
 * Whenever the first one has sent its keys, the others are asked for theirs, one after the other. The keys are not
 * used: another server may be cut off from the first, and not know that some have ended.
 */
#ifndef DFS_CORE_META_ACCESS_AUTH_PROBE_H
#define DFS_CORE_META_ACCESS_AUTH_PROBE_H

#include "core/meta/server/conn.h"

struct meta_auth_other {
    char failure[DFS_WORDS_BYTES_MAX]; /* why it did not answer the last time, as a clause; "": it did */
    uint64_t certificate_s;            /* when its certificate expires, in seconds since 1970; 0: not known */
    uint32_t release;                  /* when it last answered (core/wire/release.h) */
};

struct meta_auth_probe {
    struct meta_peer *peer; /* while one is being asked */
    bool answered;          /* on this connection */
    uint32_t left;          /* servers of this round, that one included */

    struct meta_auth_other others[DFS_METADATA_MAX - 1]; /* as config.auth_others */
};

/* Begins a round, unless one is under way. */
void meta_auth_probe_begin(const struct dfs_meta *meta, struct meta_auth_probe *probe);
void meta_auth_probe_step(struct dfs_meta *meta, struct meta_auth_probe *probe);

/* probe->peer has sent its keys. Closes it. */
void meta_auth_probe_answered(struct dfs_meta *meta, struct meta_auth_probe *probe, const struct dfs_m_keys *keys);
/* probe->peer is closed. `reason` is a clause, for the case that it had not answered. */
void meta_auth_probe_closed(const struct dfs_meta *meta, struct meta_auth_probe *probe, const char *reason);

#endif
