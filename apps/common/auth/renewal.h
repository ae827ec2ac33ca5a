/*
 * renewal.h - has a daemon's certificate renewed in time.
 *
 * At two thirds of the certificate's life, and then at least every hour until it has worked, the daemon starts
 * `dfs ca renew` with its configuration. That asks auth for the next certificate, with the present one as proof, and
 * replaces the file. Then the daemon reads it. It also reads one that somebody else has put there without a reload.
 */
#ifndef DFS_APPS_COMMON_RENEWAL_H
#define DFS_APPS_COMMON_RENEWAL_H

#include "apps/common/daemon/config.h"
#include "net_real/real.h"

/* Renews a certificate that is outside its dates, and blocks meanwhile. If that fails, it logs the remedy. `config` was
 * read from `file`, and identified. */
void dfs_renewal_at_start(const struct dfs_daemon_config *config, enum dfs_role role, const char *file);

struct dfs_renewal;

/* `certificate` is the file to watch, `config` that of the daemon; both are copied. `renewed(ctx)` is called on the loop's
 * thread when there is a new one. NULL: the system refuses a timer. */
struct dfs_renewal *dfs_renewal_new(struct dfs_real *real, const char *certificate, const char *config,
                                    void (*renewed)(void *ctx), void *ctx);
void dfs_renewal_free(struct dfs_renewal *renewal); /* NULL is fine */

/* The daemon has read the file again, and uses what is in it. */
void dfs_renewal_loaded(struct dfs_renewal *renewal);

/* When the certificate in use ends, in seconds since 1970; 0: it cannot be read. */
uint64_t dfs_renewal_end_s(const struct dfs_renewal *renewal);

#endif
