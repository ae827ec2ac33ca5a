#include "core/meta/reclaim/queue.h"

#include "core/base/assert.h"
#include "core/base/mem.h"

static bool precedes(const struct meta_candidate *a, const struct meta_candidate *b)
{
    if (a->rank != b->rank)
        return a->rank < b->rank;
    return a->removed_ms != b->removed_ms ? a->removed_ms < b->removed_ms : a->version < b->version;
}

void meta_candidates_push(struct meta_candidates *candidates, struct meta_candidate candidate)
{
    size_t at = candidates->count++;

    if (at == candidates->room) {
        candidates->room = 2 * at + 1;
        candidates->at = dfs_realloc_array(candidates->at, candidates->room, sizeof candidate);
    }
    for (; at > 0 && precedes(&candidate, &candidates->at[(at - 1) / 2]); at = (at - 1) / 2)
        candidates->at[at] = candidates->at[(at - 1) / 2];
    candidates->at[at] = candidate;
}

struct meta_candidate meta_candidates_pop(struct meta_candidates *candidates)
{
    DFS_ASSERT(candidates->count > 0);
    struct meta_candidate *all = candidates->at;
    const struct meta_candidate first = all[0];
    const struct meta_candidate last = all[--candidates->count];
    size_t at = 0;

    for (size_t child; (child = 2 * at + 1) < candidates->count; at = child) {
        child += child + 1 < candidates->count && precedes(&all[child + 1], &all[child]);
        if (!precedes(&all[child], &last))
            break;
        all[at] = all[child];
    }
    all[at] = last;
    return first;
}
