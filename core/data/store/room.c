#include "core/data/store/room.h"

#include "core/base/assert.h"
#include "core/base/minmax.h"

/* For the files that the server needs besides blocks. */
#define INODES_RESERVED 16
#define FEW_INODES_PART 10

static enum dfs_inodes inodes_of(const struct dfs_disk_done *done)
{
    if (done->inodes == 0)
        return DFS_INODES_PLENTY;
    if (done->free_inodes <= INODES_RESERVED)
        return DFS_INODES_NONE;
    return done->free_inodes < done->inodes / FEW_INODES_PART ? DFS_INODES_FEW : DFS_INODES_PLENTY;
}

void data_room_measured(struct data_room *room, const struct dfs_disk_done *done, uint64_t blocks_bytes,
                        uint64_t withheld_bytes)
{
    const uint64_t configured = room->config->capacity_bytes;

    room->capacity_bytes = done->capacity_bytes;
    room->inodes = inodes_of(done);
    room->free_bytes =
        room->inodes == DFS_INODES_NONE ? 0 : done->free_bytes - dfs_min(done->free_bytes, withheld_bytes);
    if (configured > 0 && configured < room->capacity_bytes) {
        const uint64_t left = configured > blocks_bytes ? configured - blocks_bytes : 0;

        room->capacity_bytes = configured;
        if (room->free_bytes > left)
            room->free_bytes = left;
    }
}

/* capacity * ppb / 10^9 without overflow */
static uint64_t share_of(uint64_t bytes, uint32_t ppb)
{
    return bytes / 1000000000 * ppb + bytes % 1000000000 * ppb / 1000000000;
}

static uint64_t reserve_of(const struct data_room *room)
{
    return share_of(room->capacity_bytes, room->config->reserve_ppb);
}

uint64_t data_room_usable(const struct data_room *room)
{
    return room->free_bytes - dfs_min(room->free_bytes, reserve_of(room));
}

bool data_room_suffices(const struct data_room *room, uint64_t free_bytes)
{
    return free_bytes > reserve_of(room);
}

bool data_room_take(struct data_room *room, uint64_t file_bytes)
{
    if (room->free_bytes < file_bytes || room->free_bytes - file_bytes < reserve_of(room))
        return false;
    room->free_bytes -= file_bytes;
    DFS_ASSERT(room->free_bytes >= reserve_of(room));
    return true;
}

bool data_room_borrow(struct data_room *room, uint64_t file_bytes, bool takes_all)
{
    if (room->free_bytes < file_bytes + (takes_all ? 0 : reserve_of(room) / 2))
        return false;
    room->free_bytes -= file_bytes;
    return true;
}

void data_room_give(struct data_room *room, uint64_t file_bytes)
{
    room->free_bytes += file_bytes;
    if (room->free_bytes > room->capacity_bytes)
        room->free_bytes = room->capacity_bytes;
}
