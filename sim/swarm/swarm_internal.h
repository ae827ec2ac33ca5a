/* swarm_internal.h - shared by the files of the swarm only. */
#ifndef DFS_SIM_SWARM_SWARM_INTERNAL_H
#define DFS_SIM_SWARM_SWARM_INTERNAL_H

#include "sim/swarm/swarm.h"

#include "net_sim/prf.h"

/* Purposes of random values. Each has a stream of its own, so that a new purpose does not change the others. Do not
 * reorder them: seeds would then change. */
enum draw {
    DRAW_CLUSTER,
    DRAW_KNOB_WANTED,
    DRAW_KNOB,
    DRAW_WORK,
    DRAW_LIMITS,
    DRAW_BOUND_WANTED,
    DRAW_BOUND,
    DRAW_ROW_WANTED,
    DRAW_ROW,
    DRAW_STEP,
    DRAW_FOLDERS,
    DRAW_PROGRAMS,
    DRAW_DURABILITY,
    DRAW_MOUNTS,
    DRAW_FEATURES,
    DRAW_BACKUPS,
    DRAW_S3,
    DRAW_PAGES,
    DRAW_TOPIC,
    DRAW_HANDOVERS,
    DRAW_CHOICES,
    DRAW_AIMED,
    DRAW_BROAD,
    DRAW_FAULTS,
    DRAW_INCIDENT,
    DRAW_COMMANDS,
    DRAW_AUTH,
    DRAW_ERASURE,
    DRAW_PACKS,
    DRAW_STREAM,
    DRAW_RELEASES,
};

struct swarm {
    struct sim_scenario *scenario;
    uint64_t key;
    uint32_t metadata_given; /* the number of servers that the user has asked for; 0: the seed decides */
    bool is_default;         /* the cluster has none of the choices of swarm.c */
    /* Faults may destroy the replicas of d1, and no others. So no command may leave a file with a single one. */
    bool has_victim;
    bool is_scripted; /* an incident needs its faults to be the only ones */
};

static inline uint64_t swarm_draw(const struct swarm *swarm, enum draw what, uint64_t number)
{
    return sim_prf(swarm->key, what, number);
}

/* Draws a number from low to high, both included. */
static inline int64_t between(const struct swarm *swarm, enum draw what, uint64_t number, int64_t low, int64_t high)
{
    return low + (int64_t)sim_below(swarm_draw(swarm, what, number), (uint64_t)(high - low) + 1);
}

static inline bool chance(const struct swarm *swarm, enum draw what, uint64_t number, uint32_t percent)
{
    return sim_below(swarm_draw(swarm, what, number), 100) < percent;
}

/* Draws that depend on each other are numbered as they are made. No call may have two arguments that draw, because
 * compilers evaluate them in different orders. */
struct storm {
    struct swarm *swarm;
    enum draw purpose;
    uint64_t draws;
};

