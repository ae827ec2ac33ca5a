/* holds.h - the key "holds" of a cluster. */
#ifndef DFS_SIM_SCENARIO_HOLDS_H
#define DFS_SIM_SCENARIO_HOLDS_H

#include <stddef.h>
#include <stdint.h>

/* Preloaded files of one size and replication. */
#define SIM_HOLDS_GROUPS_MAX 100
struct sim_holds_group {
    int64_t files;
    int64_t file_bytes;
    int64_t block_bytes; /* 0: as the cluster cuts files */
    int64_t replication; /* 0: the cluster's */
    bool coded;
};

#define SIM_HOLDS_PATH_BYTES 1024

/* Files that are there at time 0 (run/holds.h). */
struct sim_holds_words {
    int64_t data_bytes; /* 0: `full` says it */
    int64_t files;      /* 0: data_bytes or `full` says it */
    int64_t full_ppb;   /* 0 too: there are none */
    int64_t file_bytes;
    int64_t block_bytes;                                 /* 0: as the cluster cuts files */
    struct sim_holds_group groups[SIM_HOLDS_GROUPS_MAX]; /* instead of all the above */
    size_t groups_count;

    /* Instead of all the above: the disks of a real cluster (held_store.h). */
    char store[SIM_HOLDS_PATH_BYTES]; /* "": none */
    char manifest[SIM_HOLDS_PATH_BYTES];
    int64_t crashes;
};

#endif
