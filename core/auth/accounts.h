/*
 * accounts.h - users: name, scope, and the scrypt of the password.
 *
 * One line of JSON an account: {"user","scope","n","r","p","salt","hash","since","expires","disabled"}. Pure: salts and times are handed in.
 * A gateway also has "s3_root", and access key N (1 to 4) is "access_id_N", "access_secret_N" and "access_gateway_N".
 */
#ifndef DFS_CORE_AUTH_ACCOUNTS_H
#define DFS_CORE_AUTH_ACCOUNTS_H

#include "core/auth/json_line.h"
#include "core/base/limits.h"
#include "core/base/status.h"

/* All accounts are read and written as one file and looked up by bisection: this many are 3 MB and a few milliseconds. */
#define DFS_ACCOUNTS_MAX 10000

#define DFS_SALT_BYTES 16
#define DFS_SCRYPT_BYTES 32
#define DFS_SCRYPT_R 8
#define DFS_SCRYPT_P 1
/* N of a line on the disk: more would take 1 GiB for one guess. */
#define DFS_SCRYPT_N_MAX (UINT64_C(1) << 20)

#define DFS_ACCESS_KEYS_MAX 4          /* for each account */
#define DFS_GATEWAY_ROOT_BYTES_MAX 512 /* it must fit in a scope, and leave room for keys in a path */

/* An S3 access key. Verifying a signature takes the secret itself, so it is not hashed. */
struct dfs_access_key {
    char id[DFS_ACCESS_KEY_BYTES_MAX + 1];
    char secret[DFS_ACCESS_KEY_BYTES_MAX + 1];
    char gateway[DFS_USER_BYTES_MAX + 1]; /* the only account that may fetch the secret */
};

struct dfs_account {
    char user[DFS_USER_BYTES_MAX + 1];
    char *scope;
    uint64_t former_id; /* see dfs_account_id; 0: the salt has not changed */
    uint64_t scrypt_n;
    uint8_t salt[DFS_SALT_BYTES];
    uint8_t hash[DFS_SCRYPT_BYTES];
    uint64_t since_s;   /* when the password was set: tokens that were issued before are not renewed */
    uint64_t expires_s; /* from then on the account is as if removed; 0: never */
    bool disabled;
    char *root;                    /* of a gateway's buckets, such as "/s3" or "/"; NULL: this is no gateway */
    struct dfs_access_key *access; /* room for DFS_ACCESS_KEYS_MAX, or NULL */
    size_t access_count;
};

/* In ascending order of `user`, as bytes. */
struct dfs_accounts {
    struct dfs_account *all;
    size_t count;
    size_t room;
};

void dfs_accounts_close(struct dfs_accounts *accounts);

/* A deep copy. Changes are made to a copy, which counts when it is on the disk. */
void dfs_accounts_copy(const struct dfs_accounts *from, struct dfs_accounts *ret_accounts);

const struct dfs_account *dfs_accounts_find(const struct dfs_accounts *accounts, const char *user, size_t user_bytes);

/* Random, not 0, and the same for the account's whole life. It comes from the first salt, so old accounts have one. */
uint64_t dfs_account_id(const struct dfs_account *account);

/* It then counts as removed. */
bool dfs_account_has_expired(const struct dfs_account *account, uint64_t now_s);

/* Whether the account may still log in. */
bool dfs_account_is_live(const struct dfs_account *account, uint64_t now_s);

/* Whether this may be the name of a user: letters, digits and . _ @ + -, which need no quoting anywhere. */
bool dfs_user_is_valid(const char *user, size_t user_bytes);

/*
 * Adds the account, or changes it where `password` or `scope` is not NULL. A new one needs both. `expires_s` is taken with the password.
 *
 * BAD_REQUEST  *ret_words says what is wrong with name, password or scope.
 * TOO_LARGE    DFS_ACCOUNTS_MAX are there.
 */
enum dfs_status dfs_accounts_set(struct dfs_accounts *accounts, const char *user, const char *password,
                                 const char *scope, uint64_t expires_s, uint64_t scrypt_n,
                                 const uint8_t salt[DFS_SALT_BYTES], uint64_t since_s, const char **ret_words);

/* Revokes the refresh credentials dated before `since_s`, and the renewal of such tokens. NOT_FOUND. */
enum dfs_status dfs_accounts_logout(struct dfs_accounts *accounts, const char *user, uint64_t since_s);

bool dfs_gateway_root_is_valid(const char *root);
bool dfs_access_id_is_valid(const char *id);
bool dfs_access_secret_is_valid(const char *secret);

/* The account exists, and the caller has checked the rules of access.h. */
void dfs_accounts_set_root(struct dfs_accounts *accounts, const char *user, const char *root);
void dfs_accounts_add_key(struct dfs_accounts *accounts, const char *user, const char *id, const char *secret,
                          const char *gateway);

/* NOT_FOUND. */
enum dfs_status dfs_accounts_remove_key(struct dfs_accounts *accounts, const char *id);

/* Also removes the access keys that were issued for it as a gateway. NOT_FOUND. */
enum dfs_status dfs_accounts_remove(struct dfs_accounts *accounts, const char *user);

/* Prepares a change of `user` (may be NULL): removes that account if it has expired, and all expired join tokens. Other
 * expired accounts stay until the table is full, because the clock may be wrong. */
void dfs_accounts_expire(struct dfs_accounts *accounts, const char *user, uint64_t now_s);

void dfs_accounts_write(const struct dfs_accounts *accounts, struct dfs_lines *lines);

/* BAD_CONFIG: a line is no account, or the users are not in ascending order; *ret_accounts is untouched. */
enum dfs_status dfs_accounts_read(const char *text, size_t count, struct dfs_accounts *ret_accounts);

/* The length of the UTF-8 byte order mark with which an editor has begun the password, or 0. */
size_t dfs_password_mark_bytes(const char *password, size_t password_bytes);

/*
 * Whether this is the password of the account. `account` NULL stands for an unknown user: false, after the same time (at `scrypt_n`), so that an
 * attacker cannot find out which users exist. A password with a byte order mark is also tried without it.
 */
bool dfs_account_check(const struct dfs_account *account, const char *password, size_t password_bytes,
                       uint64_t scrypt_n);

#endif
