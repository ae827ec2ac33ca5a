/*
 * room.h - how much the store may take: the disk's free bytes, less what was begun since they were asked for, and less the reserve.
 */
#ifndef DFS_CORE_DATA_STORE_ROOM_H
#define DFS_CORE_DATA_STORE_ROOM_H

#include "core/data/server/server.h"
#include "core/wire/schema.h"

struct data_room {
    const struct dfs_data_config *config;
    uint64_t capacity_bytes;
    uint64_t free_bytes; /* 0 if no inode is left */
    enum dfs_inodes inodes;
};

/* The disk has answered SPACE. `blocks_bytes`: what our blocks take of the configured capacity. `withheld_bytes`
 * of the free space are not for blocks. */
void data_room_measured(struct data_room *room, const struct dfs_disk_done *done, uint64_t blocks_bytes,
                        uint64_t withheld_bytes);

/* False: the file does not fit above the reserve, and nothing was taken. Room that was taken is given back once the file has gone, or never came. */
bool data_room_take(struct data_room *room, uint64_t file_bytes);
/* The same, but down to half of the reserve, or with `takes_all` to none. */
bool data_room_borrow(struct data_room *room, uint64_t file_bytes, bool takes_all);
void data_room_give(struct data_room *room, uint64_t file_bytes);

/* The free bytes above the reserve. */
uint64_t data_room_usable(const struct data_room *room);

/* Is this more than the reserve? */
bool data_room_suffices(const struct data_room *room, uint64_t free_bytes);

#endif
