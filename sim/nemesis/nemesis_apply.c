/* What each kind of fault does to its hosts, and how it ends. */
#include "sim/nemesis/nemesis_internal.h"

#include "core/base/assert.h"
#include "core/base/mem.h"
#include "net_sim/clock_sim.h"
#include "net_sim/partition.h"
#include "sim/nemesis/damage.h"
#include "sim/replicas/forged.h"
#include "sim/scenario/roles.h"
#include "sim/world/block_image.h"
#include "sim/world/listen.h"
#include "sim/world/others.h"
#include "sim/world/settings.h"
#include "sim/replicas/packed.h"

#include <stdio.h>
#include <string.h>

static struct sim_run *run_of(const struct sim_injection *injection)
{
    return injection->plan->nemesis->run;
}

static struct sim_host_counts counts_of(const struct sim_injection *injection)
{
    return sim_scenario_hosts(run_of(injection)->scenario);
}

static bool is_metadata(const struct sim_injection *injection, uint32_t number)
{
    return sim_host_is_meta(counts_of(injection), number);
}

struct sim_affected *sim_injection_affect(struct sim_injection *injection, uint32_t number)
{
    struct sim_host *host = sim_run_host(run_of(injection), number);
    struct sim_affected *made;

    injection->affected =
        dfs_realloc_array(injection->affected, injection->affected_count + 1, sizeof *injection->affected);
    made = &injection->affected[injection->affected_count++];
    *made = (struct sim_affected){.host = number, .life = sim_host_lives(host), .disk = sim_host_disk(host)};
    return made;
}

/* Whether the host is up, and was not restarted since the injection affected it. */
static bool runs_since(const struct sim_affected *affected, const struct sim_host *host)
{
    return sim_host_is_up(host) && sim_host_lives(host) == affected->life;
}

const struct sim_affected *sim_injection_affected(const struct sim_injection *injection, uint32_t number)
{
    for (size_t i = 0; i < injection->affected_count; i++) {
        if (injection->affected[i].host == number)
            return &injection->affected[i];
    }
    return NULL;
}

const struct sim_injection *sim_injection_next_in_force(const struct sim_injection *injection, uint32_t number,
                                                        const struct sim_injection *after)
{
    const struct dfs_list *injections = &injection->plan->nemesis->injections;
    const struct dfs_list *at = after == NULL ? injections->next : after->link.next;

    for (; at != injections; at = at->next) {
        const struct sim_injection *other = dfs_container_of_const(at, struct sim_injection, link);

        if (!other->undone && other->fault->kind == injection->fault->kind &&
            sim_injection_affected(other, number) != NULL)
            return other;
    }
    return NULL;
}

/* The factor of the newest fault in force; 1 when there is none. */
static uint32_t factor_in_force(const struct sim_injection *injection, uint32_t number)
{
    const struct sim_injection *other = NULL;
    uint32_t factor = 1;

    while ((other = sim_injection_next_in_force(injection, number, other)) != NULL)
        factor = (uint32_t)other->fault->factor;
    return factor;
}

static bool any_in_force(const struct sim_injection *injection, uint32_t number)
{
    return sim_injection_next_in_force(injection, number, NULL) != NULL;
}

/* Processes ------------------------------------------------------------------------------------------------------------------ */

static void crash(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    const struct sim_fault *fault = injection->fault;
    struct sim_host_set set = {{0}};

    sim_host_refs_expand(&fault->hosts, counts_of(injection), &set);
    const bool power = sim_host_set_count(&set) > 1;
    const enum sim_streams streams =
        fault->streams == SIM_CRASH_SILENT || (fault->streams == SIM_CRASH_DEFAULT && power) ? SIM_STREAMS_SILENT
                                                                                             : SIM_STREAMS_RESET;
    /* the scenario's words lose, keep, torn, seeded and cached have the order of the enum */
    const enum sim_unsynced unsynced = (enum sim_unsynced)fault->unsynced;
    const bool forgets =
        sim_setting_range(run_of(injection)->cluster, DFS_SETTING_AT_durability, 0).max == DFS_SETTING_DURABILITY_ASYNC;

    if (!sim_host_is_up(host)) {
        /* The process has ended already. A loss of power now destroys what it left in the page cache. */
        if (sim_host_disk(host) != NULL && unsynced != SIM_UNSYNCED_CACHED && unsynced != SIM_UNSYNCED_KEEP &&
            sim_disk_power_cut(sim_host_disk(host), unsynced))
            sim_injection_effect(injection, host);
        return;
    }
    sim_injection_affect(injection, number);
    sim_injection_touch(injection, number);
    if (forgets && ((const struct sim_node *)sim_host_user(host))->role == DFS_ROLE_DATA)
        sim_host_set_add(&injection->plan->nemesis->run->destroyed, number);
    sim_host_crash(host, unsynced, streams);
    sim_injection_effect(injection, host);
}

