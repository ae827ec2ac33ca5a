#include "core/meta/access/auth_probe.h"

#include "core/base/assert.h"
#include "core/meta/failover/discovery.h"
#include "core/meta/access/releases.h"
#include "core/wire/finder.h"

#include <stdio.h>

static uint32_t asked(const struct dfs_meta *meta, const struct meta_auth_probe *probe)
{
    DFS_ASSERT(probe->left > 0);
    return meta->config.auth_others.count - probe->left;
}

void meta_auth_probe_begin(const struct dfs_meta *meta, struct meta_auth_probe *probe)
{
    if (probe->left == 0)
        probe->left = meta->config.auth_others.count;
}

void meta_auth_probe_step(struct dfs_meta *meta, struct meta_auth_probe *probe)
{
    if (probe->left == 0 || probe->peer != NULL)
        return;
    probe->answered = false;
    probe->peer = meta_peer_connect(meta, &meta->config.auth_others.at[asked(meta, probe)].addr, DFS_ROLE_AUTH,
                                    META_PEER_AUTH, DFS_FINDER_SILENCE_NS);
    meta_releases_ask_auth(probe->peer);
}

void meta_auth_probe_answered(struct dfs_meta *meta, struct meta_auth_probe *probe, const struct dfs_m_keys *keys)
{
    meta->discovery->auth[1 + asked(meta, probe)] = probe->peer->from;
    probe->answered = true;
    probe->others[asked(meta, probe)].certificate_s = probe->peer->link.peer.expires_s;
    probe->others[asked(meta, probe)].release = keys->release;
    meta_peer_close(meta, probe->peer, DFS_OK, "keys");
}

void meta_auth_probe_closed(const struct dfs_meta *meta, struct meta_auth_probe *probe, const char *reason)
{
    struct meta_auth_other *other = &probe->others[asked(meta, probe)];

    (void)snprintf(other->failure, sizeof other->failure, "%s", probe->answered ? "" : reason);
    probe->peer = NULL;
    probe->left--;
}
