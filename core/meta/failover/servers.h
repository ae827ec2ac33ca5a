/*
 * servers.h - the metadata servers that share a journal: what each tells the others, and which part of the journal nobody needs any more.
 *
 * A batch goes when enough servers have a checkpoint behind it (checkpoint_copies), so that the names of all files never hang on one disk. Only checkpoints of
 * servers count that were heard lately, by this server's own clock. While there are too few, the journal grows up to its room. Then changes are refused, and
 * reads go on.
 */
#ifndef DFS_CORE_META_FAILOVER_SERVERS_H
#define DFS_CORE_META_FAILOVER_SERVERS_H

#include "core/env/trouble.h"
#include "core/meta/journal/record.h"
#include "core/meta/failover/allowance.h"
#include "core/meta/failover/history.h"
#include "core/meta/failover/standby_probes.h"
#include "core/meta/server/server.h"

/* How long a server may say nothing until it counts as gone: it tells something every two seconds. */
#define META_SERVER_SILENCE_NS (10 * DFS_SECONDS)

#define META_WORDS_ETCD_FULL "the etcd database is full"
#define META_REMEDY_ETCD_FULL \
    "as etcd's root user, get REVISION from etcdctl endpoint status -w json, then run: " \
    "etcdctl compact REVISION; etcdctl defrag --cluster; etcdctl alarm disarm"
#define META_REMEDY_MANAGED_ETCD_FULL \
    "wait ten minutes for dfs-control to free space and clear the alarm; then check its log on the control hosts"
#define META_REMEDY_ETCD_CERTIFICATE \
    "issue a new journal_certificate with etcd's CA, then run systemctl reload dfs-meta"

struct meta_server {
    struct dfs_id id;
    struct meta_r_told told; /* without its texts */
    char name[DFS_SERVER_NAME_BYTES_MAX + 1];
    struct dfs_obstacle obstacle;
    dfs_time_ns heard_at;       /* when `told` was new last; mono */
    dfs_time_ns restarted_at;   /* fair: when a new process of it first reported; 0: this server has seen only one */
    uint64_t checkpoint_before; /* the one that it reported before told.checkpoint */
    int64_t skews_s[2];         /* of its clock against this server's, at its last two reports; 0: within the limit */
};

/* The journal had `bytes` in all up to this batch. So the server knows how long the part is that the log still has. */
struct meta_server_mark {
    uint64_t batch;
    uint64_t bytes;
};
#define META_SERVER_MARKS 64

struct meta_engine_member {
    char name[DFS_WORDS_BYTES_MAX];
    char failure[DFS_WORDS_BYTES_MAX]; /* "": it responds */
    char flawed_release[24];           /* "": it has no known consistency bugs */
    bool is_leader;
};

struct meta_servers {
    struct meta_server at[DFS_METADATA_MAX]; /* by id, this one too */
    uint32_t count;
    uint64_t hearings; /* how often they were read */
    bool telling;
    bool is_comparing; /* for a recovery, so this server reports although it is still starting */
    dfs_time_ns tell_at;
    uint64_t tells;
    dfs_time_ns begun_at; /* when this server said something first */

    dfs_time_ns told_at;
    uint64_t boot;
    bool is_called;         /* by a data server, since the last report */
    dfs_time_ns foreign_at; /* when a report of this server last replaced that of another process */
    uint32_t foreign_count; /* how often in a row */
    struct dfs_addr foreign;
    bool is_surplus; /* it is new, and found the reports of DFS_METADATA_MAX others */
    bool trimming;
    uint64_t first;      /* of the batches that are kept, as far as this server knows */
    uint64_t first_next; /* after the trim that is under way */
    struct meta_server_mark marks[META_SERVER_MARKS];
    uint32_t marks_count;
    struct meta_allowance allowance;
    struct meta_standby_probes probes;

    /* Of the engine, as it said last; 0: not known. */
    uint32_t members;
    uint32_t members_present;
    dfs_time_ns members_settle_at; /* until then, a host that misses a member may only have seen it down; mono */
    char absent_words[DFS_WORDS_BYTES_MAX]; /* which member is not present, and why */
    struct meta_engine_member engine[DFS_METADATA_MAX];
    uint32_t engine_count;
    uint64_t engine_bytes;
    uint64_t quota_bytes;
    uint64_t certificate_s; /* when this server's certificate for the engine expires */
    bool is_engine_full;
    bool is_denied;             /* the engine refuses this server's user */
    struct dfs_trouble trouble; /* why this server cannot write */
    struct meta_history history;
};

void meta_servers_init(struct dfs_meta *meta);
void meta_servers_close(struct dfs_meta *meta);

/* Tells the others about this server, and trims. Returns when it wants to be asked again. */
dfs_time_ns meta_servers_step(struct dfs_meta *meta);
void meta_servers_on_log(struct dfs_meta *meta, const struct dfs_log_done *done);

/* Notes what the answer to any operation shows about the engine. */
void meta_servers_see(struct dfs_meta *meta, const struct dfs_log_done *done);

/* Why the engine does not work for this server, if more is known than that it does not answer; otherwise NULL. */
const char *meta_servers_obstacle(const struct dfs_meta *meta);

/* Whether changes are blocked because the engine is full. The stream needs no room there. */
bool meta_servers_block_changes(const struct dfs_meta *meta);

/* How long the journal may grow (allowance.h). */
uint64_t meta_servers_room(const struct dfs_meta *meta);

/* Bytes of journal that are kept. 0: the journal is local, or streamed. */
uint64_t meta_servers_room_used(const struct dfs_meta *meta);

/* The log now begins with batch `first`, whichever server has trimmed it. */
void meta_servers_trimmed(struct meta_servers *servers, uint64_t first);

/* NULL: no metadata server has this ID. */
const struct meta_server *meta_servers_find(const struct meta_servers *servers, const struct dfs_id *id);

/* Shortens the interval before the next report, which also reads those of the others. */
void meta_servers_hurry(struct dfs_meta *meta);

/* Deletes the server's report, so that trimming no longer waits for it. */
void meta_servers_forget(struct dfs_meta *meta, const struct dfs_id *id);

/* "NAME (ADDRESS)", or "at ADDRESS" if it has no name. Returns ret_label. */
#define META_SERVER_LABEL_BYTES 128
const char *meta_server_label(const struct meta_server *server, char ret_label[META_SERVER_LABEL_BYTES]);

bool meta_server_is_heard(const struct dfs_meta *meta, const struct meta_server *server);

/* A recovered journal begins so many batches after the newest known one, so that all other servers need a checkpoint. */
#define META_RECOVERY_GAP (UINT64_C(1) << 20)

/* By how much its clock is ahead of this server's; 0: they agree, or that is not known. */
int64_t meta_server_skew_s(const struct meta_server *server);

/* The number of a secret that all servers have, or 0. They report only their newest one, which says nothing about
 * the others. */
uint32_t meta_servers_secret(const struct dfs_meta *meta);

#endif
