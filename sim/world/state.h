/*
 * state.h - the state that all parts of a run share: its world, its clock, its verdict and its figures.
 *
 * Checkers and reports watch a run with listeners (hooks.h). run/run.h creates and drives it.
 */
#ifndef DFS_SIM_WORLD_STATE_H
#define DFS_SIM_WORLD_STATE_H

#include "core/wire/message.h"
#include "net_sim/world.h"
#include "sim/world/cluster.h"
#include "sim/world/evidence.h"
#include "sim/world/hooks.h"
#include "sim/model/ledger.h"
#include "sim/scenario/scenario.h"

#include <stdio.h>

/* Parts of higher levels. run/run.c owns them, and only code at or above a part's level can use it. */
struct sim_workload;
struct sim_operator;
struct sim_s3;
struct sim_trees;
struct sim_mirror;
struct sim_nemesis;
struct sim_features;
struct sim_expects;
struct sim_history;
struct sim_copies;
struct sim_snapshots;
struct sim_coverage;
struct sim_listeners;
struct sim_console;

enum sim_verdict_kind {
    SIM_PASS,
    SIM_VACUOUS,
    SIM_STUCK,
    SIM_FAIL,
    SIM_NONDETERMINISTIC,
    SIM_ABORTED,
    SIM_VERDICT_COUNT
};
const char *sim_verdict_name(enum sim_verdict_kind verdict);
int sim_verdict_exit_code(enum sim_verdict_kind verdict); /* in the order of the verdicts: 0 3 4 1 5 6 */

struct sim_violation {
    const char *checker;
    char host[SIM_HOST_NAME_BYTES]; /* "": none */
    dfs_time_ns at;                 /* of the scenario */
    bool before_zero;
    uint32_t line; /* the value of run->line at that time; 0: none */
    char message[512];
};

/* Later violations are counted but not kept, since the first ones show what happened. */
#define SIM_VIOLATIONS_MAX 50

/* Room for the lines that tell why a run is vacuous or stuck. Lines that do not fit are left out. */
#define SIM_REASON_BYTES 2048

struct sim_eviction {
    uint32_t data;  /* 0 is d1 */
    dfs_time_ns at; /* of the scenario */
};

/* A period in which one of several metadata servers was the leader. Times are those of the scenario. */
struct sim_term {
    const struct sim_host *host;
    dfs_time_ns from;
    dfs_time_ns to; /* DFS_NEVER: it still leads */
};

/* Completed block transfers between data servers. Times are those of the scenario. */
struct sim_transfers {
    uint64_t copies;
    uint64_t bytes;
    dfs_time_ns first_at;
    dfs_time_ns last_at;
};

/* An acknowledged file that could not be read at the end. */
struct sim_unread {
    const char *path;       /* points into the ledger */
    enum dfs_status status; /* the answer to the read; TIMEOUT: there was none */
    uint64_t trashed;       /* the lost version if it is only one in the trash; otherwise 0 */
    char cause[48];         /* the fault that explains it; "": none does */
};

/* A result lists at most this many of them. */
#define SIM_UNREAD_SHOWN_MAX 50

/* Something that the run has not checked, although it may pass. */
struct sim_unchecked {
    const char *what; /* a static word */
    char text[256];
};
#define SIM_UNCHECKED_MAX 32

struct sim_run_options {
    uint64_t seed;
    bool no_checkers; /* for `bench`, to measure the machines alone */
    bool no_audit;
    bool keeps_operations; /* keeps the operations of mixes in the ledger after their answers */
    bool coverage;         /* counts the state transitions of all machines */
    uint64_t events_max;   /* 0: SIM_EVENTS_MAX */
    void (*attach)(struct sim_run *run, void *arg); /* adds listeners before anything runs; may be NULL */
    void *attach_arg;
};

struct sim_run {
    const struct sim_scenario *scenario;
    struct sim_run_options options;
    struct sim_world *world;
    struct sim_cluster *cluster;
    struct sim_ledger ledger;
    struct sim_workload *workload;
    struct sim_operator *admin;
    struct sim_s3 *s3;       /* NULL: there are no gateways */
    struct sim_trees *trees; /* NULL: the scenario has none, like the next */
    struct sim_mirror *mirror;
    struct sim_nemesis *nemesis;
    struct sim_features *features; /* the listeners own it */
    struct sim_expects *expects;
    struct sim_history *history;
    struct sim_copies *copies;
    struct sim_snapshots *snapshots; /* NULL: the checker `snapshots`, which owns them, is off */
    struct sim_coverage *coverage;   /* NULL: not wanted */
    struct sim_listeners *listeners;
    struct sim_fsck *fsck;       /* while the audit runs fsck; otherwise NULL */
    struct sim_console *auditor; /* the client of the audit's last pass; NULL: none */

