/*
 * auth.h - the authorization server: accounts, login over the stream, tokens.
 *
 * Its disk has versions of two files, accounts-N and keys-N (store.h, accounts.h, keys.h). Auth reads them at START and at the command RELOAD. It serves a
 * directory without them only with `fresh_store`, and makes the first key itself.
 *
 * One server is the first, which takes all changes. Others follow it (rank.h), and do the rest while it is away.
 *
 * Messages: LOGIN, LOGIN_AGAIN, REFRESH -> TOKEN or STATUS; KEEP -> KEPT; ACCESS_KEY -> ACCESS_KEY_DONE; ENROLL -> ENROLLED; KEYS_GET -> KEYS (any node of the cluster); BACKUP,
 * BACKUP_READ, BACKUP_END (auth servers that follow, followed.h); AUTH_ORDER (report.h). Login is rate-limited per user and per address (RATE_LIMITED with retry_after_ns); an unknown
 * user costs the same scrypt time as a wrong password.
 */
#ifndef DFS_CORE_AUTH_AUTH_H
#define DFS_CORE_AUTH_AUTH_H

#include "core/auth/bounds.h"
#include "core/base/gate.h"
#include "core/env/env.h"
#include "core/env/others.h"

/* The cluster's certificate authority, which the host program gives to auth. */
struct dfs_auth_authority {
    void *ctx;
    /* Makes a certificate for `public_key` (PEM) with this role and node id. ret_certificate gets PEM with the chain. NULL: this server has no CA key.
     * BAD_REQUEST: it is no key that a node may have. BAD_CONFIG: the CA key cannot be used. */
    enum dfs_status (*issue)(void *ctx, const char *public_key, enum dfs_role role, const struct dfs_id *node,
                             struct dfs_tenure tenure, char ret_certificate[DFS_CERTIFICATE_BYTES_MAX + 1],
                             uint64_t *ret_expires_s);
};

/* What the metadata leader knows of a data server. */
struct dfs_auth_standing {
    bool is_listed; /* it has joined, and was neither forgotten nor revoked */
    bool is_running;
    uint64_t expires_s; /* of the certificate with which it last connected; 0: not known */
};

/* The auth server has no list of data servers, so the host program finds out for it. */
struct dfs_auth_roster {
    void *ctx;
    /* Does not block. NULL: this host cannot find out. UNAVAILABLE: not known yet, so ask again. */
    enum dfs_status (*find)(void *ctx, const struct dfs_id *node, struct dfs_auth_standing *ret_standing);
};

struct dfs_auth_config {
    struct dfs_id cluster;
    char issuer[64];
    dfs_duration_ns token_lifetime_ns;
    dfs_duration_ns token_leeway_ns;
    dfs_duration_ns login_lifetime_ns;  /* of a kept login; 0: none are kept */
    dfs_duration_ns request_timeout_ns; /* idle and half-open peers */
    uint64_t scrypt_n;
    uint32_t login_rate; /* per user and minute */
    uint32_t conns_max;
    uint32_t release; /* of this program (core/wire/release.h) */
    struct dfs_auth_bounds bounds;
    bool fresh_store; /* an operator says that an empty directory is a new one, not a disk that is not mounted */
    struct dfs_auth_authority authority;
    struct dfs_auth_roster roster;

    bool follows;                          /* the configuration names a first server */
    struct dfs_addr follow;                /* where it is */
    char follow_name[DFS_HOST_TEXT_BYTES]; /* how messages call it; "": by its address */
    struct dfs_others follow_others;       /* further addresses at which it may be */
    dfs_duration_ns follow_limit_ns;       /* without having heard from it, tokens are given for so long */
    dfs_duration_ns presence_ns;           /* between two checks that its files are intact; 0: none */
    bool only_commands;                    /* serves nobody, and asks no other server */
};

/* In the audit record of an automatic promotion: who asked for it. */
#define DFS_AUTH_BY_LEADER "the metadata leader"

struct dfs_auth;

struct dfs_auth *dfs_auth_new(const struct dfs_auth_config *config, const struct dfs_env *env);
void dfs_auth_free(struct dfs_auth *auth); /* NULL is fine; closes nothing in the env */
dfs_time_ns dfs_auth_step(struct dfs_auth *auth, const struct dfs_event *event);

/* EV_COMMAND codes. Answered by env.local.answer with a struct dfs_auth_answer when the env has local and id is not 0. */
enum dfs_auth_command {
    DFS_AUTH_RELOAD = 1, /* no argument */
    DFS_AUTH_USER_SET, /* struct dfs_auth_user: adds, or changes password with its end (if not NULL) and scope (if not NULL) */
    DFS_AUTH_USER_REMOVE, /* struct dfs_auth_user: user */
    DFS_AUTH_USER_LIST,
    DFS_AUTH_KEY_ROTATE,  /* a new signing key; the old one verifies for another token lifetime */
    DFS_AUTH_STOP,        /* answered when no change is under way any more */
    DFS_AUTH_KEY_REPLACE, /* a new signing key; the old ones end at once, and all tokens with them */
    DFS_AUTH_USER_LOGOUT, /* struct dfs_auth_user: user; ends his kept logins, and the renewal of his tokens */
    DFS_AUTH_PROMOTE,     /* a server that follows becomes the first one */

    /* S3 gateways (access.h). The argument is a struct dfs_auth_user. */
    DFS_AUTH_GATEWAY_ADD,   /* user, password, root, and a scope (or NULL) in addition to rw:/.s3. EXISTS */
    DFS_AUTH_ACCESS_ADD,    /* user, key, secret, and gateway (NULL: the only one). May be repeated */
    DFS_AUTH_ACCESS_REMOVE, /* key */
    DFS_AUTH_ACCESS_LIST    /* no argument; the answer has user, key and gateway for each key */
};
/* A command that bypasses the registry. struct dfs_obstacle: what the daemon has found, for the metadata servers. */
#define DFS_AUTH_SET_OBSTACLE 100
struct dfs_auth_user {
    const char *user;
    const char *password;
    const char *scope;
    uint64_t expires_s; /* USER_SET with a password, USER_LIST: when the account ends; 0: never */
    const char *root;   /* of a gateway, such as "/s3"; also in USER_LIST */
    const char *gateway;
    const char *key; /* the ID of an access key */
    const char *secret;
};
struct dfs_auth_answer {
    enum dfs_status status;
    const char *words;
    const struct dfs_auth_user *users; /* USER_LIST, ACCESS_LIST; password and secret are NULL */
    size_t users_count;
};

/* Accounts and keys are read. */
bool dfs_auth_is_ready(const struct dfs_auth *auth);

/* The same, and they are new enough to give tokens. */
bool dfs_auth_serves(const struct dfs_auth *auth);

/* The directory was read and is accepted, even if a first copy of the accounts has still to come. */
bool dfs_auth_has_directory(const struct dfs_auth *auth);

/* Not OK: the directory belongs to another server or cluster. Auth has written nothing there. */
enum dfs_status dfs_auth_failure(const struct dfs_auth *auth, const char **ret_words);

/* Counters for /metrics: emit is called once per figure. */
/* true: this metric only grows. */
bool dfs_auth_metric_is_counter(const char *name);
void dfs_auth_metrics(const struct dfs_auth *auth,
                      void (*emit)(void *ctx, const char *name, const char *help, uint64_t value), void *ctx);

/* The machines of this role, with the paths that each may take; the end is NULL. For tools. */
extern const struct dfs_gate *const dfs_auth_gates[];

#endif
