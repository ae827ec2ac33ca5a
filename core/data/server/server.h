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
    X(joins, "Join requests that this data server sent to the metadata server") \
    X(joined, "Requests to join the cluster that the metadata server accepted") \
    X(resumed, "Times that this server reconnected to the metadata server without having to resend its block list") \
    X(heartbeats, "Heartbeats sent, including retransmissions") \
    X(heartbeats_acknowledged, "Heartbeats acknowledged") \
    X(datagrams_refused, "UDP datagrams received that were not a valid heartbeat acknowledgement") \
    X(fenced, "Times that this server stopped accepting writes because its heartbeats were not acknowledged") \
    X(peers_refused, "Connections rejected at the connection limit") \
    X(peers_bad, "Connections closed because of a protocol error") \
    X(tokens_refused, "Connections rejected at login, for example because of an invalid token") \
    X(grants_refused, \
      "Block requests rejected because the metadata server had not authorized them, or the authorization had expired") \
    X(frames_discarded, "Pieces of block data discarded because they arrived after their transfer had ended") \
    X(frames_lagged, \
      "Pieces of block data reread from disk because the next data server in the replication chain was too slow " \
      "to receive them") \
    X(frames_corrupt, "Pieces of block data received with a wrong checksum") \
    X(frames_forged, "Pieces of encrypted block data that failed authentication despite a valid checksum, " \
                     "which indicates tampering") \
    X(writes_started, "Block writes started") \
    X(writes_stored, "Blocks stored and acknowledged") \
    X(writes_refused, "Block writes rejected") \
    X(writes_failed, "Block writes that failed") \
    X(writes_bytes, "Bytes of block data received") \
    X(hops_skipped, "Times that a failed or slow data server was skipped when forwarding a new block") \
    X(reads_started, "Block reads started") \
    X(reads_refused, "Block reads rejected") \
    X(reads_failed, "Block reads that failed") \
    X(reads_bytes, "Bytes of block data sent") \
    X(copies_done, "Repair transfers completed") \
    X(copies_failed, "Repair transfers that failed") \
    X(removes_done, "Blocks removed") \
    X(removes_refused, "Block removals rejected") \
    X(verifies, "Blocks whose checksums were verified at the metadata server's request") \
    X(blocks_bad, "Replicas found corrupt or persistently unreadable") \
    X(unsynced_verified, \
      "Blocks whose checksums were verified at startup because they had not been synced or were marked corrupt") \
    X(scrub_blocks, "Blocks whose checksums were verified by the periodic scrub") \
    X(scrub_passes, "Completed scrubs (checksum verifications of all blocks)") \
    X(log_syncs, "Syncs of the log for small blocks, each of which covers all waiting blocks and deletions") \
    X(packs_written_bytes, "Bytes written to packs of small blocks, by copying or erasing") \
    X(disk_errors, "Disk operations that failed with an I/O error")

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
    struct dfs_buf_pool store_pool; /* for the few buffers of logs and packs, which must never wait for clients */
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
