/*
 * exec.h - one run of a real program on a simulated cluster.
 *
 *     program ──► kernel ──► live.c ──► tape ──► driver.c ──► host.c ──► apps/mount ──► core/files, in the world
 *
 * Everything after the tape is deterministic. A replay runs only that part.
 */
#ifndef DFS_SIM_EXEC_EXEC_H
#define DFS_SIM_EXEC_EXEC_H

#include "apps/mount/mount.h"
#include "sim/commands/command_exec.h"
#include "sim/exec/sandbox.h"
#include "sim/exec/tape.h"

#include <linux/fuse.h>

#define EXEC_REQUEST_BYTES_MAX (MOUNT_TRANSFER_BYTES + DFS_BULK_SLACK_BYTES)

struct exec_mount {
    struct mount mount; /* what the handlers see */
    struct exec *exec;
    uint32_t index;
    struct sim_host *host;
    bool is_down;                  /* the host has crashed or stopped since the mount was opened */
    struct dfs_list deferred;      /* work that waits for the end of a step or of a pause */
    struct dfs_list invalidations; /* that the kernel has not completed */
    uint64_t invalidations_begun;
    unsigned evictions;       /* how many of `invalidations` drop a name */
    struct dfs_list requests; /* that have no reply yet */
    json_t *paths;            /* by node number, for messages */
    const char *cause;        /* the machine's explanation of the answer that is being handled, or NULL */
};

/* The state of live.c. */
struct exec_live {
    struct exec_sandbox sandbox;
    int completions[2]; /* a socket pair for struct exec_input from the threads that invalidate */
    dfs_time_ns real_start;
    dfs_time_ns virtual_start;
    dfs_time_ns last_input_at; /* virtual */
    bool follows_request;
    uint32_t turn;
    int errors;          /* the read end of sandbox.errors */
    char last_line[256]; /* of those errors; not terminated */
    size_t last_line_bytes;
    bool is_line_complete;
};

struct exec {
    /* Set by the caller. */
    const struct sim_exec_options *options;
    struct exec_tape tape;
    bool has_check;
    uint32_t uid;
    uint32_t gid;
    dfs_wall_ns wall;  /* the real time at which the live run began */
    bool has_duration; /* the scenario states it */

    struct sim_scenario *scenario;
    struct sim_run *run;
    struct mount_options mount_options;
    struct exec_mount mounts[EXEC_MOUNTS_MAX];
    uint32_t mounts_count;
    struct exec_live live;
    bool is_open;              /* the mounts are */
    bool is_running;           /* a program uses them */
    uint32_t used;             /* a bit for each mount that this program has called */
    struct exec_fault *faults; /* one for each of the scenario */
    bool has_lost_client;
    bool is_killed;   /* the job was, for that reason */
    bool is_complete; /* the job has ended within its limits */
    uint64_t outputs; /* replies and invalidations so far */
    uint64_t calls;   /* of the job */
    json_t *io_errors;
    int failure_code; /* if not 0, the run has no result, but this exit code and `failure` */
    struct dfs_why failure;
};

/* driver.c: the course of a run, and its verdict. */
struct sim_job_extension exec_extension(struct exec *exec);

/* faults.c: lists the faults that the job has not been exposed to as unchecked. */
void exec_faults_attach(struct exec *exec);
void exec_faults_expose(struct exec *exec); /* the job depends on the cluster at this moment */
void exec_faults_report(struct exec *exec);

/* live.c: the inputs of a live run. If the first two return false, they have set `failure`. */
bool exec_live_start(struct exec *exec, char *const *argv);
bool exec_live_next(struct exec *exec, struct exec_input *ret_input);
void exec_live_stop(struct exec *exec);

/* host.c: runs the handlers of apps/mount on a simulated client. */
void exec_mount_open(struct exec_mount *mount);
void exec_mount_connect(struct exec_mount *mount, int take_kernel);
void exec_mount_close(struct exec_mount *mount); /* after exec_live_stop */
void exec_mount_request(struct exec_mount *mount, const void *bytes, size_t count);
bool exec_mount_invalidated(struct exec_mount *mount, uint64_t number); /* false: there is no such invalidation */
void exec_mount_tend(struct exec_mount *mount);                         /* between steps: does the deferred work */

/* requests.c: matches replies with requests, and reports I/O errors. */
bool exec_request_is_call(const void *request);    /* false for the kernel's housekeeping */
bool exec_request_is_release(const void *request); /* no program waits for it */
void exec_request_begin(struct exec_mount *mount, const void *bytes, size_t count);
void exec_request_end(struct exec_mount *mount, const struct iovec *reply, int parts);
bool exec_requests_only_wait_for_locks(struct exec_mount *mount);
void exec_io_error(struct exec_mount *mount, const char *call, const char *path, int error);

#endif
