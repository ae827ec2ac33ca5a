/* combinations.h - runs the body of a loop for every combination of the choices that it makes. */
#ifndef DFS_TESTS_SUPPORT_COMBINATIONS_H
#define DFS_TESTS_SUPPORT_COMBINATIONS_H

#include <stdint.h>

/* It starts zeroed. Every round must make the same choices in the same order. */
struct combinations {
    uint64_t round;
    uint64_t rest;  /* the digits of `round` that this round has not used yet */
    uint64_t total; /* the product of its choices so far */
};

static inline bool combinations_next(struct combinations *all)
{
    if (all->total > 0 && ++all->round == all->total)
        return false;
    all->rest = all->round;
    all->total = 1;
    return true;
}

/* From 0 to count - 1. */
static inline unsigned choose(struct combinations *all, unsigned count)
{
    const unsigned choice = (unsigned)(all->rest % count);

    all->rest /= count;
    all->total *= count;
    return choice;
}

static inline bool either(struct combinations *all)
{
    return choose(all, 2) == 1;
}

#endif
