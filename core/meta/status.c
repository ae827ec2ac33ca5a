#include "core/meta/status.h"

#include "core/base/mem.h"
#include "core/meta/admin/services.h"
#include "core/meta/dispatch.h"
#include "core/meta/failover/standby.h"
#include "core/meta/journal/lead.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/admin/checks.h"
#include "core/meta/admin/health.h"
#include "core/meta/admin/machines.h"
#include "core/meta/access/hello.h"
#include "core/meta/admin/nodes_page.h"
#include "core/meta/admin/sessions_page.h"
#include "core/meta/tree/usage.h"

#include <stdio.h>

#define ARENA_BYTES_MAX (16u << 20)

static void add_servers(const struct dfs_meta *meta, struct dfs_meta_status *status)
{
    struct meta_machines machines;

    status->servers = dfs_arena_take(&status->arena, meta->nodes->count + 1, sizeof *status->servers);
    DFS_ASSERT(status->servers != NULL);
    meta_machines_init(&machines, meta);
    for (uint32_t i = 0; i < meta->nodes->count; i++) {
        const struct meta_node *node = meta->nodes->by_index[i];

        if (node->forgotten)
            continue;
        struct dfs_status_server *shown = &status->servers[status->servers_count++];

        *shown = (struct dfs_status_server){.server = meta_node_describe(meta, node),
                                            .overhead_bytes = meta_node_overhead(meta, node),
                                            .path = node->path,
                                            .device = node->device,
                                            .release = node->release};
        (void)snprintf(shown->host, sizeof shown->host, "%s", meta_machine_name_of(&machines, node));
    }
    meta_machines_close(&machines);
}

static void add_quotas(const struct dfs_meta *meta, bool is_public, struct dfs_meta_status *status)
{
    struct rank {
        uint64_t after; /* the iterator before this quota */
        uint32_t percent;
    } fullest[DFS_STATUS_QUOTAS_MAX + 1];
    char path[DFS_PATH_BYTES_MAX];
    struct dfs_w_quota quota;
    uint32_t count = 0;

    for (uint64_t after = 0, next = 0; meta_quota_next(meta, &next, path, &quota); after = next) {
        const struct rank rank = {.after = after, .percent = meta_quota_percent(&quota)};
        uint32_t at = count;

        for (; at > 0 && fullest[at - 1].percent < rank.percent; at--)
            fullest[at] = fullest[at - 1];
        fullest[at] = rank;
        if (count < DFS_STATUS_QUOTAS_MAX)
            count++;
        status->quotas_total++;
    }
    for (uint32_t i = 0; i < count; i++) {
        char *name = dfs_arena_take(&status->arena, DFS_PATH_BYTES_MAX, 1);

        DFS_ASSERT(name != NULL);
        (void)meta_quota_next(meta, &fullest[i].after, name, &quota);
        if (is_public)
            quota.name = dfs_text_of("");
        status->quotas[status->quotas_count++] = (struct dfs_status_quota){quota, fullest[i].percent};
    }
}

static void add_sessions(const struct dfs_meta *meta, bool is_public, struct dfs_meta_status *status)
{
    for (const struct meta_session *session = meta_sessions_after(meta->sessions, 0); session != NULL;
         session = meta_sessions_after(meta->sessions, session->id)) {
        if (++status->sessions_total > DFS_STATUS_SESSIONS_MAX)
            continue;
        struct dfs_w_session *shown = &status->sessions[status->sessions_count++];

        *shown = meta_session_describe(meta, session);
        if (is_public)
            shown->user = dfs_text_of("");
    }
}

/* Errors and the names of mirrors contain paths. */
static struct dfs_w_service_entry without_names(struct dfs_w_service_entry entry)
{
    entry.account = entry.report.error = entry.report.restart_error = dfs_text_of("");
    if (entry.report.kind == DFS_SERVICE_MIRROR)
        entry.report.name = dfs_text_of("");
    return entry;
}

static void add_services(const struct dfs_meta *meta, bool is_public, struct dfs_meta_status *status)
{
    uint32_t counts[DFS_SERVICE_KINDS] = {0};
    const struct meta_service *at;

    for (int pass = 0; pass < 2; pass++) {
        for (uint64_t key = 0; (at = meta_services_after(meta->services, key)) != NULL; key = at->key) {
            if (meta_service_fails(meta, &at->entry) == (pass == 0) &&
                counts[at->entry.report.kind]++ < DFS_STATUS_SERVICES_MAX)
                status->services[status->services_count++] = is_public ? without_names(at->entry) : at->entry;
        }
    }
}

static const char *role_of(const struct dfs_meta *meta)
{
    if (meta_is_serving(meta))
        return "leader";
    if (meta->phase == META_FOLLOWING)
        return "standby";
    return meta->phase < META_SERVING ? "starting" : "stopping";
}

struct dfs_meta_status *dfs_meta_status_new(const struct dfs_meta *meta, bool is_public)
{
    const struct dfs_w_host *host = meta_hosts_find(&meta->hosts->record, &meta->config.node);
    struct dfs_meta_status *status = dfs_alloc_zero(sizeof *status);

    dfs_arena_init(&status->arena, ARENA_BYTES_MAX);
    status->name = host != NULL ? host->name.at : meta->config.name;
    status->role = role_of(meta);
    status->is_leader = meta_is_serving(meta);
    if (!status->is_leader) {
        meta_health_add_control(meta, &status->arena, &status->health);
        return status;
    }
    meta_health(meta, &status->arena, is_public, &status->health);
    add_servers(meta, status);
    add_quotas(meta, is_public, status);
    add_sessions(meta, is_public, status);
    add_services(meta, is_public, status);
    return status;
}

void dfs_meta_status_free(struct dfs_meta_status *status)
{
    dfs_arena_close(&status->arena);
    dfs_free(status);
}

bool dfs_meta_is_waiting(const struct dfs_meta *meta, char ret_words[DFS_STATUS_WAIT_BYTES])
{
    char words[DFS_WORDS_BYTES_MAX] = "it is reading its metadata from the disk";
    const char *detail = "";

    if (meta->phase >= META_SERVING)
        return false;
    if (!meta_lead_is_alone(meta->lead)) {
        const enum dfs_reason outage = meta_dispatch_outage(meta, words);

        detail = meta_standby_trouble(meta);
        if (outage == DFS_REASON_OTHER_LEADER && meta->phase == META_FOLLOWING && detail[0] == '\0')
            return false;
        if (outage == DFS_REASON_WITH_REMEDY)
            detail = "";
    } else if (meta->phase == META_OPENING) {
        (void)snprintf(words, sizeof words, "it is waiting for its first write to the metadata disk");
    }
    (void)snprintf(ret_words, DFS_STATUS_WAIT_BYTES, "%s%s%s", words, detail[0] != '\0' ? ": " : "", detail);
    return true;
}

enum dfs_status dfs_meta_check_admin(const struct dfs_meta *meta, struct dfs_text token,
                                     const uint8_t bearer[DFS_FINGERPRINT_BYTES], dfs_wall_ns wall,
                                     dfs_duration_ns late)
{
    struct dfs_verifier *verifier = meta->hello->verifier;
    struct dfs_claims claims;
    const enum dfs_status status =
        dfs_verifier_check(verifier, token.at, token.count, wall, late, bearer, &claims, NULL);

    if (status != DFS_OK)
        return status;
    if (!dfs_verifier_has_key(verifier, claims.key))
        return DFS_TOKEN_REVOKED;
    return dfs_scope_allows(claims.scope, 'a', "", 0) ? DFS_OK : DFS_DENIED;
}
