/*
 * library.h - the calls on open files of a program that uses libdfs: it drives the machine as apps/lib/open.c does.
 */
#ifndef DFS_SIM_WORKLOAD_LIBRARY_H
#define DFS_SIM_WORKLOAD_LIBRARY_H

#include "sim/workload/kernel.h"

/* A top-level directory and a file. */
#define SIM_LIBRARY_DEPTH_MAX 2

/* One thread of a program. The caller sets the first three fields, and zeroes the rest. */
struct sim_library {
    struct sim_cluster *cluster;
    uint32_t client;
    struct dfs_buf_pool *pool; /* for written bytes; it must outlive the machine's use of them */

    struct sim_call *call;
    uint64_t command; /* 0: none is running */
    uint32_t code;
    struct dfs_buf *buf;
    uint8_t *content; /* what READ has got so far */
    size_t content_bytes;
    const char *rest; /* of the path, after `name` */
    char name[SIM_CALL_PATH_BYTES];
    char stored_name[SIM_CALL_PATH_BYTES];
    uint64_t parent_entry;
    uint64_t held[SIM_LIBRARY_DEPTH_MAX];
    uint32_t held_count;
};

/* Starts an OPEN of an existing file, or a call on an open file other than LOCK. Its host must be up. */
void sim_library_call(struct sim_library *library, struct sim_call *call);

/* The machine has answered library->command. This may end the call, whose `done` may free `library`. */
void sim_library_answered(struct sim_library *library, const struct dfs_files_result *result);

/* Frees what a call in progress holds. It never ends. */
void sim_library_close(struct sim_library *library);

#endif