/* Starts the host again, unless it was up since and went down for another reason. */
static void restart_host(const struct sim_affected *affected, struct sim_host *host)
{
    if (!sim_host_is_up(host) && sim_host_lives(host) == affected->life)
        sim_host_restart(host);
}

static void crash_end(struct sim_injection *injection, struct sim_affected *affected, struct sim_host *host)
{
    (void)injection;
    restart_host(affected, host);
}

void sim_nemesis_release(struct sim_nemesis *nemesis, uint32_t number, sim_fault_kinds kinds)
{
    dfs_list_each(at, &nemesis->injections)
    {
        struct sim_injection *injection = dfs_container_of(at, struct sim_injection, link);

        if (!sim_fault_kinds_have(kinds, injection->fault->kind) || !sim_host_set_has(&injection->touched, number))
            continue;
        sim_host_set_remove(&injection->touched, number);
        nemesis->touches[number].in_force--;
        nemesis->touches[number].last_end = sim_world_now(nemesis->run->world);
    }
}

static void restart(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    if (sim_host_is_up(host) || sim_host_lives(host) == 0)
        return;
    sim_nemesis_release(injection->plan->nemesis, number, SIM_FAULTS_DOWN);
    sim_host_restart(host);
    sim_injection_effect(injection, host);
}

static void pause_host(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    if (!sim_host_is_up(host))
        return;
    sim_injection_affect(injection, number);
    sim_injection_touch(injection, number);
    sim_host_pause(host);
    sim_injection_effect(injection, host);
}

static void pause_end(struct sim_injection *injection, struct sim_affected *affected, struct sim_host *host)
{
    (void)injection;
    if (runs_since(affected, host) && sim_host_is_paused(host))
        sim_host_resume(host);
}

static void slow(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    sim_injection_affect(injection, number);
    sim_injection_touch(injection, number);
    sim_host_slow(host, (uint32_t)injection->fault->factor);
    if (sim_host_is_up(host)) /* if it is down, the effect begins when it starts (on_started) */
        sim_injection_effect(injection, host);
}

static void slow_end(struct sim_injection *injection, struct sim_affected *affected, struct sim_host *host)
{
    sim_host_slow(host, factor_in_force(injection, affected->host));
}

/* A clean stop. The machine is told to stop; its host is stopped when the machine reports that it is done
 * (sim_cluster's answer). */
static uint32_t stop_command(enum dfs_role role)
{
    switch (role) {
    case DFS_ROLE_AUTH:
        return DFS_AUTH_STOP;
    case DFS_ROLE_META:
        return DFS_META_STOP;
    case DFS_ROLE_DATA:
        return DFS_DATA_LEAVE;
    case DFS_ROLE_CLIENT:
        return DFS_CLIENT_CLOSE;
    case DFS_ROLE_NONE:
    case DFS_ROLE_COUNT:
        break;
    }
    dfs_unreachable("unexpected host role");
}

static void leave(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    struct sim_nemesis *nemesis = injection->plan->nemesis;
    const struct sim_node *node = sim_host_user(host);

    if (!sim_host_is_up(host) || sim_host_set_has(&nemesis->leavers, number))
        return;
    sim_injection_affect(injection, number);
    sim_injection_touch(injection, number);
    sim_host_set_add(&nemesis->leavers, number);
    (void)sim_cluster_stop(run_of(injection)->cluster, host, stop_command(node->role));
    sim_injection_effect(injection, host);
}

static void leave_end(struct sim_injection *injection, struct sim_affected *affected, struct sim_host *host)
{
    (void)injection;
    /* The machine has not finished its clean stop in time: kill it, as init systems do. */
    if (runs_since(affected, host))
        sim_host_crash(host, SIM_UNSYNCED_KEEP, SIM_STREAMS_RESET);
    restart_host(affected, host);
}

/* Network ---------------------------------------------------------------------------------------------------------------------- */

struct groups {
    struct sim_host_set sets[SIM_GROUPS_MAX];
    struct sim_host **hosts[SIM_GROUPS_MAX];
    struct sim_group groups[SIM_GROUPS_MAX];
};

