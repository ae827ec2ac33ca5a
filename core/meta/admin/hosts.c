/*
 * hosts.c - HOSTS and SET_HOSTS.
 */
#include "core/meta/access/audit.h"
#include "core/meta/access/hello.h"
#include "core/meta/admit/admit.h"
#include "core/meta/failover/in_sync.h"
#include "core/meta/journal/lead.h"
#include "core/meta/persist/append.h"
#include "core/meta/failover/discovery.h"
#include "core/meta/persist/hosts.h"
#include "core/meta/failover/servers.h"

#include <stdio.h>
#include <string.h>

static uint32_t ready_hosts(const struct dfs_meta *meta, const struct meta_r_hosts *record)
{
    uint32_t ready = 0;

    for (uint32_t i = 0; i < record->hosts_count; i++) {
        const struct dfs_id *node = &record->hosts[i].meta_node;
        const struct meta_server *server = meta_servers_find(meta->servers, node);

        if (dfs_id_equal(node, &meta->config.node) ||
            (server != NULL && meta_server_is_heard(meta, server) && server->told.checkpoint != 0))
            ready |= 1u << i;
    }
    return ready;
}

static uint32_t hosts_in_sync(const struct dfs_meta *meta, const struct meta_r_hosts *record)
{
    uint32_t bits = 0;

    for (uint32_t i = 0; i < record->hosts_count; i++)
        bits |= (uint32_t)(meta_in_sync_role(meta, &record->hosts[i].meta_node) == DFS_STANDBY_IN_SYNC) << i;
    return bits;
}

struct meta_result meta_on_hosts(struct dfs_meta *meta, struct meta_request *request, const struct dfs_m_hosts *body)
{
    const struct meta_r_hosts *record = &meta->hosts->record;
    const struct dfs_m_hosts_done done = {.revision = record->revision,
                                          .flags = record->flags,
                                          .hosts = record->hosts,
                                          .hosts_count = record->hosts_count,
                                          .revoked = record->revoked,
                                          .revoked_count = record->revoked_count,
                                          .leader = meta->config.node,
                                          .is_shared = !meta_lead_is_alone(meta->lead),
                                          .ready = ready_hosts(meta, record),
                                          .auth_edition = record->auth_edition,
                                          .in_sync = hosts_in_sync(meta, record)};

    (void)body;
    return meta_answer(meta, request, &done);
}

/* NULL: the list is acceptable. */
static const char *objection(const struct dfs_meta *meta, const struct meta_r_hosts *next)
{
    uint32_t primaries = 0;

    for (uint32_t i = 0; i < next->hosts_count; i++) {
        const struct dfs_w_host *host = &next->hosts[i];

        if (host->name.count == 0)
            return "a control host needs a name";
        for (uint32_t j = 0; j < i; j++)
            if (dfs_text_equal(host->name, next->hosts[j].name))
                return "another control host has this name; choose a different one";
        if (!dfs_id_is_zero(&host->meta_node) && meta_hosts_find(next, &host->meta_node) != host)
            return "another control host has this certificate; join each host with its own token";
        if (meta_hosts_revokes(meta->hosts, &host->meta_node) || meta_hosts_revokes(meta->hosts, &host->auth_node))
            return "this host was removed and its certificates are revoked; join it with a new token";
        primaries += (host->flags & DFS_HOST_PRIMARY) != 0;
    }
    if (meta_hosts_find(next, &meta->config.node) == NULL)
        return "the leader's host must remain a control host; move the leadership first";
    return primaries != 1 ? "exactly one control host must run the primary auth server" : NULL;
}

static void revoke_if_gone(struct meta_r_hosts *next, struct dfs_w_member *revoked, const struct dfs_id *node)
{
    if (dfs_id_is_zero(node) || meta_hosts_find(next, node) != NULL)
        return;
    if (next->revoked_count == DFS_REVOKED_MAX)
        memmove(revoked, revoked + 1, --next->revoked_count * sizeof *revoked);
    revoked[next->revoked_count++].node = *node;
}

/* Logs the hosts of `some` that `others` lacks. */
static void audit(struct dfs_meta *meta, const struct meta_peer *peer, const char *what,
                  const struct meta_r_hosts *some, const struct meta_r_hosts *others)
{
    for (uint32_t i = 0; i < some->hosts_count; i++) {
        const struct dfs_text name = some->hosts[i].name;
        uint32_t j = 0;

        while (j < others->hosts_count && !dfs_text_equal(name, others->hosts[j].name))
            j++;
        if (j == others->hosts_count)
            meta_audit(meta, peer, what, name.at, name.count);
    }
}

/* A recovery or a restore starts the list afresh, but the cluster is still meant to have failover. */
static uint32_t flags_after(uint32_t present, uint32_t wanted)
{
    const bool moves_back = (present & DFS_HOSTS_MOVED) != 0 && (wanted & DFS_HOSTS_MOVED) == 0;

    return wanted | (moves_back ? DFS_HOSTS_MOVED_BEFORE : present & DFS_HOSTS_MOVED_BEFORE);
}

struct meta_intent meta_intent_set_hosts(struct dfs_m_set_hosts *body)
{
    return (struct meta_intent){.operation = &body->operation, .appends = META_APPENDS_ALWAYS, .is_admin = true};
}

struct meta_result meta_on_set_hosts(struct dfs_meta *meta, struct meta_request *request,
                                     const struct dfs_m_set_hosts *body)
{
    const struct meta_r_hosts *now = &meta->hosts->record;
    struct dfs_w_member revoked[DFS_REVOKED_MAX];
    struct meta_r_hosts next = {.revision = now->revision + 1,
                                .flags = flags_after(now->flags, body->flags),
                                .hosts = body->hosts,
                                .hosts_count = body->hosts_count,
                                .revoked = revoked,
                                .revoked_count = now->revoked_count};
    const bool is_stale = body->revision != now->revision;
    const char *why = is_stale ? "the control hosts were changed meanwhile; retry" : objection(meta, &next);
    const bool may_retry = is_stale || why == NULL;

    if (why == NULL)
        why = meta_auth_primary_carry_over(meta, &meta->hello->primary, &next);
    if (why != NULL)
        return (struct meta_result){
            .status = may_retry ? DFS_PRECONDITION_FAILED : DFS_REFUSED, .version = now->revision, .words = why};
    memcpy(revoked, meta->hosts->revoked, sizeof revoked);
    for (uint32_t i = 0; i < now->hosts_count; i++) {
        revoke_if_gone(&next, revoked, &now->hosts[i].meta_node);
        revoke_if_gone(&next, revoked, &now->hosts[i].auth_node);
    }
    audit(meta, request->peer, "control host removed", now, &next);
    audit(meta, request->peer, "control host added", &next, now);
    meta_append_group(meta);
    meta_append(meta, META_RECORD_HOSTS, &next);
    meta_discovery_on_append(meta);
    return (struct meta_result){.is_applied = true, .version = next.revision};
}
