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
    DRAW_NETWORK,
    DRAW_DISK,
    DRAW_WORK,
    DRAW_MAIN,
    DRAW_FAULT_KIND,
    DRAW_FAULT_TIME,
    DRAW_FAULT_HOST,
    DRAW_FAULT_OTHER,
    DRAW_META,
    DRAW_MIX,
    DRAW_LASTING,
    DRAW_BEYOND,
    DRAW_LIMITS,
    DRAW_SECOND,
    DRAW_SILENT,
    DRAW_BOUND_WANTED,
    DRAW_BOUND,
    DRAW_DAY,
    DRAW_REBALANCE,
    DRAW_ROW_WANTED,
    DRAW_ROW,
    DRAW_UNLIKE,
    DRAW_STEP,
    DRAW_FOLDERS,
    DRAW_PROGRAMS,
    DRAW_METADATA,
    DRAW_SEALED,
    DRAW_DURABILITY,
    DRAW_CALLS,
    DRAW_OPERATOR,
    DRAW_ACCOUNTS,
    DRAW_RELEASES,
    DRAW_MOUNTS,
    DRAW_AIMED,
    DRAW_STORM,
    DRAW_FEATURES,
    DRAW_BACKUPS,
    DRAW_PARTIAL,
    DRAW_SNAPSHOTS,
    DRAW_S3,
    DRAW_PAGES,
    DRAW_TOPIC,
    DRAW_TREES,
    DRAW_HANDOVERS,
    DRAW_PACKS,
    DRAW_CHOICES,
    DRAW_STREAM,
    DRAW_ERASURE,
};

/* Faults beside the main crash. */
#define FAULTS_MAX 6

/* Faults that stay when all others end. */
#define LASTING_MAX 2

/* Faults from enum second. */
#define SECOND_MAX 2

/* The most data servers of a cluster. A day may be about all of them. */
#define SERVERS_MAX 7

/* All of the above, the main crash, and one to spare. */
#define WINDOWS_MAX (FAULTS_MAX + LASTING_MAX + SECOND_MAX + SERVERS_MAX + 2)

/* A time in which a server fails. */
struct window {
    uint32_t host;
    int64_t from_ns;
    int64_t to_ns; /* the recovery is included */
};

