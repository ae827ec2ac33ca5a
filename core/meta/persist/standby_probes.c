#include "core/meta/persist/standby_probes.h"

#include "core/meta/journal/lead.h"
#include "core/meta/persist/servers.h"

/* A probe that has not connected by the next round has failed. */
#define ROUND_NS (10 * DFS_SECONDS)
#define FAILURES_MIN 2

static uint32_t failures_of(const struct meta_standby_probes *probes, const struct meta_server *server)
{
    for (uint32_t i = 0; i < probes->count; i++) {
        if (dfs_id_equal(&probes->at[i].id, &server->id) && probes->at[i].boot == server->told.boot)
            return probes->at[i].failures;
    }
    return 0;
}

bool meta_standby_is_unreachable(const struct meta_standby_probes *probes, const struct meta_server *server)
{
    return failures_of(probes, server) >= FAILURES_MIN;
}

static void begin_round(struct dfs_meta *meta, struct meta_standby_probes *probes)
{
    struct meta_standby_probes before = *probes;

    for (uint32_t i = 0; i < before.count; i++) {
        if (before.at[i].conn != 0) {
            meta->env.net->close(meta->env.ctx, before.at[i].conn);
            before.at[i].failures++;
        }
    }
    probes->count = 0;
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];

        if (dfs_id_equal(&server->id, &meta->config.node) || !meta_server_is_heard(meta, server))
            continue;
        probes->at[probes->count++] = (struct meta_standby_probe){
            .id = server->id,
            .boot = server->told.boot,
            .conn = meta->env.net->connect(meta->env.ctx, &server->told.addr, DFS_ROLE_META, &server->id, NULL),
            .failures = failures_of(&before, server)};
    }
}

dfs_time_ns meta_standby_probes_step(struct dfs_meta *meta, struct meta_standby_probes *probes)
{
    if (meta_lead_is_alone(meta->lead))
        return DFS_NEVER;
    if (meta->fair >= probes->due) {
        if (probes->due != 0) /* a new leader has more urgent work */
            begin_round(meta, probes);
        probes->due = meta->fair + ROUND_NS;
    }
    return meta_mono(meta, probes->due);
}

bool meta_standby_probes_on_event(struct dfs_meta *meta, struct meta_standby_probes *probes,
                                  const struct dfs_event *event)
{
    for (uint32_t i = 0; i < probes->count; i++) {
        struct meta_standby_probe *probe = &probes->at[i];

        if (probe->conn != event->net.conn)
            continue;
        if (event->kind == DFS_EV_OPEN)
            meta->env.net->close(meta->env.ctx, probe->conn);
        probe->failures = event->kind == DFS_EV_OPEN ? 0 : probe->failures + 1;
        probe->conn = 0;
        return true;
    }
    return false;
}
