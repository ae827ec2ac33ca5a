/* swarm_storm.h - temporary faults without a budget, aimed at state transitions and messages. */
#ifndef DFS_SIM_SWARM_SWARM_STORM_H
#define DFS_SIM_SWARM_SWARM_STORM_H

#include "sim/swarm/swarm_internal.h"

/* The draws of a storm depend on each other, so they are numbered as they are made. No call may have two
 * arguments that draw, because compilers evaluate them in different orders. */
struct storm {
    struct swarm *swarm;
    uint64_t draws;
};

static inline int64_t roll(struct storm *storm, int64_t low, int64_t high)
{
    return between(storm->swarm, DRAW_AIMED, storm->draws++, low, high);
}

static inline bool one_in(struct storm *storm, int64_t count)
{
    return roll(storm, 1, count) == 1;
}

/* From 1 to 2^bits, with every order of magnitude equally likely. */
static inline int64_t magnitude(struct storm *storm, int64_t bits)
{
    return roll(storm, 1, INT64_C(1) << roll(storm, 0, bits));
}

#define ONE_OF(storm, array) ((array)[roll((storm), 0, (int64_t)COUNT_OF(array) - 1)])

/* Adds a few faults at transitions of these state machines, whose names are separated by spaces. */
void sim_storm_machines(struct storm *storm, const char *machines);

/* Adds a few faults at the marks of these areas, whose names are separated by spaces. */
void sim_storm_marks(struct storm *storm, const char *areas);

/* Adds a fault that follows one of these messages, or loses a few of one type. The list ends with 0. */
void sim_storm_messages(struct storm *storm, const uint32_t *messages);

/* Makes one of these messages fail for longer than its timeout. Returns when that ends. */
int64_t sim_storm_blockade(struct storm *storm, const uint32_t *messages);

/* Adds a drain, a change of replication or the expiry of the trash, and faults that hit it. */
void sim_storm_background(struct storm *storm);

#endif
