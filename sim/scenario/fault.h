/*
 * fault.h - the events and the faults of a scenario: their names, and what a fault says.
 */
#ifndef DFS_SIM_SCENARIO_FAULT_H
#define DFS_SIM_SCENARIO_FAULT_H

#include "core/conf/keytable.h"
#include "sim/scenario/hosts.h"
#include "sim/scenario/marks.h"

#include <stdint.h>

/* Groups of one partition. */
#define SIM_GROUPS_MAX 8

/* Events ------------------------------------------------------------------------------------------------------------- */

/* Triggers wait for these events, and expectations count them. X(NAME, "name", "what happened") */
#define SIM_EVENT_MAP(X) \
    X(EVICTED, "evicted", "The metadata server evicts a data server (treats it as failed).") \
    X(JOINED, "joined", "A data server becomes ACTIVE.") \
    X(CRASHED, "crashed", "A host crashes.") \
    X(RESTARTED, "restarted", "A host restarts.") \
    X(SUSPECTED, "suspected", "The metadata server suspects a data server after a missed heartbeat.") \
    X(FENCED, "fenced", "A data server stops accepting writes because its heartbeats are not acknowledged.") \
    X(REPAIR_STARTED, "repair_started", "The metadata server starts re-replicating an under-replicated block.") \
    X(REPAIR_DONE, "repair_done", "A block has been re-replicated.") \
    X(BRAKE_ON, "brake_on", \
      "Many data servers fail at once, and the metadata server enters " \
      "safe mode, suspending repairs and deletions.") \
    X(BRAKE_OFF, "brake_off", "The metadata server leaves safe mode.") \
    X(PUT_ACKNOWLEDGED, "put_acknowledged", "An upload is acknowledged to its client.") \
    X(GET_DONE, "get_done", "A client completes a read.") \
    X(BLOCK_BAD, "block_bad", "A replica is found to be corrupt or missing.") \
    X(TRIMMED, "trimmed", "A surplus replica is deleted.") \
    X(SCRUB_DONE, "scrub_done", "A data server completes a scrub of all its blocks.") \
    X(TOKEN_REFUSED, "token_refused", "A server rejects a client's token.") \
    X(CHECKPOINT, "checkpoint", "The metadata server has written a metadata checkpoint.") \
    X(MESSAGE, "message", "A message is sent; filter with `from`, `to` and `message`.") \
    X(DISK_OPERATION, "disk_operation", "A host performs a disk operation; filter with `operation`.") \
    X(JOURNAL_OPERATION, "journal_operation", \
      "A metadata server performs an operation on the shared journal; filter with `operation`.") \
    X(FAILOVER, "failover", "Another metadata server becomes the leader; the event's `host` is the new leader.") \
    X(TRANSITION, "transition", "A state machine changes its state; filter with `machine`, `leaves` and `enters`.") \
    X(CALL, "call", "A mount receives a FUSE request from the job of `dfs-sim exec`.") \
    X(MOUNT_REPLACED, "mount_replaced", "A new process has taken over a mount, after `replace_mount`.") \
    X(MARK, "mark", "The code reaches the branch that the key `mark` names. Only a trigger can use this event.")

enum sim_event {
#define X(name, text, words) SIM_EVENT_##name,
    SIM_EVENT_MAP(X)
#undef X
        SIM_EVENT_COUNT
};
const char *sim_event_name(enum sim_event event);
const char *sim_event_words(enum sim_event event); /* one sentence */

/* Faults ------------------------------------------------------------------------------------------------------------- */

/* The verb for which a trigger of JOURNAL_OPERATION waits: enum dfs_log_verb. -1: any. */
int sim_trigger_log_verb(int operation);

