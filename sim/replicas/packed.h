/*
 * packed.h - shows the blocks in a data server's logs and packs as if they were files.
 *
 * It reads only the disk, and shares nothing with the server's loader but the codec. So it shows what a start would
 * have to find. All files count as the store's own. A file that it returns is valid until the disk changes.
 */
#ifndef DFS_SIM_REPLICAS_PACKED_H
#define DFS_SIM_REPLICAS_PACKED_H

#include "net_sim/disk_sim.h"

/* As the functions of disk_sim.h, with packed blocks. sim_store_each shows these last, and only SIM_NOW. */
const struct sim_file *sim_store_find(const struct sim_disk *disk, enum sim_view view, const char *name);
const struct sim_file *sim_store_find_block(const struct sim_disk *disk, enum sim_view view,
                                            const struct dfs_block_id *block);
void sim_store_each(const struct sim_disk *disk, bool (*each)(void *arg, const char *name, const struct sim_file *file),
                    void *arg);
bool sim_store_flip(struct sim_disk *disk, const char *name, uint64_t offset, unsigned bit);

/* The bytes that its blocks use. Logs and the reserve of packs are allocated in advance, and do not count. */
uint64_t sim_store_used_bytes(const struct sim_disk *disk);

/* The packed blocks in SIM_NOW. */
size_t sim_packed_count(const struct sim_disk *disk);
void sim_packed_name(const struct sim_disk *disk, size_t index, char ret_name[DFS_FILE_NAME_BYTES_MAX]);

/* Whether a fault has damaged the block while it was in a log, from which a start then drops it. */
bool sim_packed_was_damaged(const struct sim_disk *disk, const struct dfs_block_id *block);

/* A block is doubtful if its record was unsynced at some time between a failed write or sync and the next pack. Its
 * server may have rejected that write. Note each completed operation before calling sim_packed_changes. */
void sim_packed_note_done(const struct sim_disk *disk, const struct dfs_disk_done *done);
bool sim_packed_is_doubtful(const struct sim_disk *disk, const struct dfs_block_id *block);

enum sim_packed_change {
    SIM_PACKED_GONE,
    SIM_PACKED_UNSYNCED, /* it is there, but no longer on stable storage */
    SIM_PACKED_RETURNED  /* it was absent, and is now in a pack */
};

/* Reports the changes since the last call, unless `life` differs from that of the last call. `each` may be NULL. */
void sim_packed_changes(const struct sim_disk *disk, uint64_t life,
                        void (*each)(void *arg, const struct dfs_block_id *block, enum sim_packed_change change),
                        void *arg);

#endif
