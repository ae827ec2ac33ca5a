/*
 * files_internal.h - struct dfs_files, which all modules share. README.md says what each of them does.
 *
 * A module calls only the directories below its own, and no modules call each other in a circle (ci/check_layers.py).
 * To reach a higher module, it puts the object on one of the `due` lists, which files.c works off at the end of the step.
 */
#ifndef DFS_CORE_FILES_FILES_INTERNAL_H
#define DFS_CORE_FILES_FILES_INTERNAL_H

#include "core/client/timer.h"
#include "core/files/state/adapter.h"
#include "core/files/state/exclusions.h"
#include "core/files/state/fences.h"
#include "core/files/state/losses.h"
#include "core/files/state/lost_names.h"
#include "core/files/state/nodes.h"
#include "core/files/state/stage.h"

/* An interrupted call waits this much longer, because it may be nearly done. */
#define FILES_PATIENCE_NS (2 * DFS_SECONDS)

/* A version that a lookup has returned cannot be freed for at least this long, even though it is not pinned yet. */
#define FILES_UNPINNED_NS (500 * DFS_MILLISECONDS)

struct files_space {
    struct files_call call;
    dfs_time_ns asked_at; /* 0: never */
    uint64_t asked_entry;
    dfs_time_ns known_at;   /* when the figures arrived; 0: never */
    uint64_t cluster_bytes; /* usable, regardless of quotas, with what the trash may yield */
    dfs_time_ns futile_at;  /* the refusal of an upload for lack of space; 0: none */
    uint64_t futile_bytes;  /* the least that the trash has held since then */
    uint64_t entry;         /* whose quotas the figures include */
    uint64_t capacity_bytes;
    uint64_t usable_bytes;
    uint64_t files;
    uint64_t usable_files;
    struct dfs_list waiting; /* requests, for the answer to `call` */
};

/* What a RENEWED said, and when it arrived. */
struct files_stamp {
    uint64_t epoch;
    uint64_t stamp;
    dfs_time_ns at;
};

/* The search for the heir of a lost session, which has the locks that nobody else wanted (fence.h). */
enum files_heir_search { FILES_HEIR_UNSOUGHT, FILES_HEIR_SOUGHT, FILES_HEIR_FOUND, FILES_HEIR_NONE };

struct files_session {
    uint64_t id;            /* 0: there is none */
    struct files_call call; /* SESSION_OPEN or RENEW */
    struct client_timer timer;
    struct dfs_list waiting; /* changes, until the session is known to be alive */
    dfs_time_ns sent_at;     /* of `call`, or of the first page of a RENEW */
    dfs_time_ns alive_at;    /* when the last successful call was sent; 0: it is in doubt */
    dfs_time_ns used_at;
    dfs_time_ns retry_at; /* readers do not try to open one before this */
    struct files_stamp newest;
    struct files_stamp echoed;
    dfs_time_ns unlocked_at;      /* of the last unlock; 0 once a later RENEW has proved that the lock was held */
    struct files_fences unlocked; /* what the loss of those locks would fence, without their files */
    uint64_t sequence;            /* of the last LOCK, CREATE or ABANDON */
    uint32_t block_bytes;
    bool is_refused;                  /* the last one that was opened is of no use (dfs_files_upgrade_words) */
    bool is_lost;                     /* it has ended, or must end; fence.c has yet to draw the consequences */
    enum files_heir_search heir;      /* while it is lost */
    struct dfs_m_session_opened next; /* the reply to that search, without its list; zeros: none */
    uint8_t traced;                   /* core/env/derived.h */

    /* The RENEW in progress. */
    struct dfs_w_pin *pins;
    struct dfs_w_inode *entries;
    uint64_t *watchers; /* for each pin the node to refresh if it has changed, or 0 */
    uint32_t pins_count;
    uint32_t pins_room;
    uint32_t page;
    uint64_t digest; /* of that page; 0: it is too short to repeat */
    bool is_repeat;  /* only the digest was sent */
    uint64_t round;

