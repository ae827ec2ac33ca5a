/*
 * Takes the status at its word. Violations belong to the checker `service`.
 *
 *   - After a quiet minute with a status that has no problem, any host, or all of them, can lose power and return.
 *   - While a host fails that the leader has called safe to stop, no operation fails. In a healed cluster, each also
 *     ends within its bound, before and after repair.
 *
 * A host consists of the servers that share an IP address.
 */
#include "core/base/mem.h"
#include "core/base/minmax.h"
#include "net_sim/partition.h"
#include "net_sim/prf.h"
#include "sim/nemesis/heal.h"
#include "sim/nemesis/lasting.h"
#include "sim/nemesis/nemesis.h"
#include "sim/operator/activities.h"
#include "sim/operator/probes.h"
#include "sim/replicas/copies.h"
#include "sim/world/figures.h"

#define QUIET_NS (60 * DFS_SECONDS)
#define NOTICE_NS (20 * DFS_SECONDS) /* for the leader to miss a host, or a standby's disk */
#define RETURN_NS (300 * DFS_SECONDS)
#define POLL_NS (500 * DFS_MILLISECONDS)
#define SAFE_POLLS 140 /* servers rehearse their start once a minute */
#define MTU_BYTES 576
#define SLOW_FACTOR 30
#define VERY_SLOW_NS DFS_SECONDS
#define HEALING_NS (150 * DFS_SECONDS) /* for a slow leader to hand over, and for the checker `health` */

#define OF(ROLE) (1u << DFS_ROLE_##ROLE)
#define OF_ALL (OF(AUTH) | OF(META) | OF(DATA))

enum reach {
    WHOLE_HOST,
    ONE_SERVER,
    FROM_HOST, /* a partition; with `one_way`, the direction that it blocks */
    TO_HOST,
};

static const struct outage {
    const char *words;
    unsigned roles;
    enum reach reach;
    struct {
        enum sim_fault_kind kind;
        int streams;
        bool one_way, firewall, startup, inodes;
        int64_t factor, mtu_bytes;
        int operation;
    } is;
} outages[] = {
    /* `reboots` uses only these. */
    {"was shut down", OF_ALL, WHOLE_HOST, {.kind = SIM_FAULT_LEAVE}},
    {"crashed", OF_ALL, WHOLE_HOST, {.kind = SIM_FAULT_CRASH, .streams = SIM_CRASH_RESET}},
    {"lost power", OF_ALL, WHOLE_HOST, {.kind = SIM_FAULT_CRASH, .streams = SIM_CRASH_SILENT}},
#define REBOOTS 3
    {"hung", OF_ALL, WHOLE_HOST, {.kind = SIM_FAULT_PAUSE}},
    {"was cut off", OF_ALL, FROM_HOST, {.kind = SIM_FAULT_PARTITION}},
#define DEATHS 5
    {"could not send", OF_ALL, FROM_HOST, {.kind = SIM_FAULT_PARTITION, .one_way = true}},
    {"could not receive", OF_ALL, TO_HOST, {.kind = SIM_FAULT_PARTITION, .one_way = true}},
    {"refused new connections", OF(DATA), TO_HOST, {.kind = SIM_FAULT_PARTITION, .one_way = true, .firewall = true}},
    {"had a hung disk", OF(META) | OF(DATA), ONE_SERVER, {.kind = SIM_FAULT_DISK_SLOW, .factor = 1000000}},
    {"had a slow disk", OF(META) | OF(DATA), ONE_SERVER, {.kind = SIM_FAULT_DISK_SLOW, .factor = SLOW_FACTOR}},
    {"synced very slowly", OF(META), ONE_SERVER, {.kind = SIM_FAULT_SYNC_SLOW}},
    {"had a failed disk", OF(META) | OF(DATA), ONE_SERVER, {.kind = SIM_FAULT_DISK_ERROR}},
    {"had an unreadable disk", OF(DATA), ONE_SERVER, {.kind = SIM_FAULT_DISK_ERROR, .operation = 1 + DFS_DISK_READ}},
    {"had a full disk", OF(META) | OF(DATA), ONE_SERVER, {.kind = SIM_FAULT_DISK_FULL}},
    {"had no inodes", OF(DATA), ONE_SERVER, {.kind = SIM_FAULT_DISK_FULL, .inodes = true}},
#define TOLERATED 15
    /* Only a restart meets these, so the status must announce them. */
    {"had damaged files", OF_ALL, ONE_SERVER, {.kind = SIM_FAULT_BIT_ROT, .startup = true}},
    {"had damaged files", OF(META), ONE_SERVER, {.kind = SIM_FAULT_BIT_ROT, .startup = true}},
    {"accepted no new connection", OF(META), TO_HOST, {.kind = SIM_FAULT_PARTITION, .one_way = true, .firewall = true}},
    {"received only small messages",
     OF(META),
     TO_HOST,
     {.kind = SIM_FAULT_PARTITION, .one_way = true, .mtu_bytes = MTU_BYTES}},
};
#define OUTAGES (sizeof outages / sizeof outages[0])

