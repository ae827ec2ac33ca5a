/*
 * earlier.h - all that a data server knows about the stores of earlier releases. They are read as they are.
 */
#ifndef DFS_CORE_DATA_STORE_EARLIER_H
#define DFS_CORE_DATA_STORE_EARLIER_H

#include "core/data/store/packs/table.h"

/* Whether a marker of this format belongs to a store from before packs. The first log converts it. */
bool data_earlier_is_marker_format(uint16_t format);

/* Whether release 0.5 wrote this log or pack, which then has no stamp. `stamp`: the bytes where a log would have it. */
bool data_earlier_lacks_stamp(const struct data_pack *pack, const struct data_header *header, const uint8_t *stamp);

/* Whether a pack without a stamp was copied here from another store. Both logs must have been read. */
bool data_earlier_is_foreign(const struct data_packs *packs, const struct data_pack *pack);

#endif
