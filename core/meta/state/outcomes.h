/*
 * outcomes.h - what requests that changed something were answered, so that a repetition gets the same answer.
 *
 * Pure. The newest META_OUTCOMES_MAX are remembered.
 */
#ifndef DFS_CORE_META_STATE_OUTCOMES_H
#define DFS_CORE_META_STATE_OUTCOMES_H

#include "core/base/id.h"
#include "core/base/list.h"
#include "core/base/map.h"

/* A client repeats a request that was not answered within its request timeout. At 1,000 changes a second this is a minute, and a commit is remembered by its
 * version for as long as that lives. 5 MB. */
#define META_OUTCOMES_MAX 65536

struct meta_outcome {
    struct dfs_list age; /* oldest first */
    struct dfs_id operation;
    uint64_t version;
    uint32_t blocks;
    uint8_t status;
    union {
        uint8_t replicas_durable; /* of a commit */
        uint8_t has_words;        /* of other requests: the reply had words of its own, which decides its reason */
    };
};

struct meta_outcomes {
    struct dfs_map by_operation;
    struct dfs_list all; /* meta_outcome.age */
    uint64_t count;
    struct dfs_list *next; /* where meta_outcomes_next goes on */
};

void meta_outcomes_init(struct meta_outcomes *outcomes);
void meta_outcomes_close(struct meta_outcomes *outcomes);

/* Remembers a copy of it (`age` is ignored); an operation that is known keeps its first outcome. */
void meta_outcomes_add(struct meta_outcomes *outcomes, const struct meta_outcome *outcome);
/* NULL: this operation has changed nothing, or too long ago. */
const struct meta_outcome *meta_outcomes_find(const struct meta_outcomes *outcomes, const struct dfs_id *operation);

/* Goes through all of them from the oldest on, however many steps that takes: what is forgotten meanwhile is left out, what is added is met. One caller at a
 * time. NULL: the end. */
void meta_outcomes_first(struct meta_outcomes *outcomes);
const struct meta_outcome *meta_outcomes_next(struct meta_outcomes *outcomes);

#endif
