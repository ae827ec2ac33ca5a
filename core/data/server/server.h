/*
 * server.h - what every part of a data server may use: settings, the world, clocks, memory, timers, the disk and counters.
 *
 * It knows no other part. The machine's step sets the clocks before anything else, and they stand still until the next step.
 */
#ifndef DFS_CORE_DATA_SERVER_SERVER_H
#define DFS_CORE_DATA_SERVER_SERVER_H

#include "core/base/tag.h"
#include "core/base/times.h"
#include "core/data/data.h"
#include "core/data/server/disk_io.h"
#include "core/data/server/timer.h"
#include "core/env/env.h"
#include "core/env/trace.h"

/* X(field, help) */
#define DATA_COUNTERS(X) \
    X(joins, "JOINs sent") \
    X(joined, "JOINs accepted") \
    X(resumed, "control connections taken up again") \
    X(heartbeats, "heartbeats sent, repetitions included") \
    X(heartbeats_acknowledged, "heartbeats acknowledged") \
    X(datagrams_refused, "datagrams that were no valid acknowledgement") \
    X(fenced, "times the lease ran out") \
    X(peers_refused, "connections refused: too many") \
    X(peers_bad, "connections closed because of what they sent") \
    X(tokens_refused, "HELLOs refused") \
    X(grants_refused, "requests refused because of grant, order or bearer") \
    X(frames_discarded, "data frames of requests that had been answered") \
    X(frames_lagged, "data frames that the next hop was not ready for: read again from the disk") \
    X(frames_corrupt, "data frames whose checksum was wrong") \
    X(frames_forged, "data frames of sealed blocks with right checksums and wrong tags: changed on purpose") \
    X(writes_started, "block writes admitted") \
    X(writes_stored, "blocks published and acknowledged") \
    X(writes_refused, "block writes refused") \
    X(writes_failed, "block writes given up") \
    X(writes_bytes, "bytes of blocks received") \
    X(hops_skipped, "replicas skipped by a chain") \
    X(reads_started, "block reads admitted") \
    X(reads_refused, "block reads refused") \
    X(reads_failed, "block reads given up") \
    X(reads_bytes, "bytes of blocks sent") \
    X(copies_done, "copies made on order") \
    X(copies_failed, "copies that failed") \
    X(removes_done, "blocks removed") \
    X(removes_refused, "removals refused") \
    X(verifies, "blocks verified on order") \
    X(blocks_bad, "copies found bad, or not to be read however often it was tried") \
    X(unsynced_verified, "blocks verified after a start because they were unsynced or damaged") \
    X(scrub_blocks, "blocks scrubbed") \
    X(scrub_passes, "scrub passes completed") \
    X(disk_errors, "disk operations that failed with IO")

struct data_counters {
#define X(field, help) uint64_t field;
    DATA_COUNTERS(X)
#undef X
};

struct data_server {
    struct dfs_env env;
    struct dfs_data_config config;
    uint32_t frame_bytes; /* config's, a multiple of DFS_CHUNK_BYTES */

    struct dfs_stall stall;
    dfs_time_ns now;      /* of this step */
    dfs_time_ns now_fair; /* without our own stalls: for deadlines about others */
    dfs_wall_ns wall;
    struct dfs_heap timers;   /* by now */
    struct dfs_heap timeouts; /* by now_fair */

    struct data_disk disk;
    struct dfs_buf_pool pool;
    struct dfs_tagger tagger;

    uint64_t incarnation; /* given by metadata at the last JOIN; 0: never joined */
    bool leaving;         /* the operator wants a clean stop: no new work is taken */
    bool ending;          /* dfs_data_free: the world is not to be touched any more */

    struct data_counters counters;
    struct dfs_times write_times; /* of stored blocks, with the servers behind us */
    struct dfs_times read_times;
};

void data_server_init(struct data_server *server, const struct dfs_data_config *config, const struct dfs_env *env);
void data_server_close(struct data_server *server); /* all buffers have been given back, but those of the disk */

/* Sets the clocks to those of an event. */
void data_server_step(struct data_server *server, const struct dfs_event *event);

#endif
