/* queue.h - the versions of one account under one limit, the least valuable first. */
#ifndef DFS_CORE_META_RECLAIM_QUEUE_H
#define DFS_CORE_META_RECLAIM_QUEUE_H

#include "core/meta/state/namespace.h"

struct meta_candidate {
    uint64_t removed_ms;
    uint64_t version; /* shows whether the slot still holds the same one */
    meta_version_no slot;
    uint32_t rank;
};

/* A binary heap. Unlike base/heap.h, it needs no link in each version. */
struct meta_candidates {
    struct meta_candidate *at; /* at[0] is the first; the owner frees it */
    size_t count;
    size_t room;
};

void meta_candidates_push(struct meta_candidates *candidates, struct meta_candidate candidate);
struct meta_candidate meta_candidates_pop(struct meta_candidates *candidates); /* it is not empty */

#endif
