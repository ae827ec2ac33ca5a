/*
 * host_internal.h - structs of a host: its commands, disks, local files and partitions. Only files of net_sim include
 * it.
 */
#ifndef DFS_NET_SIM_HOST_INTERNAL_H
#define DFS_NET_SIM_HOST_INTERNAL_H

#include "net_sim/clock_sim.h"
#include "net_sim/faults.h"
#include "net_sim/world_internal.h"

/* With more steps of one host at one instant, the world assumes that its machine loops for ever, and asserts. */
#define SIM_STEPS_AT_ONCE_MAX 10000000u

struct sim_command {
    struct sim_item item;
    uint64_t id;
    uint32_t code;
    uint32_t life;
    const void *argument; /* points to the caller's memory or to `bytes` */
    uint8_t pool_class;
    alignas(16) uint8_t bytes[];
};

struct sim_local_pending {
    struct sim_item item;
    enum { SIM_LOCAL_PULL, SIM_LOCAL_PUSH, SIM_LOCAL_FINISH, SIM_LOCAL_WORK } verb;
    uint32_t life;
    uint64_t file;
    uint64_t offset;
    uint64_t token;
    struct dfs_buf *buf;
    size_t buf_offset;
    size_t count;
    void (*work)(void *job);
    void *job;
    bool commit;
    uint8_t pool_class;
};

/* After which steps observers are told: all, or only the present one. */
enum { SIM_HEARS_ALL = 1, SIM_HEARS_THIS = 2 };

/* A host. What a step needs is in the first three cache lines. */
struct sim_host {
    alignas(SIM_POOL_STEP) struct sim_world *world;
    void *machine; /* NULL: down */
    dfs_time_ns (*step)(void *machine, const struct dfs_event *event);
    struct sim_clock clock;

    bool held; /* paused, busy, or something waits; new items go to the inbox */
    bool wake_queued;
    bool start_queued;
    bool tick_waits; /* the inbox has the tick */
    bool listens;
    bool dark;             /* without power: no operating system refuses connections */
    bool hears_before;     /* an observer wants before_step for this host */
    uint8_t hears_after;   /* SIM_HEARS_ALL, SIM_HEARS_THIS */
    uint32_t hears_traces; /* bits of kinds */
    uint32_t index;
    uint32_t life;
    uint32_t slow_factor;
    dfs_duration_ns step_cost_ns; /* at the present speed; 0: no time */
    dfs_time_ns deadline;         /* in the world's time; DFS_NEVER: none */
    dfs_time_ns deadline_mono;    /* as the machine returned it */
    dfs_time_ns stepped_at;
    uint32_t steps_at_once;
    struct dfs_heap_item timer;

    size_t release_count;
    struct sim_slot *slots;
    uint32_t slot_count;
    uint32_t slot_free;
    uint32_t hears_disk_done; /* bits of verbs */
    struct sim_link **links;  /* by the index of the other host; NULL: not used yet */
    size_t link_count;
    void *user;
    uint64_t key;
    struct sim_disk *disk;
    struct sim_log *log;

    bool exhausted;  /* no descriptors: it neither accepts nor connects */
    bool redirected; /* what it sends to redirect_of arrives at redirect_to */
    struct dfs_addr redirect_of;
    struct dfs_addr redirect_to;
    dfs_duration_ns step_cost_full_ns; /* at full speed */
    dfs_time_ns busy_until;
    uint32_t pauses;
    struct sim_item *inbox;
    struct sim_item *inbox_last;
    size_t inbox_datagrams;
    struct dfs_list ends;
    uint64_t random_numbers[DFS_RNG_PURPOSE_COUNT + 1]; /* the last one counts for all unknown purposes */
    uint64_t local_number;
    uint64_t log_number;
    struct dfs_addr addr;
    struct dfs_peer peer;
    const struct sim_local_ops *local;
    void *local_arg;
    struct sim_item start;
    struct sim_item tick;
    struct sim_item wake;
    struct dfs_env env;
    struct sim_machine_ops ops;
    void *ops_arg;
    uint32_t zone;
    uint32_t site;
    uint64_t port_bytes_per_second;
    struct sim_port *port_out; /* NULL: not used yet */
    struct sim_port *port_in;
    struct dfs_buf **release; /* references to drop when the step has returned */
    size_t release_capacity;
    char *name;
    uint32_t replacements; /* each has begun a new `life` */
    bool (*defers)(struct sim_host *host, uint32_t code);
    struct sim_item *deferred; /* commands, oldest first */
    struct sim_item *deferred_last;
    struct dfs_cluster_map map; /* as its machines last reported it */
};

