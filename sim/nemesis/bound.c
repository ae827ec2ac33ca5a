#include "sim/nemesis/bound.h"

#include "core/base/minmax.h"
#include "net_sim/link.h"
#include "sim/nemesis/nemesis_internal.h"
#include "sim/replicas/copies.h"

/* A new client logs in, finds the leader, and makes a few requests with a sync on each of several servers. */
#define ROUNDS 30
#define ROUNDS_PER_BLOCK 6
#define SLOW_FACTOR_MAX 1000
#define SLACK_NS (500 * DFS_MILLISECONDS)
#define LOST_CONNECTS_NS (3 * DFS_SECONDS) /* TCP repeats a connection request after 1 s, and again after 2 s */

/* The manual states these, and no setting changes them (core/client/README.md, docs/reference/control-hosts.md). */
#define CLIENT_BACK_OFF_NS DFS_SECONDS
#define CLIENT_CONNECT_NS DFS_SECONDS
#define CLIENT_PATIENCE_NS (2 * DFS_SECONDS)
#define STANDBY_PATIENCE_NS (250 * DFS_MILLISECONDS)
#define LEADER_DISK_PATIENCE_NS (20 * DFS_SECONDS)
#define SLOW_LEADER_PATIENCE_NS (120 * DFS_SECONDS)
#define SUCCESSOR_TRIAL_NS (120 * DFS_SECONDS)
#define HUNG_NS (2 * DFS_SECONDS)
#define SURELY_SLOW_NS (500 * DFS_MILLISECONDS)
#define DATA_DISK_PATIENCE_NS (10 * DFS_SECONDS)
#define EVICTION_INTERVALS 3
#define REJOIN_INTERVALS 12

struct work {
    unsigned needs;
    uint64_t bytes;
    uint64_t blocks; /* at most */
    dfs_time_ns since;
};

/* How a server's peers experience its fault. */
enum symptom {
    CLOSES,    /* its connections end */
    IS_SILENT, /* it neither answers nor sends heartbeats */
    IS_STUCK,  /* it sends heartbeats, but does not complete its work */
};

static enum symptom symptom_of(const struct sim_fault *fault)
{
    const bool is_orderly = fault->kind == SIM_FAULT_LEAVE || fault->kind == SIM_FAULT_HAND_OVER;

    if (is_orderly || fault->kind == SIM_FAULT_START_ON ||
        (fault->kind == SIM_FAULT_CRASH && fault->streams == SIM_CRASH_RESET))
        return CLOSES;
    const bool is_cut_off = fault->kind == SIM_FAULT_PARTITION && !fault->one_way && !fault->firewall;

    if (fault->kind == SIM_FAULT_CRASH || fault->kind == SIM_FAULT_PAUSE || is_cut_off)
        return IS_SILENT;
    return IS_STUCK;
}

/* A plan is of no use for a server that has joined again since. */
static bool has_any_rejoined(const struct sim_run *run, dfs_time_ns since)
{
    for (uint32_t data = 0; data < run->cluster->options.data; data++) {
        const dfs_time_ns joined_at = sim_copies_active_since(run, data);

        if (joined_at != DFS_NEVER && joined_at > since)
            return true;
    }
    return false;
}

/* A replica that is busy or has rejoined is asked again with a new plan, after a back-off. */
static int64_t wait_for_replica(const struct sim_run *run, struct work work)
{
    const struct dfs_settings *settings = &run->cluster->options.settings;
    const struct sim_bounds *bounds = &run->scenario->cluster.bounds;

    if (bounds->client_streams == 1)
        return settings->request_timeout_ns;
    if (bounds->data_reads_per_peer < settings->parallel || has_any_rejoined(run, work.since))
        return settings->hedge_after_ns + (int64_t)CLIENT_BACK_OFF_NS;
    return settings->hedge_after_ns;
}

