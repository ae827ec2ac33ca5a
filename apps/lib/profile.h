/*
 * profile.h - the addresses of the cluster and the user's identity in one JSON file, readable by its owner only.
 *
 *     {"auth": "127.0.0.1:7400", "metadata": "127.0.0.1:7401", "ca": "ca.pem", "certificate": "client.pem", "key": "client.key",
 *      "user": "ann", "token": "...", "token_expires_s": 1893456000}
 *
 * "auth" and "metadata" may name several servers: "meta1:7401,meta2:7401". When the token has expired, dfs logs in again
 * with "login", a credential that dfs login writes, or with "password_file".
 * With "require_sealed": true the client refuses to store a file unencrypted.
 * Other keys are "names" (names of nodes by their ids), and the client's settings. Relative paths count from the profile's
 * directory. The PEM text itself may be given instead of a path.
 */
#ifndef DFS_APPS_LIB_PROFILE_H
#define DFS_APPS_LIB_PROFILE_H

#include "apps/common/daemon/config.h"
#include "net_real/real.h"

#include <jansson.h>

/* A PEM text of a key or certificate with its chain. */
#define DFS_PROFILE_PEM_BYTES 8192

struct dfs_profile {
    char *file;
    char *text; /* its content when it was read */
    struct dfs_settings settings;
    char auth[DFS_ADDRESS_LIST_BYTES];
    char metadata[DFS_ADDRESS_LIST_BYTES];
    char ca[DFS_PROFILE_PEM_BYTES];
    char certificate[DFS_PROFILE_PEM_BYTES];
    char key[DFS_PROFILE_PEM_BYTES];
    char user[DFS_USER_BYTES_MAX + 1];
    char password_file[DFS_CONFIG_PATH_BYTES];
    char token[DFS_TOKEN_BYTES_MAX + 1];
    int64_t token_expires_s;
    char login[DFS_CREDENTIAL_BYTES_MAX + 1]; /* logs in again without the password; "": none */
    bool require_sealed;
    bool has_require_sealed; /* the key is in the file, true or false */
    bool has_transport;      /* the file sets data_transport */
    json_t *names;           /* object: node id -> name; NULL: none */
};

/* Adds the description of the profile's keys, in the format of --help-config. */
void dfs_profile_help(struct dfs_conf_text *text);

/* --profile, then DFS_PROFILE, then ~/.config/dfs/profile.json. To be freed with dfs_free. */
char *dfs_profile_path(const char *option);

/* BAD_CONFIG, or NOT_FOUND if there is no such file: ret_error->text is the whole line to print. */
enum dfs_status dfs_profile_read(const char *file, struct dfs_profile *ret_profile, struct dfs_conf_error *ret_error);
/* The same for an earlier content of `file`. It reads neither that file nor those that the text names. */
enum dfs_status dfs_profile_parse(const char *file, const char *text, struct dfs_profile *ret_profile,
                                  struct dfs_conf_error *ret_error);
void dfs_profile_close(struct dfs_profile *profile); /* wipes the token; harmless on a zeroed one */

/* Sets these keys of the file, removes those whose value is null, and keeps all others. Makes the file and its directory
 * if needed. Takes the object. */
enum dfs_status dfs_profile_change(const char *file, json_t *take_keys, struct dfs_why *ret_why);

/* For dfs_real_config: a text or a path. */
struct dfs_real_pem dfs_profile_pem(const char *value);

/* The name of a node, or NULL. */
const char *dfs_profile_name(const struct dfs_profile *profile, const struct dfs_id *node);

#endif
