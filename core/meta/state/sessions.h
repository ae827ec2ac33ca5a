/*
 * sessions.h - the sessions of clients with open files, and what each holds: locks, reservations and pins.
 *
 * Sessions and holds are journaled. The rest is not: sessions report it again after a failover.
 */
#ifndef DFS_CORE_META_STATE_SESSIONS_H
#define DFS_CORE_META_STATE_SESSIONS_H

#include "core/base/avl.h"
#include "core/base/list.h"
#include "core/base/map.h"
#include "core/base/time.h"
#include "core/wire/ranges.h"

/* One of the two is zero, except with META_PIN_CLONE. */
struct meta_pin_key {
    struct dfs_id file;
    uint64_t entry;
};

/* The `entry` of a key whose `file` is a clone (tree/clone.h). It does not count as one of the session's files. */
#define META_PIN_CLONE UINT64_MAX

struct meta_pin {
    struct meta_pin_key key;
    uint32_t holders; /* places in lists */
    uint32_t lapsed;  /* those of them that are in the `pins` of lapsed sessions */
};

/* A version in the trash that a request of the session has just produced, and that it may need. */
struct meta_unreported {
    struct dfs_id file;
    uint64_t entry;
    dfs_time_ns at; /* mono */
};

/* A page of a RENEW that the next one may repeat (sharing/pins.h). Each of its files has two pins, the second for its
 * entry. */
struct meta_pin_page {
    uint64_t digest; /* 0: it cannot be repeated */
    uint32_t first;  /* in the list */
    uint32_t files;
    uint64_t versions;      /* the sum of their numbers */
    dfs_time_ns checked_at; /* mono: when their access was last checked */
};

struct meta_pin_list {
    struct meta_pin **at;
    uint32_t count;
    uint32_t room;
    uint32_t files; /* of them */
    uint32_t pages_count;
    struct meta_pin_page *pages; /* the first ones, by number */
};

struct meta_session {
    struct dfs_avl_node by_id;
    uint64_t id;
    char user[DFS_USER_BYTES_MAX + 1];
    uint8_t bearer[DFS_FINGERPRINT_BYTES];
    char host[DFS_HOST_NAME_BYTES_MAX + 1];
    bool is_mount;
    bool wants_heir; /* as in SESSION_OPEN */
    uint32_t ranges; /* of all its holds */
    uint32_t locked_files;
    uint32_t reservations;
    uint64_t first_entry; /* of its own inode numbers; 0: it has none */

    uint64_t peer;          /* the connection that it used last, for recalls */
    uint64_t sequence;      /* the highest of its LOCK, CREATE and ABANDON requests */
    dfs_time_ns renewed_at; /* fair; 0: not since this server became the leader */
    dfs_time_ns heard_at;   /* the same, but a RENEW with an old stamp counts too */
    dfs_time_ns heard_mono;
    dfs_time_ns returned_at; /* fair: the last RENEW that ended a silence; 0: none */
    dfs_time_ns reported_at; /* mono: `pins` lists every version that it needs and that was replaced before this */
    dfs_time_ns echoed;      /* the highest stamp of this leader in its RENEWs; 0: none */
    bool has_lapsed;         /* it has timed out, and lives on until somebody wants what it holds; see below */
    bool is_on_probation;    /* its timeout was extended for a RENEW with an old stamp */
    struct meta_pin_list pins;
    struct meta_pin_list next_pins; /* the pages of a RENEW so far */
    uint32_t next_page;
    uint32_t unreported_count;
    struct meta_unreported *unreported; /* since `reported_at`, oldest first */
    uint32_t leases;
    struct dfs_list truncations;
    uint32_t truncations_count;
    uint32_t writers_count;
    struct dfs_list writers;
};

/* What one session holds on one file. */
struct meta_hold {
    struct dfs_avl_node by_entry;
    struct dfs_avl_node by_session;
    uint64_t entry;
    uint64_t session;
    bool reserves;
    struct dfs_ranges locks;

    bool is_exact;           /* as in LOCK */
    dfs_time_ns recalled_at; /* mono */
    dfs_time_ns wanted_at;   /* mono: of the first recall of a write lease */
    dfs_time_ns reserved_at; /* mono */
    uint64_t sequence;       /* of the WRITE_LEASE that acquired it */
};