/* Until a server is evicted, each round of parallel blocks may meet it again. */
static dfs_duration_ns wait_for_data(const struct sim_run *run, enum symptom symptom, struct work work)
{
    const struct dfs_settings *settings = &run->cluster->options.settings;
    const int64_t rounds = 1 + (int64_t)work.blocks / settings->parallel;
    int64_t wait_ns = 0;

    if ((work.needs & SIM_NEEDS_READ) != 0)
        wait_ns += rounds * wait_for_replica(run, work);
    if ((work.needs & SIM_NEEDS_WRITE) == 0)
        return (dfs_duration_ns)wait_ns;
    wait_ns += EVICTION_INTERVALS * settings->heartbeat_interval_ns + (int64_t)(2 * CLIENT_BACK_OFF_NS);
    if (symptom != IS_STUCK)
        return (dfs_duration_ns)wait_ns;
    /* Without a spare host, blocks go to that server until it reports that its disk hangs. */
    const struct sim_cluster_words *cluster = &run->scenario->cluster;
    const bool has_spare = cluster->data - cluster->servers_per_host >= cluster->replication;
    const dfs_duration_ns timeouts_ns =
        (dfs_duration_ns)(rounds * settings->request_timeout_ns + 2 * settings->hop_timeout_ns);

    return (dfs_duration_ns)wait_ns + (has_spare ? timeouts_ns : dfs_time_max(timeouts_ns, DATA_DISK_PATIENCE_NS));
}

static dfs_duration_ns wait_for_leader(const struct sim_run *run, enum symptom symptom)
{
    const struct dfs_settings *settings = &run->cluster->options.settings;
    /* The new leader serves when the data servers have found it. */
    dfs_duration_ns wait_ns = (dfs_duration_ns)(settings->lead_timeout_ns + 2 * settings->heartbeat_interval_ns) +
                              CLIENT_CONNECT_NS + CLIENT_BACK_OFF_NS;

    if (symptom != CLOSES)
        wait_ns += CLIENT_PATIENCE_NS;
    if (symptom == IS_STUCK)
        wait_ns += LEADER_DISK_PATIENCE_NS;
    return wait_ns;
}

static bool has_spare_standby(const struct sim_run *run)
{
    uint32_t servers = 0;

    for (uint32_t i = 0; i < sim_cluster_metas(run->cluster); i++)
        servers += !sim_cluster_meta_node(run->cluster, i)->may_be_revoked;
    return servers > 2;
}

/* Without a spare, the leader takes as long to give up its standby as the standby would to replace it. */
static dfs_duration_ns wait_for_standby(const struct sim_run *run)
{
    if (has_spare_standby(run))
        return STANDBY_PATIENCE_NS + CLIENT_CONNECT_NS;
    return (dfs_duration_ns)run->cluster->options.settings.lead_timeout_ns + CLIENT_CONNECT_NS + CLIENT_PATIENCE_NS;
}

static bool has_led(const struct sim_run *run, const struct sim_host *host, dfs_time_ns since)
{
    for (size_t i = 0; i < run->terms_count; i++) {
        if (run->terms[i].host == host && run->terms[i].to >= since)
            return true;
    }
    return run->terms_count == 0;
}

/* A commit with just enough receipts needs each of their servers, and a new leader waits for those that are absent. */
static dfs_duration_ns wait_for_startup(const struct sim_run *run, struct work work)
{
    const struct dfs_settings *settings = &run->cluster->options.settings;
    const int64_t least_ns = settings->connect_timeout_ns + REJOIN_INTERVALS * settings->heartbeat_interval_ns;

    if ((work.needs & SIM_NEEDS_WRITE) == 0 || settings->ack != DFS_SETTING_ACK_QUORUM)
        return 0;
    return dfs_time_max((dfs_duration_ns)least_ns,
                        (dfs_duration_ns)(settings->warmup_intervals * settings->heartbeat_interval_ns));
}

