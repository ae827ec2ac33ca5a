#include "sim/swarm/swarm_internal.h"

#include <stdio.h>
#include <string.h>

#define PAGES_PERCENT 3
#define BURSTS 3

/* Long names fill a page with few files: a listing by prefix has whole paths, that of a directory only names. */
#define NAME_BYTES 240
#define FILES_BY_PREFIX 70
#define FILES_BY_DIRECTORY 220

static struct sim_work *add_steps(struct swarm *swarm, enum sim_operation_kind kind, int64_t at_ns, int64_t every_ns,
                                  int64_t count)
{
    struct sim_work *step = sim_scenario_work(swarm->scenario);

    step->kind = kind;
    step->at_ns = at_ns;
    step->repeat = (struct sim_repeat){.every_ns = every_ns, .until_seen = true};
    step->repeat.until_ns = at_ns + (count - 1) * every_ns;
    step->client = (struct sim_host_ref){.kind = SIM_HOST_CLIENT};
    (void)snprintf(step->path, sizeof step->path, "wide/%0*d/%0*d/%0*d", NAME_BYTES, 0, NAME_BYTES, 0, NAME_BYTES, 0);
    return step;
}

void sim_swarm_pages(struct swarm *swarm)
{
    if (!chance(swarm, DRAW_PAGES, 0, PAGES_PERCENT))
        return;
    const bool by_directory = swarm->scenario->works[0].folders > 0;
    struct sim_work *put = add_steps(swarm, SIM_OP_PUT, 0, MS(10), by_directory ? FILES_BY_DIRECTORY : FILES_BY_PREFIX);
    const size_t bytes = strlen(put->path);

    (void)snprintf(put->path + bytes, sizeof put->path - bytes, "/%0*d{n}", NAME_BYTES, 0);
    put->size = (struct dfs_spread){.low = 0, .high = 0};
    put->size_seen = true;
    for (uint64_t i = 1; i <= BURSTS; i++)
        (void)add_steps(swarm, by_directory ? SIM_OP_READ_FOLDER : SIM_OP_LIST,
                        MS(between(swarm, DRAW_PAGES, 2 * i, 3000, 19000)), 1,
                        between(swarm, DRAW_PAGES, 2 * i + 1, 10, 40));
}
