/* rehearsal.h - whether the gateway could restart: its configuration, and new connections to the metadata leader. */
#ifndef DFS_APPS_S3_REHEARSAL_H
#define DFS_APPS_S3_REHEARSAL_H

#include "core/client/client.h"
#include "net_real/real.h"

struct dfs_peer_keys;
struct gateway_rehearsal;

/* The caller keeps `config_file` and `real`. */
struct gateway_rehearsal *gateway_rehearsal_new(const char *config_file, const struct dfs_peer_keys *peers,
                                                struct dfs_real *real, const struct dfs_client_config *client);
void gateway_rehearsal_free(struct gateway_rehearsal *rehearsal); /* NULL is fine; after dfs_real_end */

/* Before each step of the machine. true: the event was a probe's, and is not for the machine. */
bool gateway_rehearsal_on_event(struct gateway_rehearsal *rehearsal, const struct dfs_event *event);
/* After it. `is_ready`: the leader responds on the established connection. Returns the next deadline. */
dfs_time_ns gateway_rehearsal_step(struct gateway_rehearsal *rehearsal, dfs_time_ns now, bool is_ready);
void gateway_rehearsal_hurry(struct gateway_rehearsal *rehearsal);

/* Why a restart would fail, as a clause that may name files; NULL: no reason is known. */
const char *gateway_rehearsal_failure(const struct gateway_rehearsal *rehearsal);

#endif