/* The disks of a host fail together, and are noticed together. */
static dfs_duration_ns wait_for(const struct sim_run *run, const struct sim_injection *injection, struct work work)
{
    const enum symptom symptom = symptom_of(injection->fault);
    const struct sim_host_counts counts = sim_scenario_hosts(run->scenario);
    struct sim_host_set hosts = {{0}};
    dfs_duration_ns waits_ns[DFS_ROLE_COUNT] = {0};

    sim_host_refs_expand(&injection->fault->hosts, counts, &hosts);
    for (uint32_t i = 0; i < sim_hosts_count(counts); i++) {
        const struct sim_node *node = sim_host_user(sim_run_host(run, i));
        dfs_duration_ns wait_ns = 0;

        if (!sim_host_set_has(&hosts, i) && !sim_host_set_has(&injection->ever_touched, i))
            continue;
        if (node->role == DFS_ROLE_DATA)
            wait_ns = wait_for_data(run, symptom, work);
        else if (node->role == DFS_ROLE_META && has_led(run, node->host, injection->at))
            wait_ns = wait_for_leader(run, symptom);
        else if (node->role == DFS_ROLE_META)
            wait_ns = wait_for_standby(run);
        else if (node->role == DFS_ROLE_AUTH && (work.needs & SIM_NEEDS_LOGIN) != 0)
            wait_ns = (dfs_duration_ns)run->cluster->options.settings.connect_timeout_ns;
        waits_ns[node->role] = dfs_time_max(waits_ns[node->role], wait_ns);
    }
    if (waits_ns[DFS_ROLE_DATA] > 0 && waits_ns[DFS_ROLE_META] > 0)
        waits_ns[DFS_ROLE_DATA] = dfs_time_max(waits_ns[DFS_ROLE_DATA], wait_for_startup(run, work));
    return waits_ns[DFS_ROLE_DATA] + waits_ns[DFS_ROLE_META] + waits_ns[DFS_ROLE_AUTH];
}

/* A leader keeps its term if its disk is slow soon after a handover to it. */
static bool is_on_trial(const struct sim_run *run, const struct sim_host *host, dfs_time_ns at)
{
    for (size_t i = 1; i < run->terms_count; i++) {
        if (run->terms[i].host == host && run->terms[i].from + SUCCESSOR_TRIAL_NS >= at && run->terms[i].to >= at)
            return true;
    }
    return false;
}

/* The times of a sync under a fault that slows down the disk of one metadata server; otherwise zeros. */
static struct sim_range slowed_sync_ns(const struct sim_run *run, const struct sim_injection *injection)
{
    const struct sim_fault *fault = injection->fault;

    if ((fault->kind != SIM_FAULT_DISK_SLOW && fault->kind != SIM_FAULT_SYNC_SLOW) || injection->affected_count != 1)
        return (struct sim_range){};
    const uint32_t host = injection->affected[0].host;
    const struct sim_node *node = sim_host_user(sim_run_host(run, host));
    const struct sim_has has = sim_scenario_has(run->scenario, host);
    const struct dfs_spread *sync = has.sync_latency != NULL ? has.sync_latency : has.latency;

    if (node->role != DFS_ROLE_META)
        return (struct sim_range){};
    return (struct sim_range){.min = (uint64_t)(sync->low * fault->factor),
                              .max = (uint64_t)(sync->high * fault->factor)};
}

/* Whether the other metadata servers must have replaced the slow one by `since`. */
static bool is_bypassed(const struct sim_run *run, const struct sim_injection *injection, dfs_time_ns since)
{
    const struct sim_host *host = sim_run_host(run, injection->affected[0].host);

    if (!has_spare_standby(run) || slowed_sync_ns(run, injection).min < SURELY_SLOW_NS)
        return false;
    if (!has_led(run, host, injection->at))
        return true;
    return since >= sim_run_world_time(run, injection->at) + SLOW_LEADER_PATIENCE_NS &&
           !is_on_trial(run, host, injection->at);
}

