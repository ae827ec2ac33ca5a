/* Faults that operators cause, by mistake or on purpose, and hosts without descriptors or memory. */
#include "sim/nemesis/nemesis_internal.h"

#include "core/base/mem.h"
#include "core/meta/journal/journal.h"
#include "sim/world/others.h"
#include "sim/world/settings.h"

#define BACKUP_POLL_NS (10 * DFS_MILLISECONDS)

static struct sim_nemesis *nemesis_of(const struct sim_injection *injection)
{
    return injection->plan->nemesis;
}

/* What the newest fault of this kind in force has done to the host. NULL: there is none. Call it after `injection` has
 * ended. */
static const struct sim_affected *newest_in_force(const struct sim_injection *injection, uint32_t number)
{
    const struct sim_affected *newest = NULL;
    const struct sim_injection *other = NULL;

    while ((other = sim_injection_next_in_force(injection, number, other)) != NULL)
        newest = sim_injection_affected(other, number);
    return newest;
}

/* Another disk ----------------------------------------------------------------------------------------------------------------- */

static void copy_disks(void *arg, struct sim_world *world)
{
    const struct sim_planned *plan = arg;
    struct sim_nemesis *nemesis = plan->nemesis;
    struct sim_host_set hosts = {{0}};

    (void)world;
    sim_host_refs_expand(&plan->fault->hosts, sim_scenario_hosts(nemesis->run->scenario), &hosts);
    for (uint32_t i = 0; i < nemesis->hosts_count; i++) {
        const struct sim_node *node = sim_host_user(sim_run_host(nemesis->run, i));

        if (!sim_host_set_has(&hosts, i) || node->disk == NULL)
            continue;
        nemesis->disk_copies =
            dfs_realloc_array(nemesis->disk_copies, nemesis->disk_copies_count + 1, sizeof *nemesis->disk_copies);
        nemesis->disk_copies[nemesis->disk_copies_count++] = (struct sim_disk_copy){
            .plan = plan, .host = i, .disk = sim_cluster_disk_new(nemesis->run->cluster, node, node->disk)};
    }
}

void sim_nemesis_backups(struct sim_nemesis *nemesis)
{
    struct sim_run *run = nemesis->run;

    sim_backups_schedule_regular(nemesis);
    for (size_t i = 0; i < nemesis->planned_count; i++) {
        struct sim_planned *plan = &nemesis->planned[i];

        if (sim_backup_is_restored_by(plan))
            sim_backup_schedule(plan);
        else if (plan->fault->kind == SIM_FAULT_START_ON && plan->fault->disk == SIM_START_OLDER)
            sim_world_call(run->world, sim_run_world_time(run, (dfs_time_ns)plan->fault->taken_ns), copy_disks, plan);
    }
}

/* A copy of the copy, so that it can be used again. NULL: none exists yet. */
static struct sim_disk *older_copy(const struct sim_injection *injection, const struct sim_node *node, uint32_t number)
{
    const struct sim_nemesis *nemesis = nemesis_of(injection);

    for (size_t i = 0; i < nemesis->disk_copies_count; i++) {
        const struct sim_disk_copy *copy = &nemesis->disk_copies[i];

        if (copy->plan == injection->plan && copy->host == number)
            return sim_cluster_disk_new(nemesis->run->cluster, node, copy->disk);
    }
    return NULL;
}

/* The disk on which the host will start. NULL: there is no such disk. */
static struct sim_disk *disk_found(const struct sim_injection *injection, const struct sim_node *node, uint32_t number)
{
    struct sim_run *run = nemesis_of(injection)->run;
    struct sim_host_set others = {{0}};