struct sim_service {
    struct sim_console *console;
    struct sim_run *run;
    struct sim_probes probes;
    uint64_t draws;
    uint32_t hosts;              /* of the scenario */
    struct sim_host_set working; /* at the beginning */
    struct sim_host_set failed;
    struct failure {
        struct sim_fault fault;
        struct sim_injection *injection;
        sim_partition_id cut; /* between the probes and the host */
    } in_force[2];
    uint32_t failures;
};

static uint32_t draw(struct sim_service *self, uint64_t below)
{
    return (uint32_t)sim_below(sim_world_draw(self->run->world, "operator-service", self->draws++), below);
}

static bool has_failed(const struct sim_service *self)
{
    return self->console->mismatch[0] != '\0';
}

/* NULL: it is a client, or does not work. */
static const struct sim_node *server_at(const struct sim_service *self, uint32_t number)
{
    if (!sim_host_set_has(&self->working, number) || sim_host_set_has(&self->failed, number))
        return NULL;
    return sim_host_user(sim_run_host(self->run, number));
}

/* Valid until the next command. NULL: there is none. */
static const struct dfs_m_health_done *status(struct sim_service *self)
{
    if (sim_console_call(self->console, DFS_CLIENT_HEALTH, NULL, 0) != DFS_OK)
        return NULL;
    return self->console->reply;
}

/* Failures --------------------------------------------------------------------------------------------------------- */

/* The nemesis knows only the hosts of the scenario. */
static void cut_off_probes(struct sim_service *self, const struct outage *outage, const struct sim_node *node)
{
    struct sim_host *probes[4];
    struct sim_host **servers = dfs_alloc_zero_array(self->hosts, sizeof(struct sim_host *));
    struct sim_group groups[2];
    struct sim_group *host = &groups[outage->reach == TO_HOST];

    *host = (struct sim_group){.hosts = servers};
    groups[outage->reach != TO_HOST] = (struct sim_group){probes, sim_probes_hosts(&self->probes, probes)};
    for (uint32_t i = 0; i < self->hosts; i++) {
        if (sim_machines_share(sim_host_user(sim_run_host(self->run, i)), node))
            servers[host->count++] = sim_run_host(self->run, i);
    }
    self->in_force[self->failures].cut = (outage->is.firewall ? sim_partition_firewall : sim_partition_cut)(
        self->run->world, groups, 2, outage->is.one_way);
    dfs_free(servers);
}

