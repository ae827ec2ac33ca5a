#include "apps/cli/transfer/overwrites.h"

#include "apps/cli/sync/risks.h"
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "net_real/local_file.h"

#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

struct look {
    struct cli_job job;
    bool is_sent;
    struct stat local;
    struct dfs_w_item stored; /* without its texts */
};

static bool replaces_newer(const struct look *look)
{
    const int64_t stored_ns = (int64_t)look->stored.attributes.modified_ns;

    return look->local.st_size > 0 && stored_ns != 0 && (int64_t)dfs_local_time_ns(&look->local.st_mtim) > stored_ns;
}

static bool takes_private_file(const struct look *look)
{
    const struct dfs_w_attributes *stored = &look->stored.attributes;
    const bool changes_owner = stored->uid != look->local.st_uid && stored->uid != 0 && stored->uid != DFS_NOBODY;

    return changes_owner && ((stored->mode & 077) == 0 || (look->local.st_mode & 077) == 0);
}

static void take_item(void *ctx, const struct dfs_client_result *result)
{
    if (result->status == DFS_OK && result->number == DFS_MSG_LOOKED)
        ((struct look *)ctx)->stored = ((const struct dfs_m_looked *)result->message)->item;
}

/* Unlike a plain lookup, that of an object is not audited as denied for an account that may only write. */
static void start(struct cli_session *session, const struct transfer_file *file, struct look *ret_look)
{
    const struct dfs_m_look look = {.path = dfs_text_of(file->path), .kind = DFS_KIND_FILE, .is_object = 1};

    *ret_look = (struct look){.is_sent = false};
    if (strcmp(file->local, "-") == 0 || stat(file->local, &ret_look->local) != 0 || !S_ISREG(ret_look->local.st_mode))
        return;
    ret_look->is_sent = true;
    cli_session_start(session, &ret_look->job, DFS_CLIENT_LOOK, &look, take_item, ret_look);
}

static enum dfs_status check(struct tree_run *run, struct transfer *transfer, enum dfs_sync_risk_kind kind,
                             bool (*is_risky)(const struct look *look))
{
    struct cli_session *session = run->remote.session;
    struct look *looks = dfs_alloc_zero_array(TRANSFER_AT_ONCE, sizeof *looks);
    struct dfs_sync_risk risks[DFS_RISK_KINDS] = {{0}};
    struct dfs_sync_risk *risk = &risks[kind];
    char what[TRANSFER_WHAT_BYTES];
    enum dfs_status status = DFS_OK;

    for (size_t first = 0; first < transfer->count && status == DFS_OK; first += TRANSFER_AT_ONCE) {
        const struct transfer_file *files = transfer->files + first;
        const size_t count = dfs_min(TRANSFER_AT_ONCE, transfer->count - first);

        for (size_t i = 0; i < count; i++)
            start(session, &files[i], &looks[i]);
        for (size_t i = 0; i < count; i++) {
            if (!looks[i].is_sent)
                continue;
            cli_session_wait(session, &looks[i].job);
            const struct dfs_fault *fault = &looks[i].job.result.fault;

            /* The transfer would only wait as long again. */
            if (fault->status == DFS_UNREACHABLE || fault->status == DFS_TIMEOUT || fault->status == DFS_ABORTED) {
                transfer->failed++;
                (void)snprintf(what, sizeof what, "%s %s", run->verb, files[i].path);
                status = cli_fail(what, fault->status, fault->words);
            }
            if (looks[i].stored.kind == DFS_KIND_FILE && is_risky(&looks[i]) && risk->count++ < DFS_RISK_EXAMPLES)
                risk->examples[risk->count - 1] = kind == DFS_RISK_REPLACES_NEWER ? files[i].local : files[i].path;
        }
    }
    dfs_free(looks);
    if (status != DFS_OK || risk->count == 0 || risks_are_accepted(run, risks))
        return status;
    return cli_fail(run->verb, DFS_REFUSED, DFS_RISK_REFUSED_WORDS);
}

enum dfs_status overwrites_check_get(struct cli_session *session, struct transfer *transfer, const char *target)
{
    struct tree_run run = {
        .policy.trees[DFS_TARGET] = {DFS_SITE_LOCAL, .path = target}, .remote = {session, nullptr}, .verb = "GET"};

    return check(&run, transfer, DFS_RISK_REPLACES_NEWER, replaces_newer);
}

enum dfs_status overwrites_check_put(struct cli_session *session, struct transfer *transfer, const char *target)
{
    struct tree_run run = {
        .policy.trees[DFS_TARGET] = {DFS_SITE_FIRST, .path = target}, .remote = {session, nullptr}, .verb = "PUT"};

    return check(&run, transfer, DFS_RISK_DISOWNS, takes_private_file);
}
