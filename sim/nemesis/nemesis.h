/*
 * nemesis.h - injects the faults of a scenario at their times and triggers, and ends them. It also knows which faults
 * had an effect and which hosts they affect.
 */
#ifndef DFS_SIM_NEMESIS_NEMESIS_H
#define DFS_SIM_NEMESIS_NEMESIS_H

#include "core/env/marks.h"
#include "sim/world/state.h"

struct sim_injection;

struct sim_nemesis *sim_nemesis_new(struct sim_run *run); /* adds its listener */
void sim_nemesis_free(struct sim_nemesis *nemesis);

/* Called at time 0: schedules all faults. */
void sim_nemesis_begin(struct sim_nemesis *nemesis);

/* Called at the end of the scenario's duration: ends all faults that have an end, and lets no new one begin. */
void sim_nemesis_stop(struct sim_nemesis *nemesis);

/* The job of `exec` has cut the duration short, which explains the faults that have not begun. */
void sim_nemesis_job_ended(struct sim_nemesis *nemesis);

/* Lets no further fault begin, neither from the scenario nor a random one. Faults in force end at their own time, and
 * crashed hosts start again when the scenario says so. */
void sim_nemesis_calm(struct sim_nemesis *nemesis);

/* Draws new times for the random faults that have not begun, within the rest of their period. */
void sim_nemesis_redraw(struct sim_nemesis *nemesis);

/* Begins fault `index` of the scenario now, as `fault` describes it. It counts as if the scenario had it at this time.
 * Not to be called during a step. */
void sim_nemesis_begin_fault(struct sim_nemesis *nemesis, size_t index, const struct sim_fault *fault);

/* Begins a fault that is not in the scenario, also after its duration. It lasts until it is withdrawn. */
struct sim_injection *sim_nemesis_inject(struct sim_nemesis *nemesis, const struct sim_fault *fault);
void sim_nemesis_withdraw(struct sim_injection *injection);

/* Reports an event for which a fault may wait. */
void sim_nemesis_event(struct sim_nemesis *nemesis, enum sim_event event, struct sim_host *host);

/* The same for a trace of the kind STATE. */
void sim_nemesis_transition(struct sim_nemesis *nemesis, struct sim_host *host, const struct dfs_trace *trace);

/* Counts a mark of core, and reports it in the same way. `host` is NULL for the marks of tree commands. */
void sim_nemesis_mark(struct sim_nemesis *nemesis, struct sim_host *host, enum dfs_mark_name mark);

/* Records the beginning or the end of a fault that the caller injects itself. Ignores hosts outside the scenario. */
void sim_nemesis_note_fault(struct sim_nemesis *nemesis, const struct sim_host *host, bool begins);

/* Whether a fault affects this host now, or did within `lately`. A host that is down counts as affected. */
bool sim_nemesis_touches(const struct sim_nemesis *nemesis, uint32_t host, dfs_duration_ns lately);

/* The same for metadata. Of several servers it means the one that leads and the journal, and with `lately` any of them. */
bool sim_nemesis_touches_metadata(const struct sim_nemesis *nemesis, dfs_duration_ns lately);

/* Whether slow disks are the only faults of the metadata servers and their journal, now and within `lately`. */
bool sim_nemesis_only_slows_metadata(const struct sim_nemesis *nemesis, dfs_duration_ns lately);

/* Whether data of metadata may be lost for good. Several servers lose none: it is in their journal. */
bool sim_nemesis_destroyed_metadata(const struct sim_nemesis *nemesis);

/* Whether the metadata server may have permanently lost acknowledged changes: by a damaged disk, a start from a backup,
 * or a stop with asynchronous durability. */
bool sim_nemesis_may_have_lost_changes(const struct sim_nemesis *nemesis);

/* Whether metadata has run on an older copy of its disk at any moment since `since` (the world's time). Its answers may
 * then be out of date. */
bool sim_nemesis_was_outdated(const struct sim_nemesis *nemesis, dfs_time_ns since);

/* The world's time to which fault `index`, a START_ON with an older disk, takes the host back. A backup has the state
 * of a moment after `taken`. */
dfs_time_ns sim_nemesis_taken_at(const struct sim_nemesis *nemesis, size_t index);

/* Whether an operator still waits for a change of the settings, the control hosts or the leader. */
bool sim_nemesis_is_commanding(const struct sim_nemesis *nemesis);

/* One beginning of a fault. */
struct sim_begun_fault {
    size_t index;                  /* the fault's place in the scenario */
    const struct sim_fault *fault; /* the fault of the scenario, or the one that a `random` drew */
    dfs_time_ns at;                /* of the scenario */
    uint64_t effect;               /* how often it had an effect so far */
};

/* Calls `each` for all faults of the scenario that began, in that order. */
void sim_nemesis_each_of_any_kind(const struct sim_nemesis *nemesis,
                                  void (*each)(void *arg, const struct sim_begun_fault *begun), void *arg);

/* The same with the injected ones, but without the harmless ones, which checkers must not take for an excuse. */
void sim_nemesis_each(const struct sim_nemesis *nemesis, void (*each)(void *arg, const struct sim_begun_fault *begun),
                      void *arg);

/* The sums of one fault of the scenario over all its beginnings. */
struct sim_nemesis_account {
    bool begun; /* it began at least once */
    uint64_t effect;
};
struct sim_nemesis_account sim_nemesis_account(const struct sim_nemesis *nemesis, size_t index);

/* The faults of all `random` entries. One is skipped when each of its hosts has a fault, or the replicas allow no more. */
struct sim_random_account {
    uint64_t asked;
    uint64_t applied;
};
struct sim_random_account sim_nemesis_random_account(const struct sim_nemesis *nemesis);

/* Records what became of each written fault, and of the written upgrades. Call it once, after the workload. */
void sim_nemesis_evidence(struct sim_nemesis *nemesis);

/* The key "faults" of a result's "stats". The repetitions of a fault share one item. The caller owns the array. */
json_t *sim_nemesis_faults_json(const struct sim_nemesis *nemesis);

#endif
