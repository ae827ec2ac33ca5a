/* Random faults. The seed draws kinds, hosts, times and lengths, but never so many at once that all copies could be
 * lost. */
#include "sim/nemesis/nemesis_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "core/wire/message.h"
#include "sim/world/settings.h"

#include <string.h>

/* Each random fault lasts 1 to 10 s. */
#define LENGTH_MIN_NS (1 * (int64_t)DFS_SECONDS)
#define LENGTH_MAX_NS (10 * (int64_t)DFS_SECONDS)

/* The draws of one fault have numbers from a range of this size. */
#define DRAWS_OF_ONE 16

struct moment {
    struct dfs_list link; /* in nemesis->moments */
    struct sim_planned *plan;
    uint64_t number;
    bool is_void; /* a new draw has replaced it */
};

static uint64_t draw(const struct moment *moment, uint64_t purpose, uint64_t count)
{
    return sim_nemesis_draw(moment->plan->nemesis, "random", moment->plan->index,
                            moment->number * DRAWS_OF_ONE + purpose, count);
}

enum purpose { KIND, HOST, LENGTH, FIRST, SECOND, THIRD };

static bool is_data(const struct sim_nemesis *nemesis, uint32_t host)
{
    return host >= 2 && host < 2 + nemesis->run->cluster->options.data;
}

/* Whether the host is down or has a fault. A bad link that lets messages through does not count. */
static bool is_out(const struct sim_nemesis *nemesis, uint32_t host)
{
    const struct sim_touch *touch = &nemesis->touches[host];

    return touch->in_force > touch->gray || !sim_host_is_up(sim_run_host(nemesis->run, host));
}

/* The number of data servers that are down or have a fault, without those that have not joined yet. */
static uint32_t affected(const struct sim_nemesis *nemesis)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < nemesis->run->cluster->options.data; i++)
        count += is_out(nemesis, 2 + i) && sim_host_lives(sim_run_host(nemesis->run, 2 + i)) > 0;
    return count;
}

static uint32_t destroyed(const struct sim_nemesis *nemesis)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < nemesis->run->cluster->options.data; i++)
        count += sim_host_set_has(&nemesis->run->destroyed, 2 + i);
    return count;
}

/* Picks a host of the set without any fault. Returns UINT32_MAX if there is none, or if the copies allow no more
 * faults. */
static uint32_t pick(const struct moment *moment, enum sim_fault_kind kind)
{
    const struct sim_nemesis *nemesis = moment->plan->nemesis;
    const struct sim_cluster *cluster = nemesis->run->cluster;
    const uint32_t replication = (uint32_t)sim_setting_range(cluster, DFS_SETTING_AT_replication, 0).min;
    const uint32_t acknowledged = sim_setting_range(cluster, DFS_SETTING_AT_ack, 0).max == DFS_SETTING_ACK_QUORUM
                                      ? replication / 2 + 1
                                      : replication;
    const bool destroys = kind == SIM_FAULT_BIT_ROT;
    struct sim_host_set set = {{0}};
    uint32_t hosts[SIM_HOSTS_MAX];
    uint32_t count = 0;

    sim_nemesis_hosts_now(nemesis, &moment->plan->fault->random.hosts, &set);
    for (uint32_t i = 0; i < nemesis->hosts_count; i++) {
        if (!sim_host_set_has(&set, i) || is_out(nemesis, i))
            continue;
        if (is_data(nemesis, i) && affected(nemesis) + 1 >= replication)
            continue;
        if (is_data(nemesis, i) && destroys && !sim_host_set_has(&nemesis->run->destroyed, i) &&
            destroyed(nemesis) + 1 >= acknowledged)
            continue;
        if (destroys && !is_data(nemesis, i))
            continue; /* the disks of metadata and auth have no second copy */
        hosts[count++] = i;
    }
    return count == 0 ? UINT32_MAX : hosts[draw(moment, HOST, count)];
}

static void fill_message(const struct moment *moment, struct sim_fault *fault)
{
    fault->from = fault->hosts;
    fault->hosts.count = 0;
    fault->ppb = (int64_t)(SIM_PPB_ONE / 20) * (int64_t)(1 + draw(moment, FIRST, 10)); /* 5 to 50 % */
    fault->by_ns = (int64_t)draw(moment, SECOND, DFS_SECONDS) + 1;
}

