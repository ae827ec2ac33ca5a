/* states.h - what a request is waiting for, as a derived state machine (core/env/derived.h). */
#ifndef DFS_CORE_S3_SERVER_STATES_H
#define DFS_CORE_S3_SERVER_STATES_H

#include "core/base/gate.h"

enum s3_state {
    S3_IS_NEW,
    S3_IS_AUTHENTICATING,
    S3_IS_RECEIVING,
    S3_IS_ASKING,
    S3_IS_STREAMING,
    S3_IS_STORING,
    S3_IS_CLONING,
    S3_IS_SENDING,
    S3_IS_DONE,
    S3_IS_FAILED,
    S3_STATE_COUNT
};

/* Ends with NULL. */
extern const struct dfs_gate *const dfs_s3_gates[];

struct s3_exchange;

/* Traces the transition, unless the request is already done or has failed. */
void s3_enter(struct s3_exchange *exchange, enum s3_state state, const char *event);

#endif
