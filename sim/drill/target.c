#include "sim/drill/target.h"

#include "core/base/mem.h"
#include "sim/drill/census.h"

#include <stdio.h>
#include <string.h>

/* Without "machines" in "journal", so many metadata servers are taken to be control hosts, which run etcd. */
#define CONTROL_HOSTS_LEAST 3

struct server {
    struct sim_has has;
    uint32_t host; /* the number of the first server on its machine */
    uint32_t zone; /* SIM_ZONE_NONE: unknown */
};

/* Where all servers run, by their numbers in the scenario. */
struct layout {
    const struct sim_scenario *scenario;
    struct sim_host_counts counts;
    struct server *servers;
    uint32_t count;
    uint32_t zones; /* with data servers */
};

static bool is_data(const struct layout *layout, uint32_t number)
{
    return number >= 2 && number < 2 + layout->counts.data;
}

static bool is_server(const struct layout *layout, uint32_t number)
{
    return number < 2 + layout->counts.data || number >= 2 + layout->counts.data + layout->counts.clients;
}

static uint32_t host_of(const struct layout *layout, uint32_t number)
{
    const char *machine = layout->servers[number].has.machine;
    uint32_t first = 0;

    if (machine[0] == '\0')
        (void)sim_scenario_slot(layout->scenario, number, &first);
    while (machine[0] != '\0' && strcmp(layout->servers[first].has.machine, machine) != 0)
        first++;
    return first;
}

/* A control host is in the zone of the data servers on its machine, or in the only zone. */
static uint32_t zone_of_control(const struct layout *layout, uint32_t number)
{
    for (uint32_t i = 2; is_data(layout, i); i++) {
        if (layout->zones == 1 || layout->servers[i].host == layout->servers[number].host)
            return layout->servers[i].zone;
    }
    return SIM_ZONE_NONE;
}

/* Free `servers` afterward. */
static struct layout layout_of(const struct sim_scenario *scenario)
{
    struct layout layout = {.scenario = scenario, .counts = sim_scenario_hosts(scenario)};
    bool is_seen[DFS_ZONES_MAX] = {false};

    layout.count = sim_hosts_count(layout.counts);
    layout.servers = dfs_alloc_zero_array(layout.count, sizeof *layout.servers);
    for (uint32_t i = 0; i < layout.count; i++) {
        struct server *server = &layout.servers[i];

        server->has = sim_scenario_has(scenario, i);
        server->host = host_of(&layout, i);
        server->zone = sim_host_zone(layout.counts, i);
        if (is_data(&layout, i) && !is_seen[server->zone]) {
            is_seen[server->zone] = true;
            layout.zones++;
        }
    }
    for (uint32_t i = 0; i < layout.count; i++) {
        if (layout.servers[i].zone == SIM_ZONE_NONE)
            layout.servers[i].zone = zone_of_control(&layout, i);
    }
    return layout;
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
static bool is_first_of_unit(const struct layout *layout, enum sim_drill_kind kind, uint32_t number)
{
    for (uint32_t i = 2; i < number && is_data(layout, i); i++) {
        if ((kind == SIM_DRILL_HOST && layout->servers[i].host == layout->servers[number].host) ||
            (kind == SIM_DRILL_ZONE && layout->servers[i].zone == layout->servers[number].zone))
            return false;
    }
    return true;
}

struct sim_drill_domains sim_drill_domains(const struct sim_scenario *scenario)
{
    const struct layout layout = layout_of(scenario);
    struct sim_drill_domains domains = {.zones = layout.zones};

    for (uint32_t i = 0; i < layout.count; i++) {
        domains.hosts += is_data(&layout, i) && is_first_of_unit(&layout, SIM_DRILL_HOST, i);
        domains.has_unplaced_control |= sim_host_is_meta(layout.counts, i) && layout.servers[i].zone == SIM_ZONE_NONE;
    }
    dfs_free(layout.servers);
    return domains;
}

/* Candidates ------------------------------------------------------------------------------------------------------- */

static bool has_machine(const struct layout *layout, const struct sim_host_set *servers, const char *machine)
{
    for (uint32_t i = 0; i < layout->count; i++) {
        if (sim_host_set_has(servers, i) && strcmp(layout->servers[i].has.machine, machine) == 0)
            return true;
    }
    return false;
}

static void note_control(const struct layout *layout, bool loses_machines, struct sim_drill_target *target)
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
        target->has_etcd = 2 * lost_members >= journal->machines_count;
    else
        target->has_etcd = metas >= CONTROL_HOSTS_LEAST && 2 * lost_metas >= metas;
    /* A scenario has at most two auth servers, but every control host runs one. */
    if (layout->counts.has_auth2 && metas >= CONTROL_HOSTS_LEAST && !target->has_metadata)
        sim_host_set_remove(&target->servers, sim_host_auth2(layout->counts));
    target->has_auth =
        sim_host_set_has(&target->servers, 0) &&
        (!layout->counts.has_auth2 || sim_host_set_has(&target->servers, sim_host_auth2(layout->counts)));
}

static struct dfs_quoted unit_name(const struct layout *layout, enum sim_drill_kind kind, uint32_t number)
{
    const struct server *server = &layout->servers[number];
    char zone[SIM_HOST_NAME_BYTES];