static void groups_make(const struct sim_injection *injection, struct groups *groups)
{
    const struct sim_fault *fault = injection->fault;
    const uint32_t hosts = sim_places_count(counts_of(injection));

    memset(groups, 0, sizeof *groups);
    sim_host_groups_expand(fault->groups, fault->groups_count, counts_of(injection), groups->sets);
    sim_members_group(injection, groups->sets);
    for (uint32_t g = 0; g < fault->groups_count; g++) {
        groups->hosts[g] = dfs_alloc_zero_array(hosts, sizeof(struct sim_host *));
        for (uint32_t i = 0; i < hosts; i++) {
            if (sim_host_set_has(&groups->sets[g], i))
                groups->hosts[g][groups->groups[g].count++] = sim_run_host(run_of(injection), i);
        }
        groups->groups[g].hosts = groups->hosts[g];
    }
}

/* Which group has metadata. Two may have servers of it: then SIM_GROUPS_MAX, since every host is cut from one. UINT32_MAX:
 * none has. */
static uint32_t group_of_metadata(const struct sim_injection *injection, const struct groups *groups)
{
    const struct sim_host_counts counts = counts_of(injection);
    uint32_t found = UINT32_MAX;

    for (uint32_t g = 0; g < injection->fault->groups_count; g++) {
        bool has = false;

        for (uint32_t i = 0; i < sim_metas_count(counts); i++)
            has = has || sim_host_set_has(&groups->sets[g], sim_host_meta(counts, i));
        if (has)
            found = found == UINT32_MAX ? g : SIM_GROUPS_MAX;
    }
    return found;
}

/* Cuts the groups from each other. Hosts that are cut from metadata in either direction count as affected. */
static void partition(struct sim_injection *injection)
{
    const struct sim_fault *fault = injection->fault;
    struct groups *groups = dfs_alloc(sizeof *groups);
    bool cuts = false;

    groups_make(injection, groups);
    const uint32_t with_meta = group_of_metadata(injection, groups);

    for (uint32_t g = 0; g < fault->groups_count; g++) {
        cuts = cuts || (g > 0 && groups->groups[g].count > 0 && groups->groups[0].count > 0);
    }
    if (cuts) {
        struct sim_world *world = run_of(injection)->world;

        injection->partition = fault->firewall
                                   ? sim_partition_firewall(world, groups->groups, fault->groups_count, fault->one_way)
                                   : sim_partition_narrow(world, groups->groups, fault->groups_count, fault->one_way,
                                                          (size_t)fault->mtu_bytes);
        /* It takes effect when it stops a message. */
        sim_tell_fault(run_of(injection), injection->plan->index, fault, NULL, true);
    }
    for (uint32_t g = 0; g < fault->groups_count && cuts; g++) {
        if (g == with_meta || (with_meta == UINT32_MAX && g > 0))
            continue;
        for (uint32_t i = 0; i < sim_places_count(counts_of(injection)); i++) {
            if (sim_host_set_has(&groups->sets[g], i))
                sim_injection_touch(injection, i);
        }
    }
    for (uint32_t g = 0; g < fault->groups_count; g++)
        dfs_free(groups->hosts[g]);
    dfs_free(groups);
}

static void partition_end(struct sim_injection *injection)
{
    const uint64_t hits = sim_injection_hits(injection);

    if (injection->partition == 0)
        return;
    (void)sim_partition_heal(run_of(injection)->world, injection->partition);
    injection->partition = 0;
    injection->plan->effect += hits;
    injection->effect += hits;
}

/* Two different hosts of a fault's "from" and "to". */
struct pair {
    uint32_t from_number;
    uint32_t to_number;
    struct sim_host *from;
    struct sim_host *to;
};

/* Applies all faults in force to the link, in the order in which they began. */
static void link_follow(struct sim_injection *injection, const struct pair *pair)
{
    struct sim_link_options options = *sim_link_plain(pair->from, pair->to);
    bool own = false;

    dfs_list_each(at, &injection->plan->nemesis->injections)
    {
        const struct sim_injection *other = dfs_container_of_const(at, struct sim_injection, link);

        if (other->undone || other->fault->kind != SIM_FAULT_LINK ||
            !sim_link_covers(other, pair->from_number, pair->to_number))
            continue;
        options = sim_network_options(&other->fault->network, &options);
        own = true;
    }
    sim_link_set(pair->from, pair->to, own ? &options : NULL);
}

/* Whether the fault only removes loss, repetition and disorder from the link. Such a fault affects no host. */
static bool is_harmless(const struct sim_network *network)
{
    return !network->latency_seen && !network->bandwidth_seen && !network->queue_seen && network->loss_ppb == 0 &&
           network->duplicate_ppb == 0 && network->reorder_ppb == 0 && network->cut_ppb == 0 &&
           network->dribble_ppb == 0 && (network->loss_seen || network->duplicate_seen || network->reorder_seen);
}

