#include "core/meta/admin/health_hosts.h"

#include "core/meta/admin/outlook.h"
#include "core/meta/admin/services.h"
#include "core/meta/copies/repair.h"
#include "core/meta/admin/storage.h"

#include <string.h>

static bool is_down(const struct meta_machines *machines, uint16_t machine)
{
    return machine != META_MACHINE_NONE && !machines->at[machine].is_running;
}

/* Some servers of this kind are not running, and all of those are on hosts that are down. */
static bool explains_duty(const struct meta_machines *machines, enum meta_duty_kind kind)
{
    bool explains = false;

    for (uint32_t i = 0; i < machines->duties_count; i++) {
        const struct meta_duty *duty = &machines->duties[i];

        if (duty->kind != kind || (kind == META_DUTY_AUTH ? duty->is_able : duty->is_running))
            continue;
        if (!is_down(machines, duty->machine))
            return false;
        explains = true;
    }
    return explains;
}

/* Repair has no target only because hosts are down. */
static bool explains_few_copies(const struct dfs_meta *meta, const struct meta_machines *machines)
{
    const uint32_t running = meta_nodes_placeable(meta);
    uint32_t down = 0;

    for (uint32_t i = 0; i < meta->nodes->count; i++)
        down += is_down(machines, machines->of_node[i]) && !meta_nodes_is_drained(meta, (uint16_t)i);
    return running < meta_servers_needed(meta) && running + down >= meta_servers_needed(meta);
}

/* A service is named KIND@HOST or KIND@HOST:DETAIL. */
static bool is_on_a_dead_host(const struct dfs_meta *meta, const struct meta_machines *machines, const char *service)
{
    const char *at = strchr(service, '@');

    for (uint16_t i = 0; at != NULL && i < (uint16_t)machines->count; i++) {
        if (meta_host_is_missed(meta, machines, i) &&
            meta_machine_is_called(meta, machines, i, (struct dfs_text){at + 1, (uint32_t)strcspn(at + 1, ":")}))
            return true;
    }
    return false;
}

/* A backup or mirror that no longer runs is a problem of its own. */
static bool explains_services(const struct dfs_meta *meta, const struct meta_machines *machines)
{
    const struct meta_service *at;

    for (uint64_t key = 0; (at = meta_services_after(meta->services, key)) != NULL; key = at->key) {
        const struct dfs_w_service_report *report = &at->entry.report;

        if (meta_service_fails(meta, &at->entry) &&
            (report->kind != DFS_SERVICE_GATEWAY || !is_on_a_dead_host(meta, machines, report->name.at)))
            return false;
    }
    return true;
}

bool meta_host_down_explains(const struct dfs_meta *meta, const struct meta_machines *machines,
                             enum meta_check_name check, const struct dfs_id *node)
{
    if (check == META_CHECK_SERVER_GONE)
        return is_down(machines, machines->of_node[meta_node_by_id(meta, node)->index]);
    if (check == META_CHECK_FEW_COPIES)
        return explains_few_copies(meta, machines);
    if (check == META_CHECK_STANDBY_GONE || check == META_CHECK_NO_SPARE)
        return explains_duty(machines, META_DUTY_METADATA);
    if (check == META_CHECK_JOURNAL_MEMBERS)
        return explains_duty(machines, META_DUTY_ETCD);
    if (check == META_CHECK_FIRST_AUTH_AWAY || check == META_CHECK_SECOND_AUTH_AWAY)
        return explains_duty(machines, META_DUTY_AUTH);
    return check == META_CHECK_SERVICE_FAILED && explains_services(meta, machines);
}

bool meta_host_is_missed(const struct dfs_meta *meta, const struct meta_machines *machines, uint16_t machine)
{
    bool is_needed = false;

    for (uint16_t at = machines->at[machine].first; at != META_NODE_NONE; at = machines->next[at])
        is_needed |= !meta_nodes_is_drained(meta, at) && !meta_node_at(meta, at)->expected;
    for (uint32_t i = 0; i < machines->duties_count; i++)
        is_needed |= machines->duties[i].machine == machine;
    return is_needed && is_down(machines, machine);
}

static struct dfs_w_machine describe(const struct dfs_meta *meta, struct meta_stop *stop, uint16_t machine)
{
    struct dfs_w_machine shown = {.name = dfs_text_of(stop->machines->at[machine].name),
                                  .is_down = meta_host_is_missed(meta, stop->machines, machine)};
    char words[DFS_WORDS_BYTES_MAX];

    meta_stop_clear(stop);
    (void)meta_stop_add(stop, machine);
    shown.stops = meta_outlook(meta, stop).stops;
    shown.is_stoppable =
        shown.stops == 0 && !is_down(stop->machines, machine) && meta_outlook_objection(meta, stop, words) == NULL;
    return shown;
}

/* A full list gives up a host without a finding for one that has a finding. NULL: this one is left out. */
static struct dfs_w_machine *slot_for(struct dfs_m_health_done *done, const struct dfs_w_machine *shown)
{
    if (done->machines_count < DFS_MACHINES_SHOWN_MAX)
        return &done->machines[done->machines_count++];
    for (uint32_t i = 0; i < done->machines_count && (shown->is_down != 0 || shown->stops != done->stops); i++) {
        if (done->machines[i].is_down == 0 && done->machines[i].stops == done->stops)
            return &done->machines[i];
    }
    return NULL;
}

void meta_health_add_hosts(const struct dfs_meta *meta, const struct meta_machines *machines, struct dfs_arena *arena,
                           struct dfs_m_health_done *done)
{
    struct meta_stop stop = {.machines = machines};

    done->degraded = meta->repair->census.degraded;
    done->unreadable = meta->repair->census.unreadable;
    done->stops = meta_outlook(meta, NULL).stops;
    done->machines_total = machines->count;
    done->machines = dfs_arena_take(arena, DFS_MACHINES_SHOWN_MAX, sizeof *done->machines);
    DFS_ASSERT(done->machines != NULL);
    for (uint32_t i = 0; i < machines->count; i++) {
        const struct dfs_w_machine shown = describe(meta, &stop, (uint16_t)i);
        struct dfs_w_machine *slot = slot_for(done, &shown);

        if (slot != NULL)
            *slot = shown;
    }
    for (uint32_t i = 0; i < done->machines_count; i++) {
        struct dfs_text *name = &done->machines[i].name;
        char *kept = dfs_arena_take(arena, name->count + 1u, 1);

        DFS_ASSERT(kept != NULL);
        name->at = memcpy(kept, name->at, name->count);
    }
}
