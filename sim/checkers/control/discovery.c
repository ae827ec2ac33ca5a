/*
 * discovery: a revoked metadata server never leads, and no host has revoked the leader. A leader hands over on its own
 * only if a fault may have cut it off, or may have affected its disk; in that case never to a server whose disk has
 * long been full. At the end, each active data server knows all metadata servers, the revoked ones and data_transport.
 */
#include "core/env/trouble.h"
#include "core/meta/server/server.h"
#include "sim/checkers/checkers.h"
#include "sim/nemesis/nemesis.h"
#include "sim/replicas/copies.h"
#include "sim/world/settings.h"
#include "sim/world/exemptions.h"

#include <stdio.h>
#include <string.h>

/* Covers two reports through the journal, and the detection of a dead control connection. */
#define CONVERGENCE_NS (10 * DFS_SECONDS)
#define CONVERGENCE_INTERVALS 20

#define KIND(name) (UINT64_C(1) << SIM_FAULT_##name)
#define NEVER_ISOLATE \
    (KIND(CRASH) | KIND(RESTART) | KIND(LEAVE) | KIND(START_ON) | KIND(DRAIN) | KIND(UNDRAIN) | KIND(REBALANCE) | \
     KIND(BIT_ROT) | KIND(SET) | KIND(HAND_OVER) | KIND(CONTROL_HOSTS) | KIND(ADD_SECRET) | KIND(REPLICATION) | \
     KIND(QUOTA) | KIND(REPLACE_MOUNT) | KIND(CLONE_MOUNT))

#define HARM_DISKS \
    (KIND(DISK_FULL) | KIND(DISK_ERROR) | KIND(DISK_SLOW) | KIND(DISK_VANISH) | KIND(SYNC_ERROR) | KIND(SYNC_SLOW) | \
     KIND(EXHAUST) | KIND(SLOW) | KIND(START_ON))

/* A standby measures its disk and reports it well within this time. */
#define FULL_KNOWN_NS (20 * DFS_SECONDS)

struct disk {
    bool may_be_harmed;
    dfs_time_ns full_since; /* 0: it is not full */
    size_t fault;           /* that has filled it */
    bool has_overlap;       /* of two such faults, so the end of either frees it */
};

struct state {
    struct disk disks[DFS_METADATA_MAX]; /* of the metadata servers */
    bool may_be_isolated;
    bool is_journal_replaced;
    dfs_time_ns stale_since; /* 0: all maps were right at the last look */
};

static void on_fault(struct sim_run *run, void *arg, size_t index, const struct sim_fault *fault, struct sim_host *host,
                     bool begins)
{
    struct state *state = arg;

    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++) {
        struct disk *disk = &state->disks[i];

        if (!begins && fault->kind == SIM_FAULT_DISK_FULL) /* the end of a fault names no host */
            disk->full_since = index == disk->fault || disk->has_overlap ? 0 : disk->full_since;
        if (!begins || host != sim_cluster_meta_node(run->cluster, i)->host)
            continue;
        disk->may_be_harmed |= sim_fault_kinds_have(HARM_DISKS, fault->kind);
        if (fault->kind == SIM_FAULT_START_ON)
            disk->full_since = 0;
        if (fault->kind != SIM_FAULT_DISK_FULL)
            continue;
        disk->has_overlap |= disk->full_since != 0;
        disk->full_since = sim_world_now(run->world);
        disk->fault = index;
    }
    state->may_be_isolated |= !sim_fault_kinds_have(NEVER_ISOLATE, fault->kind);
    state->is_journal_replaced |= sim_checker_replaces_journal(run, fault, host);
}

static void check_leader(struct sim_run *run, const struct sim_node *leader)
{
    if (leader->is_revoked)
        sim_run_violation(run, "discovery", leader->host, "became the leader after its control host was removed");
    for (size_t i = 0; i < sim_world_host_count(run->world); i++) {
        struct sim_host *host = sim_world_host_get(run->world, i);

        if (dfs_cluster_map_revokes(sim_host_map(host), &leader->id))
            sim_run_violation(run, "discovery", leader->host, "became the leader, but %s was told that it is revoked",
                              sim_host_name(host));
    }
}

static void check_unfit_leader(struct sim_run *run, const struct state *state, struct sim_host *host, const char *note)
{
    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++) {
        const struct sim_node *node = sim_cluster_meta_node(run->cluster, i);
        const struct disk *disk = &state->disks[i];
        char addr[DFS_HOST_TEXT_BYTES];

        if (node->host == host && !disk->may_be_harmed && run->scenario->script[0] == '\0')
            sim_run_violation(run, "discovery", host, "handed over the leadership although its disk had no fault");
        if (disk->full_since != 0 && sim_world_now(run->world) - disk->full_since >= FULL_KNOWN_NS &&
            strstr(note, dfs_addr_text(sim_host_addr(node->host), addr)) != NULL)
            sim_run_violation(run, "discovery", host, "handed over the leadership to %s, whose disk is full",
                              sim_host_name(node->host));
    }
}