/* X(NAME, "key", whether `random` may draw it). Those up to CLOCK are faults of hosts and of the network. */
#define SIM_FAULT_MAP(X) \
    X(CRASH, "crash", true) \
    X(RESTART, "restart", false) \
    X(PAUSE, "pause", true) \
    X(SLOW, "slow", true) \
    X(LEAVE, "leave", true) \
    X(PARTITION, "partition", true) \
    X(LINK, "link", true) \
    X(DROP, "drop", true) \
    X(DUPLICATE, "duplicate", true) \
    X(DELAY, "delay", true) \
    X(RESET, "reset", true) \
    X(STALL, "stall", true) \
    X(HALF_OPEN, "half_open", true) \
    X(CLOCK, "clock", true) \
    X(BIT_ROT, "bit_rot", true) \
    X(DISK_FULL, "disk_full", true) \
    X(DISK_ERROR, "disk_error", true) \
    X(DISK_SLOW, "disk_slow", true) \
    X(DISK_VANISH, "disk_vanish", true) \
    X(DISK_STALE, "disk_stale", true) \
    X(DISK_MISDIRECT, "disk_misdirect", true) \
    X(SYNC_ERROR, "sync_error", true) \
    X(IMPERSONATE, "impersonate", false) \
    X(FORGE, "forge", true) \
    X(REPLAY, "replay", true) \
    X(ROTATE_KEYS, "rotate_keys", true) \
    X(CORRUPT, "corrupt", false) \
    X(RANDOM, "random", false) \
    X(START_ON, "start_on", false) \
    X(SYNC_SLOW, "sync_slow", true) \
    X(EXHAUST, "exhaust", true) \
    X(WRONG_ADDRESS, "wrong_address", true) \
    X(DRAIN, "drain", true) \
    X(UNDRAIN, "undrain", false) \
    X(REBALANCE, "rebalance", false) \
    X(JOURNAL, "journal", false) \
    X(PROMOTE, "promote", false) \
    X(SET, "set", false) \
    X(HAND_OVER, "hand_over", false) \
    X(CONTROL_HOSTS, "control_hosts", false) \
    X(ADD_SECRET, "add_secret", false) \
    X(REPLICATION, "replication", false) \
    X(QUOTA, "quota", false) \
    X(REPLACE_MOUNT, "replace_mount", false) \
    X(CLONE_MOUNT, "clone_mount", false) \
    X(STORAGE, "storage", false)

enum sim_fault_kind {
#define X(name, text, drawn) SIM_FAULT_##name,
    SIM_FAULT_MAP(X)
#undef X
        SIM_FAULT_COUNT
};
const char *sim_fault_name(enum sim_fault_kind kind);
bool sim_fault_is_drawn(enum sim_fault_kind kind);
bool sim_fault_is_momentary(enum sim_fault_kind kind); /* it has no duration */

/* Programs must not notice these, so they excuse nothing. */
static inline bool sim_fault_is_harmless(enum sim_fault_kind kind)
{
    return kind == SIM_FAULT_REPLACE_MOUNT || kind == SIM_FAULT_CLONE_MOUNT;
}

/* Whether the cluster has to withstand it. The others configure the cluster, or end another fault. */
static inline bool sim_fault_is_trouble(enum sim_fault_kind kind)
{
    switch ((int)kind) {
    case SIM_FAULT_RESTART:
    case SIM_FAULT_UNDRAIN:
    case SIM_FAULT_PROMOTE:
    case SIM_FAULT_SET:
    case SIM_FAULT_CONTROL_HOSTS:
    case SIM_FAULT_ADD_SECRET:
    case SIM_FAULT_REPLICATION:
    case SIM_FAULT_QUOTA:
    case SIM_FAULT_STORAGE:
        return false;
    default:
        return true;
    }
}

/* A set of kinds of fault: bits of enum sim_fault_kind. */
typedef uint64_t sim_fault_kinds;

static inline bool sim_fault_kinds_have(sim_fault_kinds kinds, enum sim_fault_kind kind)
{
    return (kinds >> kind & 1u) != 0;
}

/* START_ON: the contents of the host's directory, in the order of the words of the language. */
enum sim_start_disk {
    SIM_START_EMPTY, /* nothing, because no disk is mounted there */
    SIM_START_OLDER, /* a copy of its own disk from `taken_ns` */
    SIM_START_OTHER, /* a copy of another server's disk */
    SIM_START_LATE,  /* nothing until the fault ends, then its own disk without another start */
    SIM_START_OWN,   /* its own disk again */
    SIM_START_NEW    /* an empty disk that replaces its own, and the server is told so */
};

