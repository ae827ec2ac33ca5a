/*
 * auth_client.h - the client's side of a login: one connection to auth, with one request and one answer.
 *
 * The caller hands it the events of its connection (those with `user`), and calls it at its deadline. Each request has a connection of its own. If auth is
 * silent or cannot be reached, the request is repeated with back-off until `give_up_at`.
 *
 * With several auth servers each request begins with the first, and goes at once to the next one that was not asked yet. An answer that is not UNAVAILABLE ends it,
 * whoever gives it.
 */
#ifndef DFS_CORE_AUTH_AUTH_CLIENT_H
#define DFS_CORE_AUTH_AUTH_CLIENT_H

#include "core/base/gate.h"
#include "core/wire/finder.h"
#include "core/wire/link.h"

#define DFS_AUTH_CLIENT_PHASES(X) X(IDLE) X(ASKING) X(WAITING)

enum dfs_auth_client_phase {
#define X(name) DFS_AUTH_CLIENT_##name,
    DFS_AUTH_CLIENT_PHASES(X)
#undef X
        DFS_AUTH_CLIENT_PHASE_COUNT
};

struct dfs_auth_client {
    const struct dfs_env *env;
    struct dfs_links *links;
    struct dfs_addr auth;
    struct dfs_finder finder;
    const struct dfs_cluster_map *map; /* has further auth servers; the owner may set it, and keeps it */
    dfs_duration_ns timeout_ns;        /* of one try */
    void *user;                        /* comes back in the events of the connection */
    struct dfs_link link;
    enum dfs_auth_client_phase phase;
    dfs_time_ns deadline; /* DFS_NEVER while IDLE */
    dfs_time_ns give_up_at;
    bool is_open; /* auth has accepted the connection */
    uint32_t request;
    uint32_t ask;     /* the number of the message */
    const void *body; /* of another message than LOGIN and REFRESH */
    char name[DFS_USER_BYTES_MAX + 1];
    char secret[DFS_TOKEN_BYTES_MAX + 1]; /* password or token; wiped with the answer */
    uint32_t secret_count;
    char trouble[DFS_WORDS_BYTES_MAX]; /* why auth has not answered yet, as a clause; "": nothing is known */
};

/* The answer; it is valid until dfs_auth_client_close, which the caller calls when it has read it. */
struct dfs_auth_client_answer {
    enum dfs_status status; /* OK: `token` or `body` is set */
    const char *words;      /* terminated; NULL: the status's own */
    size_t words_count;
    bool unanswered; /* auth could not be asked, and `words` says why */
    dfs_duration_ns retry_after_ns;
    const struct dfs_m_token *token;
    uint32_t number; /* of another answer than TOKEN, and its message */
    const void *body;
};

void dfs_auth_client_init(struct dfs_auth_client *client, const struct dfs_env *env, struct dfs_links *links,
                          const struct dfs_addr *auth, dfs_duration_ns timeout_ns, void *user);
void dfs_auth_client_close(
    struct dfs_auth_client *client); /* closes the connection, wipes secrets; harmless when IDLE */

/* Names further auth servers, before the first request. The caller keeps the arguments. `name`: of the one that is known already. */
void dfs_auth_client_others(struct dfs_auth_client *client, const char *name, const struct dfs_others *others);

/* Only when IDLE. BAD_REQUEST: user or password is longer than a login may have. */
enum dfs_status dfs_auth_client_login(struct dfs_auth_client *client, const char *user, const char *password,
                                      dfs_time_ns now, dfs_time_ns give_up_at);
void dfs_auth_client_refresh(struct dfs_auth_client *client, const char *token, size_t token_bytes, dfs_time_ns now,
                             dfs_time_ns give_up_at);

/* Sends another message of auth, such as ENROLL. `body` is its struct; the caller keeps it until the answer. */
void dfs_auth_client_ask(struct dfs_auth_client *client, uint32_t number, const void *body, dfs_time_ns now,
                         dfs_time_ns give_up_at);

/* An event of the connection, or (event NULL) the deadline has come. true: *ret_answer is the answer, and the client is IDLE again. */
bool dfs_auth_client_step(struct dfs_auth_client *client, const struct dfs_event *event, dfs_time_ns now,
                          struct dfs_auth_client_answer *ret_answer);

extern const struct dfs_gate dfs_auth_client_gate;

#endif