/* Updates the links that etcd uses, which the fault need not name. Returns whether it covers any of them. */
static bool member_links_follow(struct sim_injection *injection)
{
    const struct sim_host_counts counts = counts_of(injection);
    const uint32_t places = injection->plan->nemesis->places_count;
    bool covers = false;

    for (uint32_t member = sim_host_journal(counts); member < places; member++) {
        for (uint32_t other = 0; other < places; other++) {
            if (other == member || (other < sim_host_journal(counts) && !is_metadata(injection, other)))
                continue;
            struct sim_host *own = sim_run_host(run_of(injection), member);
            struct sim_host *peer = sim_run_host(run_of(injection), other);

            if (!sim_link_covers(injection, member, other) && !sim_link_covers(injection, other, member))
                continue;
            link_follow(injection, &(struct pair){member, other, own, peer});
            link_follow(injection, &(struct pair){other, member, peer, own});
            covers = true;
        }
    }
    return covers;
}

/* Sets the injection's sets of hosts, which link_follow reads. */
static void link_hosts(struct sim_injection *injection)
{
    sim_host_refs_expand(&injection->fault->from, counts_of(injection), &injection->from);
    sim_host_refs_expand(&injection->fault->to, counts_of(injection), &injection->to);
    if (member_links_follow(injection) && !is_harmless(&injection->fault->network))
        sim_injection_touch(injection, sim_host_journal(counts_of(injection)));
}

static void link_begin(struct sim_injection *injection, const struct pair *pair)
{
    const bool harmless = is_harmless(&injection->fault->network);
    const bool drawn = injection->plan->fault->kind == SIM_FAULT_RANDOM;

    link_follow(injection, pair);
    if (!is_metadata(injection, pair->from_number) && !harmless) /* a bad link to metadata counts for the other host */
        sim_injection_touch(injection, pair->from_number);
    if (!is_metadata(injection, pair->to_number) && !drawn && !harmless) /* a random fault is drawn for one host */
        sim_injection_touch(injection, pair->to_number);
    sim_injection_effect(injection, pair->from);
}

static void filter_end(struct sim_injection *injection)
{
    dfs_list_remove(&injection->rule);
}

static void reset(struct sim_injection *injection, const struct pair *pair)
{
    if (sim_streams_reset(pair->from, pair->to) > 0)
        sim_injection_effect(injection, pair->from);
}

/* Stalls the open streams while the fault lasts, but not beyond the end of the scenario. */
static void stall(struct sim_injection *injection, const struct pair *pair)
{
    const struct sim_run *run = run_of(injection);
    const dfs_duration_ns left = (dfs_duration_ns)run->scenario->duration_ns - sim_run_time(run);
    const dfs_duration_ns wanted = (dfs_duration_ns)injection->fault->for_ns;

    if (sim_streams_stall(pair->from, pair->to, wanted < left ? wanted : left) == 0)
        return;
    if (!is_metadata(injection, pair->from_number))
        sim_injection_touch(injection, pair->from_number);
    if (!is_metadata(injection, pair->to_number) && injection->plan->fault->kind != SIM_FAULT_RANDOM)
        sim_injection_touch(injection, pair->to_number);
    sim_injection_effect(injection, pair->from);
}

static void half_open(struct sim_injection *injection, const struct pair *pair)
{
    if (sim_streams_mute(pair->from, pair->to) > 0)
        sim_injection_effect(injection, pair->from);
}

/* Clocks ----------------------------------------------------------------------------------------------------------------------- */

/* Sets the host's clock to the sum of all faults in force. */
static void clock_follow(const struct sim_injection *injection, uint32_t number)
{
    const struct sim_injection *other = NULL;
    int64_t offset_ns = 0;
    int64_t drift_ppm = 0;

    while ((other = sim_injection_next_in_force(injection, number, other)) != NULL) {
        offset_ns += other->fault->offset_ns;
        drift_ppm += other->fault->drift_ppm;
    }
    drift_ppm = drift_ppm > SIM_DRIFT_PPM_MAX ? SIM_DRIFT_PPM_MAX : drift_ppm;
    drift_ppm = drift_ppm < -SIM_DRIFT_PPM_MAX ? -SIM_DRIFT_PPM_MAX : drift_ppm;
    sim_host_clock(sim_run_host(run_of(injection), number), offset_ns, drift_ppm);
}

static void clocks(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    const struct sim_fault *fault = injection->fault;

    sim_injection_affect(injection, number);
    sim_injection_touch(injection, number);
    clock_follow(injection, number);
    if (sim_host_is_up(host) && (fault->offset_ns != 0 || fault->drift_ppm != 0))
        sim_injection_effect(injection, host);
}

