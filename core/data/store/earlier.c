#include "core/data/store/earlier.h"

bool data_earlier_is_marker_format(uint16_t format)
{
    return format == 1;
}

bool data_earlier_lacks_stamp(const struct data_pack *pack, const struct data_header *header, const uint8_t *stamp)
{
    if (data_pack_is_log(pack->id))
        return data_are_zeros(stamp, DATA_STAMP_BYTES);
    return pack->bytes == header->index_offset + header->entries * DATA_ENTRY_BYTES + DATA_HEADER_BYTES;
}

/* Release 0.5 resets the logs when it starts. So while they have stamps, it has not written a pack here. */
bool data_earlier_is_foreign(const struct data_packs *packs, const struct data_pack *pack)
{
    bool is_later = false;

    if (pack->origin != DATA_ORIGIN_UNSTAMPED || data_pack_is_log(pack->id))
        return false;
    for (const struct data_pack *log = packs->logs; log < packs->logs + DATA_LOGS; log++) {
        const bool is_stamped = log->origin == DATA_ORIGIN_OWN;

        if (log->origin == DATA_ORIGIN_UNSTAMPED || (is_stamped && pack->id <= log->stamp.last_unstamped))
            return false;
        is_later |= is_stamped;
    }
    return is_later;
}
