#include "apps/cli/admin/findings.h"

#include "apps/cli/admin/servers.h"
#include "apps/cli/sync/remote.h"

#include <stdio.h>
#include <string.h>

#define DIFFER "REPLICAS_DIFFER"

struct reading {
    struct dfs_m_findings request;
    json_t *findings;
};

static const char *kind_of(const struct dfs_w_finding *finding)
{
    if (finding->is_disputed != 0)
        return DIFFER;
    for (uint32_t i = 0; i < finding->holders_count; i++) {
        if (finding->holders[i].status == DFS_BLOCK_CORRUPT || finding->holders[i].status == DFS_BLOCK_MISSING)
            return "DAMAGED";
    }
    return "UNVERIFIED";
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
                     finding->kept != DFS_OK ? dfs_status_name((enum dfs_status)finding->kept) : NULL);
}

static void take_page(void *ctx, const struct dfs_client_result *result)
{
    const struct dfs_m_findings_page *page = result->message;
    struct reading *reading = ctx;

    if (page->epoch != reading->request.epoch)
        (void)json_array_clear(reading->findings);
    reading->request.epoch = page->epoch;
    reading->request.next = page->next;
    for (uint32_t i = 0; i < page->findings_count; i++)
        (void)json_array_append_new(reading->findings, finding_json(&page->findings[i]));
}

enum dfs_status cli_findings_read(struct cli_session *session, struct dfs_m_findings request, json_t *findings)
{
    struct reading reading = {request, findings};
    enum dfs_status status;

    do {
        status = session->interrupts > 0 ? fault_set(DFS_ABORTED, "cancelled")
                                         : remote_call(&(struct remote){session, NULL}, DFS_CLIENT_FINDINGS,
                                                       &reading.request, take_page, &reading);
    } while (status == DFS_OK && reading.request.next != 0);
    return status;
}

bool cli_finding_differs(json_t *finding)
{
    return strcmp(cli_text_of(finding, "status"), DIFFER) == 0;
}

/* Prints the replicas of a group after `separator`. false: there are none. */
static bool print_group(json_t *labels, json_t *replicas, uint64_t group, const char *separator)
{
    bool has_any = false;

    for (size_t i = 0; i < json_array_size(replicas); i++) {
        json_t *replica = json_array_get(replicas, i);

        if (cli_number_of(replica, "group") != group)
            continue;
        (void)printf("%s%s", has_any ? ", " : separator, cli_server_label(labels, cli_text_of(replica, "node")));
        if (strcmp(cli_text_of(replica, "status"), "OK") != 0)
            (void)printf(" (%s)", cli_text_of(replica, "status"));
        has_any = true;
    }
    return has_any;
}

/* REPLICAS_DIFFER  a/b  bytes 0-19999: d1, d3 vs. d2 */
static void print_finding(json_t *labels, json_t *finding)
{
    const unsigned long long offset = cli_number_of(finding, "offset");
    const unsigned long long length = cli_number_of(finding, "length");
    json_t *replicas = json_object_get(finding, "replicas");
    char path[CLI_SHOWN_BYTES];
    uint64_t group = 1;

    (void)printf("%s  %s  ", cli_text_of(finding, "status"), cli_shown(cli_text_of(finding, "path"), path));
    if (json_is_false(json_object_get(finding, "current")))
        (void)printf("old version %llu, ", (unsigned long long)cli_number_of(finding, "version"));
    if (length > 0)
        (void)printf("bytes %llu-%llu", offset, offset + length - 1);
    else
        (void)printf("an unused block");
    while (print_group(labels, replicas, group, group == 1 ? ": " : " vs. "))
        group++;
    (void)print_group(labels, replicas, 0, group == 1 ? ": " : "; ");
    (void)printf("%s\n", json_array_size(replicas) == 0 ? ": no replica" : "");
}

void cli_findings_print(struct cli_session *session, json_t *findings)
{
    if (json_array_size(findings) == 0)
        return;
    json_t *servers = cli_servers_names(session);
    json_t *labels = cli_server_labels(servers);
    bool differs = false;

    for (size_t i = 0; i < json_array_size(findings); i++) {
        print_finding(labels, json_array_get(findings, i));
        differs |= cli_finding_differs(json_array_get(findings, i));
    }
    if (differs)
        (void)printf(DIFFER
                     ": all replicas are kept, and the majority may be wrong. For client-encrypted files, run\n"
                     "dfs fsck --resolve PATH. Inspect others with dfs get --prefer SERVER, then add --keep SERVER.\n");
    json_decref(labels);
    json_decref(servers);
}
