/* login.h - keeps a mount logged in for as long as it runs: renews its login, and when the cluster refuses that, takes a new one from the profile. */
#ifndef DFS_APPS_MOUNT_LOGIN_H
#define DFS_APPS_MOUNT_LOGIN_H

#include "apps/lib/account.h"
#include "apps/mount/replace/state.h"

enum mount_pem { MOUNT_PEM_CA, MOUNT_PEM_CERTIFICATE, MOUNT_PEM_KEY, MOUNT_PEMS };

struct mount_login {
    struct lib_keeper keeper;
    struct dfs_real *real;
    atomic_uint_fast64_t *numbers; /* of commands */
    int folder;                    /* of the profile. It is open, because the mount may cover the path */
    char *profile;                 /* by this descriptor */
    uint64_t changed;              /* the profile's modification time */
    /* What the mount has started with. Its successor must not depend on files that may have changed since. */
    char *text;             /* of the profile */
    char *pems[MOUNT_PEMS]; /* "": it came from a pipe */
    struct dfs_map_key map_key;
    dfs_time_ns looked;
    bool has_worked; /* some command has succeeded, so there is a good token */
    bool is_refused;
};

/* Before anything is mounted at `place`. `file`: the profile that the account came from. */
void mount_login_open(struct mount_login *login, struct lib_account *account, const char *file, const char *place);

/* In place of lib_account_open and mount_login_open. Close the account also after a failure. */
bool mount_login_restore(struct mount_login *login, struct mount_state *state, struct lib_account *ret_account,
                         struct dfs_why *ret_why);
void mount_login_save(const struct mount_login *login, const struct dfs_client *client, struct mount_state_writer *out);

/* Gives the credentials to the running machine. */
void mount_login_start(struct mount_login *login, const struct lib_account *account, struct dfs_real *real,
                       atomic_uint_fast64_t *numbers);

/* If the client has no token, makes it log in now rather than after its pause. */
void mount_login_retry(const struct mount_login *login, const struct dfs_client *client);
void mount_login_close(struct mount_login *login);

/* Learns from the outcome of a command whether the cluster takes the token. */
void mount_login_judge(struct mount_login *login, enum dfs_status status);

/* Outside any step, now and then. */
void mount_login_tend(struct mount_login *login, bool is_ending);

#endif
