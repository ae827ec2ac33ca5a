/*
 * replication.h - the number of replicas that an operator has chosen for a version.
 *
 * Repair and trimming follow `copies_wanted` of a block's origin, the version for which it was uploaded. A *choice* of
 * N promises that this is at least N for all blocks of a version. It also records how N compared with the cluster's
 * setting when it was made:
 *
 *   equal  the file follows the cluster: its next content has no choice, unless it reuses blocks
 *   above  every later version of the file gets N, or the setting if that is higher by then
 *   below  every later version gets N, and the file never counts as low
 */
#ifndef DFS_CORE_META_STATE_REPLICATION_H
#define DFS_CORE_META_STATE_REPLICATION_H

#include <stdint.h>

/* A choice is 0 (none), or N with at most one of the two flags. This is a disk format. */
#define META_CHOICE_REPLICAS 15u
#define META_CHOICE_ABOVE 16u
#define META_CHOICE_BELOW 32u

static inline uint8_t meta_choice_of(uint32_t replicas, uint32_t setting)
{
    return (uint8_t)(replicas | (replicas > setting ? META_CHOICE_ABOVE : replicas < setting ? META_CHOICE_BELOW : 0));
}

static inline uint8_t meta_choice_replicas(uint8_t choice)
{
    return (uint8_t)(choice & META_CHOICE_REPLICAS);
}

/* For new blocks. No block of the version is lowered below this. */
static inline uint8_t meta_choice_wanted(uint8_t choice, uint32_t setting)
{
    const uint8_t replicas = meta_choice_replicas(choice);

    return (choice & META_CHOICE_BELOW) != 0 || replicas > setting ? replicas : (uint8_t)setting;
}

#endif
