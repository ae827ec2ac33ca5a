#include "sim/drill/target.h"

#include "core/base/mem.h"
#include "sim/drill/census.h"
#include "sim/risk/layout.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

/* A scenario has at most two auth servers. With so many metadata servers, each is taken to have one beside it,
 * unless the two share a machine. */
#define CONTROL_HOSTS_LEAST 3

/* Repair does not place replicas as evenly as unplaced_bytes does, so it may fail wherever this part of the free space
 * would be too little. */
#define TIGHT_SHARE 0.5

static bool is_server(const struct sim_layout *layout, uint32_t number)
{
    return number < 2 + layout->counts.data || number >= 2 + layout->counts.data + layout->counts.clients;
}

struct dfs_quoted sim_drill_server_name(const struct sim_scenario *scenario, uint32_t number)
{
    const char *label = sim_scenario_has(scenario, number).label;
    struct sim_host_refs refs = {.count = 0};
    char name[SIM_HOST_NAME_BYTES];

    sim_host_refs_add_number(&refs, sim_scenario_hosts(scenario), number);
    sim_host_ref_print(refs.refs[0], name);
    return dfs_quote_text(label[0] != '\0' ? label : name);
}

/* Whether no data server before this one is in the same disk, host or zone. */
static bool is_first_of_unit(const struct sim_layout *layout, enum sim_drill_kind kind, uint32_t number)
{
    for (uint32_t i = 2; i < number && sim_layout_is_data(layout, i); i++) {
        if ((kind == SIM_DRILL_DISK && layout->servers[i].disk == layout->servers[number].disk) ||
            (kind == SIM_DRILL_HOST && layout->servers[i].host == layout->servers[number].host) ||
            (kind == SIM_DRILL_ZONE && layout->servers[i].zone == layout->servers[number].zone))
            return false;
    }
    return true;
}

struct sim_drill_domains sim_drill_domains(const struct sim_scenario *scenario)
{
    struct sim_layout layout;

    sim_layout_init(&layout, scenario);
    struct sim_drill_domains domains = {.zones = layout.zones};

    for (uint32_t i = 0; i < layout.count; i++) {
        const struct sim_layout_server *server = &layout.servers[i];

        domains.hosts += sim_layout_is_data(&layout, i) && is_first_of_unit(&layout, SIM_DRILL_HOST, i);
        domains.has_unplaced_control |= sim_host_is_meta(layout.counts, i) && server->zone == SIM_ZONE_NONE;
        domains.has_unplaced_auth |= sim_host_is_auth(layout.counts, i) && server->has.machine[0] == '\0';
        if (is_server(&layout, i) && server->has.machine[0] != '\0' &&
            server->zone != layout.servers[server->host].zone)
            domains.split_host = dfs_quote_text(server->has.machine);
    }
    sim_layout_close(&layout);
    return domains;
}

/* Candidates ------------------------------------------------------------------------------------------------------- */

static bool has_machine(const struct sim_layout *layout, const struct sim_host_set *servers, const char *machine)
{
    for (uint32_t i = 0; i < layout->count; i++) {
        if (sim_host_set_has(servers, i) && strcmp(layout->servers[i].has.machine, machine) == 0)
            return true;
    }
    return false;
}

/* Whether etcd has no majority without so many of its working members. */
static bool stops_etcd(const struct sim_journal_words *journal, size_t members, size_t lost)
{
    return 2 * (lost + (size_t)journal->down) >= members + (size_t)journal->down;
}

static void note_control(const struct sim_layout *layout, bool loses_machines, struct sim_drill_target *target)
{
    const struct sim_journal_words *journal = &layout->scenario->cluster.journal;
    const uint32_t metas = sim_metas_count(layout->counts);
    uint32_t lost_metas = 0;
    size_t lost_members = 0;

    for (uint32_t i = 0; i < metas; i++)
        lost_metas += sim_host_set_has(&target->servers, sim_host_meta(layout->counts, i));
    for (size_t i = 0; i < journal->machines_count && loses_machines; i++)
        lost_members += has_machine(layout, &target->servers, journal->machines[i]);
    target->has_metadata = lost_metas == metas;
    if (metas > 1 && journal->machines_count > 0)
        target->has_etcd = stops_etcd(journal, journal->machines_count, lost_members);
    else if (!journal->external) /* each metadata server is taken to be a control host, which runs etcd */
        target->has_etcd = metas > 1 && stops_etcd(journal, metas, lost_metas);
    if (layout->counts.has_auth2 && metas >= CONTROL_HOSTS_LEAST && !target->has_metadata &&
        layout->servers[0].host != layout->servers[sim_host_auth2(layout->counts)].host)
        sim_host_set_remove(&target->servers, sim_host_auth2(layout->counts));
    target->has_auth =
        sim_host_set_has(&target->servers, 0) &&
        (!layout->counts.has_auth2 || sim_host_set_has(&target->servers, sim_host_auth2(layout->counts)));
}

