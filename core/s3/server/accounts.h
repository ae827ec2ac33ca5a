/* accounts.h - a client for each account and scope that has requests. An idle one is reused for another. */
#ifndef DFS_CORE_S3_SERVER_ACCOUNTS_H
#define DFS_CORE_S3_SERVER_ACCOUNTS_H

#include "core/s3/server/clients.h"

/* What the auth server has granted for an access key. */
struct s3_grant {
    char account[DFS_USER_BYTES_MAX + 1]; /* for an author, ~BUCKET */
    uint64_t account_id;
    char scope[DFS_SCOPE_BYTES_MAX + 1];
    char token[DFS_TOKEN_BYTES_MAX + 1];
    uint64_t serial;          /* a later grant has a higher one */
    dfs_time_ns half_life_at; /* of the token, on the monotonic clock */
};

struct s3_account {
    char name[DFS_USER_BYTES_MAX + 1]; /* "": the gateway's own */
    uint64_t id;
    char scope[DFS_SCOPE_BYTES_MAX + 1];
    struct s3_client *client;
    struct s3_share share;
    uint32_t users;
    uint64_t serial;      /* of the grant whose token the client has */
    dfs_time_ns renew_at; /* from then on, any newer token replaces it */
    dfs_time_ns used_at;
};

struct s3_accounts {
    struct s3_clients *clients;
    struct s3_account own;
    struct s3_account *others;
    uint32_t count;
    uint32_t count_max;
};

void s3_accounts_init(struct s3_accounts *accounts, struct s3_clients *clients, uint32_t count_max);
void s3_accounts_close(struct s3_accounts *accounts);

/* NULL: all clients are busy. */
struct s3_account *s3_account_use(struct s3_accounts *accounts, const struct s3_grant *grant);
void s3_account_leave(struct s3_account *account);

/* Passes the token to the account's client, if it has one and needs it. */
void s3_accounts_offer(struct s3_accounts *accounts, const struct s3_grant *grant);

/* `mode` is 'r' or 'w'. */
bool s3_account_may(const struct s3_account *account, char mode, const char *path);

#endif
