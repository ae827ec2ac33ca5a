/*
 * making.h - what `dfs local`, `dfs cluster` and `dfs node` make: ids, passwords, certificates, configurations. Also how they
 * run the programs of the daemons.
 */
#ifndef DFS_APPS_COMMON_SETUP_MAKING_H
#define DFS_APPS_COMMON_SETUP_MAKING_H

#include "apps/common/daemon/secrets.h"
#include "core/base/id.h"
#include "core/conf/text.h"
#include "net_real/ca.h"

#include <jansson.h>

/* A password or the secret of a join token, with its NUL. 24 letters out of 32 give 120 bits. */
#define MAKING_PASSWORD_BYTES 25

/* The account that a new cluster has, and its scope. */
#define MAKING_ADMIN "admin"
#define MAKING_ADMIN_SCOPE "rwa:/"

/* dfs writes this above the first secret of a new file. */
#define MAKING_DATA_SECRETS_HEAD \
    "# Data secrets: file keys are derived from them. Back up this file: encrypted files cannot be read without it.\n"

/* Fills in bytes that nobody can guess. */
void making_random(void *bytes, size_t count);
struct dfs_id making_id(void);
void making_password(char ret_password[MAKING_PASSWORD_BYTES]);

json_t *making_id_json(const struct dfs_id *id);

/* The wildcard address for a server that others reach at HOST:PORT: "[::]" if that is IPv6, otherwise "0.0.0.0". */
const char *making_wildcard(const char *address);

/* Each writes the file DIRECTORY/NAMESUFFIX, which only its owner may read. */
enum dfs_status making_text(const char *directory, const char *name, const char *suffix, const char *text,
                            struct dfs_why *ret_why);
enum dfs_status making_json(const char *directory, const char *name, const char *suffix, json_t *take_value,
                            struct dfs_why *ret_why);
/* Writes NAME.pem and NAME.key. */
enum dfs_status making_cert(const char *directory, const char *name, const struct dfs_cert *cert,
                            struct dfs_why *ret_why);
/* Fills in a secret that nobody can guess, as hex digits. */
void making_secret(char ret_text[DFS_SECRET_TEXT_BYTES]);
/* Writes root.secret, and data.secrets with the first data secret. */
enum dfs_status making_secrets(const char *directory, struct dfs_why *ret_why);

/* Runs a program of dfs and waits for its end. `input` is its standard input; NULL: none. Its messages go to standard error.
 * BAD_CONFIG: it has refused its arguments or its configuration. IO: it has failed otherwise. */
enum dfs_status making_run(const char *name, const char *const arguments[], const char *input);

/* Appends the CA's certificate to `cert`, so that its server shows the CA to hosts that know only the fingerprint. */
void making_show_ca(const struct dfs_cert *ca, struct dfs_cert *cert);

#endif