    /* For each page, the digest under which this leader accepts a repetition, or 0. */
    uint64_t *repeatable;
    uint64_t repeatable_epoch;
};

/* The session of the previous mount (cache/predecessor.h). */
struct files_predecessor {
    uint64_t session; /* 0: none, or nothing is left to do about it */
    dfs_time_ns asked_since;
    bool is_harmless; /* it only pins versions */
    struct files_call call;
    struct client_timer timer;
    struct dfs_list waiting; /* requests */
};

/* cache/listed.h */
struct files_listed_names {
    dfs_time_ns until; /* the kernel may have such names */
    dfs_time_ns paused_until;
    struct dfs_list waiting; /* requests */
    struct client_timer timer;
};

#define FILES_BUSY_MAX 64

struct files_busy {
    uint64_t node;    /* 0: a free slot */
    uint64_t version; /* when it was last checked; 0: it has not been */
};

struct files_compaction {
    struct dfs_list queue;         /* nodes, each in use while it is here */
    struct files_rewrite *rewrite; /* NULL: none runs */
    struct dfs_id file;            /* the version that it reads, which the session pins; or zeros */
    struct dfs_list deferred;      /* nodes, each in use, that are refreshed and queued when `gather` fires */
    struct client_timer gather;
    struct files_busy busy[FILES_BUSY_MAX]; /* files that get a thorough compaction once they are idle */
    struct client_timer idle;

    /* Of libdfs, whose program may exit as soon as it has closed a file. */
    uint64_t owed_bytes; /* closes wait until so many more are rewritten */
    struct dfs_list closes;
    struct client_timer stall; /* ends their wait */
};

/* Write-behind: the changes that programs believe to be done. Each has the next serial number. */
struct files_queue {
    struct dfs_list changes; /* oldest first */
    struct dfs_list ready;   /* those that can be sent */
    uint32_t count;
    uint64_t bytes;    /* of closed files */
    uint64_t newest;   /* serial */
    uint64_t released; /* the changes after this one wait for more to join their batch */
    uint64_t settled;  /* those up to here have ended */
    struct client_timer timer;
    bool is_due;
    bool is_urgent;
    const struct files_node *answering; /* of the change whose reply is being made up; or NULL */
    struct dfs_list draining;           /* requests that wait until the queue is empty; it takes nothing meanwhile */
    struct dfs_list blocked;            /* requests that wait for room */
    uint32_t burst;                     /* changes since the last fsync or pause, up to bounds.burst */
    dfs_time_ns active_at;              /* when one last began, or left the queue */
    dfs_time_ns paused_until;           /* after a failure, programs get their errors directly */
    uint64_t errors;                    /* changes that have failed */
    uint64_t reported;                  /* of them */
    enum dfs_status error;              /* the last */
    struct files_losses losses;
};

static inline bool dfs_files_queue_has_unreported(const struct files_queue *queue)
{
    return queue->errors > queue->reported || dfs_files_losses_exist(&queue->losses);
}

struct files_write_leases {
    struct dfs_map by_entry;
    struct dfs_list all;
    struct client_timer timer;
    bool has_recalled; /* some wait for the queue */
    uint64_t first_entry;
    uint32_t entries_used;
};

struct files_prefetch {
    uint32_t running;
    struct dfs_list waiting; /* listings of programs, for any of them */
    bool is_renewing;
    dfs_time_ns expired_at; /* when a program last needed a lease that had expired */
    uint32_t expired;       /* how often in quick succession */
};

struct files_drain {
    bool has_begun;
    uint64_t id;      /* of the command */
    uint32_t pending; /* invalidations that it waits for */
};

/* Whether a restored mount may still leave the private mode (calls/defaults.h). */
struct files_mode_change {
    enum { FILES_MODE_FINAL, FILES_MODE_OPEN, FILES_MODE_LEAVING } phase;
    struct files_call call;
    dfs_time_ns asked_at;
    uint64_t epoch; /* of the leader, as far as it was known then */
};

