#include "core/meta/failover/standby_probes.h"

#include "core/meta/failover/rehearsal.h"
#include "core/meta/journal/lead.h"
#include "core/meta/failover/servers.h"
#include "core/meta/server/task.h"
#include "core/wire/link.h"

#define ROUND_NS (10 * DFS_SECONDS)
#define REPEAT_NS DFS_SECONDS
#define FAILURES_MIN 2

static struct meta_standby_probe probe_of(const struct meta_standby_probes *probes, const struct meta_server *server)
{
    for (uint32_t i = 0; i < probes->count; i++) {
        if (dfs_id_equal(&probes->at[i].id, &server->id) && probes->at[i].boot == server->told.boot)
            return probes->at[i];
    }
    return (struct meta_standby_probe){.id = server->id, .boot = server->told.boot};
}

bool meta_standby_misses_datagrams(const struct dfs_meta *meta, const struct meta_server *server)
{
    return probe_of(&meta->servers->probes, server).silences >= FAILURES_MIN &&
           meta_rehearsal_reach(meta, &server->id)->failures == 0;
}

bool meta_standby_is_unreachable(const struct dfs_meta *meta, const struct meta_server *server)
{
    return dfs_reach_is_broken(meta_rehearsal_reach(meta, &server->id)) || meta_standby_misses_datagrams(meta, server);
}

static void end_round(struct meta_standby_probes *probes)
{
    for (struct meta_standby_probe *probe = probes->at; probe < probes->at + probes->count; probe++)
        probe->silences = probe->nonce != 0 && probes->receives ? probe->silences + 1 : 0;
    probes->receives = false;
}

static void begin_round(struct dfs_meta *meta, struct meta_standby_probes *probes)
{
    const struct meta_standby_probes before = *probes;

    probes->count = 0;
    probes->repeat_at = meta->fair;
    for (uint32_t i = 0; i < meta->servers->count; i++) {
        const struct meta_server *server = &meta->servers->at[i];

        if (dfs_id_equal(&server->id, &meta->config.node) || !meta_server_is_heard(meta, server))
            continue;
        struct meta_standby_probe probe = probe_of(&before, server);

        probe.addr = server->told.addr;
        meta->env.rng->random(meta->env.ctx, DFS_RNG_KEY, &probe.nonce, sizeof probe.nonce);
        probe.nonce |= 1;
        probes->at[probes->count++] = probe;
    }
}

static void send_probe(struct dfs_meta *meta, const struct dfs_addr *to, const struct dfs_m_standby_probe *message)
{
    uint8_t bytes[DFS_DATAGRAM_BYTES_MAX];

    meta->env.net->datagram(meta->env.ctx, to, bytes, dfs_datagram_encode(DFS_MSG_STANDBY_PROBE, message, NULL, bytes));
}

static void repeat_datagrams(struct dfs_meta *meta, struct meta_standby_probes *probes)
{
    probes->repeat_at = DFS_NEVER;
    for (const struct meta_standby_probe *probe = probes->at; probe < probes->at + probes->count; probe++) {
        if (probe->nonce == 0)
            continue;
        send_probe(meta, &probe->addr, &(struct dfs_m_standby_probe){.node = probe->id, .nonce = probe->nonce});
        probes->repeat_at = meta->fair + REPEAT_NS;
    }
}

static dfs_time_ns standby_probes_step(struct dfs_meta *meta)
{
    struct meta_standby_probes *probes = &meta->servers->probes;

    if (meta_lead_is_alone(meta->lead))
        return DFS_NEVER;
    if (meta->fair >= probes->due) {
        if (probes->due != 0) { /* a new leader has more urgent work */
            end_round(probes);
            begin_round(meta, probes);
        }
        probes->due = meta->fair + ROUND_NS;
    }
    if (meta->fair >= probes->repeat_at)
        repeat_datagrams(meta, probes);
    return meta_mono(meta, dfs_time_min(probes->due, probes->repeat_at));
}

bool meta_standby_probes_on_datagram(struct dfs_meta *meta, struct meta_standby_probes *probes,
                                     const struct dfs_event *event)
{
    union dfs_any_message any;
    struct dfs_m_standby_probe *message = &any.standby_probe;
    uint32_t number;

    probes->receives = true;
    if (dfs_datagram_decode(event->datagram.bytes, event->datagram.count, &number, &any) != DFS_OK ||
        number != DFS_MSG_STANDBY_PROBE)
        return false;
    if (!message->is_reply && dfs_id_equal(&message->node, &meta->config.node)) {
        message->is_reply = true;
        send_probe(meta, event->datagram.from, message);
        return true;
    }
    for (struct meta_standby_probe *probe = probes->at; probe < probes->at + probes->count; probe++) {
        if (message->is_reply && probe->nonce != 0 && probe->nonce == message->nonce) {
            probe->nonce = 0;
            probe->silences = 0;
        }
    }
    return true;
}

const struct meta_task meta_standby_probes_task = {.step = standby_probes_step};
