/*
 * account.h - all that is needed to reach a cluster as one account: from a profile, or from the options of dfs_connect. For the library and for the mount.
 *
 * It has passwords and keys, so it is closed as soon as the connection is made.
 */
#ifndef DFS_APPS_LIB_ACCOUNT_H
#define DFS_APPS_LIB_ACCOUNT_H

#include "apps/lib/lib.h"

#include "apps/common/map_file.h"
#include "apps/lib/profile.h"
#include "net_real/ca.h"

struct lib_account {
    struct dfs_connect_options options;
    struct dfs_profile profile;
    char password[DFS_PASSWORD_BYTES_MAX + 1];
    char *password_source; /* the absolute path of the file that `password` came from, or NULL */
    struct dfs_cert own;   /* made for this connection, or empty */
    struct dfs_map_key map_key;
    struct dfs_learned learned; /* by earlier connections with this profile */

    /* Zeros after lib_account_open. */
    bool no_login;                      /* the connection begins without a token */
    bool continues_login;               /* the token was in use a moment ago, so it is kept however soon it expires */
    bool opens_no_files;                /* dfs_open must not be called */
    dfs_time_ns deadline;               /* mono; for a connection that diagnoses the cluster. 0: none */
    dfs_duration_ns unreached_after_ns; /* as in dfs_client_config */
    struct dfs_addr auth_at[DFS_METADATA_MAX]; /* where they were a moment ago; port 0: not known */
    struct dfs_addr meta_at[DFS_METADATA_MAX];
    void (*signal)(void *ctx, int number); /* SIGTERM, SIGINT and SIGHUP come here; NULL: they are the program's */
    void *signal_ctx;
};

/* Reads the profile or the options, finds a way to log in, and a certificate. The statuses are those of dfs_connect. Close it also after an error. */
enum dfs_status lib_account_open(struct lib_account *account, const struct dfs_connect_options *options,
                                 struct dfs_fault *ret_fault);
/* Only the first step of these, and the others. */
enum dfs_status lib_account_read(struct lib_account *account, const struct dfs_connect_options *options,
                                 struct dfs_fault *ret_fault);
enum dfs_status lib_account_need_login(struct lib_account *account, struct dfs_fault *ret_fault);
void lib_account_close(struct lib_account *account);

/* Fills in what a host needs of it. The texts stay the account's. */
void lib_account_host(const struct lib_account *account, struct dfs_real_config *host);

/* Fills in what the client machine needs, and lets the host remember what it learns.
 * Server names are looked up when they are needed, so this never waits. */
enum dfs_status lib_account_client(const struct lib_account *account, struct dfs_real *real,
                                   struct dfs_client_config *ret_client, struct dfs_fault *ret_fault);

/* The rest of dfs_connect. */
enum dfs_status lib_connect(const struct lib_account *account, struct dfs **ret_dfs, struct dfs_fault *ret_fault);

/* The token, and the means to log in when it expires. The texts stay the account's. */
struct dfs_client_token lib_account_token(const struct lib_account *account);

/* Gives that to the client machine of this host. */
void lib_account_login(const struct lib_account *account, struct dfs_real *real);

/* Tells clusters apart, by a hash of the CA certificate. */
uint64_t lib_account_cluster(const struct lib_account *account);

#endif