static void clocks_end(struct sim_injection *injection, struct sim_affected *affected, struct sim_host *host)
{
    (void)host;
    clock_follow(injection, affected->host);
}

/* Disks ------------------------------------------------------------------------------------------------------------------------ */

static bool is_block(void *arg, const char *name)
{
    struct dfs_block_id block;

    (void)arg;
    return dfs_block_name_parse(name, &block);
}

/* A bit of this block file has flipped: changes its checksums so that they match. */
static void checksums_follow(void *arg, const char *name, uint64_t offset)
{
    struct sim_disk *disk = arg;
    const struct sim_file *file = sim_store_find(disk, SIM_NOW, name);
    const size_t count = (size_t)sim_file_bytes(file, SIM_NOW);
    const uint32_t length = data_length_of_file(count);
    struct dfs_block_id block;

    if (length == 0 || !dfs_block_name_parse(name, &block))
        return;
    if (offset >= length) /* it hit a checksum, which is about to be put right */
        (void)sim_store_flip(disk, name, offset % length, 0);
    file = sim_store_find(disk, SIM_NOW, name);
    uint8_t *const bytes = dfs_alloc(2 * count);
    uint8_t *const wanted = bytes + count;

    (void)sim_file_read(file, SIM_NOW, 0, bytes, count);
    memcpy(wanted, bytes, length);
    (void)sim_block_image_end(&block, wanted, length);
    for (size_t at = length; at < count; at++)
        for (unsigned bit = 0; bit < 8; bit++)
            if (((bytes[at] ^ wanted[at]) >> bit & 1) != 0)
                (void)sim_store_flip(disk, name, at, bit);
    dfs_free(bytes);
}

/* Packed blocks come first. */
static uint64_t rot(const struct sim_node *node, uint64_t count, uint64_t salt, bool fixes_checksums)
{
    const size_t packed = sim_packed_count(node->disk);
    char name[DFS_FILE_NAME_BYTES_MAX];
    uint64_t done = 0;

    for (; done < count && done < packed; done++) {
        sim_packed_name(node->disk, (salt % packed + done) % packed, name);
        const uint64_t offset =
            sim_below(sim_mix(salt, done), sim_file_bytes(sim_store_find(node->disk, SIM_NOW, name), SIM_NOW));

        if (sim_store_flip(node->disk, name, offset, salt % 8) && fixes_checksums)
            checksums_follow(node->disk, name, offset);
    }
    return done + sim_disk_rot(node->disk, count - done, salt, node->role == DFS_ROLE_DATA ? is_block : NULL,
                               fixes_checksums ? checksums_follow : NULL, node->disk);
}

static void bit_rot(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    struct sim_nemesis *nemesis = injection->plan->nemesis;
    const struct sim_node *node = sim_host_user(host);
    const uint64_t salt = sim_injection_draw(injection, "rot", number, UINT64_MAX);

    if (node->disk == NULL)
        return;
    const uint64_t count = (uint64_t)injection->fault->blocks;
    const uint64_t changed = injection->fault->startup ? sim_damage_startup(node->disk, salt)
                             : injection->fault->undetectable
                                 ? sim_forge(nemesis->run, node->disk, injection->fault->prefix, count, salt)
                                 : rot(node, count, salt, injection->fault->checksums);

    if (changed == 0)
        return;
    sim_host_set_add(&nemesis->run->destroyed, number);
    sim_injection_effect(injection, host);
}

static void disk_rules(struct sim_injection *injection, struct sim_disk *disk, struct sim_affected *affected)
{
    const struct sim_fault *fault = injection->fault;
    if (fault->ppb_seen && fault->ppb == 0)
        return; /* a probability of 0 hits no operation */
    struct sim_disk_rule rule = {.ppb = (uint32_t)fault->ppb,
                                 .count = (uint64_t)fault->count,
                                 .status = fault->no_space ? DFS_NO_SPACE : DFS_IO};

    switch ((int)fault->kind) {
    case SIM_FAULT_SYNC_ERROR:
        rule.verb = DFS_DISK_SYNC;
        break;
    case SIM_FAULT_DISK_STALE:
    case SIM_FAULT_DISK_MISDIRECT:
        rule.fault = fault->kind == SIM_FAULT_DISK_STALE ? SIM_DISK_STALE : SIM_DISK_MISDIRECT;
        rule.verb = DFS_DISK_READ;
        break;
    default:
        for (int verb = 0; verb < DFS_DISK_FORGET && fault->operation == 0; verb++) {
            rule.verb = (enum dfs_disk_verb)verb;
            affected->rules[affected->rules_count++] = sim_disk_rule_add(disk, &rule);
        }
        if (fault->operation == 0)
            return;
        rule.verb = (enum dfs_disk_verb)(fault->operation - 1);
        break;
    }
    affected->rules[affected->rules_count++] = sim_disk_rule_add(disk, &rule);
}