struct swarm {
    struct sim_scenario *scenario;
    uint64_t key;
    int64_t interval_ns;
    int64_t recovery_ns; /* longest expected time from the loss of a server until all copies are replaced */
    uint32_t data;
    uint32_t replication;
    uint32_t width;          /* the servers that a block needs for its replicas or shards */
    uint32_t metadata;       /* servers */
    uint32_t metadata_given; /* by the user; 0: the seed decides */
    bool is_default;         /* the cluster has none of the choices of swarm.c */
    bool has_shards;
    bool beyond; /* more servers are lost than the copies allow */
    /* the plan of the faults */
    struct window windows[WINDOWS_MAX];
    uint32_t windows_count;
    uint32_t gone;         /* servers that never come back */
    uint32_t kinds;        /* the seed's mix, as bits of enum extra */
    bool meta_has_its_day; /* metadata has no other faults */
    bool needs_auth;       /* the day relies on an operator's command, so the auth server must stay up */
    int64_t meta_down_ns;  /* when the day stops metadata; 0: it does not */
    int64_t meta_warm_ns;  /* when metadata repairs again */
    /* the day needs the files that clients store until then: the only other fault is a crash of one server */
    int64_t quiet_until_ns;
    int64_t rush_from_ns; /* the day needs the operations of this time, so clients must be up */
    int64_t rush_to_ns;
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

#define MS(n) ((int64_t)(n) * 1000000)
#define S(n) ((int64_t)(n) * 1000000000)

#define COUNT_OF(array) (sizeof(array) / sizeof(array)[0])

static inline void raise_to(int64_t *value, int64_t least)
{
    *value = *value < least ? least : *value;
}

/* swarm.c: draws one in so many of the internal limits whose names begin with `prefix`. */
void sim_swarm_bounds(const struct swarm *swarm, const char *prefix, uint32_t one_in);

/* Adds an operation of the first client. The pointer is valid until the next one is added. */
struct sim_work *sim_swarm_step(struct swarm *swarm, enum sim_operation_kind kind, int64_t at_ns, const char *path);

/* swarm_aimed.c: draws the workload and the faults of a seed that tests one subsystem. */
void sim_swarm_aimed(struct swarm *swarm);

/* swarm_metadata.c: adds the faults that only several metadata servers can have. */
void sim_swarm_metadata(const struct swarm *drawn);

/* A takeover delays repair. Where two servers are lost for good, the second loss may then come before the first is
 * repaired. */
bool sim_swarm_may_have_troubles(const struct sim_scenario *scenario);

/* For a fault that delays repair. With `ack available`, the seed's other faults could then destroy the few replicas of
 * a new block. */
void sim_swarm_allow_for_late_repair(struct sim_scenario *scenario);

/* swarm_rows.c: draws the keys of a table for which it has a range. `number` tells the object from others. */
void sim_swarm_rows(const struct swarm *swarm, const struct dfs_keytable *table, uint64_t number, void *base);

/* Returns what it would draw for one number. 0: it would leave it out. */
int64_t sim_swarm_row(const struct swarm *swarm, const struct dfs_keytable *table, const char *name, uint64_t number);

/* The table of the entries of a list: "workload" or "faults". */
static inline const struct dfs_keytable *swarm_entries(const char *list)
{
    return dfs_keytable_find(&sim_scenario_table, list)->items->table;
}

/* swarm_faults.c: draws the faults for a seed whose cluster is known, so that no acknowledged file may be lost. */
void sim_swarm_faults(struct swarm *swarm);

/* Adds a fault to the scenario. */
struct sim_fault *sim_swarm_fault(struct swarm *swarm, enum sim_fault_kind kind, int64_t at_ns, int64_t for_ns);

/* Adds the crash of a data server that is evicted and later returns, which causes repairs and then surplus replicas. */
void sim_swarm_outage(struct swarm *swarm);

/* Stops a data server permanently when the workload ends, so that its fault does not outlast the workload. */
void sim_swarm_retire(struct swarm *swarm, uint32_t host);

/* Notes that the data server fails in that time. */
void sim_swarm_occupy(struct swarm *swarm, uint32_t host, int64_t from_ns, int64_t to_ns);

/* Leaves out the files that the cluster begins with, for a seed that would lose them. */
static inline void sim_swarm_holds_nothing(struct swarm *swarm)
{
    struct sim_holds_words *holds = &swarm->scenario->cluster.holds;

    *holds = (struct sim_holds_words){.files = 0};
    dfs_keytable_defaults(dfs_keytable_find(sim_scenario_part("cluster"), "holds")->table, holds);
}

/* A shared journal makes an older disk harmless, so such a seed would test little with several metadata servers. */
static inline void sim_swarm_prefer_one_metadata(struct swarm *swarm)
{
    if (swarm->metadata_given == 0)
        swarm->scenario->cluster.metadata = swarm->metadata = 1;
}

/* swarm_days.c: draws one of the days that operators know. Call it before all other faults are
 * drawn. true: there must be no others. */
bool sim_swarm_day(struct swarm *swarm);

/* swarm_storm.c: draws all faults of a seed, without a budget. */
void sim_swarm_storm(struct swarm *swarm);

/* Extends a storm to several metadata servers and their journal. false: the scenario has no storm. */
bool sim_swarm_storm_metadata(struct swarm *swarm);

/* Sometimes crashes the host for a moment when one of its state machines enters one of `states` (ends with NULL). */
void sim_swarm_interrupt(const struct swarm *swarm, struct sim_host_ref host, const char *machine,
                         const char *const *states);

/* swarm_recoveries.c: draws a loss and its recovery as the only faults of a seed. */
void sim_swarm_recovery(struct swarm *swarm);

/* Replaces the faults with a loss that only several metadata servers can have. */
void sim_swarm_recovery_metadata(struct swarm *swarm);

/* swarm_durability.c: some seeds store files of both durabilities. Call it after the workload is drawn. */
void sim_swarm_async(struct swarm *swarm);

/* In some sealed seeds, blocks of one data server change and keep their checksums. true: there must be no other faults. */
bool sim_swarm_forged(struct swarm *swarm);

/* In some seeds, sealed or not, forged replicas meet trims and drains. true: these are all of its faults. */
bool sim_swarm_disputes(struct swarm *swarm);

/* Crashes more servers for good than there are copies. Nothing else happens. */
void sim_swarm_faults_beyond(struct swarm *swarm);

#endif
