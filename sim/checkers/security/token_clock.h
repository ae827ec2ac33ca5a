/*
 * token_clock.h - until when a server may accept a token, as the checker `authority` reckons it.
 *
 * All servers judge by metadata's wall clock. A token may last longer than it says by the time since the last answer of
 * auth to metadata, but by DFS_TOKEN_LATE_S at most. Data servers go by what metadata has told them.
 */
#ifndef SIM_CHECKERS_TOKEN_CLOCK_H
#define SIM_CHECKERS_TOKEN_CLOCK_H

#include "core/base/token_clock.h"
#include "sim/world/state.h"

struct sim_token_clock {
    struct dfs_token_clock *told; /* by number of the data server; `at` is the world's time */
    /* When each metadata server last got the keys from each auth server. A brief return of auth may escape some. */
    dfs_time_ns answered_at[SIM_METADATA_MAX][2];
    /* The later of the two auth servers' second-to-last answers. A last answer may still wait for the journal. */
    dfs_time_ns answered_before[SIM_METADATA_MAX];
};

void sim_token_clock_init(struct sim_token_clock *clock, const struct sim_run *run);
void sim_token_clock_close(struct sim_token_clock *clock);

/* Metadata receives the keys of auth. */
void sim_token_clock_answered(struct sim_token_clock *clock, const struct sim_run *run, const struct sim_message *keys);

/* The message tells a data server the clock: remembers it when it is delivered. Reports it when it is sent and is
 * wrong. */
void sim_token_clock_told(struct sim_token_clock *clock, struct sim_run *run, const struct sim_seen *seen,
                          unsigned when);

/* Tells whether the server may accept a token with this end now. */
bool sim_token_clock_allows(const struct sim_token_clock *clock, const struct sim_run *run, struct sim_host *host,
                            uint64_t expires_s);

#endif
