/*
 * choice.h - which packs to rewrite next. It changes nothing.
 */
#ifndef DFS_CORE_DATA_STORE_PACKS_CHOICE_H
#define DFS_CORE_DATA_STORE_PACKS_CHOICE_H

#include "core/data/store/packs/table.h"

/* What rewrites would free if space stayed short. Takes linear time. */
uint64_t data_packs_reclaimable(const struct data_packs *packs);

/*
 * Returns how many sources it has stored; what they still need fits in one pack. In order of preference:
 *
 *   - packs of which nothing is needed, since removing them takes no space;
 *   - the emptiest pack that is half dead, or due to be erased, or that has some dead bytes while space is short;
 *   - small packs, once there are several.
 *
 * Space is short while there are more dead bytes than new blocks may still take, and until `short_until`.
 * Takes linear time.
 */
uint32_t data_packs_choose(const struct data_packs *packs, struct data_pack **ret_sources, uint32_t most);

#endif
