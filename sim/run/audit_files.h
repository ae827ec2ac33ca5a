/*
 * audit_files.h - chooses the files that the audit reads, and keeps its findings.
 *
 * The ledger knows only the paths at which a PUT has certainly left a file. The other acknowledged files are those of
 * mounts and of `calls`, and those that a change with an unknown outcome may have moved or removed. They are taken from
 * the leader's namespace, so it does not matter who wrote them. Files that the namespace has lost are taken from the
 * model of replicas.
 */
#ifndef DFS_SIM_RUN_AUDIT_FILES_H
#define DFS_SIM_RUN_AUDIT_FILES_H

#include "sim/run/run.h"

struct sim_audit_file {
    struct sim_path *path;
    struct dfs_id listed;      /* as in struct sim_operation */
    uint32_t turn;             /* chooses the client that reads it */
    struct sim_operation *get; /* NULL: not begun */
};

struct sim_audit_files {
    struct sim_audit_file *at; /* the caller frees it */
    size_t count;
    size_t room;
};

/* The files that the ledger requires. Of the preloaded ones it takes a sample. */
struct sim_audit_files sim_audit_files_required(struct sim_run *run);

/* The acknowledged files in the namespace that have no finding yet. Preloaded files outside the sample are not
 * returned; they count as lost if a block has no replica that could be read. */
struct sim_audit_files sim_audit_files_remaining(struct sim_run *run);

/* Notes the committed files that the leader no longer knows, or has rolled back, as lost. Without a leader, all are cut
 * off. */
void sim_audit_files_missing(struct sim_run *run);

/* The leader's regular file at this path; NULL: none, or there is no leader. */
const struct dfs_id *sim_audit_file_at(const struct sim_run *run, const struct sim_path *path);

/* Each path counts once in the run's figures, with its worst finding. `status` says why a file is lost. */
void sim_audit_note(struct sim_run *run, struct sim_path *path, enum sim_finding finding, enum dfs_status status);

#endif
