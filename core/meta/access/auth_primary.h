/*
 * auth_primary.h - the leader records the editions of the primary auth server, and replaces a primary that stays down.
 *
 * It answers each AUTH_REPORT of a control host with an AUTH_ORDER. core/auth/README.md has the protocol.
 */
#ifndef DFS_CORE_META_ACCESS_AUTH_PRIMARY_H
#define DFS_CORE_META_ACCESS_AUTH_PRIMARY_H

#include "core/meta/journal/record.h"
#include "core/meta/server/conn.h"

/* All times are fair. */
struct meta_auth_server {
    struct dfs_addr addr;
    meta_peer_name peer;
    dfs_time_ns connect_at;
    dfs_time_ns leased_until;        /* it may serve logins until then, by an order of this leader or an earlier one */
    dfs_time_ns misses_since;        /* it reports that it cannot reach a primary that works; 0: it does not */
    struct dfs_m_auth_report report; /* on the open connection; all zeros: none */
    int64_t skews_s[2]; /* of its clock against this server's, in the last two reports; 0: within the limit */
};

/* All zeros is the initial state. */
struct meta_auth_primary {
    struct meta_auth_server servers[DFS_METADATA_MAX];
    uint32_t count;
    uint64_t revision;      /* of the control hosts from which `servers` were taken */
    struct dfs_addr addr;   /* of the primary */
    dfs_time_ns working_at; /* when it last worked, or was appointed, or this server began to lead */
};

/* Both only while the server leads. The step returns the next deadline (mono). */
dfs_time_ns meta_auth_primary_step(struct dfs_meta *meta, struct meta_auth_primary *primary, bool has_keys);
void meta_auth_primary_on_message(struct dfs_meta *meta, struct meta_auth_primary *primary, struct meta_peer *peer,
                                  const struct dfs_incoming *in);

/* Sets the turn and edition in the next list of control hosts. Returns NULL, or why that list is refused. */
const char *meta_auth_primary_carry_over(const struct dfs_meta *meta, const struct meta_auth_primary *primary,
                                         struct meta_r_hosts *next);

/* Why the running auth server at `addr` cannot do its job, as a clause; NULL: no reason is known. */
const char *meta_auth_primary_defect(const struct dfs_meta *meta, const struct meta_auth_primary *primary,
                                     const struct dfs_addr *addr);
/* The primary works, but no running secondary can reach it. */
bool meta_auth_primary_is_unreachable(const struct dfs_meta *meta, const struct meta_auth_primary *primary);
/* By how much the clock of the auth server at `addr` is ahead of this server's; 0: they agree, or that is not known. */
int64_t meta_auth_primary_skew_s(const struct meta_auth_primary *primary, const struct dfs_addr *addr);
/* Most control hosts agree on another time than this server's. */
bool meta_auth_primary_own_clock_is_wrong(const struct dfs_meta *meta, const struct meta_auth_primary *primary);
/* The primary should have been replaced by now. */
bool meta_auth_primary_is_overdue(const struct dfs_meta *meta, const struct meta_auth_primary *primary);
/* Whether a secondary will replace a primary that is down, as a clause. NULL: there are no control hosts. */
const char *meta_auth_primary_outlook(const struct dfs_meta *meta, const struct meta_auth_primary *primary);

#endif
