/*
 * choice.h - which packs to rewrite or to erase next. It changes nothing.
 */
#ifndef DFS_CORE_DATA_STORE_PACKS_CHOICE_H
#define DFS_CORE_DATA_STORE_PACKS_CHOICE_H

#include "core/data/store/packs/table.h"

/* What rewrites would free if space stayed short. Takes linear time. */
uint64_t data_packs_reclaimable(const struct data_packs *packs);

/*
 * Returns how many sources it has stored; what they still need fits in one pack. In order of preference:
 *
 *   - a pack in which an audit has found damage;
 *   - packs of which nothing is needed, since removing them takes no space;
 *   - the emptiest pack that is half dead, has some dead bytes while space is short, cannot be erased in place, or
 *     keeps too many deletions alive;
 *   - small packs, once there are several.
 *
 * Space is short while dead bytes exceed 1.5 times what new blocks may still take, and until `short_until`.
 * Takes linear time.
 */
uint32_t data_packs_choose(const struct data_packs *packs, struct data_pack **ret_sources, uint32_t most);

/* The pack whose dead records are to be overwritten now, or NULL. The latest deletion comes first, since somebody may
 * have purged that file. Takes linear time. */
struct data_pack *data_packs_choose_erasure(const struct data_packs *packs);

#endif