/* `node` NULL: all hosts. */
static void fail(struct sim_service *self, const struct outage *outage, const struct sim_node *node)
{
    struct sim_fault fault = {.kind = outage->is.kind,
                              .unsynced = SIM_UNSYNCED_SEEDED,
                              .streams = outage->is.streams,
                              .one_way = outage->is.one_way,
                              .firewall = outage->is.firewall,
                              .startup = outage->is.startup,
                              .inodes = outage->is.inodes,
                              .factor = outage->is.factor,
                              .mtu_bytes = outage->is.mtu_bytes,
                              .operation = outage->is.operation};
    struct sim_host_refs *hosts = &fault.hosts;

    if (fault.kind == SIM_FAULT_SYNC_SLOW) /* a sync then takes about a second, so the disk does not hang */
        fault.factor = (int64_t)(VERY_SLOW_NS / dfs_max(sim_disk_sync_ns(node->disk).max, DFS_MICROSECONDS)) + 1;
    if (fault.kind == SIM_FAULT_PARTITION) {
        const bool is_hidden = outage >= outages + TOLERATED;

        fault.groups_count = 2;
        hosts = &fault.groups[outage->reach == TO_HOST];
        sim_host_refs_add(&fault.groups[outage->reach != TO_HOST], is_hidden ? SIM_HOST_ALL_DATA : SIM_HOST_REST, 0);
        if (!is_hidden)
            cut_off_probes(self, outage, node);
    }
    for (uint32_t i = 0; i < self->hosts; i++) {
        const struct sim_node *other = server_at(self, i);
        const bool is_whole = outage->reach != ONE_SERVER && outage < outages + TOLERATED;

        if (other == NULL)
            continue;
        const bool is_hit = node == NULL || other == node || (is_whole && sim_machines_share(other, node));

        if (!is_hit)
            continue;
        if (outage < outages + TOLERATED)
            sim_host_set_add(&self->failed, i);
        if (node != NULL || other->role != DFS_ROLE_DATA)
            sim_host_refs_add_number(hosts, sim_scenario_hosts(self->run->scenario), i);
    }
    if (node == NULL)
        sim_host_refs_add(hosts, SIM_HOST_ALL_DATA, 0);
    struct sim_injection *injection = sim_nemesis_inject(self->run->nemesis, &fault);

    if (outage >= outages + TOLERATED)
        return;
    self->in_force[self->failures].fault = fault;
    self->in_force[self->failures++].injection = injection;
}

static void end_failures(struct sim_service *self)
{
    while (self->failures > 0) {
        struct failure *failure = &self->in_force[--self->failures];

        sim_nemesis_withdraw(failure->injection);
        (void)sim_partition_heal(self->run->world, failure->cut);
        if (failure->fault.kind != SIM_FAULT_DISK_SLOW)
            continue;
        /* The operations that have begun would not end in time. */
        failure->fault.kind = SIM_FAULT_CRASH;
        sim_nemesis_withdraw(sim_nemesis_inject(self->run->nemesis, &failure->fault));
    }
    self->failed = (struct sim_host_set){{0}};
}

static void await_return(struct sim_service *self)
{
    const dfs_time_ns end = sim_run_time(self->run) + RETURN_NS;
    struct sim_host_set working;

    for (uint32_t i = 0; i < self->hosts && !has_failed(self);) {
        sim_machines_working(self->run, &working);
        if (!sim_host_set_has(&self->working, i) || sim_host_set_has(&working, i))
            i++;
        else if (sim_run_time(self->run) >= end)
            sim_console_mismatch(self->console, "%s has not returned", sim_host_name(sim_run_host(self->run, i)));
        else
            sim_console_sleep(self->console, POLL_NS);
    }
}

static void await_repair(struct sim_service *self)
{
    const struct dfs_settings *settings = &self->run->cluster->options.settings;
    const dfs_time_ns end = sim_run_time(self->run) + RETURN_NS;
    struct sim_copies_count count;

    sim_console_sleep(self->console, (dfs_duration_ns)(4 * settings->heartbeat_interval_ns));
    for (sim_copies_look(self->run, NULL, &count); count.missing > 0 && !has_failed(self);
         sim_copies_look(self->run, NULL, &count)) {
        if (sim_run_time(self->run) >= end)
            sim_console_mismatch(self->console, "%llu blocks have not been repaired",
                                 (unsigned long long)count.missing);
        sim_console_sleep(self->console, POLL_NS);
    }
}

/* The rules -------------------------------------------------------------------------------------------------------- */

/* Metadata servers are few, but fail as often as data servers, and the leader twice as often as the others. */
static uint32_t any_server(struct sim_service *self)
{
    struct sim_cluster *cluster = self->run->cluster;

    switch (draw(self, 4)) {
    case 0:
        return sim_host_index(sim_cluster_meta_host(cluster));
    case 1:
        return sim_host_index(sim_cluster_meta_node(cluster, draw(self, sim_cluster_metas(cluster)))->host);
    default:
        return draw(self, self->hosts);
    }
}

