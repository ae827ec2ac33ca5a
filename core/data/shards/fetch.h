/* fetch.h - brings a range of one shard into memory, from this server's disk or from another data server. */
#ifndef DFS_CORE_DATA_SHARDS_FETCH_H
#define DFS_CORE_DATA_SHARDS_FETCH_H

#include "core/data/net/stream.h"
#include "core/data/store/shard_index.h"

/* A zeroed one is closed. */
struct data_fetch {
    struct data_peers *peers; /* NULL: closed */
    struct dfs_m_shard_read message;
    uint8_t *bytes;
    uint32_t received;
    dfs_time_ns progress; /* fair time */
    uint32_t number;      /* of the shard, after OK; of this server's, also before */
    bool is_local;
    void (*done)(struct data_fetch *fetch, enum dfs_status status);

    struct data_request request;
    bool is_pooled;       /* the connection was open before, and may be dead */
    uint64_t peer_frames; /* that it had delivered then */

    char name[DFS_FILE_NAME_BYTES_MAX];
    struct data_footer footer;
    struct data_stream stream;
};

/*
 * Reads what the message describes into `bytes`. The caller keeps both that and the replicas of the grant.
 *
 * OK: done() is called once, in a later step, and closes the fetch. Otherwise it is closed already: BLOCK_MISSING, this
 * server has no such shard; UNAVAILABLE, it has too many connections.
 */
enum dfs_status data_fetch_begin(struct data_fetch *fetch, struct data_peers *peers,
                                 const struct dfs_m_shard_read *message, uint8_t *bytes,
                                 void (*done)(struct data_fetch *fetch, enum dfs_status status));
void data_fetch_close(struct data_fetch *fetch);
/* Its connection, if that has delivered nothing since the request; otherwise NULL. */
struct data_peer *data_fetch_silent_peer(const struct data_fetch *fetch);

/* BLOCK_DATA and BLOCK_END on a connection that this server has opened. */
void data_on_fetched(struct data_peers *peers, struct data_peer *peer, const struct dfs_incoming *in);

#endif
