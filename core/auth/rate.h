/*
 * rate.h - how often a user or an address may try: a credit of time for each key, in a table of bounded size.
 *
 * Each try costs window/rate of credit. Credit comes back with time, up to one window. A new key has a full window. When the table is full, the
 * key that tried least recently is forgotten. To make the table forget a user, an attacker would have to try as many others, which the limit of
 * his address forbids.
 */
#ifndef DFS_CORE_AUTH_RATE_H
#define DFS_CORE_AUTH_RATE_H

#include "core/base/list.h"
#include "core/base/map.h"
#include "core/base/time.h"

#define DFS_AUTH_RATE_KEY_BYTES 16

struct dfs_auth_rate {
    struct dfs_map entries;
    struct dfs_list order; /* the least recent first */
    size_t entries_max;
    dfs_duration_ns window_ns;
};

void dfs_auth_rate_init(struct dfs_auth_rate *rate, size_t entries_max, dfs_duration_ns window_ns, uint64_t seed);
void dfs_auth_rate_close(struct dfs_auth_rate *rate);

/* Takes `cost_ns`, at most a window, of the key's credit. false: too little is left; there will be enough after *ret_wait_ns. */
bool dfs_auth_rate_take(struct dfs_auth_rate *rate, const uint8_t key[DFS_AUTH_RATE_KEY_BYTES], dfs_duration_ns cost_ns,
                        dfs_time_ns now, dfs_duration_ns *ret_wait_ns);

/* Gives the credit back, because the try was a good one. */
void dfs_auth_rate_give(struct dfs_auth_rate *rate, const uint8_t key[DFS_AUTH_RATE_KEY_BYTES],
                        dfs_duration_ns cost_ns);

#endif