static struct dfs_quoted unit_name(const struct sim_layout *layout, enum sim_drill_kind kind, uint32_t number)
{
    const struct sim_layout_server *server = &layout->servers[number];
    char zone[SIM_HOST_NAME_BYTES];

    if (kind == SIM_DRILL_HOST && server->has.machine[0] != '\0')
        return dfs_quote_text(server->has.machine);
    if (kind == SIM_DRILL_DISK && server->has.filesystem[0] != '\0')
        return dfs_quote_text(server->has.filesystem);
    if (kind != SIM_DRILL_ZONE)
        return sim_drill_server_name(layout->scenario, number);
    sim_host_ref_print((struct sim_host_ref){SIM_HOST_ZONE, (uint16_t)server->zone}, zone);
    return dfs_quote_text(server->has.zone_label[0] != '\0' ? server->has.zone_label : zone);
}

/* The server with this number, and all others in its disk, host or zone. */
static struct sim_drill_target unit_of(const struct sim_layout *layout, enum sim_drill_kind kind, uint32_t number)
{
    const struct sim_layout_server *server = &layout->servers[number];
    struct sim_drill_target target = {.name = unit_name(layout, kind, number)};

    for (uint32_t i = 0; i < layout->count; i++) {
        if (is_server(layout, i) &&
            (i == number || (kind == SIM_DRILL_DISK && layout->servers[i].disk == server->disk) ||
             (kind == SIM_DRILL_HOST && layout->servers[i].host == server->host) ||
             (kind == SIM_DRILL_ZONE && layout->servers[i].zone == server->zone)))
            sim_host_set_add(&target.servers, i);
    }
    note_control(layout, kind == SIM_DRILL_HOST || kind == SIM_DRILL_ZONE, &target);
    return target;
}

/* Kinds of harm, the worst first. */
enum harm { HARM_METADATA, HARM_LOST, HARM_ETCD, HARM_SERVERS, HARM_SPACE, HARM_AUTH, HARM_TIGHT, HARM_BYTES, HARMS };

static const char *const reasons[HARMS] = {
    [HARM_METADATA] = "it has the only copies of the metadata",
    [HARM_LOST] = "it has the most data that is stored nowhere else",
    [HARM_ETCD] = "the control hosts depend on it",
    [HARM_SERVERS] = "it leaves the fewest data servers",
    [HARM_SPACE] = "it leaves the least space",
    [HARM_AUTH] = "no auth server runs elsewhere",
    [HARM_TIGHT] = "it leaves the least space",
    [HARM_BYTES] = "it stores the most data",
};

struct harms {
    double of[HARMS];
};

/* Of the replicas that repair must make, if it may use this share of each disk's free space. */
static double unplaced_bytes(const struct sim_drill_plan *plan, const struct sim_run *run,
                             const struct sim_layout *layout, const struct sim_drill_target *target,
                             const double *stored_bytes, double share)
{
    const double usable = 1 - (double)plan->real->cluster.settings.reserve_ppb / (double)DFS_SHARE_ONE;
    double *free_bytes = dfs_alloc_zero_array(layout->counts.data, sizeof *free_bytes);

    for (uint32_t i = 0; i < layout->counts.data; i++)
        free_bytes[i] = share * ((double)layout->servers[2 + i].has.capacity_bytes * usable - stored_bytes[i]);
    const double bytes = sim_census_unplaced(run, &plan->sample, &target->servers, free_bytes);

    dfs_free(free_bytes);
    return bytes;
}

/* `stored_bytes`: of each data server in the sample. */
static struct harms harms_of(const struct sim_drill_plan *plan, const struct sim_run *run,
                             const struct sim_layout *layout, enum sim_drill_kind kind,
                             const struct sim_drill_target *target, const double *stored_bytes)
{
    const struct sim_census census =
        sim_census_take(run, &plan->sample, &target->servers, kind == SIM_DRILL_DRAIN, NULL);
    struct harms harms = {{[HARM_METADATA] = target->has_metadata,
                           [HARM_LOST] = census.lost_bytes,
                           [HARM_ETCD] = target->has_etcd,
                           [HARM_SERVERS] = fmax(census.replication, (double)plan->real->cluster.replication),
                           [HARM_SPACE] = unplaced_bytes(plan, run, layout, target, stored_bytes, 1),
                           [HARM_AUTH] = target->has_auth,
                           [HARM_TIGHT] = unplaced_bytes(plan, run, layout, target, stored_bytes, TIGHT_SHARE)}};

    for (uint32_t i = 2; sim_layout_is_data(layout, i); i++) {
        const int64_t given_bytes = layout->servers[i].has.stored_bytes;

        /* A few large blocks cannot be placed as "stored" says. */
        if (sim_host_set_has(&target->servers, i))
            harms.of[HARM_BYTES] += given_bytes >= 0 ? (double)given_bytes : stored_bytes[i - 2];
        else
            harms.of[HARM_SERVERS]--;
    }
    harms.of[HARM_SERVERS] = fmax(0, harms.of[HARM_SERVERS]);
    return harms;
}

