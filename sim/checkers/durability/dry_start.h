/*
 * dry_start.h - starts a second metadata server on what a power failure would leave of a disk, without changing it.
 *
 * The view is the worst one: removals have reached the disk, but new names and bytes only if they were synced.
 */
#ifndef DFS_SIM_CHECKERS_DURABILITY_DRY_START_H
#define DFS_SIM_CHECKERS_DURABILITY_DRY_START_H

#include "core/base/limits.h"
#include "core/meta/journal/batch.h"
#include "net_sim/disk_sim.h"
#include "net_sim/world.h"
#include "sim/checkers/control/digests.h"

struct sim_run;

struct sim_dry_start {
    char failure[DFS_WORDS_BYTES_MAX]; /* why the server would not start; "": it would */
    uint64_t batch;                    /* the newest that it has read */
    uint64_t mark;                     /* of the epoch that wrote it */
    bool is_consistent;                /* false: its checkpoint needs later batches, which a standby gets elsewhere */
    struct sim_digests digests;        /* if it is consistent */
};

/* The file of this name in that view; NULL: none. Read it with SIM_DURABLE. */
const struct sim_file *sim_surviving_file(const struct sim_disk *disk, const char *name);

/* Whether the disk has not vanished, and none of its files has a flipped bit. */
bool sim_disk_is_intact(const struct sim_disk *disk);

/* Reads the journal batch at *offset from stable storage, and moves behind it. Number 0: there is no valid one. */
struct meta_batch sim_durable_batch(const struct sim_file *file, uint64_t *offset);

/* `live` is the server that uses the disk. `corrupt` names a file that reads as zeros; NULL: none. */
void sim_dry_start(const struct dfs_meta *live, const struct sim_disk *disk, const char *corrupt,
                   struct sim_dry_start *ret_start);

struct sim_dry_file {
    const char *name;
    uint64_t bytes;
    const uint8_t *memory; /* the content, if `file` is NULL. With neither, zeros */
    const struct sim_file *file;
};

/* Starts on a directory with these files instead. */
void sim_dry_start_from(const struct dfs_meta *live, const struct sim_dry_file *files, size_t count, bool is_shared,
                        struct sim_dry_start *ret_start);

/* Whether the running server has applied the same batches as the start, and nothing else. */
bool sim_dry_start_is_level_with(const struct sim_dry_start *start, const struct dfs_meta *live);

/* Reports a violation of `power_cut` and returns false, unless the start has succeeded with the batch `promised`. */
bool sim_dry_start_reaches(struct sim_run *run, struct sim_host *host, const struct sim_dry_start *start,
                           uint64_t promised, const char *circumstances);

#endif
