/*
 * workload.h - the operations of a scenario's clients, and their answers.
 *
 * Steps and mixes become operations of the ledger and commands to the clients' machines. The bytes of a file follow
 * from the seed and the operation's number. What each operation of a mix does follows from the seed, the mix and the
 * operation's number in it. So removing one operation does not change others.
 */
#ifndef DFS_SIM_WORKLOAD_WORKLOAD_H
#define DFS_SIM_WORKLOAD_WORKLOAD_H

#include "sim/world/state.h"

/* Receives the events of the scenario language that operations cause. */
typedef void sim_workload_event_fn(struct sim_run *run, enum sim_event event, struct sim_host *host);

/* Makes the workload and adds its listener. Call it before the cluster is made, which needs its hooks. */
struct sim_workload *sim_workload_new(struct sim_run *run, sim_workload_event_fn *on_event);
void sim_workload_free(struct sim_workload *workload);
struct sim_client_hooks sim_workload_hooks(struct sim_workload *workload);

/* Called at time 0: schedules all operations. */
void sim_workload_begin(struct sim_workload *workload);

/* Begins no more operations. */
void sim_workload_stop(struct sim_workload *workload);

/* Begins a GET for an expectation or the audit, outside of the scenario's steps. Version 0 is the current one.
 * NULL: the client is down. */
struct sim_operation *sim_workload_get(struct sim_workload *workload, uint32_t client, const char *path,
                                       uint64_t version);

/* Begins to read each file that programs have closed, through a mount. Failures are noted in struct sim_path. */
void sim_workload_read_closed(struct sim_workload *workload, uint32_t client);

/* Logs in a client whose token has expired. Returns true while a login is under way. */
bool sim_workload_login(struct sim_workload *workload, uint32_t client);

/*
 * Sends a command that is no operation of the ledger (FSCK, EXPLAIN), one at a time. `answered` gets the client's
 * answer, or NULL if the client went down. The texts of the argument must stay valid until then. Returns false if the
 * client is down or another such command has no answer yet.
 */
bool sim_workload_question(struct sim_workload *workload, uint32_t client, uint32_t code, const void *argument,
                           size_t argument_bytes, void (*answered)(void *arg, const struct dfs_client_result *result),
                           void *arg);

/* Ignores the answer to the command that sim_workload_question has sent. */
void sim_workload_question_drop(struct sim_workload *workload);

/* Operations that have no answer yet. */
size_t sim_workload_running(const struct sim_workload *workload);

/* The operation of a step, by its place in scenario->works. NULL: it never began. */
const struct sim_operation *sim_workload_step(const struct sim_workload *workload, size_t work);

/* Tells whether operations of this kind were asked, and none succeeded. */
bool sim_workload_none_succeeded(const struct sim_workload *workload, enum sim_operation_kind kind);

/* Records how many operations of each step began, and which kinds of them succeeded (evidence.h). */
void sim_workload_evidence(struct sim_workload *workload);

/* The kernel of each mount. */
struct sim_kernel *const *sim_workload_kernels(const struct sim_workload *workload);

#endif
