#include "core/meta/sessions/mounts.h"

#include "core/base/mem.h"
#include "core/env/trouble.h"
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

void meta_mounts_note(struct meta_peer *peer)
{
    if (peer->acls == DFS_ACLS_NO_CONCERN && dfs_peer_is_previous(peer->version))
        peer->acls = DFS_ACLS_UNKNOWN;
}

void meta_mounts_note_acls(struct dfs_meta *meta, struct meta_peer *peer, bool has_acls)
{
    struct meta_old_clients *mounts = &meta->clients->without_acls;
    const uint32_t count = mounts->count;
    char from[DFS_HOST_TEXT_BYTES];

    if (peer->acls != DFS_ACLS_NO_CONCERN)
        peer->acls = has_acls ? DFS_ACLS_ENFORCED : DFS_ACLS_IGNORED;
    if (has_acls)
        return;
    struct meta_old_client *old = record_for(mounts, peer);

    *old = (struct meta_old_client){.addr = peer->from, .version = peer->version, .seen_at = meta->wall};
    old->addr.port = 0;
    memcpy(old->user, peer->claims.subject, sizeof old->user);
    if (mounts->count > count)
        dfs_trace_audit(&meta->env, DFS_REFUSED,
                        "this mount cannot enforce ACLs, so it denies what only an ACL grants; upgrade and remount it",
                        old->user, dfs_addr_text(&peer->from, from), NULL);
}
