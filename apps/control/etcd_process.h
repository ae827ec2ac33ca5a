/* etcd_process.h - configures and supervises this host's etcd member, a child of the agent's main thread. */
#ifndef DFS_APPS_CONTROL_ETCD_PROCESS_H
#define DFS_APPS_CONTROL_ETCD_PROCESS_H

#include "apps/common/control/etcd_program.h"
#include "apps/common/control/local.h"
#include "apps/common/control/plan.h"

#include <sys/types.h>

struct etcd_process {
    pid_t pid; /* 0: not running */
    uint32_t generation;
    struct dfs_addr address; /* at which it was started */
    unsigned exits;          /* in a row, each soon after a start */
    unsigned crashes;        /* in a row, also if it first spends minutes on its log; not kills by other processes */
    bool is_broken;          /* it has just crashed once more after several times, or its data is missing */
    bool is_port_taken;      /* by another process, when it was last found broken */
    bool has_log;            /* the running member has written one */
    dfs_time_ns start_at;    /* the earliest time for the next start */
};

/* Starts, restarts or stops the member, as the list requires of host `own`. */
enum dfs_status etcd_process_tend(struct etcd_process *process, const struct control_local *local,
                                  const struct control_hosts *hosts, int own, struct dfs_why *ret_why);
void etcd_process_stop(struct etcd_process *process);

/* The part of a start that changes nothing. *ret_etcd is set unless the mode is OFF. */
enum dfs_status etcd_process_prepare(const struct control_local *local, const struct control_hosts *hosts, int own,
                                     enum control_etcd_mode *ret_mode, struct control_etcd *ret_etcd,
                                     struct dfs_why *ret_why);

struct control_path etcd_process_data_dir(const struct control_local *local, uint32_t generation);
/* Whether etcd would find its log there. If not, it starts empty, and would vote as if it had acknowledged nothing. */
bool etcd_process_has_data(const char *directory);
/* Deletes the directory with all that is in it, as far as possible. */
void etcd_process_remove_data(const char *directory);

/* Starts etcd with these flags, an object of strings without the dashes. */
enum dfs_status etcd_process_spawn(struct control_etcd *etcd, json_t *take_flags, pid_t *ret_pid,
                                   struct dfs_why *ret_why);

#endif
