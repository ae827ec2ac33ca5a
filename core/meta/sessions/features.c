#include "core/meta/sessions/features.h"

#include "core/base/mem.h"
#include "core/meta/persist/apply.h"
#include "core/meta/persist/servers.h"
#include "core/meta/sessions/session.h"

#include <string.h>

bool meta_format_is_readable(const struct dfs_meta *meta, uint32_t format)
{
    for (uint32_t i = 0; i < meta->servers->count && meta->records->least_reader < format; i++) {
        const struct meta_server *server = &meta->servers->at[i];

        if (server->told.format < format && !dfs_id_equal(&server->id, &meta->config.node))
            return false;
    }
    return true;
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
