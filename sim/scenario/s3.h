/* s3.h - the key "s3". */
#ifndef DFS_SIM_SCENARIO_S3_H
#define DFS_SIM_SCENARIO_S3_H

#include "core/conf/keytable.h"

/* The S3 gateways and their workload (sim/s3). */
struct sim_s3_words {
    int64_t gateways; /* 0: none, and the rest has no meaning */
    int64_t requests;
    int64_t site_requests;
    int64_t vault_requests;
    int64_t programs;
    struct dfs_spread size;
    int64_t flaws_ppb;
    int64_t remove_key_ns; /* 0: never */
    int64_t within_ns;     /* 0: no limit */
    /* for struct dfs_s3_limits */
    int64_t exchanges;
    int64_t accounts;
    int64_t piece_bytes;
    int64_t small_bytes;
    int64_t download_bytes;
    int64_t spare_upload_bytes;
    int64_t spare_buffer_bytes;
    int64_t part_min_bytes;
    int64_t silence_ns;
    int64_t key_check_ns;
    int64_t sweep_ns;
    int64_t upload_keep_ns;
    int64_t setting_ns;
    int64_t day_ns;
};

#endif
