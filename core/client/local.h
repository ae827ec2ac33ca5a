/*
 * local.h - reads of sources, writes to sinks and work on frames that the host has not finished yet.
 *
 * A transfer keeps its buffer until the host answers, even if its owner has left: the host reads or writes that memory.
 */
#ifndef DFS_CORE_CLIENT_LOCAL_H
#define DFS_CORE_CLIENT_LOCAL_H

#include "core/base/buf.h"
#include "core/env/env.h"

struct client_transfers {
    const struct dfs_env *env;
    const struct dfs_env *inner; /* inner.h */
    struct client_transfer **slots;
    uint32_t slots_count;
    uint32_t slots_room;
    uint32_t free; /* first free slot; UINT32_MAX: none */
};

/* CPU work that the host may do in another thread. */
struct client_job {
    bool is_running;                         /* the host has it */
    void (*release)(struct client_job *job); /* called once for each accepted offer, after `done` */
};

/* One pull, push, finish or offload. */
struct client_transfer {
    struct dfs_list link;       /* owner->running */
    struct client_local *owner; /* NULL: it has left */
    uint32_t slot;
    uint32_t generation; /* with the slot it is the token of the answer; 0 is none */
    uint32_t next_free;
    bool busy;
    uint32_t tag; /* the owner's */
    struct dfs_buf *buf;
    struct client_job *job; /* of an offload; otherwise NULL */
};

/* The transfers of one block or command. */
struct client_local {
    struct client_transfers *transfers;
    struct dfs_list running;
    void *user;
    /* The host has answered. The transfer has left `running`; its buffer is valid during the call, unless `done` takes a reference. */
    void (*done)(void *user, struct client_transfer *transfer, const struct dfs_event *event);
};

void dfs_client_transfers_init(struct client_transfers *transfers, const struct dfs_env *env);
void dfs_client_transfers_close(struct client_transfers *transfers); /* the host answers no more */
void dfs_client_transfers_on_event(struct client_transfers *transfers, const struct dfs_event *event);

void dfs_client_local_init(struct client_local *local, struct client_transfers *transfers, void *user,
                           void (*done)(void *, struct client_transfer *, const struct dfs_event *));
void dfs_client_local_leave(struct client_local *local); /* `done` is not called for what is still running */
static inline bool dfs_client_local_is_busy(const struct client_local *local)
{
    return !dfs_list_empty(&local->running);
}

/* Each takes its own reference of `buf`. */
void dfs_client_pull(struct client_local *local, uint64_t source, uint64_t offset, struct dfs_buf *buf,
                     size_t buf_offset, size_t length, uint32_t tag);
void dfs_client_push(struct client_local *local, uint64_t sink, uint64_t offset, struct dfs_buf *buf, size_t buf_offset,
                     size_t length);
void dfs_client_finish(struct client_local *local, uint64_t sink, bool commit);

/* Offers work(job), which covers `bytes` bytes, to the host. false: the caller must do it. */
bool dfs_client_offload(struct client_local *local, struct client_job *job, void (*work)(void *job), size_t bytes);

#endif
