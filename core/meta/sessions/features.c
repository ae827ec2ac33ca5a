#include "core/meta/sessions/features.h"

#include "core/base/mem.h"
#include "core/meta/persist/apply.h"
#include "core/meta/failover/servers.h"
#include "core/meta/sessions/session.h"

#include <string.h>

/* The client's own record, a new one, or the least recent. */
static struct meta_old_client *record_for(struct meta_old_clients *clients, const struct meta_peer *peer)
{
    uint32_t oldest = 0;

    for (uint32_t i = 0; i < clients->count; i++) {
        struct meta_old_client *old = &clients->at[i];

        if (old->version == peer->version && memcmp(old->addr.ip, peer->from.ip, sizeof old->addr.ip) == 0 &&
            strcmp(old->user, peer->claims.subject) == 0)
            return old;
        if (old->seen_at < clients->at[oldest].seen_at)
            oldest = i;
    }
    if (clients->count == DFS_OLD_CLIENTS_MAX) {
        clients->has_more = true;
        return &clients->at[oldest];
    }
    clients->at = dfs_grow_array(clients->at, clients->count, sizeof *clients->at);
    return &clients->at[clients->count++];
}

static void note(const struct dfs_meta *meta, struct meta_old_clients *clients, const struct meta_peer *peer)
{
    struct meta_old_client *old = record_for(clients, peer);

    *old = (struct meta_old_client){.addr = peer->from, .version = peer->version, .seen_at = meta->wall};
    old->addr.port = 0;
    memcpy(old->user, peer->claims.subject, sizeof old->user);
}

void meta_features_note_client(struct dfs_meta *meta, const struct meta_peer *peer)
{
    if (peer->kind == META_PEER_CLIENT && peer->version < DFS_SINCE_EXTENTS)
        note(meta, &meta->clients->without_extents, peer);
}

void meta_features_note_mount(struct dfs_meta *meta, const struct meta_peer *peer)
{
    note(meta, &meta->clients->without_acls, peer);
}
