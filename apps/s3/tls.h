/*
 * tls.h - the certificate for HTTPS, which can be replaced while connections are open.
 *
 * There is one for the process, because GnuTLS passes no context to the callback that selects it.
 */
#ifndef DFS_APPS_S3_TLS_H
#define DFS_APPS_S3_TLS_H

#include "core/base/status.h"
#include "core/conf/text.h"

#include <gnutls/abstract.h>
#include <stdint.h>

#define TLS_PRIORITIES "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2"

/* Later handshakes use this certificate. BAD_CONFIG: ret_why names the file, and the previous one stays in use. */
enum dfs_status tls_load(const char *certificate_file, const char *key_file, struct dfs_why *ret_why);
void tls_unload(void);

bool tls_is_loaded(void);
uint64_t tls_expires_s(void); /* since 1970 */

/* Keeps every certificate alive that a handshake which starts from now on may select. NULL: none is loaded. */
struct tls_certificate *tls_hold(void);
void tls_release(struct tls_certificate *certificate); /* NULL is fine */

gnutls_certificate_retrieve_function2 tls_select;

#endif