static void fill_link(const struct moment *moment, struct sim_fault *fault)
{
    struct sim_network *network = &fault->network;

    fault->from = fault->hosts;
    sim_host_refs_add(&fault->to, SIM_HOST_ALL, 0);
    network->latency_seen = true;
    network->latency.low = (int64_t)DFS_MILLISECONDS;
    network->latency.high = (int64_t)DFS_MILLISECONDS * (int64_t)(1 + draw(moment, FIRST, 200));
    network->loss_seen = true;
    network->loss_ppb = (int64_t)draw(moment, SECOND, SIM_PPB_ONE / 5); /* up to 20 % */
}

static void fill_partition(const struct moment *moment, struct sim_fault *fault)
{
    fault->groups[0] = fault->hosts;
    sim_host_refs_add(&fault->groups[1], SIM_HOST_REST, 0);
    fault->groups_count = 2;
    fault->one_way = draw(moment, FIRST, 3) == 0;
}

/* Draws the values of the fault, except its host and length. */
static void fill(const struct moment *moment, struct sim_fault *fault)
{
    switch ((int)fault->kind) {
    case SIM_FAULT_CRASH:
        fault->unsynced = SIM_UNSYNCED_SEEDED;
        fault->streams = draw(moment, FIRST, 2) == 0 ? 1 : 2;
        return;
    case SIM_FAULT_SLOW:
    case SIM_FAULT_DISK_SLOW:
    case SIM_FAULT_SYNC_SLOW:
        fault->factor = 2 + (int64_t)draw(moment, FIRST, 99);
        return;
    case SIM_FAULT_PARTITION:
        fill_partition(moment, fault);
        return;
    case SIM_FAULT_LINK:
        fill_link(moment, fault);
        return;
    case SIM_FAULT_DROP:
    case SIM_FAULT_DUPLICATE:
    case SIM_FAULT_DELAY:
        fill_message(moment, fault);
        return;
    case SIM_FAULT_RESET:
    case SIM_FAULT_STALL:
    case SIM_FAULT_HALF_OPEN:
        fault->from = fault->hosts;
        sim_host_refs_add(&fault->to, SIM_HOST_ALL, 0);
        return;
    case SIM_FAULT_WRONG_ADDRESS:
        sim_host_refs_add(&fault->other, SIM_HOST_META, 0);
        fault->found = (int)draw(moment, FIRST, 3);
        return;
    case SIM_FAULT_CLOCK:
        fault->offset_ns = (int64_t)draw(moment, FIRST, 20 * DFS_SECONDS) - 10 * (int64_t)DFS_SECONDS;
        fault->drift_ppm = (int64_t)draw(moment, SECOND, 401) - 200;
        return;
    case SIM_FAULT_BIT_ROT:
        fault->blocks = 1 + (int64_t)draw(moment, FIRST, 3);
        return;
    case SIM_FAULT_DISK_ERROR:
    case SIM_FAULT_SYNC_ERROR:
    case SIM_FAULT_DISK_STALE:
    case SIM_FAULT_DISK_MISDIRECT:
        fault->ppb = (int64_t)(SIM_PPB_ONE / 100) * (int64_t)(1 + draw(moment, FIRST, 20));
        return;
    case SIM_FAULT_FORGE:
    case SIM_FAULT_REPLAY:
        fault->message = DFS_MSG_HEARTBEAT;
        fault->count = 1 + (int64_t)draw(moment, FIRST, 5);
        return;
    default:
        return;
    }
}

static bool is_momentary(enum sim_fault_kind kind)
{
    return kind == SIM_FAULT_RESET || kind == SIM_FAULT_HALF_OPEN || kind == SIM_FAULT_BIT_ROT ||
           kind == SIM_FAULT_FORGE || kind == SIM_FAULT_REPLAY || kind == SIM_FAULT_ROTATE_KEYS;
}

static enum sim_fault_kind draw_kind(const struct moment *moment)
{
    const sim_fault_kinds kinds = moment->plan->fault->random.kinds;
    uint64_t at = draw(moment, KIND, (uint64_t)__builtin_popcountll(kinds));

    for (uint32_t i = 0; i < SIM_FAULT_COUNT; i++) {
        if (sim_fault_kinds_have(kinds, (enum sim_fault_kind)i) && at-- == 0)
            return (enum sim_fault_kind)i;
    }
    dfs_unreachable("the random choice is out of range");
}

