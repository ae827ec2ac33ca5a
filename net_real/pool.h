/*
 * pool.h - threads for work that may block, and strands that keep its order.
 *
 * The loop's thread submits a job, a pool thread runs it, and its result is reported on the loop's thread. Jobs of one
 * strand run in the order of submission. Only shared jobs (reads) that follow each other may run at the same time. A job
 * may belong to two strands (a rename) and then waits for both.
 *
 * Slow jobs (syncs, listings) never take the last thread, so that reads do not wait for a disk that flushes.
 *
 * Waking a thread costs more than a brief job. So one thread takes all brief jobs of a turn of the loop, after the
 * loop has sent its messages. Other jobs get a thread each.
 *
 * libuv's pool is not used: an environment variable sets its size for the whole process, it keeps no order, and a program
 * that uses libdfs may have filled it.
 */
#ifndef DFS_NET_REAL_POOL_H
#define DFS_NET_REAL_POOL_H

#include "core/base/list.h"

#include <pthread.h>
#include <uv.h>

struct dfs_pool_job;

/* A strand belongs to the thing whose jobs it orders: a file name, a source. */
struct dfs_pool_strand {
    struct dfs_list waiting; /* of dfs_pool_place */
    unsigned shared_running;
    bool exclusive_running;
};

struct dfs_pool_place {
    struct dfs_list link;
    struct dfs_pool_job *job;
    struct dfs_pool_strand *strand;
};

struct dfs_pool_job {
    struct dfs_list link; /* belongs to the pool */
    struct dfs_pool_place places[2];
    bool shared; /* the submitter sets it and the members below; a shared job has at most one strand */
    bool slow;
    bool brief; /* it takes microseconds: reported together with the next one of its strand, if that is brief too */
    void (*run)(struct dfs_pool_job *job);  /* runs in a pool thread */
    void (*done)(struct dfs_pool_job *job); /* runs on the loop's thread; may free the job */
};

struct dfs_pool {
    const char *name;
    pthread_mutex_t mutex;
    struct dfs_list sleepers; /* the last thread to fall asleep is woken first, because its caches are warm */
    pthread_t *threads;
    unsigned thread_count;
    unsigned running;
    unsigned slow_running;
    bool slow_next;
    struct dfs_list runnable;
    struct dfs_list runnable_slow;
    struct dfs_list finished;
    unsigned runnable_long; /* of both lists: jobs that are slow, or not brief */
    unsigned started;       /* jobs since it was set to 0 */
    bool started_long;      /* one of them is not brief */
    bool woken;             /* the loop has been told that there are finished jobs */
    bool ending;
    unsigned pending; /* jobs submitted and not yet reported; belongs to the loop's thread */
    /* Tells the loop that there are finished jobs. Not uv_async_t: the loop would spin until the sender has run on. */
    int event;
    uv_poll_t wake;
    struct dfs_list completed; /* by the loop's thread, which owns this list */
    uv_idle_t soon;
    bool owes_wake;           /* brief jobs were submitted in this turn of the loop; belongs to its thread */
    void (*after)(void *ctx); /* called after each batch of done() */
    void *ctx;
};

void dfs_pool_strand_init(struct dfs_pool_strand *strand);

/* Starts `threads` threads with this static name, which block all signals. Calls `after(ctx)` on the loop's thread after each batch of
 * reports. Returns 0, or the errno of a thread that could not be started. */
int dfs_pool_init(struct dfs_pool *pool, uv_loop_t *loop, const char *name, unsigned threads, void (*after)(void *ctx),
                  void *ctx);

/* Either strand may be NULL. A strand must stay valid until done(). */
void dfs_pool_submit(struct dfs_pool *pool, struct dfs_pool_job *job, struct dfs_pool_strand *strand,
                     struct dfs_pool_strand *second);

/* The loop's thread has done the job's work itself. done() is called before the loop next waits. */
void dfs_pool_complete(struct dfs_pool *pool, struct dfs_pool_job *job);

/* Waits until all jobs have run, and reports each with done(), which may submit more. */
void dfs_pool_drain(struct dfs_pool *pool);

/* Any thread: waits until no job runs or is ready to. It reports none. Not for pools with brief jobs. */
void dfs_pool_wait_idle(struct dfs_pool *pool);

/* Drains, ends the threads and closes the handle, for which the loop must run once more. */
void dfs_pool_close(struct dfs_pool *pool);

#endif
