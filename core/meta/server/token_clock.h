/*
 * token_clock.h - keeps the clock by which tokens are judged (core/base/token_clock.h), and says when data servers have to be told it.
 */
#ifndef DFS_CORE_META_SERVER_TOKEN_CLOCK_H
#define DFS_CORE_META_SERVER_TOKEN_CLOCK_H

#include "core/base/token_clock.h"

struct dfs_meta;

/* By how much tokens last longer than they say. */
dfs_duration_ns meta_tokens_late(const struct dfs_meta *meta);

/* The two as JOINED_2 and POSITION carry them. */
uint64_t meta_token_wall_ms(const struct dfs_meta *meta);
uint64_t meta_token_away_ms(const struct dfs_meta *meta);

/* Auth has answered, or does not. true: that is new, and data servers have to be told. */
bool meta_token_clock_auth(struct dfs_meta *meta, bool answers);

/* true: data servers have to be told, because metadata's clock was set, or because their clocks may have drifted by now. */
bool meta_token_clock_moved(struct dfs_meta *meta);

#endif