static bool is_rule(enum sim_fault_kind kind)
{
    return kind != SIM_FAULT_DISK_FULL && kind != SIM_FAULT_DISK_SLOW && kind != SIM_FAULT_DISK_VANISH &&
           kind != SIM_FAULT_SYNC_SLOW;
}

static void disk_fault(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    const struct sim_fault *fault = injection->fault;
    struct sim_disk *disk = sim_host_disk(host);

    if (disk == NULL)
        return;
    struct sim_affected *affected = sim_injection_affect(injection, number);

    sim_injection_touch(injection, number);
    if (fault->kind == SIM_FAULT_DISK_FULL && fault->inodes)
        sim_disk_lack_inodes(disk, true);
    else if (fault->kind == SIM_FAULT_DISK_FULL && fault->free_bytes > 0)
        sim_disk_leave_free(disk, (uint64_t)(fault->free_bytes / run_of(injection)->scenario->cluster.scale));
    else if (fault->kind == SIM_FAULT_DISK_FULL)
        sim_disk_full(disk, true);
    else if (fault->kind == SIM_FAULT_DISK_SLOW)
        sim_disk_slow(disk, (uint32_t)fault->factor);
    else if (fault->kind == SIM_FAULT_SYNC_SLOW)
        sim_disk_sync_slow(disk, (uint32_t)fault->factor);
    else if (fault->kind == SIM_FAULT_DISK_VANISH)
        sim_disk_vanish(disk, true);
    else
        disk_rules(injection, disk, affected);
    if (!is_rule(fault->kind))
        sim_injection_effect(injection, host);
    else /* a rule has an effect only when it hits, but checkers must know of it from now on */
        sim_tell_fault(run_of(injection), injection->plan->index, fault, host, true);
}

static void disk_full_end(const struct sim_injection *injection, const struct sim_affected *affected)
{
    bool lacks[3] = {false, false, false}; /* all bytes, inodes, most bytes */

    for (const struct sim_injection *other = NULL;
         (other = sim_injection_next_in_force(injection, affected->host, other)) != NULL;)
        lacks[other->fault->inodes ? 1 : other->fault->free_bytes > 0 ? 2 : 0] = true;
    sim_disk_full(affected->disk, lacks[0]);
    sim_disk_lack_inodes(affected->disk, lacks[1]);
    if (!lacks[2])
        sim_disk_leave_free(affected->disk, UINT64_MAX);
}

static void disk_end(struct sim_injection *injection, struct sim_affected *affected, struct sim_host *host)
{
    const enum sim_fault_kind kind = injection->fault->kind;
    struct sim_disk *disk = affected->disk;

    (void)host;
    if (kind == SIM_FAULT_DISK_FULL)
        disk_full_end(injection, affected);
    else if (kind == SIM_FAULT_DISK_SLOW)
        sim_disk_slow(disk, factor_in_force(injection, affected->host));
    else if (kind == SIM_FAULT_SYNC_SLOW)
        sim_disk_sync_slow(disk, factor_in_force(injection, affected->host));
    else if (kind == SIM_FAULT_DISK_VANISH && !any_in_force(injection, affected->host))
        sim_disk_vanish(disk, false);
    for (uint32_t i = 0; i < affected->rules_count; i++) {
        const uint64_t hits = sim_disk_rule_remove(disk, affected->rules[i]);

        injection->plan->effect += hits;
        injection->effect += hits;
    }
    affected->rules_count = 0;
}

uint64_t sim_injection_hits(const struct sim_injection *injection)
{
    uint64_t hits = injection->partition != 0 ? sim_partition_hits(run_of(injection)->world, injection->partition) : 0;

    for (size_t i = 0; i < injection->affected_count; i++) {
        const struct sim_affected *affected = &injection->affected[i];

        for (uint32_t r = 0; r < affected->rules_count; r++)
            hits += sim_disk_rule_hits(affected->disk, affected->rules[r]);
    }
    return hits + sim_injection_journal_hits(injection);
}

/* Identities -------------------------------------------------------------------------------------------------------------------- */

static void impersonate(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    struct sim_nemesis *nemesis = injection->plan->nemesis;
    struct sim_run *run = run_of(injection);
    const struct sim_node *node = sim_host_user(host);

    if (node->role != DFS_ROLE_DATA || sim_host_lives(host) == 0 || nemesis->copies_count == SIM_CLIENTS_MAX)
        return;
    nemesis->copies_nodes[nemesis->copies_count] =
        sim_cluster_double(run->cluster, node, (uint32_t)nemesis->copies_count);
    nemesis->copies_count++;
    sim_injection_touch(injection, number);
    sim_injection_effect(injection, host);
}