/* JOURNAL: what goes wrong with the journal that several metadata servers share, in the order of the words of the language. */
enum sim_journal_trouble {
    SIM_JOURNAL_NO_MAJORITY,
    SIM_JOURNAL_FULL,
    SIM_JOURNAL_LOST_OPERATIONS,
    SIM_JOURNAL_LOST_ANSWERS,
    SIM_JOURNAL_LATE_OPERATIONS,
    SIM_JOURNAL_REPEATED_APPENDS,
    SIM_JOURNAL_PUT_BACK,
    SIM_JOURNAL_RECOVERED
};

/* WRONG_ADDRESS: what answers there, in the order of the words of the language. */
enum sim_found { SIM_FOUND_NOBODY, SIM_FOUND_OTHER_ROLE, SIM_FOUND_OTHER_CLUSTER };

/* CORRUPT: who changes the bytes, in the order of the words of the language. */
enum sim_spoiler { SIM_SPOILER_MEMORY, SIM_SPOILER_PATH, SIM_SPOILER_SENDER };

#define SIM_STATE_NAME_BYTES 32

/* An event that starts a fault. */
struct sim_trigger {
    enum sim_event event;
    struct sim_host_refs host; /* count 0: any */
    struct sim_host_refs from; /* MESSAGE; count 0: any */
    struct sim_host_refs to;
    uint32_t message; /* MESSAGE: a number of schema.h */
    int operation; /* DISK_OPERATION: 0 any, else 1 + enum dfs_disk_verb. JOURNAL_OPERATION: see sim_trigger_log_verb */
    int64_t nth;   /* from 1, counted from time 0 */
    char machine[SIM_STATE_NAME_BYTES]; /* TRANSITION */
    char leaves[SIM_STATE_NAME_BYTES];  /* "": any state */
    char enters[SIM_STATE_NAME_BYTES];
    char mark[SIM_MARK_NAME_BYTES]; /* MARK */
};

/* Keys of "network" and of `link`. Those that are not given keep the value in force. */
struct sim_network {
    struct dfs_spread latency;
    int64_t loss_ppb;
    int64_t duplicate_ppb;
    int64_t reorder_ppb;
    int64_t reorder_by_ns;
    int64_t bandwidth_bytes_per_s; /* 0: without limit */
    int64_t queue_ns;
    int64_t cut_ppb;
    int64_t dribble_ppb;
    bool latency_seen, loss_seen, duplicate_seen, reorder_seen, reorder_by_seen, bandwidth_seen, queue_seen, cut_seen,
        dribble_seen;
};

struct sim_random_faults {
    sim_fault_kinds kinds;
    int64_t rate_millionths; /* faults a second, times 1e6; 0: `count` has their number */
    int64_t count;
    int64_t from_ns;
    int64_t to_ns;
    struct sim_host_refs hosts;
    bool from_seen, to_seen, rate_seen, count_seen;
};

/* Settings that an operator changes: in the file of a server before it restarts, or in the cluster. */
#define SIM_CHANGES_MAX 32
struct sim_changes {
    uint32_t count;
    struct {
        uint32_t setting; /* enum dfs_setting */
        bool is_unset;
        int64_t value;
    } at[SIM_CHANGES_MAX];
};

/* QUOTA. Exactly one of the two names is not empty. */
#define SIM_QUOTA_NAME_BYTES 128
struct sim_quota {
    char directory[SIM_QUOTA_NAME_BYTES];
    char account[SIM_QUOTA_NAME_BYTES];
    int64_t bytes;
    int64_t files;
    int64_t trash_bytes;
    bool bytes_seen, files_seen, trash_seen;
};

/* Of a step or fault that happens again. The reader makes single ones of it. */
struct sim_repeat {
    int64_t every_ns; /* 0: it happens once */
    int64_t until_ns;
    bool until_seen;
};

#define SIM_LABEL_WORDS "unset|coded|replicated|fast" /* in the order of enum dfs_label */
const char *sim_label_name(int label);

/* What the peers of a crashed host see. By default, that depends on the number of hosts. */
enum sim_crash_streams { SIM_CRASH_DEFAULT, SIM_CRASH_SILENT, SIM_CRASH_RESET };

