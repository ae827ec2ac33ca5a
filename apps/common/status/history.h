/*
 * history.h - throughput and latency of the last hour, sampled from the metadata server's metrics.
 */
#ifndef DFS_APPS_COMMON_STATUS_HISTORY_H
#define DFS_APPS_COMMON_STATUS_HISTORY_H

#include <jansson.h>
#include <stdint.h>

#define DFS_HISTORY_EVERY_S 10
#define DFS_HISTORY_SAMPLES (3600 / DFS_HISTORY_EVERY_S + 1)
#define DFS_HISTORY_METRICS 14

struct dfs_sample {
    uint64_t at_ms; /* monotonic */
    uint64_t values[DFS_HISTORY_METRICS];
};

/* All zeros is the empty history. */
struct dfs_history {
    struct dfs_sample ring[DFS_HISTORY_SAMPLES];
    uint64_t total;
};

/* metrics: an object of numbers by metric name. */
void dfs_history_add(struct dfs_history *history, uint64_t now_ms, const json_t *metrics);

/* An object of arrays with one element per interval, the oldest first. null: this server was not the leader throughout
 * the interval, or there was no request to time. */
json_t *dfs_history_json(const struct dfs_history *history, uint64_t now_ms);

#endif
