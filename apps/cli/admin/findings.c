#include "apps/cli/admin/findings.h"

#include "apps/cli/admin/servers.h"
#include "apps/cli/sync/remote.h"

#include <stdio.h>

struct reading {
    struct dfs_m_findings request;
    struct cli_findings *findings;
};

static bool is_damaged(const struct dfs_w_finding *finding)
{
    for (uint32_t i = 0; i < finding->holders_count; i++) {
        if (finding->holders[i].status == DFS_BLOCK_CORRUPT || finding->holders[i].status == DFS_BLOCK_MISSING)
            return true;
    }
    return false;
}

static const char *kind_of(const struct dfs_w_finding *finding)
{
    if (finding->is_disputed != 0)
        return CLI_REPLICAS_DIFFER;
    return is_damaged(finding) ? "DAMAGED" : "UNVERIFIED";
}

uint64_t cli_findings_damaged(const struct cli_findings *findings)
{
    uint64_t count = 0;

    for (size_t i = 0; i < findings->count; i++)
        count += is_damaged(findings->at[i]);
    return count;
}

static json_t *finding_json(const struct dfs_w_finding *finding)
{
    json_t *replicas = json_array();

    for (const struct dfs_w_holder *at = finding->holders; json_array_size(replicas) < finding->holders_count; at++)
        (void)json_array_append_new(replicas,
                                    json_pack("{s:o, s:s, s:i}", "node", cli_json_id(&at->node), "status",
                                              dfs_status_name((enum dfs_status)at->status), "group", at->group));
    return json_pack("{s:s, s:o, s:o, s:o, s:b, s:o, s:o, s:b, s:o, s:s*}", "status", kind_of(finding), "path",
                     cli_json_text(&finding->path), "file", cli_json_id(&finding->file), "version",
                     cli_json_number(finding->version), "current", !finding->is_old, "offset",
                     cli_json_number(finding->offset), "length", cli_json_number(finding->length_bytes), "sealed",
                     finding->is_sealed, "replicas", replicas, "refusal",
                     finding->kept != DFS_OK ? dfs_status_name((enum dfs_status)finding->kept) : nullptr);
}

json_t *cli_findings_json(const struct cli_findings *findings)
{
    json_t *array = json_array();

    for (size_t i = 0; i < findings->count; i++)
        (void)json_array_append_new(array, finding_json(findings->at[i]));
    return array;
}

static void take_page(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_findings_page *page = result->message;
    struct reading *reading = ctx;

    if (page->epoch != reading->request.epoch)
        cli_findings_close(reading->findings);
    reading->request.epoch = page->epoch;
    reading->request.next = page->next;
    cli_findings_add(reading->findings, page->findings, page->findings_count);
}

enum dfs_status cli_findings_read(struct cli_session *session, struct dfs_m_findings request,
                                  struct cli_findings *findings)
{
    struct reading reading = {request, findings};
    enum dfs_status status;

    do {
        if (session->interrupts > 0)
            return fault_set(DFS_ABORTED, "cancelled");
        status =
            remote_call(&(struct remote){session, nullptr}, DFS_CLIENT_FINDINGS, &reading.request, take_page, &reading);
    } while (status == DFS_OK && reading.request.next != 0);
    return status;
}

/* Prints the replicas of a group after `separator`. Returns false if there are none. */
static bool print_group(const struct cli_servers *servers, const struct dfs_w_finding *finding, unsigned group,
                        const char *separator)
{
    bool has_any = false;

    for (uint32_t i = 0; i < finding->holders_count; i++) {
        const struct dfs_w_holder *holder = &finding->holders[i];

        if (holder->group != group)
            continue;
        (void)printf("%s%s", separator, cli_label_of(servers, &holder->node).text);
        if (holder->status != DFS_OK)
            (void)printf(" (%s)", dfs_status_name((enum dfs_status)holder->status));
        separator = ", ";
        has_any = true;
    }
    return has_any;
}

/* REPLICAS_DIFFER  a/b  bytes 0-19999: d1, d3 vs. d2 */
static void print_finding(const struct cli_servers *servers, const struct dfs_w_finding *finding)
{
    const unsigned long long offset = finding->offset;
    const char *before_ungrouped = ": ";
    char path[CLI_SHOWN_BYTES];

    (void)printf("%s  %s  ", kind_of(finding), cli_shown(finding->path.at, path));
    if (finding->is_old != 0)
        (void)printf("old version %llu, ", (unsigned long long)finding->version);
    if (finding->length_bytes > 0)
        (void)printf("bytes %llu-%llu", offset, offset + finding->length_bytes - 1);
    else
        (void)printf("an unused block");
    if (print_group(servers, finding, 1, ": ")) {
        for (unsigned group = 2; print_group(servers, finding, group, " vs. "); group++)
            continue;
        before_ungrouped = "; ";
    }
    (void)print_group(servers, finding, 0, before_ungrouped);
    if (finding->holders_count == 0)
        (void)printf(": no replica");
    (void)printf("\n");
}

void cli_findings_print(struct cli_session *session, const struct cli_findings *findings)
{
    if (findings->count == 0)
        return;
    CLI_SCOPED(cli_servers) servers = cli_servers_fetch_quietly(session);
    bool differs = false;

    for (size_t i = 0; i < findings->count; i++) {
        print_finding(&servers, findings->at[i]);
        differs |= findings->at[i]->is_disputed != 0;
    }
    if (differs)
        (void)printf(CLI_REPLICAS_DIFFER
                     ": all replicas are kept, and the majority may be wrong. For client-encrypted files, run\n"
                     "dfs fsck --resolve PATH. Inspect others with dfs get --prefer SERVER, then add --keep SERVER.\n");
}
