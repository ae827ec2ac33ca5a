#include "core/meta/failover/rehearsal.h"

#include "core/base/mem.h"
#include "core/meta/persist/presence.h"
#include "core/meta/server/conn.h"
#include "core/meta/server/task.h"

#define AIM_EVERY_NS (500 * DFS_MILLISECONDS)

void meta_rehearsal_init(struct dfs_meta *meta)
{
    meta->rehearsal = dfs_alloc_zero(sizeof *meta->rehearsal);
}

void meta_rehearsal_close(struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < DFS_METADATA_MAX; i++) {
        dfs_probe_close(&meta->rehearsal->metas[i].probe);
        dfs_probe_close(&meta->rehearsal->auths[i]);
    }
    dfs_free(meta->rehearsal->rejoins);
    dfs_free(meta->rehearsal);
}

int meta_rehearsal_slot(const struct dfs_meta *meta, const struct dfs_id *server)
{
    for (int i = 0; i < DFS_METADATA_MAX; i++) {
        if (dfs_id_equal(&meta->rehearsal->metas[i].probe.target.node, server))
            return i;
    }
    return -1;
}

const struct dfs_reach *meta_rehearsal_reach(const struct dfs_meta *meta, const struct dfs_id *server)
{
    static const struct dfs_reach unknown;
    const int slot = meta_rehearsal_slot(meta, server);

    return slot >= 0 ? &meta->rehearsal->metas[slot].probe.reach : &unknown;
}

static void add_target(struct dfs_meta *meta, const struct meta_server *server)
{
    const struct dfs_probe_target target = {.addr = server->told.addr, .role = DFS_ROLE_META, .node = server->id};
    const int slot = meta_rehearsal_slot(meta, &(struct dfs_id){{0}});

    DFS_ASSERT(slot >= 0);
    meta->rehearsal->metas[slot].boot = server->told.boot;
    meta->rehearsal->metas[slot].generation++;
    dfs_probe_aim(&meta->rehearsal->metas[slot].probe, &target, meta->fair);
}

static void aim_at_metas(struct dfs_meta *meta)
{
    for (uint32_t i = 0; i < DFS_METADATA_MAX; i++) {
        struct meta_probed *probed = &meta->rehearsal->metas[i];
        const struct meta_server *server = meta_servers_find(meta->servers, &probed->probe.target.node);

        if (server == NULL || server->told.boot != probed->boot || !meta_server_is_heard(meta, server))
            dfs_probe_aim(&probed->probe, NULL, meta->fair);
    }
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];

        if (!dfs_id_equal(&server->id, &meta->config.node) && meta_server_is_heard(meta, server) &&
            meta_rehearsal_slot(meta, &server->id) < 0)
            add_target(meta, server);
    }
}

static void aim_at_auths(struct dfs_meta *meta)
{
    const struct dfs_meta_config *config = &meta->config;

    for (uint32_t i = 0; i < DFS_METADATA_MAX; i++) {
        const struct dfs_probe_target target = {.addr = i == 0 ? config->auth : config->auth_others.at[i - 1].addr,
                                                .role = DFS_ROLE_AUTH};

        dfs_probe_aim(&meta->rehearsal->auths[i], i <= config->auth_others.count ? &target : NULL, meta->fair);
    }
}

static void step_probe(struct dfs_meta *meta, struct dfs_probe *probe)
{
    const dfs_time_ns due =
        dfs_probe_step(probe, &meta->env, &meta->conns->links, meta->fair, meta->config.connect_timeout_ns);

    meta->rehearsal->due = dfs_time_min(meta->rehearsal->due, due);
}

static struct dfs_obstacle result_of(const struct dfs_meta *meta)
{
    const struct dfs_obstacle *local = meta_rehearsal_local(meta);
    char name[DFS_HOST_TEXT_BYTES];

    if (local->kind != DFS_OBSTACLE_NONE && local->kind != DFS_OBSTACLE_WITNESS)
        return *local;
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct dfs_reach *reach = meta_rehearsal_reach(meta, &meta->servers->at[i].id);

        if (dfs_reach_is_broken(reach))
            return dfs_obstacle_make(DFS_OBSTACLE_META_PATH, "dfs-meta %s the metadata server %s",
                                     dfs_reach_words(reach), meta_server_label(&meta->servers->at[i], name));
    }
    for (uint32_t i = 0; i < DFS_METADATA_MAX; i++) {
        const struct dfs_reach *reach = &meta->rehearsal->auths[i].reach;

        if (dfs_reach_is_broken(reach))
            return dfs_obstacle_make(DFS_OBSTACLE_AUTH_PATH, "dfs-meta %s the auth server %s", dfs_reach_words(reach),
                                     meta_rehearsal_auth_name(meta, i, name));
    }
    return *local;
}

static dfs_time_ns rehearsal_step(struct dfs_meta *meta)
{
    struct meta_rehearsal *rehearsal = meta->rehearsal;

    if (!meta_is_serving(meta) && meta->phase != META_FOLLOWING)
        return DFS_NEVER;
    if (meta->fair < rehearsal->aim_at && meta->fair < rehearsal->due)
        return meta_mono(meta, rehearsal->due);
    rehearsal->aim_at = meta->fair + AIM_EVERY_NS;
    rehearsal->due = DFS_NEVER;
    aim_at_metas(meta);
    aim_at_auths(meta);
    for (uint32_t i = 0; i < DFS_METADATA_MAX; i++) {
        step_probe(meta, &rehearsal->metas[i].probe);
        step_probe(meta, &rehearsal->auths[i]);
    }
    rehearsal->result = result_of(meta);
    return meta_mono(meta, rehearsal->due);
}

bool meta_rehearsal_on_event(struct dfs_meta *meta, const struct dfs_event *event)
{
    struct meta_rehearsal *rehearsal = meta->rehearsal;

    for (uint32_t i = 0; i < DFS_METADATA_MAX; i++) {
        if (event->net.user == &rehearsal->metas[i].probe || event->net.user == &rehearsal->auths[i]) {
            rehearsal->due = 0;
            return dfs_probe_on_event(event->net.user, event, meta->fair);
        }
    }
    return false;
}

const char *meta_rehearsal_auth_name(const struct dfs_meta *meta, uint32_t index, char ret_text[DFS_HOST_TEXT_BYTES])
{
    return dfs_host_text(index == 0 ? meta->config.auth_name : meta->config.auth_others.at[index - 1].name,
                         &meta->rehearsal->auths[index].target.addr, ret_text);
}

const struct dfs_obstacle *meta_rehearsal_local(const struct dfs_meta *meta)
{
    return meta->presence->obstacle.kind != DFS_OBSTACLE_NONE ? &meta->presence->obstacle : &meta->config.host.obstacle;
}

const struct meta_task meta_rehearsal_task = {.step = rehearsal_step};