    switch ((enum sim_start_disk)injection->fault->disk) {
    case SIM_START_EMPTY:
    case SIM_START_NEW:
        return sim_cluster_disk_new(run->cluster, node, NULL);
    case SIM_START_OLDER:
        return sim_backup_is_restored_by(injection->plan) ? sim_backup_unpack(injection->plan, node)
                                                          : older_copy(injection, node, number);
    case SIM_START_OTHER:
        sim_host_refs_expand(&injection->fault->other, sim_scenario_hosts(run->scenario), &others);
        for (uint32_t i = 0; i < nemesis_of(injection)->hosts_count; i++) {
            if (sim_host_set_has(&others, i))
                return sim_cluster_disk_new(run->cluster, node, sim_host_disk(sim_run_host(run, i)));
        }
        return NULL;
    case SIM_START_LATE:
    case SIM_START_OWN:
        return node->own_disk;
    }
    return NULL;
}

/* Crashes the host if it is up, and starts it on that disk. With `restored`, the disk also gets the note that `dfs meta
 * restore` writes. */
static void start_again(const struct sim_fault *fault, struct sim_host *host, struct sim_disk *disk,
                        enum sim_unsynced unsynced, enum sim_streams streams)
{
    if (sim_host_is_up(host))
        sim_host_crash(host, unsynced, streams);
    if (fault->restored)
        sim_disk_touch(disk, META_RESTORED_NAME);
    sim_cluster_disk_set(sim_host_user(host), disk);
    sim_host_restart(host);
}

/* Starts the process again on the wrong disk, as an operator would who sees that it does not work. */
static void try_again(void *arg, struct sim_world *world)
{
    struct sim_injection *injection = arg;

    (void)world;
    for (size_t i = 0; i < injection->affected_count && !injection->undone; i++) {
        struct sim_host *host = sim_run_host(nemesis_of(injection)->run, injection->affected[i].host);

        if (sim_host_is_up(host) && sim_host_disk(host) == injection->affected[i].put)
            start_again(injection->fault, host, injection->affected[i].put, SIM_UNSYNCED_KEEP, SIM_STREAMS_RESET);
    }
}

static void tries_plan(struct sim_injection *injection)
{
    struct sim_world *world = nemesis_of(injection)->run->world;
    const int64_t starts = injection->fault->starts;

    for (int64_t i = 1; i < starts; i++)
        sim_world_call(world, sim_world_now(world) + (dfs_duration_ns)(injection->fault->for_ns / starts * i),
                       try_again, injection);
}

bool sim_nemesis_was_outdated(const struct sim_nemesis *nemesis, dfs_time_ns since)
{
    return nemesis->outdated_until != 0 && nemesis->outdated_until >= since;
}

static void note_restore(struct sim_restores *restores, dfs_time_ns taken_at, dfs_time_ns now)
{
    if (restores->first_at == 0)
        *restores = (struct sim_restores){.first_at = now, .oldest_taken_at = taken_at};
    restores->oldest_taken_at = dfs_time_min(restores->oldest_taken_at, taken_at);
}

/* Notes that metadata begins or stops running on an older copy of its disk. Several servers have what is newer in their
 * journal. */
static void outdated_update(struct sim_nemesis *nemesis, const struct sim_injection *injection, bool begins)
{
    struct sim_host_set hosts = {{0}};

    sim_host_refs_expand(&injection->fault->hosts, sim_scenario_hosts(nemesis->run->scenario), &hosts);
    if (injection->fault->disk != SIM_START_OLDER || !sim_host_set_has(&hosts, 1) || nemesis->run->cluster->log != NULL)
        return;
    if (begins && injection->fault->restored) {
        const dfs_time_ns taken_at = sim_nemesis_taken_at(nemesis, injection->plan->index);

        note_restore(&nemesis->restores, taken_at, sim_world_now(nemesis->run->world));
        sim_settings_restored(nemesis->run->cluster, taken_at);
    }
    nemesis->outdated_until = begins ? DFS_NEVER : sim_world_now(nemesis->run->world);
    if (begins)
        nemesis->copy_changed = false;
}

void sim_nemesis_changed(struct sim_nemesis *nemesis)
{
    nemesis->copy_changed = nemesis->outdated_until == DFS_NEVER;
}

