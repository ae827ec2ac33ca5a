/*
 * The operator's part in healing: finishing an upgrade, restarting the data servers that could not log a deletion, and
 * removing the orphans that the leader would keep beyond the run.
 */
#include "core/base/mem.h"
#include "core/meta/copies/deletion.h"
#include "sim/nemesis/heal.h"
#include "sim/nemesis/nemesis.h"
#include "sim/operator/activities.h"

#include <stdio.h>

/* Orphans that are due sooner must go without help. */
#define LOST_KEEP_MAX_NS (60 * DFS_SECONDS)
#define REPEAT_NS DFS_SECONDS
#define CONSOLE_NUMBER 5

struct sim_healer {
    struct sim_console console;
    struct sim_host_set unlogged; /* data servers */
    dfs_time_ns asks_at;
    dfs_time_ns counted_at; /* when the leader last had orphans */
};

static void on_removed(struct sim_run *run, void *arg, const struct sim_seen *seen, unsigned when)
{
    const struct dfs_m_remove_done *done = seen->body;
    const uint32_t number = sim_run_host_number(run, seen->message->from);

    (void)when;
    for (uint32_t i = 0; done != NULL && number != UINT32_MAX && i < done->blocks_count; i++) {
        if (done->blocks[i].status == DFS_NO_SPACE)
            sim_host_set_add(&((struct sim_healer *)arg)->unlogged, number);
    }
}

static void remove_orphans(struct sim_healer *healer, struct sim_run *run, uint64_t mark)
{
    static const struct dfs_client_token credentials = {.token = "", .user = "admin", .secret = "password-admin"};
    const struct dfs_m_lost_remove remove = {.mark = mark};

    if (healer->console.run == NULL) {
        sim_console_open(&healer->console, run, "healer", CONSOLE_NUMBER);
        sim_console_send(&healer->console, DFS_CLIENT_SET_TOKEN, &credentials, sizeof credentials);
    }
    if (healer->console.is_busy || sim_world_now(run->world) < healer->asks_at)
        return;
    healer->asks_at = sim_world_now(run->world) + REPEAT_NS;
    sim_console_send(&healer->console, DFS_CLIENT_LOST_REMOVE, &remove, sizeof remove);
}

static bool has_no_orphans(struct sim_healer *healer, struct sim_run *run, const struct dfs_meta *leader)
{
    const bool is_kept_long = leader->config.lost_keep_ns > LOST_KEEP_MAX_NS;
    bool has_none = true;

    for (uint32_t i = 0; i < leader->nodes->count; i++) {
        const struct meta_node_lost *lost = leader->nodes->by_index[i]->lost;

        for (const struct meta_lost *group = lost->groups; group < lost->groups + lost->count; group++) {
            const enum meta_unowned fate = meta_deletion_group(leader, group->mark, NULL);

            has_none &= group->blocks == 0;
            if (group->blocks > 0 && (fate == META_UNOWNED_FOREIGN || (fate == META_UNOWNED_WAITS && is_kept_long)))
                remove_orphans(healer, run, group->mark);
        }
    }
    if (!has_none)
        healer->counted_at = sim_world_now(run->world);
    /* It forgets them when it decides to ask for an inventory, but that request waits for the journal. */
    return healer->counted_at == 0 || sim_world_now(run->world) - healer->counted_at >= REPEAT_NS;
}

static bool at_rest(struct sim_run *run, void *arg, char *why, size_t room)
{
    const struct dfs_meta *leader = sim_cluster_meta(run->cluster);
    struct sim_host_set working;

    if (!sim_is_healed(run))
        return true;
    sim_machines_working(run, &working);
    for (uint32_t i = 0; i < sim_hosts_count(sim_scenario_hosts(run->scenario)); i++) {
        const struct sim_node *node = sim_host_user(sim_run_host(run, i));
        const bool is_needed = node->role == DFS_ROLE_DATA || (node->role == DFS_ROLE_META && !node->may_be_revoked);

        if (is_needed && sim_host_lives(node->host) > 0 && !sim_host_set_has(&working, i)) {
            (void)snprintf(why, room, "%s does not work, although all faults have ended", sim_host_name(node->host));
            return false;
        }
    }
    (void)snprintf(why, room, "the leader still counts blocks that belong to no file");
    return leader != NULL && dfs_meta_is_ready(leader) && has_no_orphans(arg, run, leader);
}

struct sim_healer *sim_healer_new(struct sim_run *run)
{
    static const struct sim_message_hook messages[] = {{DFS_MSG_REMOVE_DONE, SIM_SENT, on_removed}};
    static const struct sim_hooks hooks = {.messages = messages, .messages_count = 1, .at_rest = at_rest};
    struct sim_healer *healer = dfs_alloc_zero(sizeof *healer);

    sim_run_listen(run, "healer", &hooks, healer);
    return healer;
}

void sim_healer_free(struct sim_healer *healer)
{
    if (healer != NULL)
        sim_console_close(&healer->console);
    dfs_free(healer);
}

void sim_healer_heal(struct sim_healer *healer, struct sim_run *run)
{
    struct sim_fault restart = {.kind = SIM_FAULT_CRASH, .unsynced = SIM_UNSYNCED_CACHED, .streams = SIM_CRASH_RESET};

    sim_heal(run);
    for (uint32_t i = 0; i < sim_hosts_count(sim_scenario_hosts(run->scenario)); i++) {
        struct sim_node *node = sim_host_user(sim_run_host(run, i));
        const bool is_outdated = node->role == DFS_ROLE_META && sim_node_is_previous(node);

        if (!is_outdated && !sim_host_set_has(&healer->unlogged, i))
            continue;
        node->has.protocol = 0;
        restart.hosts.count = 0;
        sim_host_refs_add_number(&restart.hosts, sim_scenario_hosts(run->scenario), i);
        sim_nemesis_withdraw(sim_nemesis_inject(run->nemesis, &restart));
    }
}
