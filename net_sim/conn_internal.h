/*
 * conn_internal.h - structs of connections. A connection has two ends, and each end has the pipe into which it sends.
 */
#ifndef DFS_NET_SIM_CONN_INTERNAL_H
#define DFS_NET_SIM_CONN_INTERNAL_H

#include "net_sim/host_internal.h"

/* The payload of one TCP packet: the MTU of Ethernet less the headers of IPv4 and TCP with timestamps. Only loss is
 * counted in packets. */
#define SIM_PACKET_BYTES 1448u

/* The longest time between two pieces of a segment that arrives in pieces. */
#define SIM_PIECE_DELAY_MAX_NS (20 * DFS_MICROSECONDS)

/* The low bits of a dfs_conn are the number of its slot in the host's table of connections. */
#define SIM_CONN_SLOT_BITS 20

enum sim_segment_kind { SIM_SEGMENT_FRAME, SIM_SEGMENT_ACCEPT, SIM_SEGMENT_END };
enum sim_segment_cut { SIM_CUT_NONE, SIM_CUT_PIECES, SIM_CUT_BYTES };

/* The first members are those that a delivery needs. */
struct sim_segment {
    struct sim_segment *next;
    dfs_time_ns arrive_at;
    dfs_time_ns leave_at; /* the time at which its last byte leaves the sending host */
    uint64_t number;      /* counts the frames of this direction from 1 */
    uint32_t head_bytes;
    uint32_t bulk_bytes;
    uint32_t done_bytes; /* bytes that the receiver's sink has taken */
    uint8_t kind;
    uint8_t cut;
    uint8_t pool_class;
    bool bulk_is_sealed; /* as its buffer says */
    bool bulk_is_checked;
    struct dfs_buf *buf; /* referenced until the frame has left, then NULL */
    dfs_time_ns sent_at;
    uint64_t offset;           /* bytes sent before it in this direction */
    dfs_duration_ns delay;     /* added by a filter */
    struct sim_parcel *parcel; /* set while it passes ports; until then its time of arrival is not known */
    uint8_t bytes[];
};

/* A bulk frame that has not left the host yet. */
struct sim_sent {
    struct sim_sent *next;
    dfs_time_ns leave_at;
    struct dfs_buf *buf;
    uint8_t pool_class;
};

struct sim_conn;

/* One direction of a connection. The end that sends has it. The first cache line has what a delivery needs, the second
 * what sending needs, the last the rest. */
struct sim_pipe {
    struct sim_item arrive;     /* queued for the time of the oldest segment in flight */
    struct sim_segment *flight; /* segments given to the link, oldest first */
    struct sim_segment *flight_last;
    dfs_time_ns hold_until; /* nothing arrives before this time (sim_streams_stall) */
    bool arrive_queued;
    bool sent_queued;
    bool reader_waits; /* the sink had no room; waits for resume() */
    bool has_backlog;  /* so much waits here that its sender has stopped reading the opposite pipe */
    bool muted;
    bool was_cut; /* a cut has stalled it or used credit; if false, neither needs a look */

    struct sim_segment *queue;   /* segments that wait for room in flight */
    struct sim_segment *leaving; /* the first segment in flight that may not have left the host */
    size_t flight_bytes;         /* that the receiver has not read yet */
    size_t control_bytes;        /* control bytes that have not left */
    dfs_time_ns arrive_last;
    dfs_time_ns window_until; /* with slows_streams: TCP has sent all bytes by then */
    uint64_t frames;          /* sent so far */
    uint64_t frames_read;
    uint64_t frame_bytes; /* sent so far */

    struct sim_segment *queue_last;
    struct sim_sent *bulk; /* bulk frames in flight without EV_SENT yet */
    struct sim_sent *bulk_last;
    struct sim_item sent;    /* queued for the leaving of the oldest bulk frame */
    struct dfs_list stalled; /* in the world's list while it waits for a heal */
    dfs_time_ns stalled_at;
};

enum sim_endpoint_state {
    SIM_ENDPOINT_CONNECTING,
    SIM_ENDPOINT_OPEN,
    SIM_ENDPOINT_ENDING, /* the machine will get EV_CLOSED, and no other event before it */
    SIM_ENDPOINT_DEAD    /* the machine has closed it, has received EV_CLOSED, or has ended */
};

/* The end of a connection that one machine has. Every message needs its first cache line. */
struct sim_endpoint {
    struct sim_host *host;
    struct dfs_sink *sink;
    void *user;
    dfs_conn handle; /* 0: the machine does not know of it yet */
    enum sim_endpoint_state state;
    uint32_t life; /* the host's life in which the connection was made */
    uint8_t side;
    bool closed_queued;
    bool by_network;        /* the EV_CLOSED comes from the other host, so a cut loses it */
    bool gone;              /* its host went down without closing */
    enum dfs_status status; /* of the EV_CLOSED that is queued */
    struct sim_link *link;  /* over which it sends; NULL: no host has the other address */
    size_t credit_bytes;    /* how much it can still send while the way back is cut */
    struct sim_pipe out;
    struct sim_item closed;  /* queued for EV_CLOSED */
    struct dfs_list of_host; /* in host->ends while not dead */
};

enum sim_conn_stage { SIM_CONN_HELLO, SIM_CONN_ANSWER, SIM_CONN_REFUSED, SIM_CONN_FINISH, SIM_CONN_MADE };

struct sim_conn {
    uint64_t key;
    uint64_t number; /* in the world */
    enum sim_conn_stage stage;
    uint32_t queued; /* references: items in the queue or an inbox, and running loops */
    uint8_t pool_class;
    bool handshake_queued;
    bool node_given;
    enum dfs_role role_wanted;
    struct dfs_list of_world; /* in world->conns */
    struct dfs_id node_wanted;
    struct sim_endpoint end[2]; /* 0 has connected, 1 has accepted */
    struct sim_item handshake;
    struct dfs_list stalled; /* the handshake waits for a heal */
    dfs_time_ns stalled_at;
};

struct sim_slot {
    struct sim_endpoint *end; /* NULL: free */
    uint32_t generation;      /* generation and place make a dfs_conn */
    uint32_t free_next;       /* the next free slot; in a used slot the side of the end */
};
static_assert(sizeof(struct sim_slot) == 2 * sizeof(uint64_t), "four to a line of the cache");

extern const struct dfs_net_ops sim_net_ops;

void sim_pipe_on_arrive(struct sim_world *world, struct sim_pipe *pipe);
void sim_pipe_on_sent(struct sim_world *world, struct sim_pipe *pipe);
void sim_endpoint_on_closed(struct sim_world *world, struct sim_endpoint *end);
void sim_conn_on_handshake(struct sim_world *world, struct sim_conn *conn);
void sim_conn_item_drop(struct sim_world *world, struct sim_item *item);

/* How the streams of a host end when its machine is about to be destroyed. */
enum sim_streams_end { SIM_ENDS_SILENT, SIM_ENDS_RESET, SIM_ENDS_ORDERLY };
void sim_streams_host_down(struct sim_host *host, enum sim_streams_end how);

/* Lets streams go on after a partition was healed or a host came back. */
void sim_streams_heal(struct sim_world *world);
void sim_streams_free(struct sim_world *world);

#endif
