/*
 * stream_internal.h - functions that pipe.c, connect.c, stream.c and stream_faults.c share. No other file includes it.
 *
 * A connection has two ends, each with a pipe for what it sends. Functions name a pipe by the end that sends into it.
 */
#ifndef DFS_NET_SIM_STREAM_INTERNAL_H
#define DFS_NET_SIM_STREAM_INTERNAL_H

#include "net_sim/conn_internal.h"
#include "net_sim/link_internal.h"

static inline struct sim_endpoint *sim_pipe_end(struct sim_pipe *pipe)
{
    return dfs_container_of(pipe, struct sim_endpoint, out);
}

static inline struct sim_conn *sim_endpoint_conn(struct sim_endpoint *end)
{
    return dfs_container_of(end - end->side, struct sim_conn, end[0]);
}

static inline struct sim_endpoint *sim_endpoint_other(struct sim_endpoint *end)
{
    return end->side == 0 ? end + 1 : end - 1;
}

/* Whether the pipe waits for a heal. */
static inline bool sim_pipe_is_stalled(const struct sim_pipe *pipe)
{
    return pipe->was_cut && dfs_list_linked(&pipe->stalled);
}

static inline size_t sim_segment_bytes(const struct sim_segment *segment)
{
    return (size_t)segment->head_bytes + segment->bulk_bytes;
}

/* What links and ports carry: in a scaled world, each byte of data counts as many. */
static inline size_t sim_segment_load(const struct sim_world *world, const struct sim_segment *segment)
{
    return segment->head_bytes + (size_t)segment->bulk_bytes * world->options.scale;
}

/* pipe.c ----------------------------------------------------------------------------------------------------------- */

struct sim_segment *sim_segment_new(struct sim_world *world, enum sim_segment_kind kind, size_t head_bytes,
                                    size_t bulk_bytes);
void sim_segment_free(struct sim_endpoint *from, struct sim_segment *segment);
void sim_segment_drop(struct sim_host *host, struct sim_segment *segment); /* `host` has made it */

/* Frees a segment that will never be delivered, and tells observers. */
void sim_segment_lose(struct sim_endpoint *from, struct sim_segment *segment);
void sim_segments_lose(struct sim_endpoint *from, struct sim_segment *segment); /* and all after it */

/* Describes the frame for observers. */
struct sim_message sim_segment_message(struct sim_endpoint *from, const struct sim_segment *segment);

/* Gives the segment to the link, which decides when it leaves and arrives. */
void sim_segment_launch(struct sim_endpoint *from, struct sim_segment *segment);

/* Called by a port: sets the time at which the segment's last byte leaves the host. */
void sim_segment_leave(struct sim_endpoint *from, struct sim_segment *segment, dfs_time_ns at);

/* Launches it, or queues it behind what waits for room. */
void sim_segment_put(struct sim_endpoint *from, struct sim_segment *segment);

/* The number of control bytes that have not left yet. */
size_t sim_pipe_control_bytes(struct sim_endpoint *from);

/* The key for all draws of this direction. */
uint64_t sim_pipe_key(struct sim_endpoint *from);

/* Schedules the arrival of the oldest segment in flight. Does nothing if it is scheduled already. */
void sim_pipe_arrive_at(struct sim_endpoint *from, dfs_time_ns at);

/* Schedules it for the segment's time of arrival, unless something else must happen first. */
void sim_pipe_arm(struct sim_endpoint *from);

/* Lets the pipe wait for a heal. */
void sim_pipe_stall(struct sim_endpoint *from);

void sim_pipe_queue_launch(struct sim_endpoint *from); /* launches what has room now */
void sim_pipe_queue_drop(struct sim_endpoint *from);   /* drops what was not launched */
void sim_pipe_flight_pop(struct sim_endpoint *from);   /* removes the oldest segment, which was delivered */
void sim_pipe_flight_lose(struct sim_endpoint *from);  /* removes the oldest segment, which never will be */
void sim_pipe_flight_clear(struct sim_endpoint *from);
void sim_pipe_bulk_forget(struct sim_endpoint *from); /* drops the references to buffers; no EV_SENT follows */
void sim_pipe_clear(struct sim_endpoint *from);

/* Goes on reading: the sink of `end` may have room again, or the end throws everything away now. */
void sim_endpoint_read_again(struct sim_endpoint *end);

/* Whether an accepted end must stop reading, because too many of its replies wait. If so, it resumes by itself. */
bool sim_endpoint_awaits_backlog(struct sim_endpoint *end);

/* connect.c -------------------------------------------------------------------------------------------------------- */

dfs_conn sim_net_connect(void *ctx, const struct dfs_addr *to_addr, enum dfs_role role, const struct dfs_id *node,
                         void *user);

#define SIM_SLOT_MASK ((UINT64_C(1) << SIM_CONN_SLOT_BITS) - 1)

static inline uint64_t sim_slot_place(dfs_conn handle)
{
    return (handle & SIM_SLOT_MASK) - 1;
}

/* Prefetches the slot in which the handle is searched. The slot need not exist. */
static inline void sim_endpoint_expect(const struct sim_host *host, dfs_conn handle)
{
    __builtin_prefetch((const void *)((uintptr_t)host->slots + sim_slot_place(handle) * sizeof *host->slots));
}

/* Prefetches what sending needs, once the handle was found. */
static inline void sim_endpoint_expect_send(const struct sim_host *host, dfs_conn handle,
                                            const struct sim_endpoint *end)
{
    const uint32_t side = host->slots[sim_slot_place(handle)].free_next;

    __builtin_prefetch(end);
    __builtin_prefetch(&end->out.arrive, 1);
    __builtin_prefetch(&end->out.queue, 1);
    __builtin_prefetch((const uint8_t *)(end - side) - offsetof(struct sim_conn, end));
}

/* Returns NULL if the handle is not valid any more. */
struct sim_endpoint *sim_endpoint_find(struct sim_host *host, dfs_conn handle);

/* Gives the end a handle of its host. */
void sim_endpoint_register(struct sim_endpoint *end);

/* Ends the machine's part of this connection. */
void sim_endpoint_finish(struct sim_endpoint *end);

/* Closes as the env's close(): what is queued is sent, then the end. The machine gets no more events. */
void sim_endpoint_close(struct sim_endpoint *end);

/* Schedules EV_CLOSED for that time. If the cause is on this host, the end gets no other event before it. News from the
 * other host may be lost on the way. */
void sim_endpoint_tell(struct sim_endpoint *end, enum dfs_status status, dfs_time_ns at, bool by_network);

/* Gives the machine EV_CLOSED now. */
void sim_endpoint_closed_step(struct sim_endpoint *end, enum dfs_status status);

/* How long a reset takes from the other host to this end. */
dfs_duration_ns sim_endpoint_way_back(struct sim_endpoint *from, uint64_t number);

void sim_conn_handshake_at(struct sim_conn *conn, enum sim_conn_stage stage, struct sim_host *whose, dfs_time_ns at);

/* Frees the connection if nothing refers to it any more. */
void sim_conn_maybe_free(struct sim_conn *conn);

#endif
