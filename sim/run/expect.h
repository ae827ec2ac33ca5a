/*
 * expect.h - checks the expectations of a scenario, by events, disks and the ledger.
 */
#ifndef DFS_SIM_RUN_EXPECT_H
#define DFS_SIM_RUN_EXPECT_H

#include "sim/model/service.h"
#include "sim/replicas/risk.h"
#include "sim/run/run.h"

/* Without `within`, `readable` fails if a file cannot be read within this time. */
#define SIM_READABLE_WITHIN_NS (30 * DFS_SECONDS)

struct sim_expects *sim_expects_new(struct sim_run *run); /* adds its listener */
void sim_expects_free(struct sim_expects *expects);
void sim_expects_begin(struct sim_expects *expects); /* at time 0 */
void sim_expects_event(struct sim_expects *expects, enum sim_event event, struct sim_host *host);

/* Decides all expectations but `lost`, `reaches` and `verified`. The run fails if one of them failed. */
void sim_expects_decide(struct sim_expects *expects);

/* Decides these three, after the audit's last pass. The run also fails if sim_expects_miss_a_loss. */
void sim_expects_decide_audit(struct sim_expects *expects);

/* Whether a file was lost, and the scenario does not allow it. */
bool sim_expects_miss_a_loss(const struct sim_run *run);

bool sim_expect_wants_all_verified(const struct sim_scenario *scenario);

/* Whether the result of an `event` expectation can still change within its window, after `count` events. */
bool sim_expect_awaits_events(const struct sim_expect *expect, uint64_t count, dfs_time_ns now);

/* Whether the scenario allows the loss of the file at this path. It does so by "lost", or by a step that may end with
 * DATA_LOST and has done so in `ledger`. With NULL for `ledger`, the outcome of the step is still open. */
bool sim_expect_means_loss(const struct sim_scenario *scenario, const struct sim_ledger *ledger, const char *path);

/* For expectations about all operations of a kind (`operations`): whether this one counts, the time within which its answer
 * must come, and whether clients were served as expected. If not, `text` says why. */
bool sim_expect_is_about(const struct sim_expect *expect, const struct sim_operation *operation, dfs_time_ns asked_at);
dfs_duration_ns sim_expect_within(const struct sim_expect *expect);
bool sim_expect_served(const struct sim_expect *expect, const struct sim_service *service, char *text, size_t room);

/* Says why an `operations` expectation could not fail; otherwise `text` is left unchanged. */
void sim_expect_operations_vacuity(const struct sim_expect *expect, const struct sim_service *service, int64_t duration,
                                   char *text, size_t room);

/* When a failed `operations` expectation went wrong: the start of the longest gap, or when the first failed or late
 * operation was issued. */
dfs_time_ns sim_expect_unserved_at(const struct sim_expect *expect, const struct sim_service *service);

/* As it was before the audit and the final steps, which may stop servers. */
struct sim_shortfall sim_expects_shortfall(const struct sim_expects *expects);

struct sim_expectation {
    bool ok;
    dfs_time_ns at; /* when it was met or broken, in the scenario's time; DFS_NEVER: neither */
    const char *message;
};
size_t sim_expects_count(const struct sim_expects *expects);
struct sim_expectation sim_expects_get(const struct sim_expects *expects, size_t index);

#endif