/* Whether the operator keeps the older copy after the fault. That is so if metadata has changed files there: the data
 * servers accepted the copy, so it has the newest journal now. */
static bool is_kept(const struct sim_injection *injection, const struct sim_affected *affected)
{
    return affected->host == 1 && injection->fault->disk == SIM_START_OLDER && !injection->fault->restored &&
           nemesis_of(injection)->copy_changed;
}

static void start_on(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    struct sim_nemesis *nemesis = nemesis_of(injection);
    const struct sim_fault *fault = injection->fault;
    const bool is_own = fault->disk == SIM_START_OWN || fault->disk == SIM_START_LATE;
    const enum sim_streams streams = fault->streams == SIM_CRASH_SILENT ? SIM_STREAMS_SILENT : SIM_STREAMS_RESET;
    const struct sim_node *node = sim_host_user(host);
    struct sim_disk *disk =
        node->disk == NULL || sim_host_lives(host) == 0 ? NULL : disk_found(injection, node, number);

    if (disk == NULL)
        return;
    sim_injection_affect(injection, number)->put = disk;
    sim_nemesis_release(nemesis, number, SIM_FAULTS_DOWN);
    if (fault->disk != SIM_START_OWN)
        sim_injection_touch(injection, number);
    if (!is_own && fault->for_ns == 0)
        sim_host_set_add(&nemesis->run->destroyed, number); /* the host never gets its own disk back */
    if (sim_host_is_up(host))
        sim_host_crash(host, (enum sim_unsynced)fault->unsynced, streams);
    if (fault->disk == SIM_START_LATE)
        sim_disk_vanish(disk, true);
    if (fault->disk == SIM_START_NEW)
        sim_cluster_disk_replace(sim_host_user(host), disk);
    start_again(fault, host, disk, SIM_UNSYNCED_KEEP, streams);
    sim_injection_effect(injection, host);
}

static void start_on_again(void *arg, struct sim_world *world)
{
    struct sim_injection *injection = arg;

    (void)world;
    if (!injection->undone && !nemesis_of(injection)->stopped)
        sim_injection_start_on(injection);
}

void sim_injection_start_on(struct sim_injection *injection)
{
    struct sim_world *world = nemesis_of(injection)->run->world;

    if (sim_backup_is_restored_by(injection->plan) && !sim_backup_is_complete(injection->plan)) {
        sim_world_call(world, sim_world_now(world) + BACKUP_POLL_NS, start_on_again, injection);
        return;
    }
    sim_injection_each_host(injection, &injection->fault->hosts, start_on);
    tries_plan(injection);
    outdated_update(nemesis_of(injection), injection, true);
}

void sim_injection_start_on_end(struct sim_injection *injection)
{
    outdated_update(nemesis_of(injection), injection, false);
    for (size_t i = 0; i < injection->affected_count; i++) {
        const struct sim_affected *affected = &injection->affected[i];
        struct sim_host *host = sim_run_host(nemesis_of(injection)->run, affected->host);
        struct sim_node *node = sim_host_user(host);
        const struct sim_affected *other = newest_in_force(injection, affected->host);
        struct sim_disk *disk = other != NULL ? other->put : node->own_disk;

        if (injection->fault->disk == SIM_START_LATE)
            sim_disk_vanish(affected->put, false);
        else if (node->disk != affected->put)
            continue; /* a later fault has given the host another disk */
        else if (is_kept(injection, affected))
            node->own_disk = affected->put;
        else if (sim_host_is_up(host))
            start_again(injection->fault, host, disk, SIM_UNSYNCED_KEEP, SIM_STREAMS_RESET);
        else
            sim_cluster_disk_set(node, disk);
    }
}

/* No descriptors, no memory ------------------------------------------------------------------------------------------------------ */

