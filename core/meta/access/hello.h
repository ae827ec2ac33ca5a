/*
 * hello.h - who a client is: its token, and the public keys that tokens are checked with.
 */
#ifndef DFS_CORE_META_ACCESS_HELLO_H
#define DFS_CORE_META_ACCESS_HELLO_H

#include "core/meta/access/auth_primary.h"
#include "core/meta/access/auth_probe.h"
#include "core/meta/server/conn.h"
#include "core/wire/finder.h"

struct meta_hello {
    struct dfs_verifier *verifier;
    struct meta_peer *auth;   /* while keys are being asked for */
    struct dfs_finder finder; /* of auth; each question begins with the first server */
    struct meta_auth_probe probe;
    struct meta_auth_primary primary;
    dfs_time_ns logins_until; /* mono: when the secondary that stands in stops serving logins; 0: not known */
    uint64_t hosts_revision;  /* of the control hosts from which the auth servers were last taken */
    dfs_time_ns keys_asked_at;
    dfs_time_ns keys_due;       /* mono: auth is asked again */
    bool keys_came;             /* on this connection */
    enum dfs_status lost;       /* why it ended without them; OK: nobody has said it */
    const char *lost_words;     /* the same as a clause, during the step; NULL: the status says it */
    struct dfs_trouble trouble; /* of the first one */
    struct dfs_trouble others_trouble[DFS_METADATA_MAX - 1]; /* of the others */
    dfs_time_ns crowded_said_at;                             /* that a user has too many connections */
    uint64_t certificate_s; /* when the first one's certificate ends, in seconds since 1970; 0: not known */
    uint32_t release;       /* of the first one, when it last answered (core/wire/release.h) */
    char failed
        [DFS_WORDS_BYTES_MAX]; /* why the first one did not answer when it was asked last, as a clause; "": it did */
    char away[DFS_WORDS_BYTES_MAX]; /* the same, when none of them answered in the last round; "": one did */
};

/* Asks auth for its keys now, and from then on again and again. */
/* Sets peer->version at HELLO and JOIN. false: no version is agreed, and the message was answered. */
bool meta_hello_agrees(const struct dfs_meta *meta, struct meta_peer *peer, const struct dfs_incoming *in);

void meta_hello_start(struct dfs_meta *meta);
/* For struct meta_reports: a connection to auth has ended. Tokens that waited for keys are checked. */
void meta_hello_auth_closed(struct dfs_meta *meta, const struct meta_peer *closed);
/* Called before that, by whoever knows why. `words` is a clause, valid during the step; NULL: the status says it. */
void meta_hello_auth_lost(struct dfs_meta *meta, enum dfs_status status, const char *words);

/* Why auth does not answer, as a clause; NULL: it does. */
const char *meta_hello_auth_away(const struct dfs_meta *meta);
/* The same of the first of several auth servers, while another one answers. */
const char *meta_hello_first_auth_away(const struct dfs_meta *meta);

/* true when the peer's token still holds; otherwise it was answered (TOKEN_...) and counted. */
bool meta_claims_hold(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request);

#endif
