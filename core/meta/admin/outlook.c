#include "core/meta/admin/outlook.h"

#include "core/base/minmax.h"
#include "core/meta/admin/restart.h"
#include "core/meta/copies/ack.h"
#include "core/meta/copies/scan.h"
#include "core/meta/failover/in_sync.h"
#include "core/meta/failover/servers.h"
#include "core/meta/failover/writable.h"
#include "core/meta/journal/lead.h"
#include "core/meta/members/fitness.h"
#include "core/meta/members/rejoin.h"

#include <stdio.h>

static bool has_host(const struct meta_stop *stop, uint16_t machine)
{
    for (uint32_t i = 0; i < stop->hosts_count; i++) {
        if (stop->hosts[i] == machine)
            return true;
    }
    return false;
}

static void mark(struct meta_stop *stop, uint16_t machine, bool is_stopped)
{
    for (uint16_t at = stop->machines->at[machine].first; at != META_NODE_NONE; at = stop->machines->next[at])
        stop->servers[at] = is_stopped;
}

bool meta_stop_add(struct meta_stop *stop, uint16_t machine)
{
    DFS_ASSERT(machine < stop->machines->count);
    if (has_host(stop, machine))
        return true;
    if (stop->hosts_count == DFS_WITHOUT_NODES_MAX)
        return false;
    stop->hosts[stop->hosts_count++] = machine;
    mark(stop, machine, true);
    return true;
}

void meta_stop_clear(struct meta_stop *stop)
{
    while (stop->hosts_count > 0)
        mark(stop, stop->hosts[--stop->hosts_count], false);
}

/* A data server on one of the hosts that passes the test, or NULL. */
static const struct meta_node *find_node(const struct dfs_meta *meta, const struct meta_stop *stop,
                                         bool (*test)(const struct dfs_meta *meta, const struct meta_node *node))
{
    for (uint32_t i = 0; i < stop->hosts_count; i++) {
        for (uint16_t at = stop->machines->at[stop->hosts[i]].first; at != META_NODE_NONE;
             at = stop->machines->next[at]) {
            if (test(meta, meta_node_at(meta, at)))
                return meta_node_at(meta, at);
        }
    }
    return NULL;
}

/* Services --------------------------------------------------------------------------------------------------------- */

/* The first condition that the server does not meet. */
static enum meta_shortage shortage_of(const struct dfs_meta *meta, const struct meta_stop *stop, uint16_t index,
                                      uint32_t needed)
{
    const struct meta_node *node = meta_node_at(meta, index);

    if ((meta_room_rights(&meta->nodes->rooms, index) & META_RIGHT_TARGET) == 0 ||
        (stop != NULL && (stop->servers[index] || meta_room_fitness(&meta->nodes->rooms, index) == META_UNFIT)))
        return META_SHORT_OF_MEMBERS;
    if (node->free_bytes == DFS_ROOM_NONE || meta_node_hangs(node))
        return META_SHORT_OF_DISKS;
    if (!meta_node_takes_blocks(meta, index))
        return META_SHORT_OF_SPACE;
    /* A single replica is not forwarded. */
    return needed > 1 && meta_links_exclude(meta->nodes, index) ? META_SHORT_OF_LINKS : META_SHORT_OF_HOSTS;
}

static struct meta_outlook judge_writes(const struct dfs_meta *meta, const struct meta_stop *stop)
{
    const uint8_t ack = (uint8_t)meta->config.ack;
    const uint32_t wanted = meta->config.replication;
    const uint32_t needed = meta_ack_needed(meta, ack, wanted, stop != NULL ? stop->servers : NULL);
    uint32_t meet[META_SHORT_OF_HOSTS] = {0};
    uint16_t usable[DFS_REPLICAS_MAX] = {0};
    uint32_t count = 0;

    for (uint32_t i = 0; i < meta->nodes->count && count < wanted; i++) {
        const enum meta_shortage unmet = shortage_of(meta, stop, (uint16_t)i, needed);

        for (enum meta_shortage met = 0; met < unmet; met++)
            meet[met]++;
        if (unmet == META_SHORT_OF_HOSTS)
            usable[count++] = (uint16_t)i;
    }
    for (enum meta_shortage shortage = 0; shortage < META_SHORT_OF_HOSTS; shortage++) {
        if (meet[shortage] < needed)
            return (struct meta_outlook){DFS_STOPS_WRITES, shortage, meet[shortage], needed};
    }
    if (!meta_ack_is_safe(meta, ack, wanted, usable, count))
        return (struct meta_outlook){DFS_STOPS_WRITES, META_SHORT_OF_HOSTS, count, needed};
    return (struct meta_outlook){0, META_SHORT_OF_NOTHING, count, needed};
}

static bool is_vital(const struct dfs_meta *meta, const struct meta_node *node)
{
    return meta_repair_vital_blocks(meta->repair, node->index) > 0;
}

/* A leader needs a member's journal, and another server to stream it to. */
static bool stops_stream(const struct dfs_meta *meta, const struct meta_stop *stop)
{
    uint32_t servers = 0;
    uint32_t members = 0;

    for (uint32_t i = 0; i < stop->machines->duties_count; i++) {
        const struct meta_duty *duty = &stop->machines->duties[i];
        const bool is_own = dfs_id_equal(&duty->id, &meta->config.node);

        if (duty->kind != META_DUTY_METADATA || has_host(stop, duty->machine) ||
            (!is_own && !meta_follower_keeps_up(meta, meta_stream_find(meta, &duty->id))))
            continue;
        servers++;
        members += duty->is_able && meta_term_includes(&meta->lead->term, &duty->id) &&
                   (!meta->lead->is_changing || meta_term_includes(&meta->lead->proposed, &duty->id));
    }
    return members == 0 || (servers < 2 && !meta_in_sync_allows_one(meta->servers->count));
}