static_assert(offsetof(struct sim_host, release_count) == (size_t)2 * SIM_POOL_STEP, "lines of the cache");

/* The host at this address, as `host` resolves it. NULL: there is none. */
struct sim_host *sim_host_resolve(const struct sim_host *host, const struct dfs_addr *addr);

/* Steps the machine of a running host. `detail` goes into the trace hash. */
void sim_host_step(struct sim_host *host, struct dfs_event *event, uint64_t detail);

void sim_host_on_start(struct sim_host *host);
void sim_host_on_timer(struct sim_host *host); /* called by the heap of timers, perhaps before the deadline */
void sim_host_on_tick(struct sim_host *host);  /* called for a tick in the inbox */
void sim_host_on_wake(struct sim_host *host);
void sim_host_on_command(struct sim_world *world, struct sim_command *command);
void sim_host_hold(struct sim_host *host,
                   struct sim_item *item); /* puts the item into the inbox; may drop a datagram */
void sim_host_free(struct sim_host *host);
void sim_host_hearing(struct sim_host *host); /* asks observers which reports about it they want */
void sim_host_buf_release(struct sim_host *host, struct dfs_buf *buf);

/* Disks ------------------------------------------------------------------------------------------------------------ */

extern const struct dfs_disk_ops sim_disk_ops;

struct sim_disk_pending;
void sim_disk_on_done(struct sim_world *world, struct sim_disk_pending *pending);
void sim_disk_item_drop(struct sim_world *world, struct sim_item *item);
void sim_disk_crash(struct sim_disk *disk, enum sim_unsynced mode);
void sim_disk_settle(struct sim_disk *disk); /* completes all operations and puts everything on stable storage */
void sim_disk_free(struct sim_disk *disk);
void sim_disks_suffix(struct sim_world *world, uint64_t suffix); /* the disks' part of sim_world_suffix */

/* Logs ------------------------------------------------------------------------------------------------------------- */

extern const struct dfs_log_ops sim_log_ops;

struct sim_log_pending;
void sim_log_on_item(struct sim_log_pending *pending);
void sim_log_on_end(struct sim_log_pending *pending);
void sim_log_item_drop(struct sim_item *item);
void sim_log_free(struct sim_log *log);

/* Local files ------------------------------------------------------------------------------------------------------ */

extern const struct dfs_local_ops sim_local_env_ops;
extern const struct dfs_local_ops sim_local_env_ops_with_threads;

void sim_local_on_done(struct sim_world *world, struct sim_local_pending *pending);
void sim_local_item_drop(struct sim_world *world, struct sim_item *item);

/* Partitions ------------------------------------------------------------------------------------------------------- */

struct sim_partition {
    struct sim_partition *next;
    sim_partition_id id;
    bool one_way;
    bool is_firewall;
    size_t mtu_bytes; /* it stops only larger frames; 0: all */
    uint64_t hits;    /* how often something was stopped by it */
    size_t host_count;
    uint16_t group_of[]; /* by host index: the number of its group from 1; 0: none */
};

bool sim_partition_looks(const struct sim_host *from, const struct sim_host *to);

static inline bool sim_blocked(const struct sim_host *from, const struct sim_host *to)
{
    return from->world->partitions != NULL && sim_partition_looks(from, to);
}

#endif