static inline int64_t roll(struct storm *storm, int64_t low, int64_t high)
{
    return between(storm->swarm, storm->purpose, storm->draws++, low, high);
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

static inline struct sim_scenario *scenario_of(const struct storm *storm)
{
    return storm->swarm->scenario;
}

/* A time during the workload, but not near its ends. */
static inline int64_t moment(struct storm *storm)
{
    return scenario_of(storm)->duration_ns / 1000 * roll(storm, 50, 850);
}

#define MS(n) ((int64_t)(n) * 1000000)
#define S(n) ((int64_t)(n) * 1000000000)

#define COUNT_OF(array) (sizeof(array) / sizeof(array)[0])
#define ONE_OF(storm, array) ((array)[roll((storm), 0, (int64_t)COUNT_OF(array) - 1)])
#define HOST(KIND, number) ((struct sim_host_ref){SIM_HOST_##KIND, (uint16_t)(number)})

static inline void raise_to(int64_t *value, int64_t least)
{
    *value = *value < least ? least : *value;
}

static inline void add_host(struct sim_host_refs *refs, struct sim_host_ref host)
{
    sim_host_refs_add(refs, host.kind, host.index);
}

static inline bool is_metadata(struct sim_host_ref host)
{
    return host.kind == SIM_HOST_META || host.kind == SIM_HOST_ALL_META || sim_host_ref_is_role(host);
}

/* The table of the entries of a list: "workload" or "faults". */
static inline const struct dfs_keytable *swarm_entries(const char *list)
{
    return dfs_keytable_find(&sim_scenario_table, list)->items->table;
}

/* Pointers to steps and faults are valid until the next one is added. */

/* swarm.c */
void sim_swarm_bounds(const struct swarm *swarm, const char *prefix, uint32_t one_in); /* of the internal limits */
struct sim_work *sim_swarm_step(struct swarm *swarm, enum sim_operation_kind kind, int64_t at_ns, const char *path);
void sim_swarm_describe(struct swarm *swarm, const char *what, const char *name); /* adds a sentence */
void sim_swarm_holds_nothing(struct swarm *swarm);       /* leaves out the files that the cluster begins with */
void sim_swarm_allow_losses(struct swarm *swarm);        /* the checkers still object to any that no fault explains */
void sim_swarm_prefer_one_metadata(struct swarm *swarm); /* a shared journal makes an older disk harmless */

/* swarm_rows.c: draws the keys of a table for which it has a range. `number` tells the object from others. */
void sim_swarm_rows(const struct swarm *swarm, const struct dfs_keytable *table, uint64_t number, void *base);

/* The two kinds of seed. Each draws the workload and the faults. */
void sim_swarm_aimed(struct swarm *swarm);
void sim_swarm_broad(struct swarm *swarm);

/* swarm_faults.c */
struct sim_fault *sim_swarm_fault(struct swarm *swarm, enum sim_fault_kind kind, int64_t at_ns, int64_t for_ns);
struct sim_fault *sim_swarm_fault_of(struct swarm *swarm, enum sim_fault_kind kind, int64_t at_ns, int64_t for_ns,
                                     struct sim_host_ref host);
void sim_swarm_cut(struct swarm *swarm, int64_t at_ns, int64_t for_ns, struct sim_host_ref one,
                   struct sim_host_ref other); /* adds a partition */
bool sim_swarm_has_fault(const struct swarm *swarm, enum sim_fault_kind kind);
struct sim_host_ref sim_storm_host(struct storm *storm, enum sim_host_kind kind);
struct sim_host_ref sim_storm_any_host(struct storm *storm);
void sim_storm_machine(struct storm *storm, uint32_t data,
                       struct sim_host_refs *refs); /* adds the servers of its host */
struct sim_fault *sim_storm_strike(struct storm *storm,
                                   struct sim_host_ref host); /* any temporary fault, at any time */
void sim_storm_outage(struct storm *storm);  /* a data server is evicted and returns, which causes repairs and trims */
void sim_storm_destroy(struct storm *storm); /* a fault that destroys replicas of d1 */

/* swarm_storm.c: faults that wait for an event. Lists of names are separated by spaces, and those of messages end
 * with 0. */
void sim_storm_aim(struct storm *storm, struct sim_host_ref host);
void sim_storm_machines(struct storm *storm, const char *machines);
void sim_storm_marks(struct storm *storm, const char *areas);
void sim_storm_messages(struct storm *storm, const uint32_t *messages);
int64_t sim_storm_blockade(struct storm *storm, const uint32_t *messages); /* returns when it ends */
void sim_storm_background(struct storm *storm); /* a drain, a change of replication or an expiry, and faults in it */
void sim_storm_await_mark(struct storm *storm, struct sim_fault *fault, const char *mark, int64_t most_ns);
/* Sometimes crashes the host when the machine enters one of `states`, which end with NULL. */
void sim_storm_interrupt(struct storm *storm, struct sim_host_ref host, const char *machine, const char *const *states);
#define SWARM_MOUNT_MACHINES "lock mount_session compaction write_lease write_behind lock_grant meta_session"

/* Each of these adds its feature to a share of the seeds, unless it says otherwise. */
void sim_swarm_async(struct swarm *swarm);
void sim_swarm_auth(struct swarm *swarm);
void sim_swarm_commands(struct swarm *swarm);
void sim_swarm_erasure(struct swarm *swarm);
void sim_swarm_features(struct swarm *swarm);
void sim_swarm_handovers(struct swarm *swarm);
void sim_swarm_pages(struct swarm *swarm);
void sim_swarm_regular_backups(struct swarm *swarm);
void sim_swarm_snapshots(struct swarm *swarm);
void sim_swarm_stream(struct swarm *swarm);
void sim_swarm_trees(struct swarm *swarm);
void sim_swarm_upgrade(struct swarm *swarm);

/* These always add what they name. */
void sim_swarm_backups(struct swarm *swarm);
void sim_swarm_gateways(struct swarm *swarm);
void sim_swarm_incident(struct swarm *swarm);
void sim_swarm_mounts(struct swarm *swarm);
void sim_swarm_remount(struct swarm *swarm);
void sim_storm_disputes(struct storm *storm);
void sim_storm_forgery(struct storm *storm);
void sim_storm_power_cuts(struct storm *storm);
void sim_storm_rollback(struct storm *storm);

#endif