static void restart_if_well(struct sim_service *self, const char *before)
{
    sim_console_sleep(self->console, QUIET_NS);
    const struct dfs_m_health_done *health = status(self);

    if (health == NULL || health->checks_count != sim_findings(health, "NO_FAILOVER", NULL))
        return;
    const struct sim_node *node = draw(self, 2) == 0 ? NULL : server_at(self, any_server(self));

    sim_console_subject(self->console, "%sthe status was well, and then %s lost power", before,
                        node != NULL ? sim_host_name(node->host) : "all hosts");
    self->run->well_restarts++;
    self->probes.are_timed = false;
    sim_probes_prepare(&self->probes, false);
    fail(self, &outages[1 + draw(self, 2)], node);
    sim_console_sleep(self->console, draw(self, 5000) * DFS_MILLISECONDS);
    end_failures(self);
    await_return(self);
    sim_probes_run(&self->probes);
}

/* Takes the first host that the status, or else safe-to-stop, offers. NULL: there is none. */
static const struct sim_node *find_safe(struct sim_service *self, uint32_t polls)
{
    for (; polls > 0; polls--) {
        const struct dfs_m_health_done *health = status(self);
        const uint32_t first = any_server(self);
        const bool asks = draw(self, 3) == 0;

        if (health == NULL)
            return NULL;
        for (uint32_t i = 0; i < self->hosts; i++) {
            const struct sim_node *node = server_at(self, (first + i) % self->hosts);

            if (node != NULL && sim_machine_is_safe(self->console, node, asks ? NULL : health))
                return node;
        }
        sim_console_sleep(self->console, POLL_NS);
    }
    return NULL;
}

static void fail_while_safe(struct sim_service *self, const struct outage *outage, const struct sim_node *node)
{
    const bool leads = node->host == sim_cluster_meta_host(self->run->cluster);

    sim_console_subject(self->console, "the host of %s%s was called safe to stop, and then %s",
                        sim_host_name(node->host), leads ? ", the leader," : "", outage->words);
    self->run->safe_stops++;
    sim_probes_prepare(&self->probes, draw(self, 2) == 0);
    fail(self, outage, node);
    sim_probes_run(&self->probes);
    if (outage->reach == ONE_SERVER && node->role == DFS_ROLE_META)
        sim_console_sleep(self->console, NOTICE_NS);
    if (outage->is.kind == SIM_FAULT_SYNC_SLOW) {
        sim_console_sleep(self->console, HEALING_NS);
        sim_probes_run(&self->probes);
        return;
    }
    if (!self->probes.are_timed || draw(self, 3) != 0)
        return;
    if (outage < outages + DEATHS)
        await_repair(self);
    else if (draw(self, 2) == 0)
        sim_console_sleep(self->console, QUIET_NS + POLL_NS); /* for the checker `health` */
    sim_probes_run(&self->probes);
}

static unsigned roles_hit(const struct sim_service *self, const struct outage *outage, const struct sim_node *node)
{
    unsigned roles = 1u << node->role;

    for (uint32_t i = 0; i < self->hosts && outage->reach != ONE_SERVER; i++) {
        const struct sim_node *other = server_at(self, i);

        if (other != NULL && sim_machines_share(other, node))
            roles |= 1u << other->role;
    }
    return roles;
}

/* The last server of a chain has half of hop_timeout, and a write may wait for the sync of another. */
static bool exceeds_hop(const struct sim_service *self, const struct outage *outage, const struct sim_node *node)
{
    const struct sim_has has = sim_scenario_has(self->run->scenario, sim_host_index(node->host));
    const struct dfs_spread *sync = has.sync_latency != NULL ? has.sync_latency : has.latency;
    const bool is_only_slow = outage->is.factor == SLOW_FACTOR;

    return is_only_slow &&
           4 * SLOW_FACTOR * (sync->high + has.latency->high) > self->run->cluster->options.settings.hop_timeout_ns;
}

/* Writes continue when a data server is down. A full or very slow disk fails them, unless there is a spare host. */
static const struct outage *draw_outage(struct sim_service *self, const struct sim_node *node, uint32_t kinds)
{
    const struct sim_cluster_options *cluster = &self->run->cluster->options;
    const bool has_spare =
        cluster->data - self->run->scenario->cluster.servers_per_host > cluster->settings.replication;
    const struct outage *outage = &outages[draw(self, kinds)];
    const bool fits_roles = (roles_hit(self, outage, node) & ~outage->roles) == 0;
    const bool needs_spare = outage->is.kind == SIM_FAULT_DISK_FULL || exceeds_hop(self, outage, node);
    const bool stops_writes = node->role == DFS_ROLE_DATA && needs_spare && !has_spare;
    /* A server that the leader still reaches may be left with the only replica that a file asks for. */
    const bool hides_only_replica = outage->is.firewall && self->run->cluster->replicated.least == 1;

    if (!fits_roles || stops_writes || hides_only_replica)
        return &outages[draw(self, DEATHS)];
    return outage;
}

