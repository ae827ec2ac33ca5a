/*
 * programs.h - programs on clients that have a mount: an editor, a log, tar, rsync, a database, and one that reads.
 *
 * Each is an operation of the workload, and makes the calls that the real one makes (kernel.h). What programs close and
 * read is judged by sim/model/closes.h.
 */
#ifndef DFS_SIM_WORKLOAD_PROGRAMS_H
#define DFS_SIM_WORKLOAD_PROGRAMS_H

#include "sim/workload/kernel.h"

/* Where the programs run: on simulated kernels, or on real mounts. */
struct sim_programs_env {
    void *arg;
    dfs_time_ns (*now)(void *arg);
    dfs_time_ns (*lost_since)(void *arg); /* as in sim_closes; may be NULL */
    /* Starts a system call on the operation's client. */
    void (*call)(void *arg, const struct sim_operation *operation, struct sim_call *call);
    /* A `read` has returned something that breaks the rule of `checker`. */
    void (*misread)(void *arg, const struct sim_operation *read, const char *checker, const char *message);
    void (*ended)(void *arg, struct sim_operation *operation, enum dfs_status status);
    const struct sim_ledger *ledger;
    bool has_timed_commits;
    bool has_all_calls;         /* editors keep hard links, and databases punch holes */
    dfs_duration_ns release_ns; /* the longest delay between a close and its RELEASE */
};

struct sim_programs;

struct sim_programs *sim_programs_new(const struct sim_programs_env *env);
void sim_programs_free(struct sim_programs *programs);

/* Begins a program on the operation's client. What it writes follows from the operation's key and size. */
void sim_programs_begin(struct sim_programs *programs, struct sim_operation *operation);

/* The client went down, and its programs with it. */
void sim_programs_down(struct sim_programs *programs, uint32_t client);

/* Calls `each` for every file that programs have closed. */
void sim_programs_files(struct sim_programs *programs, void (*each)(void *arg, const char *path), void *arg);

#endif
