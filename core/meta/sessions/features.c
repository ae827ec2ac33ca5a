#include "core/meta/sessions/features.h"

#include "core/base/mem.h"
#include "core/meta/persist/append.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/servers.h"
#include "core/meta/persist/space.h"
#include "core/meta/access/hello.h"
#include "core/meta/sessions/session.h"
#include "core/meta/server/handlers.h"
#include "core/meta/server/reply.h"

#include <string.h>

static bool has_old_standby(const struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < meta->servers->count && !meta->records->needs_format_5; i++) {
        const struct meta_server *server = &meta->servers->at[i];

        if (server->told.format < META_FORMAT && !dfs_id_equal(&server->id, &meta->config.node))
            return true;
    }
    return false;
}

bool meta_format_admits(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request)
{
    if (!has_old_standby(meta))
        return true;
    meta_reply_status(meta, peer, request, DFS_REFUSED,
                      "a standby metadata server is too old for this client; upgrade that standby, "
                      "or remove it with dfs node forget");
    return false;
}

/* The client's own record, a new one, or the least recent. */
static struct meta_old_client *record_for(struct meta_clients *clients, const struct meta_peer *peer)
{
    uint32_t oldest = 0;

    for (uint32_t i = 0; i < clients->old_count; i++) {
        struct meta_old_client *old = &clients->old[i];

        if (old->version == peer->version && memcmp(old->addr.ip, peer->from.ip, sizeof old->addr.ip) == 0 &&
            strcmp(old->user, peer->claims.subject) == 0)
            return old;
        if (old->seen_at < clients->old[oldest].seen_at)
            oldest = i;
    }
    if (clients->old_count == DFS_OLD_CLIENTS_MAX) {
        clients->has_more_old = true;
        return &clients->old[oldest];
    }
    clients->old = dfs_grow_array(clients->old, clients->old_count, sizeof *clients->old);
    return &clients->old[clients->old_count++];
}

void meta_features_note_client(struct dfs_meta *meta, const struct meta_peer *peer)
{
    if (peer->kind != META_PEER_CLIENT || peer->version >= DFS_PROTOCOL_6)
        return;
    struct meta_old_client *old = record_for(meta->clients, peer);

    *old = (struct meta_old_client){.addr = peer->from, .version = peer->version, .seen_at = meta->wall};
    old->addr.port = 0;
    memcpy(old->user, peer->claims.subject, sizeof old->user);
}

/* false: the request was answered. */
static bool enable(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request, uint32_t features)
{
    if ((features & ~DFS_FEATURES_ALL) != 0) {
        meta_reply_status(meta, peer, request, DFS_REFUSED, "unknown feature; upgrade the metadata servers");
        return false;
    }
    if (meta_change_must_wait(meta, peer, request) || !meta_format_admits(meta, peer, request))
        return false;
    meta_append_group(meta);
    meta_append_format(meta);
    meta_append(meta, META_RECORD_FEATURES, &(struct meta_r_features){meta->records->features | features});
    meta_audit(meta, peer, "feature enabled", "extents", strlen("extents"));
    return true;
}

void meta_on_features(struct dfs_meta *meta, struct meta_peer *peer, uint32_t request,
                      const struct dfs_m_features *body)
{
    const struct meta_clients *clients = meta->clients;
    struct dfs_w_old_client listed[DFS_OLD_CLIENTS_MAX];

    if ((body->enable & ~meta->records->features) != 0 && !enable(meta, peer, request, body->enable))
        return;
    for (uint32_t i = 0; i < clients->old_count; i++) {
        const struct meta_old_client *old = &clients->old[i];

        listed[i] =
            (struct dfs_w_old_client){dfs_text_of(old->user), old->addr, old->version, old->seen_at / DFS_MILLISECONDS};
    }
    meta_reply(meta, peer, request, DFS_MSG_FEATURES_DONE,
               &(struct dfs_m_features_done){.features = meta->records->features,
                                             .since_ms = clients->begun_wall / DFS_MILLISECONDS,
                                             .more = clients->has_more_old,
                                             .clients = listed,
                                             .clients_count = clients->old_count});
}
