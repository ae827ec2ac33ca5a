/*
 * stream.h - the leader sends the journal directly to the standbys, and etcd only decides who leads and who is in sync.
 *
 * The term names the in-sync set. These rules need no clock:
 *
 *   1. A batch is committed when all members have synced it. Replies, checkpoints and a standby's state use no others.
 *   2. Only a member claims the term (candidacy.h). A standby follows only the leader of the term that it has read last
 *      (receiver.h), so a new leader has stopped confirming the old one.
 *   3. A reply also waits until all members, or etcd, have confirmed the term after the reply was decided.
 *   4. The leader changes the set by compare-and-swap, and adds only a server that has synced its whole journal
 *      (in_sync.h). Until etcd has answered, rules 1 and 3 need the old members and the new ones.
 *   5. A new leader keeps its whole tail, which is committed with its first own batch. The others cut what differs.
 *
 * The other standbys are spares, which get only committed batches. This file is the leader's side: it keeps a
 * connection to each standby, sends, and commits.
 */
#ifndef DFS_CORE_META_FAILOVER_STREAM_H
#define DFS_CORE_META_FAILOVER_STREAM_H

#include "core/meta/journal/reader.h"
#include "core/meta/server/conn.h"

enum meta_follower_state {
    META_FOLLOWER_ABSENT, /* it has not answered on this connection, or there is none */
    META_FOLLOWER_STREAMING,
    META_FOLLOWER_FETCHING, /* it needs a checkpoint, and restarts with that */
    META_FOLLOWER_STATE_COUNT
};

extern const struct dfs_gate meta_follower_gate;

/* A standby, as the leader knows it. */
struct meta_follower {
    struct dfs_id id; /* zeros: the slot is free */
    enum meta_follower_state state;
    meta_peer_name peer;
    bool streams;  /* it knows that the term has a set */
    bool is_unfit; /* it would make a bad leader; admin/handover.c decides that */

    uint64_t sent;    /* batches */
    uint64_t matched; /* as in STREAM_ACK */
    uint64_t durable;
    uint64_t was_durable; /* the same, but kept until its next connection */
    uint64_t asked;       /* operations under the term (journal/lead.h) */
    uint64_t answered;
    uint64_t told_committed;

    dfs_time_ns owes_since; /* fair: it has made no progress with what it was sent; 0: it has answered everything */
    dfs_time_ns connect_at;
    dfs_time_ns ping_at;
    dfs_time_ns send_at;     /* of the next batches, if commits do not wait for them */
    dfs_time_ns refilled_at; /* it returned without batches that it had synced; 0: never */
    struct meta_reader reader;
};

/* How far a spare has come on its way into the set. */
enum meta_candidate_stage : uint8_t {
    META_CANDIDATE_NONE,
    META_CANDIDATE_CATCHING_UP, /* it gets each batch at once */
    META_CANDIDATE_AWAITED      /* it is close, and commits wait for it, so that it can get the whole journal */
};

struct meta_stream {
    struct meta_follower followers[DFS_METADATA_MAX];
    uint64_t hearings;  /* of servers.h, when the followers were listed */
    uint64_t confirmed; /* the newest operation that all members have answered */

    /* Of in_sync.c. */
    enum meta_candidate_stage stage;
    struct meta_follower *candidate; /* NULL in the stage NONE */
    uint64_t goal;                   /* once it has this batch, it is close */
    dfs_time_ns choose_at;           /* fair: no candidate is chosen before, unless a member fails */
    dfs_time_ns failing_since;       /* fair; 0: all members keep up */
    dfs_time_ns spareless_since;     /* fair; 0: a spare keeps up */
    dfs_time_ns leaving_since;       /* fair: since when a successor is to become a member; 0: none is */
};

void meta_stream_init(struct dfs_meta *meta);
void meta_stream_close(struct dfs_meta *meta);

/* NULL: the leader has no report of this server. */
struct meta_follower *meta_stream_find(const struct dfs_meta *meta, const struct dfs_id *id);

/* Whether the journal is streamed, or is to be as soon as a standby is ready. */
bool meta_stream_is_wanted(const struct dfs_meta *meta);

/* The newest batch that a start of this server would reach; 0: its files have a gap. */
uint64_t meta_stream_durable(const struct dfs_meta *meta);

/* After each event. true: batches were committed, or the term was confirmed, so replies may leave. */
bool meta_stream_settle(struct dfs_meta *meta);

/* After the journal is flushed. The newest reply that waits was decided after `asked` operations, if `waits`. Returns
 * the next deadline. */
dfs_time_ns meta_stream_step(struct dfs_meta *meta, bool waits, uint64_t asked);

/* Any message from a META_PEER_FOLLOWER. */
void meta_stream_on_message(struct dfs_meta *meta, struct meta_peer *peer, const struct dfs_incoming *in);
void meta_stream_on_disk(struct dfs_meta *meta, const struct dfs_disk_done *done);

#endif