void sim_injection_exhaust(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    static const enum dfs_disk_verb verbs[] = {DFS_DISK_CREATE, DFS_DISK_READ, DFS_DISK_LIST};
    struct sim_affected *affected = sim_injection_affect(injection, number);

    sim_injection_touch(injection, number);
    sim_host_exhaust(host, true);
    for (size_t i = 0; i < sizeof verbs / sizeof verbs[0] && affected->disk != NULL; i++) {
        const struct sim_disk_rule rule = {.verb = verbs[i], .status = DFS_UNAVAILABLE};

        affected->rules[affected->rules_count++] = sim_disk_rule_add(affected->disk, &rule);
    }
    if (sim_host_is_up(host))
        sim_injection_effect(injection, host);
}

void sim_injection_exhaust_end(struct sim_injection *injection, struct sim_affected *affected, struct sim_host *host)
{
    for (uint32_t i = 0; i < affected->rules_count; i++)
        (void)sim_disk_rule_remove(affected->disk, affected->rules[i]);
    affected->rules_count = 0;
    sim_host_exhaust(host, newest_in_force(injection, affected->host) != NULL);
}

/* Names that resolve to another host ----------------------------------------------------------------------------------------- */

/* The host to which the name should resolve. */
static struct sim_host *addressed(const struct sim_injection *injection)
{
    struct sim_run *run = nemesis_of(injection)->run;
    struct sim_host_set others = {{0}};
    uint32_t number = 0;

    sim_host_refs_expand(&injection->fault->other, sim_scenario_hosts(run->scenario), &others);
    while (!sim_host_set_has(&others, number))
        number++;
    return sim_run_host(run, number);
}

static struct dfs_addr found_at(const struct sim_injection *injection, const struct sim_host *of)
{
    struct sim_cluster *cluster = nemesis_of(injection)->run->cluster;

    switch ((enum sim_found)injection->fault->found) {
    case SIM_FOUND_OTHER_ROLE:
        return *sim_host_addr(of == cluster->auth.host || of == cluster->auth2.host ? cluster->meta.host
                                                                                    : cluster->auth.host);
    case SIM_FOUND_OTHER_CLUSTER:
        return *sim_others_stranger(cluster);
    case SIM_FOUND_NOBODY:
        break;
    }
    return sim_others_nowhere();
}

void sim_injection_wrong_address(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    struct sim_host *of = addressed(injection);
    const struct dfs_addr to = found_at(injection, of);

    if (host == of)
        return;
    (void)sim_injection_affect(injection, number);
    sim_injection_touch(injection, number);
    sim_host_redirect(host, sim_host_addr(of), &to);
    (void)sim_streams_reset(host, of); /* otherwise the host would not look up the name for a long time */
    sim_injection_effect(injection, host);
}

/* Ends the fault. The name is right again only if no newer fault of this kind is in force, since a host has at most one
 * wrong name. */
void sim_injection_wrong_address_end(struct sim_injection *injection, struct sim_affected *affected,
                                     struct sim_host *host)
{
    if (newest_in_force(injection, affected->host) == NULL)
        sim_host_redirect(host, NULL, NULL);
}

/* Draining ------------------------------------------------------------------------------------------------------------------------ */

void sim_injection_drain(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    struct sim_cluster *cluster = nemesis_of(injection)->run->cluster;

    if (number < 2 || number >= 2 + cluster->options.data)
        return;
    sim_injection_touch(injection, number); /* it takes no new copies, so it counts as affected */
    sim_others_drain(cluster, number - 2, true);
    sim_injection_effect(injection, host);
}

void sim_injection_undrain(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    struct sim_cluster *cluster = nemesis_of(injection)->run->cluster;

    if (number < 2 || number >= 2 + cluster->options.data)
        return;
    sim_nemesis_release(nemesis_of(injection), number, UINT64_C(1) << SIM_FAULT_DRAIN);
    sim_others_drain(cluster, number - 2, false);
    sim_injection_effect(injection, host);
}

void sim_injection_drain_end(struct sim_injection *injection)
{
    sim_injection_each_host(injection, &injection->fault->hosts, sim_injection_undrain);
}
