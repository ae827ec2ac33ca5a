#include "apps/mount/mount.h"

#include "apps/common/daemon/notify.h"
#include "apps/common/log.h"
#include "apps/common/os/shell.h"

#include <stdio.h>

#define RETRY_NS DFS_SECONDS

/* The same failure is logged again after this time. */
#define LOG_NS (120 * DFS_SECONDS)

bool mount_connect_is_refused(const struct mount *mount)
{
    const enum dfs_status status = mount->connect.status;

    if (status == DFS_TOKEN_EXPIRED) /* with credentials, that means that the auth server is unreachable */
        return dfs_client_credentials(dfs_files_client(mount->files)).user == NULL;
    return status != DFS_OK && status != DFS_UNREACHABLE && status != DFS_TIMEOUT && status != DFS_UNAVAILABLE &&
           status != DFS_RATE_LIMITED && status != DFS_TOKEN_NOT_YET_VALID;
}

static void describe(struct mount *mount, const struct dfs_files_result *result)
{
    const struct dfs_quoted folder = dfs_quote_text(mount->options->folder);
    char *words = mount->connect.words;
    char operand[DFS_WORDS_BYTES_MAX / 2];

    if (result->status == DFS_NOT_FOUND)
        (void)snprintf(words, DFS_WORDS_BYTES_MAX, "directory \"%s\" does not exist; create it with: dfs mkdir -p %s",
                       folder.text, dfs_shell_path(mount->options->folder, operand, sizeof operand));
    else if (result->status == DFS_NOT_A_FOLDER)
        (void)snprintf(words, DFS_WORDS_BYTES_MAX, "\"%s\" is a file in the cluster, not a directory", folder.text);
    else
        (void)snprintf(words, DFS_WORDS_BYTES_MAX, "%s", result->words);
}

static void on_failure(struct mount *mount, const struct dfs_files_result *result)
{
    struct mount_connect *connect = &mount->connect;
    const dfs_time_ns now = dfs_real_mono();

    describe(mount, result);
    if (mount->options->mounts_first && dfs_log_is_on(DFS_LOG_WARNING) &&
        (result->status != connect->status || connect->logged_at == 0 || now - connect->logged_at >= LOG_NS)) {
        char line[DFS_WORDS_BYTES_MAX + 32];

        connect->logged_at = now;
        dfs_log(DFS_LOG_WARNING, "connecting", "%s", connect->words);
        (void)snprintf(line, sizeof line, "STATUS=not connected: %s", dfs_quote_text(connect->words).text);
        dfs_notify(line);
    }
    connect->status = result->status;
    connect->step = MOUNT_CONNECT_IDLE;
    connect->retry_at = now + RETRY_NS;
}

static void on_root(struct mount_call *call, const struct dfs_files_result *result)
{
    if (result->status != DFS_OK)
        on_failure(call->mount, result);
    else
        call->mount->connect.step = MOUNT_CONNECT_HAS_ROOT;
}

static void on_defaults(struct mount_call *call, const struct dfs_files_result *result)
{
    struct mount *mount = call->mount;

    if (result->status != DFS_OK) {
        on_failure(mount, result);
        return;
    }
    mount->is_posix = result->is_posix;
    mount->connect.step = MOUNT_CONNECT_HAS_DEFAULTS;
}

static void on_space(struct mount_call *call, const struct dfs_files_result *result)
{
    (void)call;
    (void)result;
}

void mount_connect_fetch_space(struct mount *mount)
{
    mount_call_start(mount_call_new(mount, NULL, on_space), DFS_FILES_SPACE, NULL);
}

void mount_connect_tend(struct mount *mount)
{
    struct mount_connect *connect = &mount->connect;

    if (connect->step == MOUNT_CONNECT_IDLE && dfs_real_mono() >= connect->retry_at) {
        if (connect->status != DFS_OK && connect->status != DFS_RATE_LIMITED && !mount_connect_is_refused(mount))
            mount_login_retry(&mount->login, dfs_files_client(mount->files));
        connect->step = MOUNT_CONNECT_ASKING;
        mount_call_start(mount_call_new(mount, NULL, on_root), DFS_FILES_GET_ATTRIBUTES,
                         &(struct dfs_files_node){DFS_NODE_ROOT});
    }
    if (connect->step == MOUNT_CONNECT_HAS_ROOT) {
        connect->step = MOUNT_CONNECT_ASKING;
        mount_call_start(mount_call_new(mount, NULL, on_defaults), DFS_FILES_ADOPT_DEFAULTS, NULL);
    }
    if (connect->step == MOUNT_CONNECT_HAS_DEFAULTS) {
        connect->status = DFS_OK;
        mount->phase = MOUNT_SERVING;
        mount_connect_fetch_space(mount);
    }
}
