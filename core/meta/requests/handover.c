#include "core/meta/requests/handover.h"

#include "core/meta/journal/lead.h"
#include "core/meta/nodes/table.h"
#include "core/meta/persist/position.h"
#include "core/meta/persist/servers.h"
#include "core/meta/requests/hello.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"

#include <stdio.h>
#include <string.h>

/* A standby's report must be this recent, which is two of its intervals. */
#define REPORT_FRESH_NS (5 * DFS_SECONDS)

static bool can_lead(const struct dfs_meta *meta, const struct meta_server *server)
{
    return meta->now - server->heard_at < REPORT_FRESH_NS && server->told.ahead == 0 &&
           !dfs_id_equal(&server->id, &meta->config.node);
}

static void begin(struct dfs_meta *meta, const struct meta_server *successor, const char *reason)
{
    char words[DFS_WORDS_BYTES_MAX];
    char label[META_SERVER_LABEL_BYTES];

    (void)snprintf(words, sizeof words, "transferring the leadership to the metadata server %s: %s",
                   meta_server_label(successor, label), reason);
    dfs_trace_note(&meta->env, DFS_OK, words);
    meta->lead->successor = successor->id;
    meta_position_tell_all(meta);
    meta_enter(meta, META_STOPPING, "command");
}

void meta_on_hand_over(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                       const struct dfs_m_hand_over *body)
{
    const struct meta_server *server = meta_servers_find(meta->servers, &body->node);

    if (dfs_id_equal(&body->node, &meta->config.node)) {
        meta_reply_status(meta, peer, request, DFS_OK, NULL);
    } else if (server == NULL) {
        meta_reply_status(meta, peer, request, DFS_NOT_FOUND, "no such standby metadata server; see dfs status");
    } else if (!can_lead(meta, server)) {
        meta_reply_status(meta, peer, request, DFS_REFUSED,
                          "that standby is not following the journal; see dfs status");
    } else {
        meta_audit_node(meta, peer, "leadership transferred", &body->node);
        meta_reply_status(meta, peer, request, DFS_OK, NULL);
        begin(meta, server, "an administrator requested it");
    }
}

/* Longer than a data server needs to ask all metadata servers, with its longest back-off. */
static dfs_duration_ns isolation_ns(const struct dfs_meta *meta)
{
    return DFS_REJOIN_INTERVALS_MAX * meta->config.heartbeat_interval_ns + REPORT_FRESH_NS;
}

static void check_isolation(struct dfs_meta *meta)
{
    struct meta_handover *handover = meta->handover;

    if (handover->reached_at == 0 || meta->nodes->states[DFS_NODE_ACTIVE] + meta->nodes->states[DFS_NODE_DRAINING] > 0)
        handover->reached_at = meta->fair;
    if (meta->fair - handover->reached_at < isolation_ns(meta))
        return;
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];

        if (server->told.is_called != 0 && can_lead(meta, server)) {
            begin(meta, server, "data servers can reach it, but not this server");
            return;
        }
    }
}

void meta_handover_step(struct dfs_meta *meta)
{
    const struct meta_lead *lead = meta->lead;

    if (meta_is_serving(meta) && lead->phase == META_LEAD_LEADING)
        check_isolation(meta);
    else if (!dfs_id_is_zero(&lead->successor) && lead->phase == META_LEAD_FOLLOWING && !lead->claiming)
        meta_fail(meta, DFS_SUPERSEDED, "the leadership was transferred; this server is now a standby");
}