struct sim_fault {
    enum sim_fault_kind kind;
    uint32_t line;  /* line of the file; 0: a program made it */
    bool triggered; /* by the event `on`, not at `at_ns` */
    int64_t at_ns;
    struct sim_trigger on;
    int64_t after_ns;
    bool every;
    int64_t for_ns;     /* 0: for ever, or the kind has no duration */
    int64_t in_turn_ns; /* in_turn_seen: the next host follows so long after the one before is back */
    struct sim_repeat repeat;
    bool is_again;              /* the fault before it in the list is the same at an earlier time */
    struct sim_host_refs hosts; /* for most kinds */
    /* LINK, DROP, DUPLICATE, DELAY, RESET, STALL, HALF_OPEN: the sender; REPLAY, FORGE: of the messages; count 0:
     * any */
    struct sim_host_refs from;
    struct sim_host_refs to;
    struct sim_host_refs groups[SIM_GROUPS_MAX]; /* PARTITION */
    uint32_t groups_count;
    bool one_way;
    bool firewall;     /* PARTITION */
    int64_t mtu_bytes; /* PARTITION: it stops only larger frames; 0: all */
    int unsynced;      /* enum sim_unsynced */
    int streams;       /* enum sim_crash_streams */
    uint32_t message;  /* DROP, DUPLICATE, DELAY, FORGE, REPLAY; 0: any (DROP, DUPLICATE, DELAY) */
    int64_t count;     /* 0: no limit */
    int64_t ppb;       /* probability; 0: every message, unless ppb_seen */
    int64_t nth;       /* only the n-th message; 0: not given */
    int64_t by_ns;     /* DELAY */
    int spoiler;       /* CORRUPT: enum sim_spoiler */
    int64_t factor;    /* SLOW, DISK_SLOW, SYNC_SLOW */
    int64_t offset_ns; /* CLOCK */
    int64_t drift_ppm;
    bool now;                          /* ROTATE_KEYS: the old keys end at once */
    bool rejected;                     /* REPLACE_MOUNT */
    bool inodes;                       /* DISK_FULL */
    int64_t free_bytes;                /* DISK_FULL */
    int label;                         /* STORAGE: enum dfs_label */
    int64_t replicas;                  /* REPLICATION */
    int64_t blocks;                    /* BIT_ROT */
    bool checksums;                    /* BIT_ROT: they change, too */
    bool undetectable;                 /* BIT_ROT: they stay right */
    char prefix[SIM_QUOTA_NAME_BYTES]; /* BIT_ROT: only files whose paths begin with it */
    bool startup;                      /* BIT_ROT: it hits what the next start must read */
    bool no_space;                     /* DISK_ERROR */
    int operation;                     /* DISK_ERROR: 0 any, else 1 + enum dfs_disk_verb */
    int journal;                       /* JOURNAL: enum sim_journal_trouble */
    int log_operation;                 /* JOURNAL: 0 any, else 1 + enum dfs_log_verb */
    int disk;                          /* START_ON: enum sim_start_disk */
    int64_t taken_ns;                  /* START_ON, JOURNAL: when the older copy was made, in the scenario's time */
    bool restored;                     /* START_ON: the copy is restored as `dfs meta restore` does */
    int64_t starts;                    /* START_ON: how often the host is started on that disk; 0: once */
    /* START_ON: the server whose disk it is; WRONG_ADDRESS: the server whose address is wrong */
    struct sim_host_refs other;
    int found;                  /* WRONG_ADDRESS: enum sim_found */
    struct sim_network network; /* LINK */
    struct sim_random_faults random;
    struct sim_changes changes; /* LEAVE, CRASH, RESTART */
    struct sim_changes stored;  /* SET */
    struct sim_quota quota;
    bool kinds_seen[SIM_FAULT_COUNT]; /* set by the reader; exactly one is true */
    bool at_seen, on_seen, after_seen, every_seen, for_seen, in_turn_seen, from_seen, to_seen, one_way_seen,
        unsynced_seen, streams_seen, ppb_seen, offset_seen, drift_seen, taken_seen;
};

#endif
