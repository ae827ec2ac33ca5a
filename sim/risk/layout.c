#include "sim/risk/layout.h"

#include "core/base/mem.h"

#include <string.h>

bool sim_layout_is_data(const struct sim_layout *layout, uint32_t number)
{
    return number >= 2 && number < 2 + layout->counts.data;
}

uint32_t sim_layout_disk_of(const struct sim_scenario *scenario, uint32_t number)
{
    const char *filesystem = sim_scenario_has(scenario, number).filesystem;
    uint32_t first = filesystem[0] != '\0' ? 2 : number;

    while (first < number && strcmp(sim_scenario_has(scenario, first).filesystem, filesystem) != 0)
        first++;
    return first;
}

static uint32_t host_of(const struct sim_layout *layout, uint32_t number)
{
    const char *machine = layout->servers[number].has.machine;
    uint32_t first = 0;

    if (machine[0] == '\0')
        (void)sim_scenario_slot(layout->scenario, number, &first);
    while (machine[0] != '\0' && strcmp(layout->servers[first].has.machine, machine) != 0)
        first++;
    return first;
}

/* A control host is in the zone of the other servers on its machine, or in the only zone. */
static uint32_t zone_of_control(const struct sim_layout *layout, uint32_t number)
{
    for (uint32_t i = 0; i < layout->count; i++) {
        if (layout->servers[i].host == layout->servers[number].host && layout->servers[i].zone != SIM_ZONE_NONE)
            return layout->servers[i].zone;
    }
    return layout->zones == 1 ? layout->servers[2].zone : SIM_ZONE_NONE;
}

void sim_layout_init(struct sim_layout *layout, const struct sim_scenario *scenario)
{
    *layout = (struct sim_layout){.scenario = scenario, .counts = sim_scenario_hosts(scenario)};
    layout->count = sim_hosts_count(layout->counts);
    layout->servers = dfs_alloc_zero_array(layout->count, sizeof *layout->servers);
    for (uint32_t i = 0; i < layout->count; i++) {
        struct sim_layout_server *server = &layout->servers[i];

        server->has = sim_scenario_has(scenario, i);
        server->disk = sim_layout_disk_of(scenario, i);
        server->host = host_of(layout, i);
        server->zone = sim_host_zone(layout->counts, i);
        if (sim_layout_is_data(layout, i) && !layout->has_data[server->zone]) {
            layout->has_data[server->zone] = true;
            layout->zones++;
        }
    }
    for (uint32_t i = 0; i < layout->count; i++) {
        if (layout->servers[i].zone == SIM_ZONE_NONE)
            layout->servers[i].zone = zone_of_control(layout, i);
    }
}

void sim_layout_close(struct sim_layout *layout)
{
    dfs_free(layout->servers);
}