static uint8_t judge_control(const struct dfs_meta *meta, const struct meta_stop *stop)
{
    uint32_t left[META_DUTY_KINDS] = {0};
    uint32_t members = 0;
    uint32_t unlocated = 0;
    uint32_t stopped = 0; /* metadata servers */
    uint8_t stops = 0;

    for (uint32_t i = 0; i < stop->machines->duties_count; i++) {
        const struct meta_duty *duty = &stop->machines->duties[i];

        members += duty->kind == META_DUTY_ETCD;
        left[duty->kind] += duty->is_able && !has_host(stop, duty->machine);
        unlocated += duty->is_able && duty->machine == META_MACHINE_NONE;
        stopped += duty->kind == META_DUTY_METADATA && duty->is_running && has_host(stop, duty->machine);
    }
    /* The members of an external etcd often run beside the metadata servers, under other names. */
    left[META_DUTY_ETCD] -= (uint32_t)dfs_min(unlocated, stopped);
    if (left[META_DUTY_METADATA] == 0 || (meta_lead_streams(meta->lead) && stops_stream(meta, stop)) ||
        (!meta_lead_is_alone(meta->lead) && (2 * left[META_DUTY_ETCD] <= members || meta_lead_is_cut_off(meta->lead))))
        stops |= DFS_STOPS_METADATA;
    if (left[META_DUTY_AUTH] == 0)
        stops |= DFS_STOPS_LOGINS;
    return stops;
}

struct meta_outlook meta_outlook(const struct dfs_meta *meta, const struct meta_stop *stop)
{
    struct meta_outlook outlook = judge_writes(meta, stop);

    if (meta_no_changes_now(meta) != NULL)
        outlook.stops |= DFS_STOPS_WRITES;
    if (meta->repair->census.unreadable > 0 || (stop != NULL && find_node(meta, stop, is_vital) != NULL))
        outlook.stops |= DFS_STOPS_READS;
    if (stop != NULL)
        outlook.stops |= judge_control(meta, stop);
    return outlook;
}

/* Reboots ---------------------------------------------------------------------------------------------------------- */

static bool is_relied_on(const struct dfs_meta *meta, const struct meta_node *node)
{
    return meta_room_reads(&meta->nodes->rooms, node->index) != META_READS_NONE &&
           meta_room_fitness(&meta->nodes->rooms, node->index) != META_UNFIT;
}

static bool cannot_restart(const struct dfs_meta *meta, const struct meta_node *node)
{
    return meta_restart_obstacle(meta, &node->id) != NULL;
}

static const char *restart_obstacle(const struct dfs_meta *meta, const struct meta_stop *stop)
{
    const struct meta_node *node = find_node(meta, stop, cannot_restart);
    const char *obstacle = node != NULL ? meta_restart_obstacle(meta, &node->id) : NULL;

    for (uint32_t i = 0; i < stop->machines->duties_count && obstacle == NULL; i++) {
        const struct meta_duty *duty = &stop->machines->duties[i];

        if (duty->kind == META_DUTY_METADATA && has_host(stop, duty->machine))
            obstacle = meta_restart_obstacle(meta, &duty->id);
    }
    return obstacle;
}

/* Any running standby may win the election. NULL: the leader stays, or all of them are fit. */
static const char *failover_objection(const struct dfs_meta *meta, const struct meta_stop *stop)
{
    const char *objection = NULL;
    bool stops_leader = false;

    for (uint32_t i = 0; i < stop->machines->duties_count; i++) {
        const struct meta_duty *duty = &stop->machines->duties[i];

        if (duty->kind != META_DUTY_METADATA || !duty->is_running)
            continue;
        if (has_host(stop, duty->machine))
            stops_leader |= dfs_id_equal(&duty->id, &meta->config.node);
        else if (!duty->is_able)
            objection = "a standby with a problem could become the leader; see dfs status, and fix or stop it first";
        else if (objection == NULL && meta_rejoin_last_stranded(meta, &duty->id) != NULL)
            objection = "a data server that is down could not reach a standby when it last ran; start that data "
                        "server, or run dfs node forget";
        else if (objection == NULL && meta_rejoin_is_unproved(meta, &duty->id))
            objection = "the data servers' connections to a standby are still being tested; try again shortly";
    }
    return stops_leader ? objection : NULL;
}

const char *meta_outlook_objection(const struct dfs_meta *meta, const struct meta_stop *stop,
                                   char room[DFS_WORDS_BYTES_MAX])
{
    const char *obstacle = restart_obstacle(meta, stop);
    const unsigned long long degraded = meta->repair->census.degraded;

    if (obstacle != NULL) {
        (void)snprintf(room, DFS_WORDS_BYTES_MAX, "a server there would not start again: %s", obstacle);
        return room;
    }
    obstacle = failover_objection(meta, stop);
    if (obstacle != NULL)
        return obstacle;
    if (!meta->nodes->warm || meta_scans_are_running(meta))
        return "the replicas are still being counted; try again shortly";
    if (degraded + stop->machines->thin_uploads == 0 || find_node(meta, stop, is_relied_on) == NULL)
        return NULL;
    if (degraded == 0)
        return "an upload in progress has too few replicas, as after another server's outage; "
               "wait until it has finished";
    (void)snprintf(room, DFS_WORDS_BYTES_MAX,
                   "%llu block%s a replica already; wait until all servers are back and repair has finished", degraded,
                   degraded == 1 ? " lacks" : "s lack");
    return room;
}
