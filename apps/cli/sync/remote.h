/* remote.h - blocking calls to one or two clusters. As with errno, a failure's text is valid until the next one. */
#ifndef DFS_APPS_CLI_REMOTE_H
#define DFS_APPS_CLI_REMOTE_H

#include "apps/cli/cli.h"
#include "core/sync/sync.h"

#include <limits.h>

/* Both return the status. The second takes it from errno, and says "WHAT: reason". */
enum dfs_status fault_set(enum dfs_status status, const char *format, ...) __attribute__((format(printf, 2, 3)));
enum dfs_status fault_errno(const char *what);
const char *fault_words(void);
enum dfs_status fault_report(const char *verb, const char *path); /* prints it, and returns its status */

struct remote {
    struct cli_session *session;
    struct cli_session *other; /* also runs while a call waits; may be NULL */
};

/* Ctrl-C cancels the calls that are running, and the caller then makes only those that clean up. */
void remote_poll(const struct remote *remote, int wait_ms);
bool remote_is_stopped(const struct remote *remote);

/* `take`, which may be NULL, gets a successful result, and must make no call. `data`: of a PUT or GET. */
typedef void remote_take(void *ctx, const struct dfs_client_result *result);
enum dfs_status remote_call(const struct remote *remote, enum dfs_client_command code, const void *argument,
                            remote_take *take, void *ctx);
enum dfs_status remote_transfer(const struct remote *remote, enum dfs_client_command code, const void *argument,
                                const struct dfs_sync_data *data, remote_take *take, void *ctx);

/* Sets only the item, without its texts, `state` and `past`. `path` is relative to `within`, unless its tick is 0. */
enum dfs_status remote_look(const struct remote *remote, struct dfs_w_past within, const char *path, enum dfs_kind kind,
                            struct dfs_tree_entry *ret_entry);

#endif
