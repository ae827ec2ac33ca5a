/*
 * server.h - struct dfs_meta: what all modules of the metadata server share, and where each of them keeps its own.
 *
 * A module owns the struct behind its pointer, and its header says what others may ask of it. The folders stand on each other in this order; ci/check_layers.py
 * lets none include a header of a higher one:
 *
 *   journal    the format on the disk, and the writer of batches
 *   state      names, blocks, copies, uploads in memory: no time, no decisions
 *   server     this struct, connections, answers
 *   nodes      the table of data servers, their keys, rooms and control connections
 *   persist    records become state; checkpoints; the start
 *   copies     which copies are missing, surplus or bad, and the orders that follow
 *   members    messages of data servers, and what becomes of each server
 *   requests   messages of clients
 *
 * The rule of time. `now` is the event's monotonic time. `fair` is `now` without metadata's own stalls: each deadline about others (heartbeats, leases, timeouts
 * of peers) is kept and compared in fair time, so that a stall of metadata moves all of them. meta_mono turns one into a deadline for the host.
 */
#ifndef DFS_CORE_META_SERVER_SERVER_H
#define DFS_CORE_META_SERVER_SERVER_H

#include "core/env/env.h"
#include "core/env/trace.h"
#include "core/meta/meta.h"
#include "core/meta/server/counters.h"
#include "core/meta/server/token_clock.h"
#include "core/wire/grant.h"

#define META_PHASE_MAP(X) \
    X(IDLE)      /* before START */ \
    X(BOOTING)   /* reads the disk */ \
    X(FOLLOWING) /* reads what another metadata server writes */ \
    X(OPENING)   /* writes the START record of this epoch */ \
    X(SERVING) \
    X(STOPPING) /* the last checkpoint */ \
    X(STOPPED) \
    X(FAILED)
enum meta_phase {
#define X(name) META_##name,
    META_PHASE_MAP(X)
#undef X
        META_PHASE_COUNT
};

struct meta_peer;
struct meta_node;

/* What lower modules report to higher ones, at once. dfs_meta_new sets all of them. */
struct meta_reports {
    void (*data_closed)(struct dfs_meta *meta, struct meta_peer *peer);       /* a data server's connection has ended */
    void (*auth_closed)(struct dfs_meta *meta, const struct meta_peer *peer); /* a connection to auth has ended */
    void (*leader_closed)(struct dfs_meta *meta);                        /* the one to the leading server has ended */
    void (*node_added)(struct meta_node *node);                          /* a data server is new in the table */
    void (*node_removed)(struct dfs_meta *meta, struct meta_node *node); /* it is freed right after */
    void (*settings_changed)(struct dfs_meta *meta);                     /* meta->config has other values */
    /* A server with a shared journal has read its own disk, and becomes a standby (meta_standby_begin). */
    void (*mirror_read)(struct dfs_meta *meta, uint64_t next, uint64_t needed, uint64_t bytes);
    uint32_t (*shared_secret)(const struct dfs_meta *meta); /* meta_servers_secret */
};

struct dfs_meta {
    /* The event of this step, and times that each step compares. */
    dfs_time_ns now;
    dfs_wall_ns wall;
    dfs_time_ns fair;
    struct dfs_stall stall;
    struct dfs_token_clock token_clock; /* as data servers were told it */
    enum meta_phase phase;
    /* Something has happened that the part about data servers may have to act on: it evaluates everything in this step. Otherwise it does so only at its next
     * deadline. */
    bool nodes_stirred;

    struct dfs_env env;
    struct dfs_meta_config config;
    const struct meta_reports *reports;
    enum dfs_status failure; /* of phase FAILED */
    char failure_words[DFS_WORDS_BYTES_MAX];
    dfs_time_ns failure_due; /* when it is reported at the latest; DFS_NEVER: it has been */
    struct meta_counters counters;
    /* For one request and its reply; reset before each handler. It has no limit, because the size of a reply bounds
     * it. Code that changes state, or that runs outside a handler, must not use it. */
    struct dfs_arena scratch;

