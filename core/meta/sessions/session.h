/*
 * session.h - sessions begin, are renewed, time out and end. Their pins decide when old versions may be freed.
 */
#ifndef DFS_CORE_META_SESSIONS_SESSION_H
#define DFS_CORE_META_SESSIONS_SESSION_H

#include "core/meta/server/conn.h"
#include "core/meta/state/leases.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/sessions.h"
#include "core/meta/state/sights.h"

#define META_SESSIONS_MAX 4096
#define META_SESSIONS_ACCOUNT_MAX 1024

/* Of one session. A mount has at most 65,536 open files, and pins up to three versions of each. */
#define META_SESSION_PINS_MAX (3 * 65536)
#define META_SESSION_RESERVATIONS_MAX 65536
#define META_SESSION_LEASES_MAX 65536

#define META_SESSIONS_EXAMINE_NS (500 * DFS_MILLISECONDS)

/* After a conflict, a session's next commit to that file goes first (edit.h). */
struct meta_turn {
    uint64_t entry;
    uint64_t session;
    dfs_time_ns given_at; /* mono */
    struct dfs_id upload; /* the one that it has begun since */
};
#define META_TURNS 256

/* A request that waits for the writers of a file, across its retries (writers.h). */
struct meta_writer_wait {
    struct dfs_id operation;
    dfs_time_ns since; /* mono */
};
#define META_WRITER_WAITS 1024

struct meta_old_client {
    char user[DFS_USER_BYTES_MAX + 1];
    struct dfs_addr addr;
    uint16_t version;
    dfs_wall_ns seen_at;
};

struct meta_old_clients {
    struct meta_old_client *at;
    uint32_t count;
    bool has_more; /* the least recent were forgotten */
};

/* A circular pass over the versions numbered 1 to `end` (reservations.h). */
struct meta_reservation_scan {
    uint32_t at; /* the last one that was examined */
    uint32_t end;
    uint32_t left;
};

/* What only the leader knows about its clients. */
struct meta_clients {
    struct meta_leases leases;
    dfs_time_ns leases_end;  /* mono: leases of an earlier leader may be in use until then */
    dfs_time_ns begun_at;    /* fair: when this server became the leader */
    uint64_t serial_before;  /* any client may have seen the versions up to this one under an earlier leader */
    dfs_time_ns reported_at; /* mono: the least `reported_at` of the sessions that have not lapsed */
    dfs_time_ns due;         /* mono: sessions are examined again */
    dfs_time_ns full_at;     /* mono: when a block last found no space; 0: never */
    struct meta_turn turns[META_TURNS]; /* by hash of the entry; a collision only costs a turn */
    struct meta_reservation_scan scan;
    dfs_wall_ns begun_wall;
    struct meta_old_clients without_acls; /* mounts.h */
    struct meta_writer_wait writer_waits[META_WRITER_WAITS];
    uint64_t writer_waits_count; /* ever; the oldest is overwritten */
    struct meta_sights sights;
    dfs_time_ns room_check_at; /* mono: see queue_room.h */
};

void meta_clients_init(struct dfs_meta *meta);
void meta_clients_close(struct dfs_meta *meta);

/* Finds a session of this peer's account and certificate, and notes that recalls go to this peer.
 * SESSION_ENDED; DENIED: it belongs to somebody else. Sends no answer. */
enum dfs_status meta_session_find(struct dfs_meta *meta, const struct meta_peer *peer, uint64_t id,
                                  struct meta_session **ret_session);

bool meta_session_is_own(const struct meta_session *session, const struct meta_peer *peer);

/* Fair time since its last accepted RENEW, or since this server became the leader. */
dfs_duration_ns meta_session_silent_ns(const struct dfs_meta *meta, const struct meta_session *session);

/* A silent session that keeps the versions which were due at this time (mono) from being freed, or NULL. */
const struct meta_session *meta_session_delaying(const struct dfs_meta *meta, dfs_time_ns due);

/* A request of this session has created or removed the version. If that is in the trash, and the session lapses before
 * its next report, it is pinned. Both may be NULL. */
void meta_session_note_version(const struct dfs_meta *meta, struct meta_session *session,
                               const struct meta_version *version);

/* Whether the journal accepts changes now. For cleanups that can wait. */
bool meta_may_append(struct dfs_meta *meta);

/* Appends the end of the session, and of the reservations that nobody else holds (reservations.h). `event` is the
 * reason, for the trace. */
void meta_session_end(struct dfs_meta *meta, struct meta_session *session, const char *event);

/* Ends a lapsed session because its hold on this entry is wanted; 0: none is. Its other locks pass to an heir, if it
 * wants one. The new ID keeps every request of the old session from being applied. */
void meta_session_give_way(struct dfs_meta *meta, struct meta_session *session, uint64_t entry, const char *event);

/* The session that descends from this one, if it belongs to the peer; or NULL. */
struct meta_session *meta_session_heir(const struct dfs_meta *meta, const struct meta_peer *peer, uint64_t id);

/* Sends a RECALL, if the session has a connection. */
void meta_session_recall(struct dfs_meta *meta, const struct meta_session *session, uint64_t entry, uint64_t lease);
/* The same for one name. */
void meta_session_recall_name(struct dfs_meta *meta, const struct meta_session *session, const struct meta_lease *lease,
                              const struct meta_exclusion *exclusion);
/* The same for a writer's pending writes. */
void meta_session_recall_writes(struct dfs_meta *meta, const struct meta_session *session,
                                const struct meta_writer *writer);

#endif
