/*
 * clients.h - the embedded clients, and the calls that the gateway makes to them.
 *
 * A command steps its client at once. Whatever a client reports is queued until s3_clients_run, so the gateway never
 * acts while a client is in a step.
 */
#ifndef DFS_CORE_S3_SERVER_CLIENTS_H
#define DFS_CORE_S3_SERVER_CLIENTS_H

#include "core/base/map.h"
#include "core/s3/format/checksum.h"
#include "core/s3/server/spool.h"
#include "core/s3/format/text.h"

struct s3_clients {
    const struct dfs_env *env;
    const struct dfs_client_config *config;
    struct dfs_trace_ops trace;
    struct dfs_event tick; /* has the time of this step */
    struct dfs_list all;
    struct dfs_list reports;
    struct dfs_map connections;
    struct dfs_map calls;
    uint64_t last_id;
    bool is_closing; /* the env is gone, so commands are dropped */
};

struct s3_client {
    struct dfs_list link; /* clients->all */
    struct s3_clients *clients;
    struct dfs_client *machine;
    dfs_time_ns deadline;
    struct dfs_list connections;
};

struct s3_call;

/* The call has ended, and may be started again or freed. result->item has no texts. */
typedef void (*s3_call_done)(struct s3_call *call, const struct dfs_client_result *result);

/* All zeros is a call that is not running. */
struct s3_call {
    uint64_t id; /* 0: it is not running. Also the number of its source or sink */
    struct s3_client *client;
    s3_call_done done;
    struct s3_spool *spool; /* the source of a PUT, or the sink of a GET */
    uint64_t spool_offset;  /* where the GET's first byte goes */
    struct s3_text *text;   /* replaces the spool, unless it is NULL. A GET must be ordered */
    struct s3_hash *hash;   /* likewise, and only for a GET */
};

/* The caller keeps the arguments. */
void s3_clients_init(struct s3_clients *clients, const struct dfs_env *env, const struct dfs_client_config *config);
void s3_clients_close(struct s3_clients *clients); /* frees all clients; running calls never end */

/* A client lasts as long as the gateway, because the transport may still hold its buffers. */
struct s3_client *s3_client_new(struct s3_clients *clients);

/* Call it first in each step. It passes network events to their clients. */
void s3_clients_on_event(struct s3_clients *clients, const struct dfs_event *event);
/* Ticks the clients that are due, and delivers what they have reported. */
void s3_clients_run(struct s3_clients *clients);
dfs_time_ns s3_clients_deadline(const struct s3_clients *clients);

/* Fills in the source of a PUT and the sink of a GET. */
void s3_call_start(struct s3_client *client, struct s3_call *call, enum dfs_client_command code, const void *argument,
                   s3_call_done done);
/* `done` is not called. Harmless if it is not running. */
void s3_call_cancel(struct s3_call *call);
/* A command whose answer does not matter. */
void s3_client_tell(struct s3_client *client, enum dfs_client_command code, const void *argument);

/* The request for a file or directory that may be an object. */
struct dfs_m_look s3_look_request(const char *path, bool is_directory);
bool s3_is_absent(enum dfs_status status);

#endif