    /* This start, and the time that all starts together have served. */
    uint64_t epoch;
    uint64_t mark;            /* of the newest epoch that the journal names; while serving: of this one */
    uint64_t recovered;       /* the position up to which this start has read the journal */
    bool restored;            /* the directory comes from a backup, and this is its first start */
    bool unconfirmed;         /* the directory has META_UNCONFIRMED_NAME */
    bool admits_newer;        /* this epoch began with `restoring` set (journal/epochs.h) */
    bool moves_local_journal; /* to a shared one, of which this directory has nothing yet */
    uint64_t served_ms;       /* by the newest SERVED record */
    dfs_time_ns served_since; /* mono: when that was true */
    struct {
        uint64_t reserved;        /* version numbers up to here */
        uint64_t reserved_before; /* up to here, until `batch` is synced */
        uint64_t batch;
        bool skipped;
    } numbers; /* persist/numbers.h */

    /* Each module's own. */
    struct meta_lead *lead;
    struct meta_journal *journal;
    struct meta_epochs *epochs;
    struct meta_namespace *ns;
    struct meta_blockmap *map;
    struct meta_layouts *layouts;
    struct meta_trees *trees;
    struct meta_properties *properties;
    struct meta_uploads *uploads;
    struct meta_outcomes *outcomes;
    struct meta_sessions *sessions;
    struct meta_clients *clients;
    struct meta_parked *parked;
    struct meta_conns *conns;
    struct meta_answers *answers;
    struct meta_nodes *nodes;
    struct meta_keys *keys;
    struct meta_records *records;
    struct meta_position *position;
    struct meta_following *following;
    struct meta_space *space;
    struct meta_presence *presence;
    struct meta_rehearsal *rehearsal;
    struct meta_checkpoint *checkpoint;
    struct meta_boot *boot; /* NULL while serving */
    struct meta_standby *standby;
    struct meta_stream *stream;
    struct meta_receiver *receiver;
    struct meta_candidacy *candidacy;
    struct meta_donor *donor;
    struct meta_recovery *recovery;
    struct meta_servers *servers;
    struct meta_settings *settings;
    struct meta_hosts *hosts;
    struct meta_discovery *discovery;
    struct meta_own_disk *own_disk;
    struct meta_replication *replication;
    struct meta_handover *handover;
    struct meta_export *export;
    struct meta_fetch *fetch;
    struct meta_copymap *copymap;
    struct meta_repair *repair;
    struct meta_scans *scans;
    struct meta_safety *safety;
    struct meta_removals *removals;
    struct meta_verifies *verifies;
    struct meta_disputes *disputes;
    struct meta_comparisons *comparisons;
    struct meta_drains *drains;
    struct meta_deep_checks *deep_checks;
    struct meta_doubts *doubts;
    struct meta_unfinished *unfinished;
    struct meta_missed *missed;
    struct meta_trims *trims;
    struct meta_rebalance *rebalance;
    struct meta_labels *labels;
    struct meta_conversions *conversions;
    struct meta_transfers *transfers;
    struct meta_wake *wake;
    struct meta_hello *hello;
    struct meta_backup *backup;
    struct meta_reclaim *reclaim;
    struct meta_services *services;
    struct meta_taking *taking;
    struct meta_commands *commands;
};

static inline dfs_time_ns meta_mono(const struct dfs_meta *meta, dfs_time_ns fair)
{
    return dfs_time_add(fair, meta->stall.total_ns);
}

/* true: requests are decided. */
static inline bool meta_is_serving(const struct dfs_meta *meta)
{
    return meta->phase == META_SERVING;
}

/* For how long all starts of metadata together have served. A restart may lose META_SERVED_EVERY_NS of it, and never adds to it. */
#define META_SERVED_EVERY_NS (60 * DFS_SECONDS)
static inline uint64_t meta_served_ms(const struct dfs_meta *meta)
{
    DFS_ASSERT(meta->now >= meta->served_since);
    return meta->served_ms + (meta->now - meta->served_since) / DFS_MILLISECONDS;
}

/* The one way to change meta->phase; `why` as core/base/gate.h says. */
void meta_enter(struct dfs_meta *meta, enum meta_phase phase, const char *why);

/* Ends the service for good; `words` is copied (cut at DFS_WORDS_BYTES_MAX). The caller returns at once: whatever waits is answered at the end of the event.
 * Nothing happens when the service has ended before. */
void meta_fail(struct dfs_meta *meta, enum dfs_status status, const char *words);

/* In phase FAILED: reports the failure once the mirror is flushed, or the disk has taken too long. The host then frees
 * the machine, and the mirror may be the only copy of the last batches. */
void meta_failure_step(struct dfs_meta *meta);

extern const struct dfs_gate meta_phase_gate;

#endif