static void rotate(struct sim_injection *injection)
{
    struct sim_host *host = run_of(injection)->cluster->auth_primary->host;
    const enum dfs_auth_command code = injection->fault->now ? DFS_AUTH_KEY_REPLACE : DFS_AUTH_KEY_ROTATE;

    if (sim_host_command(host, SIM_AUTH_ROTATE_COMMAND, code, NULL, 0))
        sim_injection_effect(injection, host);
}

static void promote(struct sim_injection *injection, uint32_t number, struct sim_host *host)
{
    (void)number;
    if (sim_host_command(host, SIM_AUTH_PROMOTE_COMMAND, DFS_AUTH_PROMOTE, NULL, 0))
        sim_injection_effect(injection, host);
}

static void rebalance(struct sim_injection *injection)
{
    struct sim_cluster *cluster = run_of(injection)->cluster;

    sim_others_rebalance(cluster);
    sim_injection_effect(injection, sim_cluster_meta_host(cluster));
}

/* By kind ------------------------------------------------------------------------------------------------------------------------ */

void sim_injection_each_host(struct sim_injection *injection, const struct sim_host_refs *refs,
                             void (*each)(struct sim_injection *injection, uint32_t number, struct sim_host *host))
{
    struct sim_host_set set = {{0}};

    sim_host_refs_expand(refs, counts_of(injection), &set);
    for (uint32_t i = 0; i < injection->plan->nemesis->hosts_count; i++) {
        if (sim_host_set_has(&set, i))
            each(injection, i, sim_run_host(run_of(injection), i));
    }
}

static void each_pair(struct sim_injection *injection,
                      void (*each)(struct sim_injection *injection, const struct pair *pair))
{
    const uint32_t count = injection->plan->nemesis->places_count;
    struct sim_host_set from = {{0}};
    struct sim_host_set to = {{0}};

    sim_host_refs_expand(&injection->fault->from, counts_of(injection), &from);
    sim_host_refs_expand(&injection->fault->to, counts_of(injection), &to);
    for (uint32_t i = 0; i < count; i++) {
        for (uint32_t j = 0; j < count && sim_host_set_has(&from, i); j++) {
            const struct pair pair = {i, j, sim_run_host(run_of(injection), i), sim_run_host(run_of(injection), j)};

            if (i != j && sim_host_set_has(&to, j))
                each(injection, &pair);
        }
    }
}

static void link_end(struct sim_injection *injection)
{
    each_pair(injection, link_follow);
    (void)member_links_follow(injection);
}

/*
 * What a kind of fault does when it begins: `begin` once, then `host` for each of the fault's hosts, then `pair` for
 * each pair of its "from" and "to". What it does when it ends: `end` once, then `end_host` for each host that it
 * affected. A kind without an end happens at one moment, or ends by itself. All may be NULL.
 */
struct action {
    void (*begin)(struct sim_injection *injection);
    void (*host)(struct sim_injection *injection, uint32_t number, struct sim_host *host);
    void (*pair)(struct sim_injection *injection, const struct pair *pair);
    void (*end)(struct sim_injection *injection);
    void (*end_host)(struct sim_injection *injection, struct sim_affected *affected, struct sim_host *host);
};