/* The snapshot index that a real directory has replaced, until the kernel repeats the command (calls/names.h). */
struct files_hidden_index {
    uint64_t node; /* 0: none */
    uint64_t parent;
    uint32_t pid;
};

struct dfs_files {
    struct dfs_env env;
    struct dfs_files_config config;
    char *root;
    struct client_clock clock;
    struct files_adapter adapter;
    struct files_stages stages;
    struct files_nodes nodes;
    struct files_session session;
    struct files_predecessor predecessor;
    struct files_listed_names listed;
    struct files_compaction compaction;
    struct files_queue queue;
    struct files_write_leases write_leases;
    struct files_writers *writers; /* commit/writers.h */
    struct dfs_map unfinished;     /* by entry (state/unfinished.h) */
    struct dfs_list finishing;     /* those of them without writers */
    struct files_prefetch prefetch;
    struct files_exclusions exclusions;
    struct files_mode_change mode_change;
    struct dfs_list requests;
    struct dfs_map handles;
    struct dfs_list handles_all;
    uint64_t handle_last;
    uint32_t caller; /* the user whose commands arrive */
    uint32_t caller_pid;
    struct files_fences fences; /* each lasts while a fenced handle has its file open */
    struct files_lost_names lost_names;
    uint32_t discards;                 /* of all nodes' pages (pages.h) */
    struct dfs_list awaiting_discards; /* lock requests */
    struct {
        uint64_t begun, ended;
    } invalidations;

    struct dfs_list dirty_files;
    uint64_t change_last;    /* of all dirty files: each change has a number of its own */
    struct dfs_list blocked; /* requests that wait because the stage is full */
    uint64_t blocked_bytes;  /* in the stage when one of them was last tried */
    bool stores_acls;        /* the cluster has DFS_FEATURE_ACLS, which it lacks only during an upgrade */
    bool has_short_blocks;   /* the cluster has refused a long one */
    bool stores_async;       /* some commit was not on stable storage when it ended */

    struct dfs_map locks; /* files_locks by entry */
    struct dfs_list locks_all;
    uint32_t lock_waits;  /* requests in all queues */
    uint32_t lock_parked; /* LOCK calls that the server may hold back */

    struct dfs_list due;       /* dirty files */
    struct dfs_list due_locks; /* files_locks */
    struct dfs_list due_nodes; /* nodes that another host has changed; each is in use while it is here */
    struct dfs_list released;  /* handles that nobody has open any more */

    uint64_t ahead_bytes;  /* read ahead, and not given to a program yet */
    struct dfs_list ahead; /* files_segment: those that nobody has used for longest in front */
    uint32_t readers;      /* handles that read ahead */
    uint32_t guesses;      /* segments in flight for files that were not open yet */

    struct files_ahead *scans; /* NULL: no file was read lately */
    uint64_t seed;
    struct files_space space;
    struct files_hidden_index hidden_index;
    uint64_t grown_bytes;                /* by which writes have extended any files */
    bool cluster_writes_behind;          /* its setting write_behind is on */
    bool has_quotas;                     /* as in RENEWED */
    dfs_time_ns quota_refused_at;        /* of a write or an upload; 0: never */
    struct files_suspension *suspension; /* NULL: no handover is being prepared */
    struct files_cargoes *cargoes;       /* handover/cargo.h; NULL: there have been none */
    bool is_dormant;                     /* it was restored, and has had no command yet */
    bool is_over;                        /* it is being freed: nobody gets an answer */
    struct files_drain drain;
    bool is_stopping;
    struct files_call closing;
    struct client_timer closing_timer;
    uint64_t stop; /* the command; 0: none waits */
    enum dfs_status stop_status;
    char stop_words[DFS_WORDS_BYTES_MAX];
};

static inline bool dfs_files_is_hard(const struct dfs_files *files)
{
    return files->config.is_mount && files->config.outage == DFS_FILES_OUTAGE_HARD;
}

#endif