static bool is_worse(const struct harms *a, const struct harms *b)
{
    for (enum harm harm = 0; harm < HARMS; harm++) {
        if (a->of[harm] != b->of[harm])
            return a->of[harm] > b->of[harm];
    }
    return false;
}

/* The only control host is left to the leader's drill, unless it also has data servers. */
static bool is_candidate(const struct sim_layout *layout, enum sim_drill_kind kind, uint32_t number)
{
    if (sim_layout_is_data(layout, number))
        return is_first_of_unit(layout, kind, number);
    if (!sim_host_is_meta(layout->counts, number) && !sim_host_is_auth(layout->counts, number))
        return false;
    if (kind == SIM_DRILL_ZONE)
        return layout->servers[number].zone != SIM_ZONE_NONE;
    return kind == SIM_DRILL_HOST && sim_metas_count(layout->counts) > 1;
}

/* Finds a machine that runs nothing but etcd, and without which etcd stops. */
static bool find_etcd_host(const struct sim_layout *layout, struct sim_drill_target *ret_target)
{
    const struct sim_journal_words *journal = &layout->scenario->cluster.journal;

    for (size_t i = 0; i < journal->machines_count && sim_metas_count(layout->counts) > 1; i++) {
        size_t members = 0;

        for (size_t k = 0; k < journal->machines_count; k++)
            members += strcmp(journal->machines[k], journal->machines[i]) == 0;
        if (stops_etcd(journal, journal->machines_count, members)) {
            *ret_target = (struct sim_drill_target){
                .name = dfs_quote_text(journal->machines[i]), .reason = reasons[HARM_ETCD], .has_etcd = true};
            return true;
        }
    }
    return false;
}

static struct sim_drill_target worst_unit(const struct sim_drill_plan *plan, const struct sim_run *run,
                                          const struct sim_layout *layout, enum sim_drill_kind kind)
{
    struct sim_drill_target worst = {.reason = NULL};
    struct harms most = {{0}};
    enum harm harm = 0;
    double *stored_bytes = dfs_alloc_zero_array(layout->counts.data, sizeof *stored_bytes);

    (void)sim_census_take(run, &plan->sample, &(struct sim_host_set){{0}}, false, stored_bytes);
    for (uint32_t i = 0; i < layout->count; i++) {
        const uint32_t number = (i + 2) % layout->count; /* data servers first, whose labels name the zones */

        if (!is_candidate(layout, kind, number))
            continue;
        const struct sim_drill_target target = unit_of(layout, kind, number);
        const struct harms harms = harms_of(plan, run, layout, kind, &target, stored_bytes);

        if (i == 0 || is_worse(&harms, &most)) {
            worst = target;
            most = harms;
        }
    }
    dfs_free(stored_bytes);
    if (kind == SIM_DRILL_HOST && !worst.has_metadata && !worst.has_etcd && most.of[HARM_LOST] == 0 &&
        find_etcd_host(layout, &worst))
        return worst;
    while (harm < HARM_BYTES && most.of[harm] == 0)
        harm++;
    worst.reason = kind == SIM_DRILL_ZONE && layout->zones == 1 ? "it is the only zone" : reasons[harm];
    return worst;
}

struct sim_drill_target sim_drill_target_choose(const struct sim_drill_plan *plan, const struct sim_run *run,
                                                enum sim_drill_kind kind)
{
    struct sim_layout layout;
    struct sim_drill_target target = {.name = dfs_quote_text("all servers"),
                                      .reason = "one at a time, the leader last"};

    sim_layout_init(&layout, plan->real);
    if (kind == SIM_DRILL_LEADER) {
        target = unit_of(&layout, kind, sim_run_host_number(run, sim_cluster_meta_host(run->cluster)));
        target.reason = target.has_metadata ? "it is the only metadata server" : "it is the current leader";
    } else if (kind != SIM_DRILL_RESTART) {
        target = worst_unit(plan, run, &layout, kind);
    }
    sim_layout_close(&layout);
    return target;
}
