/* dfs fsck --resolve: ends disputes between replicas, by decrypting them or by the operator's choice. */
#include "apps/cli/admin/findings.h"
#include "apps/cli/admin/servers.h"
#include "apps/cli/sync/remote.h"
#include "core/base/mem.h"

#include <stdio.h>
#include <string.h>

/* The client itself reports a replica that it cannot decrypt, and then fails with DATA_LOST. */
static enum dfs_status read_replica(struct cli_session *session, json_t *finding, json_t *replica)
{
    const uint64_t offset = cli_number_of(finding, "offset");
    const uint64_t length = cli_number_of(finding, "length");
    struct dfs_client_get get = {.path = cli_text_of(finding, "path"), .first = offset, .last = offset + length - 1};

    if (length == 0 || strcmp(cli_text_of(replica, "status"), "OK") != 0 ||
        !dfs_id_parse(cli_text_of(finding, "file"), &get.file) ||
        !dfs_id_parse(cli_text_of(replica, "node"), &get.prefer))
        return DFS_OK;
    const struct dfs_sync_data data = {dfs_alloc(length), .count = length};
    const enum dfs_status status =
        remote_transfer(&(struct remote){session, NULL}, DFS_CLIENT_GET, &get, &data, NULL, NULL);

    dfs_free(data.bytes);
    return status == DFS_DATA_LOST || status == DFS_NOT_FOUND ? DFS_OK : status;
}

static enum dfs_status decrypt_all(struct cli_session *session, json_t *findings)
{
    for (size_t i = 0; i < json_array_size(findings) && session->interrupts == 0; i++) {
        json_t *finding = json_array_get(findings, i);
        json_t *replicas = json_object_get(finding, "replicas");

        for (size_t k = 0; json_is_true(json_object_get(finding, "sealed")) && k < json_array_size(replicas); k++) {
            if (read_replica(session, finding, json_array_get(replicas, k)) != DFS_OK)
                return fault_report("FSCK", cli_text_of(finding, "path"));
        }
    }
    return DFS_OK;
}

static enum dfs_status list(struct cli_session *session, const char *prefix, struct dfs_id keep, json_t *findings)
{
    const struct dfs_m_findings request = {.prefix = dfs_text_of(prefix), .keep = keep};

    return cli_findings_read(session, request, findings) == DFS_OK ? DFS_OK : fault_report("FSCK", prefix);
}

static enum dfs_status report_refusals(json_t *findings, const char *keep)
{
    enum dfs_status rc = DFS_OK;

    for (size_t i = 0; i < json_array_size(findings); i++) {
        json_t *finding = json_array_get(findings, i);
        const unsigned long long offset = cli_number_of(finding, "offset");
        const char *refusal = cli_text_of(finding, "refusal");

        if (refusal[0] == '\0')
            continue;
        if (strcmp(refusal, dfs_status_name(DFS_UNAVAILABLE)) == 0)
            (void)fault_set(DFS_UNAVAILABLE, "the block at byte %llu is still being compared; retry shortly", offset);
        else
            (void)fault_set(DFS_REFUSED,
                            "%s has no verified replica of the block at byte %llu; dfs fsck lists the "
                            "servers that do",
                            dfs_quote_text(keep).text, offset);
        rc = fault_report("FSCK", cli_text_of(finding, "path"));
    }
    return rc;
}

static enum dfs_status keep_replicas(struct cli_session *session, const char *prefix, const char *keep,
                                     json_t *findings)
{
    struct dfs_id node;
    enum dfs_status rc = cli_server_find_running(session, "FSCK", keep, &node);

    if (rc == DFS_OK && json_array_size(findings) == 0) {
        (void)fault_set(DFS_REFUSED, "no replicas are known to differ there; add --deep to compare them first");
        return fault_report("FSCK", prefix);
    }
    if (rc == DFS_OK)
        rc = list(session, prefix, node, findings);
    return rc == DFS_OK ? report_refusals(findings, keep) : rc;
}

enum dfs_status cli_resolve(struct cli_session *session, const char *prefix, const char *keep, uint64_t *ret_resolved)
{
    static const struct dfs_id none;
    json_t *findings = json_array();
    enum dfs_status rc = list(session, prefix, none, findings);
    const size_t before = json_array_size(findings);

    /* This comes first, so that a replica that cannot be decrypted is never the one to keep. */
    if (rc == DFS_OK)
        rc = decrypt_all(session, findings);
    if (rc == DFS_OK && keep != NULL)
        rc = keep_replicas(session, prefix, keep, findings);
    if (rc == DFS_OK)
        rc = list(session, prefix, none, findings);
    *ret_resolved = before > json_array_size(findings) ? before - json_array_size(findings) : 0;
    json_decref(findings);
    return rc;
}
