/*
 * process.h - chooses the calls of one process of a trace: at random, or from a script.
 *
 * All processes in a directory share a style, which leaves out some kinds of calls. Replacing a file excuses the loss
 * of almost any write, so traces that always mixed every kind would check little. A process holds at most one lock, so
 * it cannot deadlock. It closes its files before it ends.
 */
#ifndef DFS_SIM_POSIX_PROCESS_H
#define DFS_SIM_POSIX_PROCESS_H

#include "sim/posix/request.h"

struct sim_posix_process {
    /* Set by the caller; all else starts as zero. */
    uint64_t style_seed;
    uint64_t seed;
    uint32_t block_bytes; /* offsets favor the edges of blocks and pages */
    bool has_mount;       /* otherwise it runs only `dfs` commands */
    bool has_library;     /* and, with this, opens existing files through libdfs */
    bool is_posix;        /* its mount has --posix */
    bool has_all_calls;   /* also links, special files, attributes and holes */
    const char *script;   /* what is left of it; NULL: random calls */

    uint32_t calls;   /* without sleeps */
    uint32_t skipped; /* calls of the script */
    uint32_t draws;
    bool has_slept;
    struct sim_posix_request last;
    unsigned opened[SIM_POSIX_DESCRIPTORS]; /* the flags; 0: closed */
    bool is_locked;
    struct sim_posix_request lock;
};

/* false: the process has ended. A script skips calls that its descriptors do not allow, such as after a failed open. */
bool sim_posix_process_next(struct sim_posix_process *process, struct sim_posix_request *ret_request);

void sim_posix_process_done(struct sim_posix_process *process, const struct sim_posix_request *request,
                            enum sim_posix_result result);

#endif