    dfs_time_ns zero; /* the world's time at time 0; DFS_NEVER before */
    bool over;        /* `duration` has passed */
    bool settled;
    dfs_time_ns settled_at; /* of the scenario */
    /* When the last fault ended (one without an end: began), in the scenario's time. DFS_NEVER: none yet. */
    dfs_time_ns fault_last;

    struct sim_host_set destroyed; /* hosts whose data a fault may have destroyed permanently */
    /* A fault has marked a metadata server's disk as restored. That server ends all sessions when it first leads, even
     * if etcd has kept the journal, so that nothing is outdated. */
    bool has_restored;

    /* The line of the scenario to which a violation most probably belongs. It is that of the last fault or step that
     * began or ended, or before these that of a mix. 0: none, or it is in no file. */
    uint32_t line;
    bool line_is_mix;

    enum sim_verdict_kind verdict;
    char reason[SIM_REASON_BYTES];
    struct sim_violation violations[SIM_VIOLATIONS_MAX];
    size_t violations_count;
    uint64_t violations_more;
    bool *exempted; /* by enum sim_exemption: the run has used it */

    /* figures */
    uint64_t events_seen[SIM_EVENT_COUNT]; /* since time 0 */
    struct sim_eviction *evictions;
    size_t evictions_count;
    size_t evictions_room;
    struct sim_term *terms; /* since time 0 */
    size_t terms_count;
    uint64_t repair_copies; /* of both kinds below */
    uint64_t repair_bytes;
    dfs_time_ns repair_first_at; /* of the scenario */
    dfs_time_ns repair_last_at;
    struct sim_transfers repairs; /* to replace a missing replica */
    struct sim_transfers moves;   /* to rebalance, or to spread replicas over failure domains */
    uint32_t well_restarts;       /* by the operator, after a status without problems */
    uint32_t safe_stops;          /* of hosts that the leader had called safe */
    uint64_t files_held;          /* at time 0: versions 1 to this one */
    uint64_t audited;             /* files that were read back at the end with their bytes */
    uint64_t audited_trash;       /* the same for versions in the trash */
    struct sim_unread *unread;
    size_t unread_count;
    size_t unread_room;
    struct sim_unchecked unchecked[SIM_UNCHECKED_MAX];
    size_t unchecked_count;
    json_t *evidence; /* as in the result */
    uint64_t *marks;  /* how often each was reached since time 0 (sim/scenario/marks.h) */
};

/* Adds a listener; `state` is the caller's. In options.attach only. */
void sim_run_listen(struct sim_run *run, const char *name, const struct sim_hooks *hooks, void *state);

/* Reports an error that a checker has found. `host` may be NULL. The run goes on, and its verdict is "fail". */
void sim_run_violation(struct sim_run *run, const char *checker, const struct sim_host *host, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Makes the verdict at least this bad, and adds the text to the reason. Only evidence.h makes a run vacuous. */
void sim_run_verdict(struct sim_run *run, enum sim_verdict_kind verdict, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Counts a mark of a checker if `is_reached`, and returns that. */
bool sim_run_mark(const struct sim_run *run, unsigned mark, bool is_reached);
#define SIM_MARK(run, NAME, is_reached) sim_run_mark(run, SIM_MARK_##NAME, is_reached)

/* The scenario's time now; 0 before time 0. */
dfs_time_ns sim_run_time(const struct sim_run *run);

/* Converts a time of the scenario to the world's time. */
static inline dfs_time_ns sim_run_world_time(const struct sim_run *run, dfs_time_ns at)
{
    return dfs_time_add(run->zero, at);
}

/* Host by its number in the order of hosts.h, and back. A second host of `impersonate` is no such host: UINT32_MAX. */
struct sim_host *sim_run_host(const struct sim_run *run, uint32_t number);
uint32_t sim_run_host_number(const struct sim_run *run, const struct sim_host *host);

/* The body of the message that a hook reports, decoded now if that was not done before. NULL: it cannot be decoded.
 * Valid during the call. */
const void *sim_seen_body(struct sim_run *run, const struct sim_seen *seen);

/* Reads the frame type from the message's head. 0: the head is too short for a frame. */
uint32_t sim_message_number(const struct sim_message *message);
/* The number of the message, which is the same for both of its encodings. Rules, hooks and records use this. */
uint32_t sim_message_kind(const struct sim_message *message);

#endif
