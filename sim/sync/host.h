/*
 * host.h - runs the engine on a simulated client and a local disk, one attempt at a time, and calls the judges.
 *
 * Both sites are directories of the one cluster.
 */
#ifndef DFS_SIM_SYNC_HOST_H
#define DFS_SIM_SYNC_HOST_H

#include "sim/sync/attempt.h"
#include "sim/sync/client.h"

/* Something that happens in the middle of an attempt. */
struct trees_incident {
    void (*strike)(void *arg); /* NULL: none */
    void *arg;
    uint64_t calls;                                                             /* of the engine before it */
    enum { TREES_ALL_CALLS, TREES_CALLS_AFTER_PLAN, TREES_LATER_PARTS } counts; /* the last: reads within a file */
};

struct trees_host {
    struct trees_store store;
    struct trees_disk disk;
    struct trees_client client;
    struct dfs_sync_tree watched[2];  /* the directories whose snapshots it records */
    struct trees_snapshot *snapshots; /* newest first */
    /* A rollback has taken changes that clients or attempts relied on. Nothing is judged until the owner clears it. */
    bool is_undone;

    struct trees_attempt attempt; /* the present or last one */
    struct trees_incident incident;
    dfs_time_ns dawdles_until; /* the engine's steps are delayed until then */
    struct dfs_sync *engine;   /* NULL: it has ended */
    dfs_time_ns ended_at;

    /* The rest is private. */
    bool is_open; /* the attempt has not been judged */
    struct dfs_sync_tree copies[TREES_COPIES_MAX];
    struct trees_pending *pending;
    size_t pending_count;
    dfs_time_ns steps_at;
    dfs_time_ns active_at;
    size_t first_change; /* of the history, during the attempt */
    uint64_t credit;
    dfs_time_ns held_until; /* the source, as requested */
    bool has_listed;
    bool was_slow;       /* a request took so long that a hold may have lapsed */
    bool has_parts;      /* in the staging directory */
    bool is_closing;     /* it releases or deletes its snapshots */
    bool is_rolled_back; /* since the last look at the target */
};

/* Adds a listener. At time 0, the owner opens host->client, on which it may send requests between attempts. */
void trees_host_init(struct trees_host *host, struct sim_run *run, const char *name);
void trees_host_close(struct trees_host *host);

/* Whether no attempt or request is under way, and there is a leader. It judges an attempt that has ended. The
 * functions below, up to trees_host_start, require that. */
bool trees_host_settle(struct trees_host *host);

/* Replaces the image with the live tree. */
void trees_host_read(struct trees_host *host, const struct dfs_sync_tree *tree, struct trees_image *image);
/* Records a local tree as a finished copy. */
struct trees_snapshot *trees_host_publish(struct trees_host *host, const struct dfs_sync_tree *tree);
bool trees_host_has(struct trees_host *host, const struct trees_snapshot *snapshot); /* false for NULL */
struct trees_snapshot *trees_host_named(struct trees_host *host, const char *name);  /* NULL: it does not exist */
void trees_host_delete(struct trees_host *host, const struct trees_snapshot *snapshot);

/* `wanted` has the name, the policy, the snapshots and the circumstances. */
void trees_host_start(struct trees_host *host, const struct trees_attempt *wanted);

/* Whether the workload ended so long ago that the owner should give up; a lasting fault may block all requests. */
bool trees_host_is_overdue(const struct trees_host *host);

/* These take the host, and can serve as incidents. A kill also ends the owner's requests. */
void trees_host_kill(void *arg);
void trees_host_cancel(void *arg);

#endif
