/*
 * forged.h - replicas whose bytes a fault has changed without changing any checksum.
 *
 * Only a reader of a sealed block, or a comparison of replicas, notices that. The model knows such a file by its
 * fingerprint, so it recognizes copies of it too. Once a reader's report has reached metadata, the cluster has no
 * excuse for counting the replica.
 */
#ifndef DFS_SIM_REPLICAS_FORGED_H
#define DFS_SIM_REPLICAS_FORGED_H

#include "sim/replicas/copies.h"

struct sim_forged {
    struct sim_forged_file *files;
    size_t files_count;
    struct sim_forged_report *reports;
    size_t reports_count;
};

void sim_forged_close(struct sim_forged *forged);

/* Forges up to `count` intact replicas on the disk, of files whose paths begin with `prefix`. `salt` chooses them.
 * Returns how many. */
uint64_t sim_forge(struct sim_run *run, struct sim_disk *disk, const char *prefix, uint64_t count, uint64_t salt);

/* The same change to one file, without telling the checkers. A second call undoes it. */
void sim_forge_file(struct sim_disk *disk, const char *name);

bool sim_forged_is_file(const struct sim_forged *forged, const struct sim_block *block, const struct sim_file *file);

/* A reader's report about this data server's replica has reached metadata. */
void sim_forged_reported(struct sim_run *run, const struct sim_block *block, uint32_t data);
/* The data server has stored the block again. A packed replacement with equal bytes has an equal version. */
void sim_forged_replaced(struct sim_run *run, const struct dfs_block_id *id, uint32_t data);
/* Metadata has stopped. It may not have passed on the newest reports. */
void sim_forged_metadata_stopped(struct sim_run *run);

/* The server with this disk is asked to verify its replica. */
void sim_forged_asked(struct sim_run *run, const struct sim_block *block, const struct sim_disk *disk);
/* Each disk that forged the block has been asked since, so no comparison in progress has read the earlier content. */
bool sim_forged_was_asked(const struct sim_run *run, const struct sim_block *block);

/* Whether the leader treats the data server's replica as rejected. */
bool sim_forged_is_rejected(const struct sim_run *run, const struct sim_block *block, uint32_t data);

enum sim_forged_state { SIM_FORGED_NOT, SIM_FORGED_UNKNOWN, SIM_FORGED_KNOWN };

/* Whether the data server's replica is forged now, and whether the cluster has been told. */
enum sim_forged_state sim_forged_state(struct sim_run *run, const struct sim_block *block, uint32_t data);

/* Whether the first report of this replica reached the metadata server at or after `since`, in the world's time. */
bool sim_forged_was_reported_since(const struct sim_run *run, const struct sim_block *block, uint32_t data,
                                   dfs_time_ns since);

#endif
