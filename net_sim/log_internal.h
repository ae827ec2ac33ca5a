/*
 * log_internal.h - structs of simulated logs and of their operations under way. Only files of net_sim include it.
 */
#ifndef DFS_NET_SIM_LOG_INTERNAL_H
#define DFS_NET_SIM_LOG_INTERNAL_H

#include "net_sim/host_internal.h"
#include "net_sim/log_state.h"

struct sim_log_pending {
    struct sim_item item; /* the operation on its way there, then its answer on its way back */
    struct sim_item end;  /* the server stops to wait */
    struct sim_log *log;
    struct sim_host *host;
    uint32_t member; /* that was asked */
    uint32_t life;
    uint32_t tries;  /* while something stopped it */
    uint64_t number; /* counts the operations of the host from 1 */
    dfs_time_ns submitted_at;
    enum dfs_log_verb verb;
    enum dfs_status status;
    enum sim_log_fault fault;
    uint64_t token;
    uint64_t batch_number;
    bool replaces;
    struct dfs_id server;
    struct sim_log_record term; /* READ: as shown, once it is done; also `beat` */
    struct sim_log_record beat;
    struct sim_log_record claim;
    struct sim_log_record news;
    struct sim_log_batch *batch; /* APPEND */
    struct dfs_buf *buf;         /* READ; the machine has it as long as it waits */
    size_t room;
    uint64_t first;
    uint64_t last;
    struct sim_log_batch **shown; /* READ: the batches of the answer */
    size_t shown_count;
    struct sim_log_told *told; /* TELL */
    size_t told_count;
    struct sim_log_record replaced;
    uint64_t revision;
    bool is_done;       /* carried out */
    bool is_dropped;    /* it never arrives */
    bool is_answered;   /* the machine has its answer, or it lies in the host's inbox */
    uint8_t references; /* of items that are in the queue or in the inbox */
    uint8_t pool_class;
};

struct sim_log_active {
    struct sim_rule base;
    struct sim_log_rule rule;
};

struct sim_log {
    struct sim_log *next; /* of the world */
    struct sim_world *world;
    struct sim_host *place; /* of the first member */
    struct sim_host *places[SIM_LOG_MEMBERS_MAX];
    struct sim_host *hosts[SIM_LOG_MEMBERS_MAX]; /* as in struct sim_log_seat */
    uint32_t removed_in[SIM_LOG_MEMBERS_MAX];    /* that life of its host; 0: never */
    uint32_t members;
    uint32_t failed_members;
    bool is_spread;
    bool is_down[SIM_LOG_MEMBERS_MAX];
    uint8_t *asks; /* by the index of a host: the member that it asks at present */
    size_t asks_count;
    struct sim_log_options options;
    struct sim_log_state state;
    bool has_majority;
    bool is_full;       /* by a fault */
    bool is_over_quota; /* the alarm, which only an operator could end */
    uint64_t expires_s; /* the clients' certificates; 0: they have none */
    dfs_time_ns automatic_at;
    uint64_t automatic_revision; /* what the automatic compaction discards then */
    struct sim_rules rules;      /* of struct sim_log_active */
    uint64_t operations;
};

static inline struct sim_log_pending *sim_log_pending_of(struct sim_item *item)
{
    return item->kind == SIM_ITEM_LOG ? dfs_container_of(item, struct sim_log_pending, item)
                                      : dfs_container_of(item, struct sim_log_pending, end);
}

static inline struct sim_host *sim_log_member_of(const struct sim_log_pending *pending)
{
    return pending->log->places[pending->member];
}

/* log_faults.c: gives a new operation the fault of the first rule that hits it. */
void sim_log_rules_apply(struct sim_log_pending *pending);

#endif