    if (kind == SIM_DRILL_HOST && server->has.machine[0] != '\0')
        return dfs_quote_text(server->has.machine);
    if (kind != SIM_DRILL_ZONE)
        return sim_drill_server_name(layout->scenario, number);
    sim_host_ref_print((struct sim_host_ref){SIM_HOST_ZONE, (uint16_t)server->zone}, zone);
    return dfs_quote_text(server->has.zone_label[0] != '\0' ? server->has.zone_label : zone);
}

/* The server with this number, and all others in its host or zone. */
static struct sim_drill_target unit_of(const struct layout *layout, enum sim_drill_kind kind, uint32_t number)
{
    const struct server *server = &layout->servers[number];
    struct sim_drill_target target = {.name = unit_name(layout, kind, number)};

    for (uint32_t i = 0; i < layout->count; i++) {
        if (is_server(layout, i) &&
            (i == number || (kind == SIM_DRILL_HOST && layout->servers[i].host == server->host) ||
             (kind == SIM_DRILL_ZONE && layout->servers[i].zone == server->zone)))
            sim_host_set_add(&target.servers, i);
    }
    note_control(layout, kind == SIM_DRILL_HOST || kind == SIM_DRILL_ZONE, &target);
    return target;
}

/* Kinds of harm, the worst first. */
enum harm { HARM_METADATA, HARM_LOST, HARM_SERVICE, HARM_SERVERS, HARM_SPACE, HARM_BYTES, HARMS };

static const char *const reasons[HARMS] = {
    [HARM_METADATA] = "it has the only copies of the metadata",
    [HARM_LOST] = "it has the most data that is stored nowhere else",
    [HARM_SERVICE] = "the control hosts depend on it",
    [HARM_SERVERS] = "it leaves the fewest data servers",
    [HARM_SPACE] = "it leaves the least space",
    [HARM_BYTES] = "it stores the most data",
};

struct harms {
    double of[HARMS];
};

static struct harms harms_of(const struct sim_drill_plan *plan, const struct sim_run *run, const struct layout *layout,
                             enum sim_drill_kind kind, const struct sim_drill_target *target)
{
    const struct sim_census census =
        sim_census_take(run, &plan->sample, &target->servers, kind == SIM_DRILL_DRAIN, NULL);
    const double usable = 1 - (double)plan->real->cluster.settings.reserve_ppb / (double)DFS_SHARE_ONE;
    struct harms harms = {{[HARM_METADATA] = target->has_metadata,
                           [HARM_LOST] = census.lost_bytes,
                           [HARM_SERVICE] = 2 * target->has_etcd + target->has_auth,
                           [HARM_SERVERS] = census.replication,
                           [HARM_BYTES] = census.missing_bytes}};

    for (uint32_t i = 1; i <= DFS_REPLICAS_MAX; i++)
        harms.of[HARM_SPACE] += plan->sample.levels[i].data_bytes * i;
    for (uint32_t i = 2; is_data(layout, i); i++) {
        if (sim_host_set_has(&target->servers, i))
            continue;
        harms.of[HARM_SERVERS]--;
        harms.of[HARM_SPACE] -= (double)layout->servers[i].has.capacity_bytes * usable;
    }
    for (enum harm harm = 0; harm < HARMS; harm++)
        harms.of[harm] = harms.of[harm] > 0 ? harms.of[harm] : 0;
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

/* The host of the only metadata server is left to the leader's drill, unless it also has data servers. */
static bool is_candidate(const struct layout *layout, enum sim_drill_kind kind, uint32_t number)
{
    if (is_data(layout, number))
        return is_first_of_unit(layout, kind, number);
    if (!sim_host_is_meta(layout->counts, number))
        return false;
    if (kind == SIM_DRILL_ZONE)
        return layout->servers[number].zone != SIM_ZONE_NONE;
    return kind == SIM_DRILL_HOST && sim_metas_count(layout->counts) > 1;
}

static struct sim_drill_target worst_unit(const struct sim_drill_plan *plan, const struct sim_run *run,
                                          const struct layout *layout, enum sim_drill_kind kind)
{
    struct sim_drill_target worst = {.reason = NULL};
    struct harms most = {{0}};
    enum harm harm = 0;

    for (uint32_t i = 0; i < layout->count; i++) {
        const uint32_t number = (i + 2) % layout->count; /* data servers first, whose labels name the zones */

        if (!is_candidate(layout, kind, number))
            continue;
        const struct sim_drill_target target = unit_of(layout, kind, number);
        const struct harms harms = harms_of(plan, run, layout, kind, &target);

        if (i == 0 || is_worse(&harms, &most)) {
            worst = target;
            most = harms;
        }
    }
    while (harm < HARM_BYTES && most.of[harm] == 0)
        harm++;
    worst.reason = kind == SIM_DRILL_ZONE && layout->zones == 1 ? "it is the only zone" : reasons[harm];
    return worst;
}

struct sim_drill_target sim_drill_target_choose(const struct sim_drill_plan *plan, const struct sim_run *run,
                                                enum sim_drill_kind kind)
{
    const struct layout layout = layout_of(plan->real);
    struct sim_drill_target target = {.name = dfs_quote_text("all servers"),
                                      .reason = "one at a time, the leader last"};

    if (kind == SIM_DRILL_LEADER) {
        target = unit_of(&layout, kind, sim_run_host_number(run, sim_cluster_meta_host(run->cluster)));
        target.reason = target.has_metadata ? "it is the only metadata server" : "it is the current leader";
    } else if (kind != SIM_DRILL_RESTART) {
        target = worst_unit(plan, run, &layout, kind);
    }
    dfs_free(layout.servers);
    return target;
}
