#include "sim/risk/metadata.h"

#include "core/base/assert.h"

#include <math.h>

/* The share of the time in which something that fails `rate` times a year waits for its replacement. */
static double share_down(double rate, const struct sim_risk_options *options)
{
    const double down = rate * options->replace_control_s / SIM_RISK_YEAR_S;

    return down / (1 + down);
}

double sim_risk_metadata_losses(uint32_t servers, uint32_t zones, const struct sim_risk_options *options)
{
    const double host_rate = options->failures[SIM_UNIT_DISK] + options->failures[SIM_UNIT_HOST];
    const double host_down = share_down(host_rate, options);
    /* The failure of the only zone already counts as a loss of blocks. */
    const double zone_rate = zones > 1 ? options->failures[SIM_UNIT_ZONE] : 0;
    double losses = 0;   /* how often the zones so far lose their last copy */
    double all_down = 1; /* the share of the time in which they have none */

    DFS_ASSERT(servers > 0 && zones > 0);
    for (uint32_t zone = 0; zone < zones && zone < servers; zone++) {
        const uint32_t hosts = servers / zones + (zone < servers % zones);
        const double rate = zone_rate + hosts * host_rate * pow(host_down, hosts - 1);
        const double down = fmin(1, share_down(zone_rate, options) + pow(host_down, hosts));

        losses = losses * down + rate * all_down;
        all_down *= down;
    }
    return losses;
}