static const struct action actions[SIM_FAULT_COUNT] = {
    [SIM_FAULT_CRASH] = {.begin = sim_members_stop, .host = crash, .end = sim_members_update, .end_host = crash_end},
    [SIM_FAULT_RESTART] = {.begin = sim_members_restart, .host = restart},
    [SIM_FAULT_PAUSE] = {.begin = sim_members_stop,
                         .host = pause_host,
                         .end = sim_members_update,
                         .end_host = pause_end},
    [SIM_FAULT_SLOW] = {.host = slow, .end_host = slow_end},
    [SIM_FAULT_LEAVE] = {.begin = sim_members_stop, .host = leave, .end = sim_members_update, .end_host = leave_end},
    [SIM_FAULT_PARTITION] = {.begin = partition, .end = partition_end},
    [SIM_FAULT_LINK] = {.begin = link_hosts, .pair = link_begin, .end = link_end},
    [SIM_FAULT_DROP] = {.begin = sim_injection_filter, .end = filter_end},
    [SIM_FAULT_DUPLICATE] = {.begin = sim_injection_filter, .end = filter_end},
    [SIM_FAULT_DELAY] = {.begin = sim_injection_filter, .end = filter_end},
    [SIM_FAULT_CORRUPT] = {.begin = sim_injection_filter, .end = filter_end},
    [SIM_FAULT_RESET] = {.pair = reset},
    [SIM_FAULT_STALL] = {.pair = stall}, /* needs no end: the streams go on by themselves */
    [SIM_FAULT_HALF_OPEN] = {.pair = half_open},
    [SIM_FAULT_CLOCK] = {.host = clocks, .end_host = clocks_end},
    [SIM_FAULT_BIT_ROT] = {.host = bit_rot},
    [SIM_FAULT_DISK_FULL] = {.host = disk_fault, .end_host = disk_end},
    [SIM_FAULT_DISK_ERROR] = {.host = disk_fault, .end_host = disk_end},
    [SIM_FAULT_DISK_SLOW] = {.host = disk_fault, .end_host = disk_end},
    [SIM_FAULT_DISK_VANISH] = {.host = disk_fault, .end_host = disk_end},
    [SIM_FAULT_DISK_STALE] = {.host = disk_fault, .end_host = disk_end},
    [SIM_FAULT_DISK_MISDIRECT] = {.host = disk_fault, .end_host = disk_end},
    [SIM_FAULT_SYNC_ERROR] = {.host = disk_fault, .end_host = disk_end},
    [SIM_FAULT_IMPERSONATE] = {.host = impersonate},
    [SIM_FAULT_FORGE] = {.begin = sim_injection_forge},
    [SIM_FAULT_REPLAY] = {.begin = sim_injection_replay},
    [SIM_FAULT_ROTATE_KEYS] = {.begin = rotate},
    [SIM_FAULT_RANDOM] = {.begin = NULL}, /* the faults that it draws are injections of their own */
    [SIM_FAULT_START_ON] = {.begin = sim_injection_start_on, .end = sim_injection_start_on_end},
    [SIM_FAULT_SYNC_SLOW] = {.host = disk_fault, .end_host = disk_end},
    [SIM_FAULT_EXHAUST] = {.host = sim_injection_exhaust, .end_host = sim_injection_exhaust_end},
    [SIM_FAULT_WRONG_ADDRESS] = {.host = sim_injection_wrong_address, .end_host = sim_injection_wrong_address_end},
    [SIM_FAULT_DRAIN] = {.host = sim_injection_drain, .end = sim_injection_drain_end},
    [SIM_FAULT_REBALANCE] = {.begin = rebalance},
    [SIM_FAULT_UNDRAIN] = {.host = sim_injection_undrain},
    [SIM_FAULT_JOURNAL] = {.begin = sim_injection_journal, .end = sim_injection_journal_end},
    [SIM_FAULT_PROMOTE] = {.host = promote},
    [SIM_FAULT_SET] = {.begin = sim_injection_set},
    [SIM_FAULT_STORAGE] = {.begin = sim_injection_command},
    [SIM_FAULT_REPLICATION] = {.begin = sim_injection_command},
    [SIM_FAULT_QUOTA] = {.begin = sim_injection_quota, .end = sim_injection_quota_end},
    [SIM_FAULT_HAND_OVER] = {.host = sim_injection_hand_over},
    [SIM_FAULT_CONTROL_HOSTS] = {.begin = sim_injection_control_hosts},
    [SIM_FAULT_ADD_SECRET] = {.host = sim_injection_add_secret},
    [SIM_FAULT_REPLACE_MOUNT] = {.host = sim_injection_replace_mount},
    [SIM_FAULT_CLONE_MOUNT] = {.host = sim_injection_clone_mount},
};
static_assert(SIM_FAULT_COUNT == 46, "a fault kind was added or removed; update the fault actions in this file, "
                                     "then this count");

void sim_injection_begin(struct sim_injection *injection)
{
    const struct action *action = &actions[injection->fault->kind];
    const struct sim_host_ref *vacant = sim_roles_vacant(injection->fault);

    DFS_ASSERT(action->begin != NULL || action->host != NULL || action->pair != NULL);
    if (vacant != NULL)
        injection->plan->vacant = *vacant;
    if (action->begin != NULL)
        action->begin(injection);
    if (action->host != NULL)
        sim_injection_each_host(injection, &injection->fault->hosts, action->host);
    if (action->pair != NULL)
        each_pair(injection, action->pair);
}

void sim_injection_end(struct sim_injection *injection)
{
    const struct action *action = &actions[injection->fault->kind];

    if (action->end != NULL)
        action->end(injection);
    for (size_t i = 0; i < injection->affected_count && action->end_host != NULL; i++) {
        struct sim_affected *affected = &injection->affected[i];

        action->end_host(injection, affected, sim_run_host(run_of(injection), affected->host));
    }
}
