/*
 * identity.h - the token: got by LOGIN or given by SET_TOKEN, renewed at half its life.
 *
 * While auth cannot be reached, the client keeps the token and goes on asking: the servers decide how long it is good. When auth refuses to renew it, the
 * client logs in again if SET_TOKEN said with what. Otherwise the token is used no more.
 *
 * Connections copy the token when they are made and remember its `serial`. When the token changes, `changed` is called at once.
 */
#ifndef DFS_CORE_CLIENT_IDENTITY_H
#define DFS_CORE_CLIENT_IDENTITY_H

#include "core/auth/auth_client.h"
#include "core/client/command.h"

enum client_identity_change {
    CLIENT_TOKEN_RENEWED,  /* a login or a refresh has ended: connections may finish their work with the old token */
    CLIENT_TOKEN_REPLACED, /* by SET_TOKEN, maybe one of another user: connections have to be closed */
    CLIENT_LOGIN_GIVEN_UP  /* what waited for the login goes on with the token that is there, or without one */
};

/* What the client logs in with by itself. A refused password is never retried, which would only lock the account, but a
 * new one from `reread` is tried. A refused credential is retried after growing pauses, since the auth server's clock
 * may have been wrong. */
struct client_relogin {
    char user[DFS_USER_BYTES_MAX + 1]; /* "": nothing */
    char secret[DFS_PASSWORD_BYTES_MAX + 1];
    bool is_credential;
    bool is_paused;               /* until the next refresh by time, or a new password */
    dfs_duration_ns pause_ns;     /* after the last refusal */
    struct dfs_m_login_again ask; /* lent to `auth` */
    bool (*reread)(const char *source, char ret_password[DFS_PASSWORD_BYTES_MAX + 1]);
    char *source;
};

struct client_identity {
    const struct dfs_env *env;
    const struct dfs_client_config *config;
    struct client_clock *clock;
    struct client_commands *commands;
    void (*changed)(struct client_identity *identity, enum client_identity_change change);

    struct dfs_auth_client auth;
    struct client_timer timer; /* deadline of `auth`, or the next refresh */
    struct dfs_list logins;    /* LOGIN, KEEP and ACCESS_KEY commands; the first is under way unless a refresh is */
    bool login_running;
    bool refresh_running; /* never both */
    bool relogin_running; /* the refresh that runs asks for a new login */
    bool is_undecided;    /* the last refresh got neither a token nor a refusal */
    uint64_t refreshes;   /* begun so far */
    struct client_relogin relogin;
    struct dfs_m_keep keep; /* lent to `auth` */
    char token[DFS_TOKEN_BYTES_MAX + 1];
    uint32_t token_count;    /* 0: none */
    uint64_t serial;         /* of the token; each change adds 1 */
    bool renewable;          /* its end is known, so it is one of auth */
    dfs_time_ns ends_at;     /* of a renewable one */
    dfs_time_ns refresh_at;  /* DFS_NEVER: no refresh */
    enum dfs_status refusal; /* auth did not renew the last token, and said this. OK: it has not refused */
    char refusal_words[DFS_WORDS_BYTES_MAX];
    char refusal_host[DFS_HOST_TEXT_BYTES];
};

/* The caller owns all arguments, and keeps them until the identity is closed. */
void dfs_client_identity_init(struct client_identity *identity, const struct dfs_env *env,
                              const struct dfs_client_config *config, struct client_clock *clock,
                              struct client_commands *commands, struct dfs_links *links,
                              void (*changed)(struct client_identity *, enum client_identity_change));
void dfs_client_identity_close(struct client_identity *identity); /* after all commands; wipes the token */

void dfs_client_identity_login(struct client_identity *identity, uint64_t id, const struct dfs_client_login *wanted);
void dfs_client_identity_keep(struct client_identity *identity, uint64_t id);
/* A renewal of the client's own token interrupts the request, which is then sent again. */
void dfs_client_identity_access_key(struct client_identity *identity, uint64_t id,
                                    const struct dfs_client_access_key *wanted);
void dfs_client_identity_set(struct client_identity *identity, const struct dfs_client_token *wanted);
void dfs_client_identity_on_event(struct client_identity *identity, const struct dfs_event *event);

/*
 * A server says that the token has ended. true: a newer one is being asked for, so the caller asks the server again in a moment. false: there is none, or
 * auth did not answer. *refresh is the caller's: 0 at first, then the refresh that it waits for.
 */
bool dfs_client_identity_renew(struct client_identity *identity, uint64_t *refresh);

/* The same for a data server, which may be wrong: auth is asked only if the token has ended by our own reckoning. */
bool dfs_client_identity_renew_if_over(struct client_identity *identity);

/* Stops a refresh and closes its connection. The token stays, and is refreshed later. */
void dfs_client_identity_disconnect(struct client_identity *identity);

/* Tells whether the client can log in by itself. Then a token that servers refuse for any reason is worth a renewal. */
bool dfs_client_identity_can_login(const struct client_identity *identity);

/* There is no token yet, but a login is under way: connections wait for it. */
bool dfs_client_identity_is_pending(const struct client_identity *identity);

#endif
