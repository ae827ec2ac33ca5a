/* dfs fsck --deep: has the data servers read and compare their replicas, and shows the progress. */
#include "apps/cli/admin/findings.h"
#include "apps/cli/sync/remote.h"
#include "apps/lib/lib.h"
#include "core/base/minmax.h"

#include <openssl/rand.h>
#include <stdio.h>

/* A failover loses the check. */
#define ATTEMPTS_MAX 5

/* Between two lines of progress, if standard error is not a terminal. */
#define LOG_EVERY_NS (30 * DFS_SECONDS)

struct deep {
    struct remote remote;
    struct dfs_m_deep_check request;
    struct dfs_m_deep_checked figures;
    char after[DFS_PATH_BYTES_MAX + 1];
    struct cli_progress progress;
    dfs_time_ns logged_at;
};

static void take_figures(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_deep_checked *reply = result->message;
    struct deep *deep = ctx;

    (void)snprintf(deep->after, sizeof deep->after, "%.*s", (int)reply->after.count,
                   reply->after.count > 0 ? reply->after.at : "");
    deep->request.after = dfs_text_of(deep->after);
    deep->figures = *reply;
    deep->figures.after = dfs_text_of("");
}

static void show_progress(struct deep *deep)
{
    const uint64_t done = deep->figures.done_bytes;
    const uint64_t total = dfs_max(done, deep->figures.bytes); /* repairs add replicas meanwhile */
    char sizes[2][CLI_SIZE_BYTES];

    cli_progress_show(&deep->progress, "reading replicas", done, total);
    if (deep->progress.is_on || dfs_real_mono() - deep->logged_at < LOG_EVERY_NS)
        return;
    deep->logged_at = dfs_real_mono();
    (void)fprintf(stderr, "reading replicas: %s of %s\n", cli_size(done, sizes[0]), cli_size(total, sizes[1]));
}

static enum dfs_status complete(struct deep *deep, enum dfs_deep_action action)
{
    enum dfs_status status;

    deep->request.action = (uint8_t)action;
    deep->request.after = dfs_text_of("");
    do {
        if (remote_is_stopped(&deep->remote))
            return fault_set(DFS_ABORTED, "cancelled");
        status = remote_call(&deep->remote, DFS_CLIENT_DEEP_CHECK, &deep->request, take_figures, deep);
        show_progress(deep);
    } while (status == DFS_OK && deep->figures.more != 0);
    return status;
}

static enum dfs_status attempt(struct deep *deep, struct cli_findings *findings)
{
    if (RAND_bytes(deep->request.check.bytes, sizeof deep->request.check.bytes) != 1)
        return fault_set(DFS_INTERNAL, "no random numbers are available");
    const struct dfs_m_findings request = {.prefix = deep->request.prefix, .check = deep->request.check};

    cli_progress_begin(&deep->progress, true);
    enum dfs_status status = complete(deep, DFS_DEEP_SELECT);

    if (status == DFS_OK)
        status = complete(deep, DFS_DEEP_RUN);
    cli_progress_end(&deep->progress);
    return status == DFS_OK ? cli_findings_read(deep->remote.session, request, findings) : status;
}

enum dfs_status cli_deep_check(struct cli_session *session, const char *prefix, struct dfs_m_deep_checked *ret_figures,
                               struct cli_findings *findings)
{
    struct deep deep = {.remote = {session, NULL}, .request.prefix = dfs_text_of(prefix), .logged_at = dfs_real_mono()};
    enum dfs_status status = attempt(&deep, findings);

    for (unsigned attempts = 1; status == DFS_UPLOAD_LOST && attempts < ATTEMPTS_MAX; attempts++) {
        (void)fprintf(stderr, "warning: the metadata server has restarted or failed over; the check starts again\n");
        status = attempt(&deep, findings);
    }
    if (status != DFS_OK)
        return fault_report("FSCK", prefix);
    *ret_figures = deep.figures;
    (void)complete(&deep, DFS_DEEP_END); /* it would also expire */
    return DFS_OK;
}