/* A host often stays down while the next one is chosen, or has only just returned. */
static void fail_in_turn(struct sim_service *self, uint32_t count, uint32_t kinds)
{
    bool is_dead = false;

    for (uint32_t i = 0; i < count && !has_failed(self); i++) {
        const struct sim_node *node = NULL;

        if (is_dead && self->failures == 1 && draw(self, 2) == 0) {
            sim_console_sleep(self->console, NOTICE_NS);
            node = find_safe(self, 1);
        }
        if (node == NULL) {
            end_failures(self);
            node = find_safe(self, SAFE_POLLS);
        }
        if (node == NULL)
            break;
        const struct outage *outage = draw_outage(self, node, kinds);

        is_dead = outage < outages + DEATHS;
        fail_while_safe(self, outage, node);
    }
    const bool has_returned = self->failures > 0;

    end_failures(self);
    if (has_returned)
        sim_probes_run(&self->probes);
    await_return(self);
}

static void lose_mount(struct sim_service *self)
{
    sim_console_subject(self->console, "a mount with a lock failed");
    sim_probes_prepare(&self->probes, false);
    if (!has_failed(self))
        sim_probes_lose_mount(&self->probes);
}

static void hide_damage(struct sim_service *self)
{
    const struct outage *outage = &outages[TOLERATED + draw(self, OUTAGES - TOLERATED)];
    const struct sim_node *node = server_at(self, draw(self, 3) == 0 ? 0 : any_server(self));
    char words[64];

    if (node == NULL || (outage->roles >> node->role & 1) == 0)
        return;
    fail(self, outage, node);
    (void)snprintf(words, sizeof words, "%s %s, ", sim_host_name(node->host), outage->words);
    restart_if_well(self, words);
}

static void try_outages(struct sim_service *self, uint32_t count)
{
    const bool has_mounts = draw(self, 2) == 0;

    sim_console_subject(self->console, "all faults had ended");
    self->probes.are_timed = true;
    if (has_mounts)
        sim_probes_mount(&self->probes);
    fail_in_turn(self, count, TOLERATED);
    if (has_mounts && draw(self, 6) == 0)
        lose_mount(self);
    if (!has_failed(self) && !self->run->scenario->admin.shutdown && draw(self, 5) == 0)
        hide_damage(self);
}

struct sim_service *sim_service_check(struct sim_console *console)
{
    const struct sim_operator_words *words = &console->run->scenario->admin;
    struct sim_service *self = dfs_alloc_zero(sizeof *self);

    self->console = self->probes.console = console;
    self->run = console->run;
    self->hosts = sim_hosts_count(sim_scenario_hosts(self->run->scenario));
    const bool can_write =
        !sim_lasting_has_quota(self->run, "admin") && sim_console_login(console, "admin", "password-admin") == DFS_OK;

    if (sim_unless_healed(self->run, !can_write || status(self) == NULL)) {
        SIM_UNCHECKED(self->run, "operator", "no host was rebooted, because of a lasting fault");
        return self;
    }
    sim_console_subject(console, "all faults had ended");
    SIM_TRUE(console, can_write);
    sim_machines_working(self->run, &self->working);
    if (words->reboots > 0) {
        restart_if_well(self, "");
        self->probes.are_timed = sim_is_healed(self->run);
        fail_in_turn(self, (uint32_t)words->reboots, REBOOTS);
    }
    if (words->outages > 0)
        try_outages(self, (uint32_t)words->outages);
    if (self->run->safe_stops == 0)
        SIM_UNCHECKED(self->run, "operator", "no host was called safe to stop");
    sim_console_report(console, "service");
    return self;
}

void sim_service_free(struct sim_service *self)
{
    if (self != NULL)
        sim_probes_close(&self->probes);
    dfs_free(self);
}
