#include "sim/swarm/swarm_stream.h"

#define STREAM_PERCENT 70

/* Numbers within DRAW_STREAM. */
enum { WANTED };

void sim_swarm_stream(struct swarm *swarm)
{
    struct sim_scenario *scenario = swarm->scenario;
    struct sim_cluster_words *cluster = &scenario->cluster;

    if (cluster->metadata < 2 || (!cluster->features && scenario->admin.features_ns == 0))
        return;
    cluster->stream = chance(swarm, DRAW_STREAM, WANTED, STREAM_PERCENT);
}
