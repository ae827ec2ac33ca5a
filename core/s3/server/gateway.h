/* gateway.h - struct dfs_s3: the parts that all requests share. */
#ifndef DFS_CORE_S3_SERVER_GATEWAY_H
#define DFS_CORE_S3_SERVER_GATEWAY_H

#include "core/base/times.h"
#include "core/s3/server/settings.h"

#define S3_OPERATIONS_MAX 64

struct s3_counters {
    uint64_t errors[S3_CODE_COUNT];
    struct dfs_times times[S3_OPERATIONS_MAX]; /* until the status was known */
    uint64_t received_bytes;
    uint64_t sent_bytes;
    uint64_t broken;
    uint64_t expired;
};

struct dfs_s3 {
    struct dfs_env env;
    struct dfs_s3_config config;
    struct dfs_stall stall;
    struct client_clock clock; /* in fair time */
    uint64_t seed;             /* secret */
    uint64_t run;              /* random, for request IDs */
    struct s3_hashes *hashes;
    struct s3_known_digest *digests; /* the cache of digests.h; NULL: it is empty */
    struct s3_buffers buffers;
    struct s3_clients clients;
    struct s3_accounts accounts;
    struct s3_keys keys;
    struct s3_settings *settings;
    struct s3_sweeper *sweeper;
    struct s3_janitor *janitor;
    struct s3_probe *probe;
    struct dfs_map exchanges_by_id;
    struct dfs_list exchanges;
    struct dfs_list streams; /* exchanges whose upload has filled its window */
    struct s3_counters counters;
};

#endif