/* As TRUNCATING has announced it. */
struct meta_truncation {
    struct dfs_avl_node by_entry;
    struct dfs_list link; /* of its session */
    uint64_t entry;
    uint64_t session;
    uint64_t path_hash; /* of the file, when the session was found to have access */
    uint32_t generation;
    bool was_empty;
    bool is_unfinished;
    bool is_committed; /* by the server; the mount may not know */
};

/* As WRITING has announced it. The times are mono, and 0 before the first recall. */
struct meta_writer {
    struct dfs_avl_node by_entry;
    struct dfs_list link; /* of its session */
    uint64_t entry;
    uint64_t session;
    dfs_time_ns recalled_at;  /* when the newest recall began; also its serial */
    dfs_time_ns sent_at;      /* when that was last sent */
    dfs_time_ns committed_at; /* the `recalled_at` of the last one that the mount has answered */
};

struct meta_sessions {
    struct dfs_avl all;
    struct dfs_avl holds_by_entry;
    struct dfs_avl holds_by_session;
    struct dfs_map pins;
    struct dfs_avl truncations;
    struct dfs_avl writers;
};

/* `seed` is a secret from clients, which choose the pinned IDs. */
void meta_sessions_init(struct meta_sessions *sessions, uint64_t seed);
void meta_sessions_close(struct meta_sessions *sessions);

/* These return NULL if there is none. */
struct meta_session *meta_sessions_find(const struct meta_sessions *sessions, uint64_t id);
struct meta_session *meta_sessions_after(const struct meta_sessions *sessions, uint64_t id);
struct meta_hold *meta_holds_find(const struct meta_sessions *sessions, uint64_t session, uint64_t entry);
/* The next hold on this entry by a session with a higher ID; begin with 0. */
struct meta_hold *meta_holds_of_entry(const struct meta_sessions *sessions, uint64_t entry, uint64_t after_session);
/* The next hold of this session on a higher entry; begin with 0. */
struct meta_hold *meta_holds_of_session(const struct meta_sessions *sessions, uint64_t session, uint64_t after_entry);

/* The session with this ID, added if need be. */
struct meta_session *meta_sessions_add(struct meta_sessions *sessions, uint64_t id);
/* Frees it with its holds and pins. */
void meta_sessions_remove(struct meta_sessions *sessions, struct meta_session *session);

/* Assigns a hold; an empty one is removed. The ranges are copied. */
void meta_holds_assign(struct meta_sessions *sessions, struct meta_session *session, uint64_t entry, bool reserves,
                       const struct dfs_ranges *locks);

/* The next truncation of this entry by a session with a higher ID, or NULL; begin with 0. */
struct meta_truncation *meta_truncations_of_entry(const struct meta_sessions *sessions, uint64_t entry,
                                                  uint64_t after_session);
/* The session must have none of this entry. */
struct meta_truncation *meta_truncations_add(struct meta_sessions *sessions, struct meta_session *session,
                                             uint64_t entry);
/* Harmless if there is none. */
void meta_truncations_remove(struct meta_sessions *sessions, uint64_t session, uint64_t entry);

/* The next writer in the order of entries and then of sessions, so possibly of a higher entry; or NULL. */
struct meta_writer *meta_writers_after(const struct meta_sessions *sessions, uint64_t entry, uint64_t session);
/* The session must not be a writer of this entry yet. */
void meta_writers_add(struct meta_sessions *sessions, struct meta_session *session, uint64_t entry);
void meta_writers_remove(struct meta_sessions *sessions, struct meta_writer *writer);

void meta_pins_add(struct meta_sessions *sessions, struct meta_pin_list *list, struct meta_pin_key key);
void meta_pins_share(struct meta_pin_list *list, struct meta_pin *pin); /* which another list holds */
void meta_pins_clear(struct meta_sessions *sessions, struct meta_pin_list *list);
bool meta_pins_have(const struct meta_sessions *sessions, struct meta_pin_key key);
/* The same, without those of lapsed sessions. */
bool meta_pins_have_live(const struct meta_sessions *sessions, struct meta_pin_key key);

/* The only way to assign `has_lapsed`. The session's `pins` must not change while that is set. */
void meta_session_set_lapsed(struct meta_session *session, bool has_lapsed);

/* Notes a version that the session has had no chance to pin yet. */
void meta_unreported_add(struct meta_session *session, struct meta_unreported version);
/* Forgets those from before its `reported_at`. */
void meta_unreported_prune(struct meta_session *session);
/* Adds all of them to its pins. */
void meta_unreported_pin(struct meta_sessions *sessions, struct meta_session *session);

#endif
