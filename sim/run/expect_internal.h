/* expect_internal.h - the state of each expectation, shared by the files expect*.c. */
#ifndef DFS_SIM_RUN_EXPECT_INTERNAL_H
#define DFS_SIM_RUN_EXPECT_INTERNAL_H

#include "sim/replicas/copies.h"
#include "sim/run/balance.h"
#include "sim/run/expect.h"

#include <stdio.h>

/* How often an expectation looks at the cluster. */
#define LOOK_NS (100 * DFS_MILLISECONDS)

#define MESSAGE_BYTES (DFS_PATH_BYTES_MAX + 512) /* a path and a sentence */

struct reading {
    const struct sim_path *path;
    const struct sim_version *version; /* NULL: the ledger requires the file */
    struct sim_operation *operation;   /* NULL: not begun */
};

/* A time in which operations were running without a break. */
struct period {
    dfs_time_ns from;
    dfs_time_ns to;
    bool is_counted; /* one of them was not refused with a correct error */
};

struct expect_state {
    struct sim_expects *expects;
    const struct sim_expect *expect;
    struct sim_host_set
        wanted; /* EVICTED, JOINED: hosts without the event so far; NEVER_EVICTED: hosts that must not have it */
    struct sim_host_set members; /* NEVER_EVICTED: servers that were members at some time */
    bool ok;
    bool broken;
    dfs_time_ns at;
    dfs_time_ns exceeded_at; /* EVENT, REPAIRS: when the count passed `at_most`; DFS_NEVER: it did not */
    uint64_t count;          /* EVENT */
    uint64_t counted_from;   /* EVENT of messages and disk operations: the world's count at `from`, and at `to` */
    uint64_t counted_to;
    bool is_counting;
    bool is_counted;
    char message[MESSAGE_BYTES];
    struct sim_copies_count copies; /* REPLICATED: the last count */
    dfs_time_ns looked_at;          /* and its time */
    const char *obstacle;           /* why that count proves nothing; NULL: it does */
    struct reading *readings;       /* READABLE */
    size_t readings_count;
    size_t readings_next;
    size_t readings_done;
    uint32_t clients[SIM_CLIENTS_MAX];
    uint32_t clients_count;
    bool begun;
    const char *gap; /* see struct sim_evidence */
    char gap_words[256];
    struct sim_service service; /* OPERATIONS */
    struct period *attempts;
    size_t attempts_count;
    struct sim_imbalance imbalance; /* BALANCED: the last measurement, at `looked_at` */
};

struct sim_expects {
    struct sim_run *run;
    struct expect_state *states;
    size_t count;
    dfs_time_ns look_from; /* copies are first counted at this time of the scenario, after the planned faults */
    uint64_t s3_failures;  /* that no expectation covers */
    uint64_t failures;     /* the same of other operations */
    enum sim_operation_kind failed_kind; /* the first of them */
    struct sim_shortfall shortfall;
    const struct expect_state *untried; /* the first whose window has a fault without an attempt; NULL: none */
    bool has_tried_fault;               /* an attempt that an expectation counts has met a fault */
};

/* Notes that a part of an expectation could not be tested, unless another part was noted before. */
#define sim_expect_note_gap(state, key, ...) \
    do { \
        if ((state)->gap == NULL) \
            (void)snprintf((state)->gap_words, sizeof(state)->gap_words, __VA_ARGS__); \
        (state)->gap = (state)->gap != NULL ? (state)->gap : (key); \
    } while (0)

/* expect_replicas.c: `replicated`, `balanced`, `drained` and `coded` */
void sim_replicated_begin(struct expect_state *state);
dfs_time_ns sim_faults_known_until(const struct sim_scenario *scenario);
void sim_replicated_decide(struct expect_state *state);
bool sim_replicated_still_holds(struct expect_state *state, dfs_time_ns now);
void sim_balanced_look(void *arg, struct sim_world *world);
void sim_balanced_decide(struct expect_state *state);
void sim_drained_look(void *arg, struct sim_world *world);
void sim_coded_look(void *arg, struct sim_world *world);

/* expect_served.c: `operations` */
void sim_served_on_asked(struct sim_expects *expects, const struct sim_operation *operation);
void sim_served_on_answered(struct sim_expects *expects, const struct sim_operation *operation);
void sim_served_decide(struct expect_state *state);
/* After all are decided: the run is vacuous if they claim something about faults, but no attempt has met any. */
void sim_served_judge_faults(struct sim_expects *expects);

/* expect_readable.c */
void sim_readable_begin(void *arg, struct sim_world *world);
void sim_readable_on_answered(struct sim_expects *expects, const struct sim_operation *operation);
void sim_readable_decide(struct expect_state *state);

#endif