static uint64_t rounds_of(struct work work)
{
    return ROUNDS + ROUNDS_PER_BLOCK * dfs_min(work.blocks, ROUNDS);
}

static dfs_duration_ns time_without_faults(const struct sim_run *run, struct work work)
{
    const struct sim_scenario *scenario = run->scenario;
    int64_t disk_ns = 0;
    int64_t bytes_per_s = INT64_MAX;

    for (uint32_t i = 0; i < sim_hosts_count(sim_scenario_hosts(scenario)); i++) {
        const struct sim_has has = sim_scenario_has(scenario, i);
        const int64_t rates[] = {has.throughput_bytes_per_s, has.bandwidth_bytes_per_s,
                                 scenario->network.bandwidth_bytes_per_s, scenario->cluster.uplink_bytes_per_s,
                                 scenario->between_sites.bandwidth_bytes_per_s};

        const struct dfs_spread *sync = has.sync_latency != NULL ? has.sync_latency : has.latency;

        if (has.latency->high + sync->high > disk_ns)
            disk_ns = has.latency->high + sync->high;
        for (size_t k = 0; k < sizeof rates / sizeof rates[0]; k++) {
            if (rates[k] > 0 && rates[k] < bytes_per_s)
                bytes_per_s = rates[k];
        }
    }
    const int64_t round_ns = disk_ns + 2 * (scenario->network.latency.high + scenario->between_sites.latency.high);
    const double transfer_s = 2.0 * DFS_REPLICAS_MAX * (double)work.bytes / (double)bytes_per_s;

    return rounds_of(work) * (dfs_duration_ns)round_ns + (dfs_duration_ns)(transfer_s * DFS_SECONDS);
}

static dfs_duration_ns delay_of(const struct sim_run *run, const struct sim_injection *injection, struct work work)
{
    const struct sim_fault *fault = injection->fault;
    const dfs_duration_ns sync_ns = slowed_sync_ns(run, injection).max;
    const bool is_slow_metadata = sync_ns > 0 && sync_ns <= HUNG_NS;

    if (is_slow_metadata && is_bypassed(run, injection, work.since))
        return wait_for_standby(run);
    if (is_slow_metadata && fault->kind == SIM_FAULT_SYNC_SLOW)
        return rounds_of(work) * sync_ns;
    /* Any other host that is only slow is waited for. */
    if (fault->factor > 0 && fault->factor <= SLOW_FACTOR_MAX)
        return time_without_faults(run, work) * (uint64_t)fault->factor;
    return wait_for(run, injection, work);
}

dfs_duration_ns sim_bound(const struct sim_run *run, unsigned needs, uint64_t bytes, dfs_time_ns since)
{
    const struct work work = {needs, bytes, 1 + bytes / (uint64_t)run->scenario->cluster.settings.block_min_bytes,
                              since};
    dfs_duration_ns bound_ns = SLACK_NS + time_without_faults(run, work);

    if (sim_world_link_get(run->world)->loss_ppb + run->scenario->between_sites.loss_ppb > 0)
        bound_ns += LOST_CONNECTS_NS;
    if ((needs & SIM_NEEDS_LEASE) != 0)
        bound_ns += DFS_LEASE_NS;
    dfs_list_each(at, &run->nemesis->injections)
    {
        const struct sim_injection *injection = dfs_container_of_const(at, struct sim_injection, link);
        const bool is_lasting =
            !sim_fault_is_momentary(injection->fault->kind) && injection->fault->kind != SIM_FAULT_START_ON;
        const dfs_time_ns began_at = sim_run_world_time(run, injection->at);
        const dfs_duration_ns wait_ns = delay_of(run, injection, work);
        dfs_time_ns felt_until = DFS_NEVER;

        if (injection->undone || !is_lasting)
            felt_until = dfs_time_max(began_at + wait_ns, injection->ended_at);
        if (felt_until >= since && sim_fault_is_trouble(injection->fault->kind))
            bound_ns += wait_ns;
    }
    return bound_ns;
}
