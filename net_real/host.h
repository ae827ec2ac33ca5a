/*
 * host.h - the inside of a real host, for the files of net_real only.
 *
 * Every callback of the loop ends with dfs_real_settle or dfs_real_settle_soon. They send what the machine asked for in
 * the steps before, and deliver the events that follow. So the frames of several steps leave together.
 */
#ifndef DFS_NET_REAL_HOST_H
#define DFS_NET_REAL_HOST_H

#include "net_real/disk_posix.h"
#include "net_real/learned.h"
#include "net_real/local_table.h"
#include "net_real/log_engine.h"
#include "net_real/names.h"
#include "net_real/net_conn.h"
#include "net_real/net_udp.h"
#include "net_real/pool.h"
#include "net_real/real.h"

#include <stdatomic.h>

#define DFS_REAL_SIGNALS 3

struct dfs_real {
    struct dfs_real_config config; /* its strings belong to the host */
    uv_loop_t loop;
    uv_timer_t timer;     /* fires at the machine's deadline */
    uv_timer_t poll_wait; /* ends the wait of dfs_real_poll */
    uv_prepare_t turn;    /* counts turns of the loop */
    uv_check_t turn_end;  /* settles once for all descriptors that were ready */
    uv_idle_t busy;       /* active while connections wait for their next turn, so that the loop does not sleep */
    uv_async_t wake;      /* wakes the loop for calls and stop from other threads */
    uv_signal_t signals[DFS_REAL_SIGNALS];
    atomic_bool stopping;

    dfs_real_step step; /* NULL: events are dropped */
    void *machine;
    dfs_time_ns deadline;
    dfs_time_ns armed; /* when the timer will fire; DFS_NEVER: it is off */
    bool in_step;
    bool started;
    bool polling;   /* inside dfs_real_poll */
    bool calling;   /* inside the calls from other threads */
    bool unsettled; /* dfs_real_settle_soon was called */
    bool tick_due;  /* the machine needs a step though there was no event, because a buffer came back */

    struct dfs_pool pool;
    bool pool_open;
    struct dfs_pool io; /* separate, so that a hung disk stops no connection */
    bool io_open;
    bool is_ending;
    struct dfs_disk_posix disk;
    uint64_t disk_errors; /* in the minute that ends at disk_errors_until */
    dfs_time_ns disk_errors_until;
    struct dfs_local local;
    void *log; /* of config.journal.engine; NULL: none */
    struct dfs_net net;
    struct dfs_udp udp;
    struct dfs_names names;
    struct dfs_fault_table fault;
    struct dfs_real_stats stats;
    struct dfs_learned learned;
    struct dfs_learned_saver *saver; /* NULL: nothing is saved */

    pthread_mutex_t calls_mutex;
    struct dfs_list calls;
};

/* Sets the event's clocks and steps the machine. Never call it during a step. */
void dfs_real_deliver(struct dfs_real *real, struct dfs_event *event);

/* Every callback of the loop must end with one of these. The second one is for callbacks of descriptors: others may be ready in the same turn of the loop, and
 * what is sent to one peer then leaves together. */
void dfs_real_settle(struct dfs_real *real);
void dfs_real_settle_soon(struct dfs_real *real);

void dfs_real_log(struct dfs_real *real, enum dfs_real_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

#endif
