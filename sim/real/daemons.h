/*
 * daemons.h - the processes of a real cluster. `dfs local up --faults` starts them. This file kills, stops and restarts
 * them, and sends commands to their fault sockets.
 *
 * They have the numbers of the simulator's hosts: auth, meta, d1 and so on. The entries of clients are unused.
 */
#ifndef DFS_SIM_REAL_DAEMONS_H
#define DFS_SIM_REAL_DAEMONS_H

#include "core/base/id.h"
#include "sim/real/site.h"
#include "sim/scenario/scenario.h"

struct sim_real_daemon {
    char name[16];
    char node[DFS_ID_TEXT_BYTES];
    int port;  /* 0: a client */
    pid_t own; /* set if this file started the process again; 0: `dfs local up` did */
    bool up;
};

struct sim_real_daemons {
    const struct sim_real_site *site; /* not owned, as is the scenario: both must live longer */
    const struct sim_scenario *scenario;
    struct sim_real_daemon *list;
    uint32_t count;
};

/* Starts the cluster of the scenario with its settings. Later commands use its profile. DFS_IO: it did not start,
 * *ret_why says why. Call sim_real_daemons_down in any case: it stops what was started. */
enum dfs_status sim_real_daemons_up(struct sim_real_daemons *daemons, const struct sim_real_site *site,
                                    const struct sim_scenario *scenario, struct dfs_why *ret_why);

/* Stops all daemons that still run, and frees the list. */
void sim_real_daemons_down(struct sim_real_daemons *daemons);

/* The first sends SIGKILL. The second starts the daemon again with the same directory. */
void sim_real_daemon_kill(struct sim_real_daemons *daemons, uint32_t number);
void sim_real_daemon_start(struct sim_real_daemons *daemons, uint32_t number);

/* Sends SIGTERM and waits for the end of the process. */
void sim_real_daemon_leave(struct sim_real_daemons *daemons, uint32_t number);

/* For a daemon that is down. The first moves its data directory away and puts an empty one there, the second moves it
 * back. false: that was done already, or failed. */
bool sim_real_daemon_unmount(const struct sim_real_daemons *daemons, uint32_t number);
bool sim_real_daemon_mount(const struct sim_real_daemons *daemons, uint32_t number);

/* Runs `dfs node drain` or `dfs node undrain` for a data server. true: metadata has accepted it. */
bool sim_real_daemon_drain(const struct sim_real_daemons *daemons, uint32_t number, bool on);

/* Sends a signal such as SIGSTOP. false: there is no such process. */
bool sim_real_daemon_signal(const struct sim_real_daemons *daemons, uint32_t number, int signal_number);

/* Sends one line to its fault socket. true: the daemon carried it out. */
bool sim_real_daemon_send(const struct sim_real_daemons *daemons, uint32_t number, const char *line);

/* Resolves `refs` into a set of daemons. */
void sim_real_hosts(const struct sim_real_daemons *daemons, const struct sim_host_refs *refs,
                    struct sim_host_set *ret_set);

#endif
