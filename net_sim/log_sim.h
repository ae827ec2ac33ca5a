/*
 * log_sim.h - a simulated log: the journal that several metadata servers share (core/env/log.h).
 *
 * It stands for a whole engine of several members that people trust, and is one object. An operation travels to a
 * member, is carried out there at one moment, and its answer travels back. The place of a member is a host without a
 * machine. So links and partitions between it and the servers count as between any two hosts; what ports share does
 * not.
 *
 * Three members share one place, unless the log is spread. Then a member works only while it is in contact with a
 * majority, and each operation takes a round trip to that. A member may run on a host: it is down while that host is
 * down or paused. A server asks the member on its own host if that works, and otherwise another one until it does not
 * answer.
 *
 * The log outlives the machines that use it. faults.h lists its faults.
 */
#ifndef DFS_NET_SIM_LOG_SIM_H
#define DFS_NET_SIM_LOG_SIM_H

#include "net_sim/disk_sim.h"
#include "net_sim/prf.h"

#include "core/env/log.h"

#include <stdint.h>

struct sim_world;
struct sim_host;
struct sim_log;

#define SIM_LOG_MEMBERS_MAX 9

/* Who discards the history. */
enum sim_log_compaction {
    SIM_LOG_COMPACTION_ALLOWED,  /* the servers */
    SIM_LOG_COMPACTION_REFUSED,  /* nobody */
    SIM_LOG_COMPACTION_AUTOMATIC /* the log itself, every SIM_LOG_AUTOMATIC_NS; the servers may not */
};
#define SIM_LOG_AUTOMATIC_NS (300 * DFS_SECONDS)

struct sim_log_options {
    struct sim_range latency;           /* from the arrival of an operation until it is carried out */
    dfs_duration_ns patience_ns;        /* a server that has no answer after this time gets UNAVAILABLE */
    dfs_duration_ns append_patience_ns; /* the same for APPEND */
    uint64_t quota_bytes; /* a log that has stored more, history included, is full from then on; 0: no limit */
    enum sim_log_compaction compaction;
};

/* 2 ms; 500 ms and 2.5 s; no quota, and servers may compact. */
struct sim_log_options sim_log_options_default(void);

/* Makes an empty log, and a host `name` for it, on which nothing ever runs. It is freed with the world. */
struct sim_log *sim_log_new(struct sim_world *world, const char *name, const struct dfs_addr *addr,
                            const struct sim_log_options *options);

/* Where a member runs. */
struct sim_log_seat {
    /* NULL: a host of its own. The member on a host that uses the log joins when that host first starts. */
    struct sim_host *host;
    uint32_t site;        /* without a host */
    struct dfs_addr addr; /* of its place; the first member keeps the log's */
};

/* Gives each member a place of its own. The new hosts are called `name`2 and so on. `failed` further members count for
 * the majority, but never run. Before the first operation. */
void sim_log_spread(struct sim_log *log, const struct sim_log_seat *seats, uint32_t count, uint32_t failed);

/* Whether most members run, whatever the network and sim_log_majority do to them. */
bool sim_log_members_suffice(const struct sim_log *log);

/* The host that stands for it, or for its first member, in links and partitions. */
struct sim_host *sim_log_place(const struct sim_log *log);

/* Faults ----------------------------------------------------------------------------------------------------------- */

/* Without a majority nothing is carried out. What arrives waits, and is done later or never. */
void sim_log_majority(struct sim_log *log, bool has);

/* Stops or restarts one member of a log that is spread. */
void sim_log_member_down(struct sim_log *log, uint32_t member, bool is_down);

/* As a recovery does: the members whose hosts are down no longer count for the majority, until those restart. */
void sim_log_remove_absent(struct sim_log *log);

/* Everything that would store something is refused with NO_SPACE. */
void sim_log_full(struct sim_log *log, bool full);

/* From now on, answers report a client certificate that expires at this wall time. Nothing is refused. */
void sim_log_certificate(struct sim_log *log, uint64_t expires_s);

/* What happens to one operation. */
enum sim_log_fault {
    SIM_LOG_FINE,
    SIM_LOG_LOST_THERE, /* it is not carried out, and answers UNAVAILABLE */
    SIM_LOG_LOST_BACK,  /* it is carried out, and answers UNAVAILABLE */
    SIM_LOG_LATE,       /* it answers UNAVAILABLE, and is carried out after that */
    SIM_LOG_TWICE,      /* an APPEND that was carried out is sent once more on its way, so it answers EXISTS */
    SIM_LOG_FAULT_COUNT
};

struct sim_log_rule {
    enum sim_log_fault fault;
    enum dfs_log_verb verb;      /* DFS_LOG_VERB_COUNT: any. TWICE: APPEND */
    const struct sim_host *host; /* whose operations; NULL: of all */
    uint32_t ppb;                /* the share of operations that it hits; 0: all of them */
    uint64_t skip;               /* operations that it lets pass first */
    uint64_t count;              /* the rule ends after so many hits; 0: never */
};

/* The number of an active rule; never used again. 0 is none. */
sim_rule_id sim_log_rule_add(struct sim_log *log, const struct sim_log_rule *rule);

/* Returns how often it hit. */
uint64_t sim_log_rule_remove(struct sim_log *log, sim_rule_id id);
uint64_t sim_log_rule_hits(const struct sim_log *log, sim_rule_id id);

/* A snapshot, and an operator who puts it back: the log is what it was, whatever was answered since. */
struct sim_log_snapshot;
struct sim_log_snapshot *sim_log_snapshot_take(const struct sim_log *log);
/* NULL: the log becomes empty. */
void sim_log_snapshot_put_back(struct sim_log *log, const struct sim_log_snapshot *snapshot);
void sim_log_snapshot_free(struct sim_log_snapshot *snapshot); /* NULL is fine */

/* For checkers: reading changes nothing, takes no time and is not part of the trace -------------------------------- */

struct sim_log_look {
    struct dfs_log_record term; /* valid until the log changes */
    struct dfs_log_record beat;
    uint64_t first; /* 0: the log has no batch */
    uint64_t last;
    uint64_t bytes; /* of all batches */
    uint64_t revision;
    uint64_t history_bytes;
    bool is_over_quota;
    uint64_t operations; /* carried out so far */
    size_t told_count;   /* servers that have told something */
};
struct sim_log_look sim_log_look(const struct sim_log *log);

/* The batch with this number; false: there is none. */
bool sim_log_batch_get(const struct sim_log *log, uint64_t number, struct dfs_log_record *ret_batch);

#endif
