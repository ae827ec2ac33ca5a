#include "sim/risk/metadata.h"

#include "core/base/assert.h"
#include "sim/risk/layout.h"

#include <math.h>

/* Placement -------------------------------------------------------------------------------------------------------- */

static uint32_t emptiest_zone(const struct sim_layout *layout, const struct sim_risk_control *control)
{
    uint32_t servers[DFS_ZONES_MAX] = {0};
    uint32_t emptiest = layout->servers[2].zone;

    for (uint32_t i = 0; i < control->hosts_count; i++) {
        if (control->hosts[i].zone != SIM_ZONE_NONE)
            servers[control->hosts[i].zone] += control->hosts[i].servers;
    }
    for (uint32_t zone = 0; zone < DFS_ZONES_MAX; zone++)
        emptiest = layout->has_data[zone] && servers[zone] < servers[emptiest] ? zone : emptiest;
    return emptiest;
}

struct sim_risk_control sim_risk_control_of(const struct sim_scenario *scenario)
{
    struct sim_risk_control control = {.hosts_count = 0};
    uint32_t hosts[DFS_METADATA_MAX] = {0};
    struct sim_layout layout;

    sim_layout_init(&layout, scenario);
    DFS_ASSERT(sim_metas_count(layout.counts) <= DFS_METADATA_MAX);
    for (uint32_t i = 0; i < sim_metas_count(layout.counts); i++) {
        const struct sim_layout_server *server = &layout.servers[sim_host_meta(layout.counts, i)];
        uint32_t at = 0;

        while (at < control.hosts_count && hosts[at] != server->host)
            at++;
        control.hosts_count += at == control.hosts_count;
        hosts[at] = server->host;
        control.hosts[at].zone = server->zone;
        control.hosts[at].servers++;
    }
    for (uint32_t i = 0; i < control.hosts_count; i++) {
        if (control.hosts[i].zone == SIM_ZONE_NONE)
            control.hosts[i].zone = emptiest_zone(&layout, &control);
    }
    control.only_zone = layout.zones == 1 ? layout.servers[2].zone : SIM_ZONE_NONE;
    sim_layout_close(&layout);
    return control;
}

/* The formula ------------------------------------------------------------------------------------------------------ */

/* The copies on a disk, in a host, in a zone or in the cluster. */
struct copies {
    double losses; /* how often in a year the last of them fails */
    double down;   /* the share of the time in which none is left */
};

static const struct copies no_copies = {.losses = 0, .down = 1};

static struct copies together(struct copies a, struct copies b)
{
    return (struct copies){.losses = a.losses * b.down + b.losses * a.down, .down = a.down * b.down};
}

/* The copies are inside something that fails `rate` times a year, and then waits for its replacement. */
static struct copies inside(struct copies copies, double rate, const struct sim_risk_options *options)
{
    const double down = rate * options->replace_control_s / SIM_RISK_YEAR_S;

    return (struct copies){.losses = copies.losses + rate, .down = fmin(1, copies.down + down / (1 + down))};
}

static struct copies copies_of_host(uint32_t servers, const struct sim_risk_options *options)
{
    const struct copies disk = inside((struct copies){.losses = 0}, options->failures[SIM_UNIT_DISK], options);
    struct copies disks = no_copies;

    for (uint32_t i = 0; i < servers; i++)
        disks = together(disks, disk);
    return inside(disks, options->failures[SIM_UNIT_HOST], options);
}

double sim_risk_metadata_losses(const struct sim_risk_control *control, const struct sim_risk_options *options)
{
    struct copies all = no_copies;

    for (uint32_t zone = 0; zone < DFS_ZONES_MAX; zone++) {
        /* The failure of the only zone already counts as a loss of blocks. */
        const double rate = zone == control->only_zone ? 0 : options->failures[SIM_UNIT_ZONE];
        struct copies hosts = no_copies;
        bool has_hosts = false;

        for (uint32_t i = 0; i < control->hosts_count; i++) {
            if (control->hosts[i].zone != zone)
                continue;
            hosts = together(hosts, copies_of_host(control->hosts[i].servers, options));
            has_hosts = true;
        }
        if (has_hosts)
            all = together(all, inside(hosts, rate, options));
    }
    return all.losses;
}
