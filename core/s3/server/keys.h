/*
 * keys.h - the cache of access keys. Each is looked up again at every key_check_ns, and dropped when it is refused or
 * has been idle for long. While the auth server is unreachable, it lasts as long as servers accept its token.
 *
 * The empty key stands for the gateway itself: it has only the root, and is never dropped. The tokens of authors
 * (author.h) are cached like keys.
 */
#ifndef DFS_CORE_S3_SERVER_KEYS_H
#define DFS_CORE_S3_SERVER_KEYS_H

#include "core/client/text.h"
#include "core/client/timer.h"
#include "core/s3/format/signature.h"
#include "core/s3/server/accounts.h"

struct s3_keys {
    struct s3_accounts *accounts;
    struct client_clock *clock;
    dfs_duration_ns check_ns;
    struct dfs_map by_id;
    struct dfs_list all;    /* the least recently used first */
    uint32_t unknown;       /* keys whose first lookup is running */
    struct dfs_list queued; /* keys whose first lookup waits for those */
    uint64_t serial;
    struct s3_key *own;
    char gateway[DFS_USER_BYTES_MAX + 1]; /* its account; "": no auth server has named it */
    char trouble[CLIENT_WORDS_BYTES];     /* why `own` is not known */
    bool is_refused;                      /* the auth server does not accept the gateway */
};

/* As in dfs_client_access_key. It has no padding, and `id` is filled with zeros. */
struct s3_key_name {
    char id[DFS_ACCESS_KEY_BYTES_MAX + 1];
    uint8_t author[sizeof(uint64_t)];
    bool reads;
    bool writes;
};

struct s3_key_name s3_key_name_of(const char *id);

struct s3_key {
    struct s3_key_name name;
    struct dfs_list link;
    struct dfs_list queue_link;
    struct s3_keys *keys;
    bool is_known;
    bool is_new; /* counted in keys->unknown */
    char root[DFS_PATH_BYTES_MAX + 1];
    char secret[DFS_ACCESS_KEY_BYTES_MAX + 1];
    struct s3_signing_key signing;
    struct s3_grant grant;
    uint64_t auth_time_s; /* of the empty key: the auth server's clock at the last lookup */
    dfs_duration_ns check_ns;
    dfs_time_ns ends_at; /* on the monotonic clock */
    dfs_time_ns used_at;
    struct dfs_list users;
    struct s3_call call;
    struct client_timer timer;
};

struct s3_key_user {
    struct s3_key *key; /* NULL: none */
    struct dfs_list link;
    bool is_waiting;
    /* Called with S3_OK once the key is known. An error may come instead, or later; the user has left the key then. */
    void (*notify)(struct s3_key_user *user, struct s3_error error);
};

void s3_keys_init(struct s3_keys *keys, struct s3_accounts *accounts, struct client_clock *clock,
                  dfs_duration_ns check_ns, uint64_t seed);
void s3_keys_close(struct s3_keys *keys); /* after all users have left */

/* `notify` may be called at once. */
void s3_key_use(struct s3_keys *keys, struct s3_key_name name, struct s3_key_user *user,
                void (*notify)(struct s3_key_user *user, struct s3_error error));
void s3_key_leave(struct s3_key_user *user); /* harmless if it has no key */

/* s3_account_use for a known key. */
struct s3_error s3_key_use_account(const struct s3_key *key, struct s3_account **ret_account);
/* Gets the account a new token if a command's status blames the present one. */
void s3_key_note_status(struct s3_key *key, struct s3_account *account, enum dfs_status status);

/* Looks it up now, unless that is under way. */
void s3_key_refresh(struct s3_key *key);
/* The gateway was paused, so keys may have been removed meanwhile. New requests wait for a lookup. */
void s3_keys_distrust(struct s3_keys *keys);

#endif
