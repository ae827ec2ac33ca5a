/*
 * clients.h - runs the operations of a scenario against a real cluster. Each is a `dfs` command in a process of its
 * own, and the ledger checks its answer. Programs (sim/workload/programs.h) are the same code as in a simulation, and
 * check their own reads, but a worker process makes their system calls on a real mount.
 *
 * The seed decides an operation's time, path, size and bytes, but not when its answer comes.
 */
#ifndef DFS_SIM_REAL_CLIENTS_H
#define DFS_SIM_REAL_CLIENTS_H

#include "sim/model/ledger.h"
#include "sim/real/site.h"
#include "sim/real/worker.h"
#include "sim/scenario/scenario.h"

/* Operations at a time, because each is a process. More wait for their turn. */
#define SIM_REAL_RUNNING_MAX 6

/* Limits of `holds`, whose files are uploaded one command at a time. */
#define SIM_REAL_HELD_FILES_MAX 1000
#define SIM_REAL_HELD_BYTES_MAX 1000000000

struct sim_real_clients {
    const struct sim_real_site *site; /* not owned, as is the scenario: both must live longer */
    const struct sim_scenario *scenario;
    uint64_t seed;
    struct sim_ledger ledger;
    struct sim_real_task *tasks; /* one for each operation; owned */
    size_t tasks_count;
    size_t running;
    uint32_t mounts; /* without the audit's */
    struct sim_programs *programs;
    struct sim_real_worker workers[SIM_REAL_RUNNING_MAX];
    const struct sim_operation *worker_owners[SIM_REAL_RUNNING_MAX]; /* NULL: the slot is free */
    bool is_preloading;
    json_t *violations; /* broken promises, as `run --json` shows them; owned */
    uint64_t audited;   /* versions that were read back at the end */
    uint64_t unread;    /* acknowledged files that could not be read at the end */
};

/* Plans the whole workload. DFS_PROFILE must name the cluster's profile when the first operation starts. */
void sim_real_clients_init(struct sim_real_clients *clients, const struct sim_real_site *site,
                           const struct sim_scenario *scenario, uint64_t seed);
void sim_real_clients_close(struct sim_real_clients *clients);

/* Uploads the files of `holds`, before time 0. DFS_IO: an upload failed, and *ret_why says why. */
enum dfs_status sim_real_clients_preload(struct sim_real_clients *clients, struct dfs_why *ret_why);

/* Handles commands that have ended, and starts those that are due. */
void sim_real_clients_step(struct sim_real_clients *clients);

/* Waits for one tick. Meanwhile, programs continue as soon as their calls return. */
void sim_real_clients_wait(struct sim_real_clients *clients);

/* Records a violation, unless the scenario has turned this checker off. */
void sim_real_clients_violation(struct sim_real_clients *clients, const char *checker, const char *message);

bool sim_real_clients_all_answered(const struct sim_real_clients *clients);

/* Plans a GET for every file that must exist, and a `read` for every file that programs have closed.
 * sim_real_clients_step carries them out. */
void sim_real_clients_audit_begin(struct sim_real_clients *clients);
/* Also plans a GET for this version in the trash. */
void sim_real_clients_audit_trashed(struct sim_real_clients *clients, const char *path, uint64_t version);
/* Reports every file that could not be read as a violation of acked_data, unless the scenario means it to be lost. */
void sim_real_clients_audit_end(struct sim_real_clients *clients);

/* Whether each read of this `readable` expectation has succeeded in time. If not, *ret_why names the first that has
 * not. *ret_reads counts those that succeeded. */
bool sim_real_clients_have_read(const struct sim_real_clients *clients, const struct sim_expect *expect,
                                dfs_duration_ns within, uint64_t *ret_reads, struct dfs_why *ret_why);

/* Returns the operation of a scenario's step by its id; NULL: it was not asked. */
const struct sim_operation *sim_real_clients_operation(const struct sim_real_clients *clients, const char *id);

#endif