static void fire_moment(void *arg, struct sim_world *world)
{
    struct moment *moment = arg;
    struct sim_nemesis *nemesis = moment->plan->nemesis;
    const enum sim_fault_kind kind = draw_kind(moment);
    const uint32_t host = kind == SIM_FAULT_ROTATE_KEYS ? 0 : pick(moment, kind);

    (void)world;
    dfs_list_remove(&moment->link);
    moment->plan->passed_over += host == UINT32_MAX && !moment->is_void;
    if (host != UINT32_MAX && !nemesis->stopped && !nemesis->calm && !moment->is_void) {
        struct sim_fault *fault = dfs_alloc_zero(sizeof *fault);

        fault->kind = kind;
        sim_host_refs_add_number(&fault->hosts, sim_scenario_hosts(nemesis->run->scenario), host);
        if (!is_momentary(kind))
            fault->for_ns =
                LENGTH_MIN_NS + (int64_t)draw(moment, LENGTH, (uint64_t)(LENGTH_MAX_NS - LENGTH_MIN_NS) + 1);
        fill(moment, fault);
        (void)sim_planned_fire(moment->plan, fault);
        moment->plan->applied++;
        dfs_free(fault);
    }
    dfs_free(moment);
}

/* Schedules one random fault at a time between `from` and `to` of the scenario; `to` is later. */
static void moment_new(struct sim_planned *plan, uint64_t number, uint64_t from, uint64_t to)
{
    struct sim_nemesis *nemesis = plan->nemesis;
    struct moment *moment = dfs_alloc(sizeof *moment);

    *moment = (struct moment){.plan = plan, .number = number};
    dfs_list_push(&nemesis->moments, &moment->link);
    sim_world_call(nemesis->run->world,
                   sim_run_world_time(nemesis->run, from + draw(moment, DRAWS_OF_ONE - 1, to - from)), fire_moment,
                   moment);
}

/* The time of the scenario after which no fault of a `random` begins. */
static uint64_t moments_end(const struct sim_planned *plan)
{
    const struct sim_random_faults *random = &plan->fault->random;
    const uint64_t duration = (uint64_t)plan->nemesis->run->scenario->duration_ns;

    return random->to_seen && (uint64_t)random->to_ns < duration ? (uint64_t)random->to_ns : duration;
}

static uint64_t moments_begin(const struct sim_planned *plan)
{
    const uint64_t from = (uint64_t)plan->fault->random.from_ns;
    const uint64_t duration = (uint64_t)plan->nemesis->run->scenario->duration_ns;

    return from < duration ? from : duration;
}

void sim_nemesis_redraw(struct sim_nemesis *nemesis)
{
    const uint64_t now = sim_run_time(nemesis->run);
    struct dfs_list *const last = nemesis->moments.prev;

    if (dfs_list_empty(&nemesis->moments))
        return;
    dfs_list_each(at, &nemesis->moments)
    {
        struct moment *moment = dfs_container_of(at, struct moment, link);
        const uint64_t from = moments_begin(moment->plan) > now ? moments_begin(moment->plan) : now;
        const uint64_t to = moments_end(moment->plan);

        if (!moment->is_void && to > from) {
            moment->is_void = true;
            moment_new(moment->plan, moment->number, from, to);
        }
        if (at == last)
            break;
    }
}

void sim_nemesis_moments_free(struct sim_nemesis *nemesis)
{
    struct dfs_list *at;

    while ((at = dfs_list_first(&nemesis->moments)) != NULL) {
        dfs_list_remove(at);
        dfs_free(dfs_container_of(at, struct moment, link));
    }
}

void sim_planned_random(struct sim_planned *plan)
{
    const struct sim_random_faults *random = &plan->fault->random;
    const uint64_t from = moments_begin(plan);
    const uint64_t to = moments_end(plan);
    uint64_t count = (uint64_t)random->count;

    if (random->rate_millionths > 0)
        count = (uint64_t)((sim_u128)(to - from) * (uint64_t)random->rate_millionths / DFS_SECONDS / DFS_DECIMAL_ONE);
    plan->asked += count;
    for (uint64_t i = 0; i < count && to > from; i++)
        moment_new(plan, i, from, to);
}

struct sim_random_account sim_nemesis_random_account(const struct sim_nemesis *nemesis)
{
    struct sim_random_account account = {.asked = 0};

    for (size_t i = 0; i < nemesis->planned_count; i++) {
        const struct sim_planned *plan = &nemesis->planned[i];

        account.asked += nemesis->has_job_ended ? plan->applied + plan->passed_over : plan->asked;
        account.applied += plan->applied;
    }
    return account;
}
