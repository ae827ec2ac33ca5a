/*
 * queue.h - the event queue of the world: a heap ordered by time, in which items with equal times leave in the order in which they were pushed.
 *
 * Nothing is taken out of the middle. An item that is no longer needed is ignored when it comes up.
 */
#ifndef DFS_NET_SIM_QUEUE_H
#define DFS_NET_SIM_QUEUE_H

#include "core/base/heap.h"
#include "core/base/list.h"
#include "core/base/time.h"

#include <stddef.h>
#include <stdint.h>

struct sim_host;

/* What an item is, and which struct contains it. */
enum sim_item_kind {
    SIM_ITEM_DATAGRAM,
    SIM_ITEM_ARRIVE,    /* struct sim_pipe: the oldest segment in flight comes in */
    SIM_ITEM_SENT,      /* struct sim_pipe: the oldest bulk frame has left */
    SIM_ITEM_CLOSED,    /* struct sim_endpoint: EV_CLOSED is due */
    SIM_ITEM_HANDSHAKE, /* struct sim_conn */
    SIM_ITEM_DISK,      /* struct sim_disk_pending */
    SIM_ITEM_LOCAL,     /* struct sim_local_pending */
    SIM_ITEM_COMMAND,   /* struct sim_command */
    SIM_ITEM_START,     /* struct sim_host */
    SIM_ITEM_TICK,      /* struct sim_host: a deadline that came while the host was held */
    SIM_ITEM_WAKE,      /* struct sim_host: the host handles its inbox */
    SIM_ITEM_CALL,      /* struct sim_call: a function of the simulator */
    SIM_ITEM_LOG,       /* struct sim_log_pending: an operation of a log, then its answer */
    SIM_ITEM_LOG_END,   /* struct sim_log_pending: the server stops to wait for it */
    SIM_ITEM_PASS       /* struct sim_pass: a port has work, or something is between two ports */
};

struct sim_item {
    struct dfs_heap_item place; /* in the queue */
    enum sim_item_kind kind;
    struct sim_item *next; /* in the inbox of a held host */
    struct sim_host *host; /* the host that handles it; NULL for calls */
};

struct sim_queue {
    struct dfs_heap heap;
};

static inline void sim_queue_init(struct sim_queue *queue)
{
    dfs_heap_init(&queue->heap);
}

static inline void sim_queue_close(struct sim_queue *queue)
{
    dfs_heap_close(&queue->heap);
}

/* DFS_NEVER when empty. */
static inline dfs_time_ns sim_queue_next(const struct sim_queue *queue)
{
    return dfs_heap_next(&queue->heap);
}

static inline void sim_queue_push(struct sim_queue *queue, struct sim_item *item, dfs_time_ns at)
{
    dfs_heap_item_init(&item->place);
    dfs_heap_set(&queue->heap, &item->place, at);
}

/* The earliest item; the queue must not be empty. */
static inline struct sim_item *sim_queue_pop(struct sim_queue *queue)
{
    return dfs_container_of(dfs_heap_take(&queue->heap), struct sim_item, place);
}

#endif
