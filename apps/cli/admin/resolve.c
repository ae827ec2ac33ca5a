/* dfs fsck --resolve: ends disputes between replicas, by decrypting them or by the operator's choice. */
#include "apps/cli/admin/findings.h"
#include "apps/cli/admin/servers.h"
#include "apps/cli/sync/remote.h"
#include "core/base/minmax.h"

/* The client itself reports a replica that it cannot decrypt, and then fails with DATA_LOST. */
static enum dfs_status read_replica(struct cli_session *session, const struct dfs_w_finding *finding,
                                    const struct dfs_w_holder *holder)
{
    const uint64_t length = finding->length_bytes;
    const struct dfs_client_get get = {.path = finding->path.at,
                                       .file = finding->file,
                                       .first = finding->offset,
                                       .last = finding->offset + length - 1,
                                       .prefer = holder->node};

    if (length == 0 || holder->status != DFS_OK)
        return DFS_OK;
    const struct dfs_sync_data data = {dfs_alloc(length), .count = length};
    const enum dfs_status status =
        remote_transfer(&(struct remote){session, nullptr}, DFS_CLIENT_GET, &get, &data, nullptr, nullptr);

    dfs_free(data.bytes);
    return status == DFS_DATA_LOST || status == DFS_NOT_FOUND ? DFS_OK : status;
}

static enum dfs_status decrypt_all(struct cli_session *session, const struct cli_findings *findings)
{
    for (size_t i = 0; i < findings->count && session->interrupts == 0; i++) {
        const struct dfs_w_finding *finding = findings->at[i];

        for (uint32_t k = 0; finding->is_sealed != 0 && k < finding->holders_count; k++) {
            if (read_replica(session, finding, &finding->holders[k]) != DFS_OK)
                return fault_report("FSCK", finding->path.at);
        }
    }
    return DFS_OK;
}

static enum dfs_status list(struct cli_session *session, const char *prefix, struct dfs_id keep,
                            struct cli_findings *findings)
{
    const struct dfs_m_findings request = {.prefix = dfs_text_of(prefix), .keep = keep};

    if (cli_findings_read(session, request, findings) != DFS_OK)
        return fault_report("FSCK", prefix);
    return DFS_OK;
}

static enum dfs_status report_refusals(const struct cli_findings *findings, const char *keep)
{
    enum dfs_status status = DFS_OK;

    for (size_t i = 0; i < findings->count; i++) {
        const struct dfs_w_finding *finding = findings->at[i];
        const unsigned long long offset = finding->offset;

        if (finding->kept == DFS_OK)
            continue;
        if (finding->kept == DFS_UNAVAILABLE)
            (void)fault_set(DFS_UNAVAILABLE, "the block at byte %llu is still being compared; retry shortly", offset);
        else
            (void)fault_set(DFS_REFUSED,
                            "%s has no verified replica of the block at byte %llu; dfs fsck lists the "
                            "servers that do",
                            dfs_quote_text(keep).text, offset);
        status = fault_report("FSCK", finding->path.at);
    }
    return status;
}

static enum dfs_status keep_replicas(struct cli_session *session, const char *prefix, const char *keep,
                                     struct cli_findings *findings)
{
    struct dfs_id node;
    enum dfs_status status = cli_server_find_running(session, "FSCK", keep, &node);

    if (status == DFS_OK && findings->count == 0) {
        (void)fault_set(DFS_REFUSED, "no replicas are known to differ there; add --deep to compare them first");
        return fault_report("FSCK", prefix);
    }
    if (status == DFS_OK)
        status = list(session, prefix, node, findings);
    if (status == DFS_OK)
        status = report_refusals(findings, keep);
    return status;
}

enum dfs_status cli_resolve(struct cli_session *session, const char *prefix, const char *keep, uint64_t *ret_resolved)
{
    static const struct dfs_id none;
    CLI_SCOPED(cli_findings) findings = {};
    enum dfs_status status = list(session, prefix, none, &findings);
    const size_t before = findings.count;

    /* This comes first, so that a replica that cannot be decrypted is never the one to keep. */
    if (status == DFS_OK)
        status = decrypt_all(session, &findings);
    if (status == DFS_OK && keep != nullptr)
        status = keep_replicas(session, prefix, keep, &findings);
    if (status == DFS_OK)
        status = list(session, prefix, none, &findings);
    *ret_resolved = before - dfs_min(before, findings.count);
    return status;
}
