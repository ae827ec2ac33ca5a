#include "core/s3/server/states.h"

#include "core/env/derived.h"
#include "core/s3/server/exchange.h"

static const char *const names[S3_STATE_COUNT] = {"NEW",     "AUTHENTICATING", "RECEIVING", "ASKING", "STREAMING",
                                                  "STORING", "CLONING",        "SENDING",   "DONE",   "FAILED"};

#define TO(state) (1u << S3_IS_##state)
/* X(state, its successors if all goes well, the events that fail it) */
#define STEPS(X) \
    X(AUTHENTICATING, TO(RECEIVING) | TO(ASKING) | TO(DONE), "error closed timeout") \
    X(RECEIVING, TO(ASKING) | TO(STREAMING) | TO(STORING) | TO(DONE), "error closed timeout") \
    X(ASKING, TO(RECEIVING) | TO(STORING) | TO(CLONING) | TO(SENDING) | TO(DONE), "error closed timeout") \
    X(STREAMING, TO(ASKING) | TO(STORING), "error closed timeout") \
    X(STORING, TO(ASKING) | TO(DONE), "error closed") \
    X(CLONING, TO(ASKING) | TO(DONE), "error closed timeout") \
    X(SENDING, TO(DONE), "error closed timeout")

#define EDGES(state, next, failures) [S3_IS_##state] = (next) | TO(FAILED),
#define PATHS(state, next, failures) {S3_IS_##state, "ready", next}, {S3_IS_##state, failures, TO(FAILED)},
static const uint32_t edges[S3_STATE_COUNT] = {[S3_IS_NEW] = TO(AUTHENTICATING), STEPS(EDGES)};
static const struct dfs_path paths[] = {{S3_IS_NEW, "request", TO(AUTHENTICATING)}, STEPS(PATHS)};
static const struct dfs_gate gate = {"s3_request",   names,           edges,
                                     S3_STATE_COUNT, "an S3 request", DFS_GATE_PATHS(paths)};

const struct dfs_gate *const dfs_s3_gates[] = {&gate, NULL};

void s3_enter(struct s3_exchange *exchange, enum s3_state state, const char *event)
{
    if (exchange->state < S3_IS_DONE)
        dfs_derived_follow(&exchange->s3->env, &gate, &exchange->state, state, event);
}
