/* audit_internal.h - shared by the parts of the audit. */
#ifndef DFS_SIM_RUN_AUDIT_INTERNAL_H
#define DFS_SIM_RUN_AUDIT_INTERNAL_H

#include "core/meta/server/server.h"
#include "sim/replicas/copies.h"
#include "sim/run/audit.h"

#define SIM_AUDIT_SLICE_NS (100 * DFS_MILLISECONDS)

/* Reading ends when no read was answered for this time. It is longer than a client retries. */
#define SIM_AUDIT_PATIENCE_NS (300 * DFS_SECONDS)

/* How long a running server may take to answer. */
#define SIM_AUDIT_ANSWER_NS (30 * DFS_SECONDS)

/* A listing also waits until the session of a crashed mount with write-behind has expired. */
static inline dfs_duration_ns sim_audit_page_limit(const struct sim_run *run)
{
    return run->scenario->cluster.mount.write_behind ? SIM_AUDIT_PATIENCE_NS : SIM_AUDIT_ANSWER_NS;
}

/* One acknowledged version, and the result of reading it. */
struct sim_audit_file {
    struct sim_path *path;
    uint64_t trashed;     /* its version number if it is in the trash; 0: it is the current one */
    struct dfs_id listed; /* as in struct sim_operation */
    bool is_forgotten;    /* the leader no longer has it, so there is nothing to read */
    bool is_unsampled;    /* a preloaded file outside the sample, which is not read */
    bool is_asked;
    bool is_answered;
    enum dfs_status status;    /* TIMEOUT if it was not answered */
    struct sim_operation *get; /* NULL unless a client of the scenario has asked */
};

struct sim_audit_list {
    struct sim_audit_file *at; /* the caller frees it */
    size_t count;
    size_t room;
};

struct sim_audit_readers {
    uint32_t clients[SIM_CLIENTS_MAX];
    uint32_t count;
    struct sim_console *console; /* reads in place of the clients; NULL: none */
    bool untouched;              /* the run is at rest, and no fault of a reader or the leader excuses a failure */
};

/* The leader's namespace; NULL: there is no leader. */
static inline const struct meta_namespace *sim_audit_namespace(const struct sim_run *run)
{
    const struct dfs_meta *meta = sim_cluster_meta(run->cluster);

    return meta != NULL && dfs_meta_is_ready(meta) ? meta->ns : NULL;
}

/* audit_list.c */
struct sim_audit_list sim_audit_list(struct sim_run *run, enum sim_audit_pass pass);

/* audit_read.c. All of these run the world. */
bool sim_audit_wait(struct sim_run *run); /* for one slice; false: the run has used up its events */
void sim_audit_readers_choose(struct sim_run *run, struct sim_audit_readers *ret_readers);
void sim_audit_readers_log_in(struct sim_run *run, struct sim_audit_readers *readers); /* drops those that cannot */
void sim_audit_readers_console(struct sim_run *run, struct sim_audit_readers *ret_readers);
void sim_audit_read(struct sim_run *run, const struct sim_audit_readers *readers, struct sim_audit_list *list);
void sim_audit_read_mount(struct sim_run *run, uint32_t client);

/* audit_judge.c */
void sim_audit_judge(struct sim_run *run, enum sim_audit_pass pass, const struct sim_audit_readers *readers,
                     const struct sim_audit_list *list);

/* audit_cause.c. The fault that most probably explains the loss of `version`, which may be NULL; "": none does. */
void sim_audit_cause(struct sim_run *run, const struct sim_version *version, bool is_forgotten, char *text,
                     size_t room);

#endif
