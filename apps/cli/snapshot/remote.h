/*
 * remote.h - blocking calls to a cluster, from any number of threads.
 *
 * Copying a file takes up to a dozen requests to two clusters, which is far simpler in sequential code than in
 * callbacks. The main thread therefore only runs the sessions, and all other threads hand it their calls. Failures
 * are described as fault.h says.
 */
#ifndef DFS_APPS_CLI_REMOTE_H
#define DFS_APPS_CLI_REMOTE_H

#include "apps/cli/snapshot/fault.h"

#include <pthread.h>
#include <stdatomic.h>

struct remote {
    struct cli_session *session;
    const _Atomic dfs_time_ns *valid_until; /* calls wait while this time has passed; NULL: never */
    bool outlasts_stop;                     /* for cleaning up */
};

/* Runs `body` in a thread, and the sessions until it returns its exit code. `other` may be NULL. */
int remote_run(struct cli_session *session, struct cli_session *other, int (*body)(void *ctx), void *ctx);

/* After this, or after Ctrl-C, running calls are cancelled and new ones fail with ABORTED. */
void remote_stop(void);
bool remote_is_stopped(void);

/* Starts a thread that gets no signals. Ends the process if that fails. */
pthread_t remote_spawn(void *(*run)(void *ctx), void *ctx);
void remote_sleep(dfs_duration_ns duration_ns);

/* `take`, which may be NULL, gets a successful result in the main thread, and must make no call. */
typedef void remote_take(void *ctx, const struct dfs_client_result *result);
enum dfs_status remote_call(const struct remote *remote, enum dfs_client_command code, const void *argument,
                            remote_take *take, void *ctx);

/* Reads `count` bytes of a version, which must have them. */
enum dfs_status remote_read(const struct remote *remote, const char *path, const struct dfs_id *file, uint64_t offset,
                            uint8_t *ret_bytes, size_t count);

/* A PUT of put.size_bytes bytes. */
enum dfs_status remote_write(const struct remote *remote, struct dfs_client_put put, const void *bytes,
                             remote_take *take, void *ctx);

#endif
