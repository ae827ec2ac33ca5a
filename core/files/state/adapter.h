/*
 * adapter.h - the client machine inside, and the world that it sees.
 *
 * Connections, random numbers and traces of the client are those of the outer env. Its local files are here: a `files_pipe` is a source or a sink, a `files_call`
 * is a command. Nothing here steps the client at once. What is asked of it waits until dfs_files_adapter_run, so that no module is entered while it runs.
 *
 * Commands of client.h from outside go to the same client. Numbers tell them apart: ours begin with FILES_OWN.
 */
#ifndef DFS_CORE_FILES_STATE_ADAPTER_H
#define DFS_CORE_FILES_STATE_ADAPTER_H

#include "core/base/map.h"
#include "core/client/client.h"

#define FILES_OWN (UINT64_C(0xF11E) << 48)
#define FILES_OWN_MASK (UINT64_C(0xFFFF) << 48)

struct files_adapter {
    struct dfs_env env; /* the outer one */
    struct dfs_trace_ops trace;
    struct dfs_client *client;
    dfs_time_ns deadline;  /* of the client */
    struct dfs_list posts; /* events for the client */
    struct dfs_map calls;
    struct dfs_map pipes;
    void (*recall)(struct files_adapter *adapter, const struct dfs_m_recall *recall);
    uint64_t last; /* number of a call or pipe */
};

/* A command of the client that is not answered yet. */
struct files_call {
    uint64_t number; /* 0: none runs */
    /* It is answered, and may be started again or freed. */
    void (*done)(struct files_call *call, const struct dfs_client_result *result);
};

struct files_pipe;

/* Bytes that the client wants of a source: dfs_files_pulled answers. The buffer is there until then. */
struct files_pull {
    uint64_t token;
    uint64_t offset;
    struct dfs_buf *buf;
    size_t buf_offset;
    size_t bytes;
};
/* Bytes that the client gives to a sink: dfs_files_pushed answers. */
struct files_push {
    uint64_t token;
    uint64_t offset;
    struct dfs_buf *buf; /* whoever wants to keep it takes a reference */
    size_t buf_offset;
    size_t bytes;
};
struct files_pipe_ops {
    void (*pull)(struct files_pipe *pipe, const struct files_pull *pull);
    void (*push)(struct files_pipe *pipe, const struct files_push *push);
};
struct files_pipe {
    uint64_t number; /* 0: closed */
    const struct files_pipe_ops *ops;
};

void dfs_files_adapter_init(struct files_adapter *adapter, const struct dfs_client_config *config,
                            const struct dfs_env *env);
void dfs_files_adapter_close(struct files_adapter *adapter);

/* Gives the client an event of the outer world. */
void dfs_files_adapter_step(struct files_adapter *adapter, const struct dfs_event *event);
/* Gives it all that waits, and a tick if its deadline has come. */
void dfs_files_adapter_run(struct files_adapter *adapter, dfs_time_ns mono, dfs_wall_ns wall);

/* Starts a command of those that this folder uses; `argument` is copied. */
void dfs_files_call_start(struct files_adapter *adapter, struct files_call *call, enum dfs_client_command code,
                          const void *argument,
                          void (*done)(struct files_call *call, const struct dfs_client_result *result));
/* The same, and nobody hears of its end. */
void dfs_files_tell(struct files_adapter *adapter, enum dfs_client_command code, const void *argument);
/* Cancels it; `done` is not called. Harmless when none runs. */
void dfs_files_call_drop(struct files_adapter *adapter, struct files_call *call);
static inline bool dfs_files_call_runs(const struct files_call *call)
{
    return call->number != 0;
}

void dfs_files_pipe_open(struct files_adapter *adapter, struct files_pipe *pipe, const struct files_pipe_ops *ops);
/* Whatever still comes is answered with ABORTED. Harmless when closed. */
void dfs_files_pipe_close(struct files_adapter *adapter, struct files_pipe *pipe);
void dfs_files_pulled(struct files_adapter *adapter, uint64_t token, uint64_t count, enum dfs_status status);
void dfs_files_pushed(struct files_adapter *adapter, uint64_t token, enum dfs_status status);

#endif