static void on_trace(struct sim_run *run, void *arg, struct sim_host *host, const struct dfs_trace *trace)
{
    const struct state *state = arg;

    if (trace->kind == DFS_TRACE_NOTE) {
        if (!state->may_be_isolated && run->scenario->network.loss_ppb + run->scenario->between_sites.loss_ppb == 0 &&
            trace->text != NULL && strstr(trace->text, "data servers can reach it") != NULL)
            sim_run_violation(run, "discovery", host, "handed over the leadership although no fault had cut it off");
        if (trace->text != NULL && strstr(trace->text, ": this server's disk ") != NULL)
            check_unfit_leader(run, state, host, trace->text);
    } else if (run->cluster->has_control_hosts && host == sim_cluster_meta_host(run->cluster) &&
               strcmp(trace->text, "meta") == 0 && strcmp(trace->text3, "SERVING") == 0 &&
               !SIM_EXEMPT(run, DISCOVERY_JOURNAL_REPLACED, state->is_journal_replaced)) {
        check_leader(run, sim_host_user(host));
    }
}

static bool has_transport(const struct sim_cluster *cluster, const struct dfs_cluster_map *map)
{
    bool was_requested = false;

    for (size_t i = 0; i < cluster->values_count; i++) {
        const struct sim_setting_value *value = &cluster->values[i];

        if (value->setting != DFS_SETTING_AT_data_transport || value->until != DFS_NEVER)
            continue;
        if (map->transport == (value->is_set ? DFS_TRANSPORT_TLS + value->value : DFS_TRANSPORT_UNSET))
            return true;
        was_requested = true;
    }
    return !was_requested && map->transport == DFS_TRANSPORT_UNSET;
}

/* NULL: it has none. */
static const char *flaw_of(const struct sim_run *run, const struct dfs_cluster_map *map)
{
    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++) {
        const struct sim_node *node = sim_cluster_meta_node(run->cluster, i);
        const struct dfs_meta *meta = sim_host_machine(node->host);
        const bool is_listed = dfs_addrs_has(&map->meta, sim_host_addr(node->host));

        if (dfs_cluster_map_revokes(map, &node->id) ? !node->may_be_revoked : node->is_revoked)
            return "has the wrong revoked servers";
        if (is_listed && node->is_revoked)
            return "lists a removed metadata server";
        if (!is_listed && meta != NULL && meta->phase == META_FOLLOWING &&
            !sim_nemesis_touches(run->nemesis, sim_host_index(node->host), 0))
            return "lacks a standby";
    }
    return has_transport(run->cluster, map) ? NULL : "has the wrong data_transport";
}

static bool are_maps_right(struct sim_run *run, char *why, size_t room)
{
    if (sim_cluster_meta(run->cluster) == NULL || sim_nemesis_touches_metadata(run->nemesis, 0))
        return true;
    for (uint32_t i = 0; i < run->cluster->options.data; i++) {
        const struct sim_node *node = &run->cluster->data[i];
        const char *flaw = flaw_of(run, sim_host_map(node->host));

        if (flaw != NULL && sim_copies_active_since(run, i) != DFS_NEVER &&
            !sim_nemesis_touches(run->nemesis, 2 + i, 0)) {
            (void)snprintf(why, room, "the cluster map of d%u %s", i + 1, flaw);
            return false;
        }
    }
    return true;
}

static bool at_rest(struct sim_run *run, void *arg, char *why, size_t room)
{
    const dfs_duration_ns interval = (dfs_duration_ns)run->cluster->options.settings.heartbeat_interval_ns;
    struct state *state = arg;

    if (are_maps_right(run, why, room) || SIM_EXEMPT(run, DISCOVERY_JOURNAL_REPLACED, state->is_journal_replaced)) {
        state->stale_since = 0;
        return true;
    }
    if (state->stale_since == 0)
        state->stale_since = sim_world_now(run->world);
    return sim_world_now(run->world) - state->stale_since >= CONVERGENCE_NS + CONVERGENCE_INTERVALS * interval;
}

static void end(struct sim_run *run, void *arg, bool settled)
{
    char why[DFS_WORDS_BYTES_MAX];

    if (settled && ((struct state *)arg)->stale_since != 0 && !are_maps_right(run, why, sizeof why))
        sim_run_violation(run, "discovery", NULL, "at the end of the run, %s", why);
}

const struct sim_checker sim_checker_discovery = {.name = "discovery",
                                                  .state_bytes = sizeof(struct state),
                                                  .hooks = {.traces = 1u << DFS_TRACE_STATE | 1u << DFS_TRACE_NOTE,
                                                            .traces_of = 1u << DFS_ROLE_META,
                                                            .trace = on_trace,
                                                            .fault = on_fault,
                                                            .at_rest = at_rest,
                                                            .end = end}};
