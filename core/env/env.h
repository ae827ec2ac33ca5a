/*
 * env.h - all that a machine can see of the world, and all that it can do there.
 *
 * A machine (auth, metadata, data, client) is moved by one function only:
 *
 *     dfs_time_ns x_step(struct x *machine, const struct dfs_event *event);
 *
 * The event brings both clocks. The function returns the time of the next step (an EV_TICK) if nothing else happens
 * before.
 *
 * The functions below only enqueue. An env never calls a machine, or changes anything that a machine owns, before step
 * has returned. There are two exceptions. `random` and `backlog` answer at once. The transport calls the two functions
 * of a dfs_sink between steps, and they change nothing but the sink.
 *
 * The same machines run over net_real (libuv, TLS, files) and over net_sim (a simulated world made from a seed).
 *
 * Rules for machines
 *   - Never put two env calls into one argument list, because compilers differ in the order.
 *   - Take the time from the event, never from anywhere else.
 *   - If a step comes more than DFS_STALL_TOLERANCE_NS later than the machine asked for, the machine itself has
 * stalled.
 *     It then moves all deadlines of others by that time (dfs_stall below).
 */
#ifndef DFS_CORE_ENV_ENV_H
#define DFS_CORE_ENV_ENV_H

#include "core/base/buf.h"
#include "core/base/id.h"
#include "core/base/limits.h"
#include "core/base/status.h"
#include "core/base/time.h"
#include "core/env/log.h"

#include <stddef.h>
#include <stdint.h>

/* Identities ------------------------------------------------------------------------------------------------------ */

enum dfs_role { DFS_ROLE_NONE, DFS_ROLE_AUTH, DFS_ROLE_META, DFS_ROLE_DATA, DFS_ROLE_CLIENT, DFS_ROLE_COUNT };

/* "auth", "meta", "data", "client"; "none". */
const char *dfs_role_name(enum dfs_role role);

/* A numeric endpoint: IPv6, or IPv4 in its mapped form (::ffff:a.b.c.d). The host program resolves names, core never
 * does. */
struct dfs_addr {
    uint8_t ip[16];
    uint16_t port;
};

static inline bool dfs_addr_equal(const struct dfs_addr *a, const struct dfs_addr *b)
{
    return a->port == b->port && __builtin_memcmp(a->ip, b->ip, sizeof a->ip) == 0;
}

#define DFS_FINGERPRINT_BYTES 32 /* SHA-256 of a certificate in DER */

/*
 * What the transport has authenticated about the other end of a connection. NODE: a certificate of this cluster's CA
 * which names role and node id (auth and meta have node ids too). CLIENT: any other certificate, known by fingerprint.
 * NONE: no certificate. The fingerprint is set for NODE and CLIENT.
 */
enum dfs_peer_kind { DFS_PEER_NONE, DFS_PEER_CLIENT, DFS_PEER_NODE };

/* Tells apart the hosts that have had a data server's identity. Renewals of a certificate keep `since_s`. */
struct dfs_tenure {
    uint64_t since_s; /* when the host was given the identity, in seconds since 1970; 0: not known */
    bool replaces;    /* the certificate was issued to take the identity from earlier hosts */
};

struct dfs_peer {
    enum dfs_peer_kind kind;
    enum dfs_role role; /* of a NODE; at an auth server, also of a CLIENT that would be a NODE but for its dates */
    struct dfs_id node; /* likewise; otherwise zero */
    uint8_t fingerprint[DFS_FINGERPRINT_BYTES];
    const char *refused; /* CLIENT, NONE: there is no room for it, and why; static. dfs_link tells it */
    const char *doubt;   /* CLIENT: why its certificate is not that of a node, in static memory; NULL: it names none */
    uint64_t expires_s;  /* when its certificate ends, in seconds since 1970; 0: not known */
    struct dfs_tenure tenure;
};

/* Net -------------------------------------------------------------------------------------------------------------- */

/*
 * Where received bytes go. Each connection has one sink, which the machine owns and attaches with net.attach. The
 * transport calls want() and writes up to the returned number of bytes to *ret_at. It then calls got() with the number
 * that it wrote (1..want). So block bytes are received in place. Neither function may call the env.
 *
 * want() returns 0 when there is no room. The transport then stops reading the connection until net.resume(conn). This
 * is the back-pressure of streams.
 *
 * got() returns true when something is complete. The transport must then deliver EV_RECV to the machine before it calls
 * want() again. Until the machine has taken it, want() returns 0.
 *
 * want() never grants more than the peer still has to send before something is complete. So a transport may wait for a
 * part of that before it reads. Between two steps, only want() limits how many bytes the transport may write.
 *
 * Room for bulk stays valid across steps, until got() has filled it or the connection is closed.
 *
 * is_bulk() says whether the bytes that want() asks for are those that the peer has sent as `bulk`: a transport may carry them in another way. NULL: never.
 */
struct dfs_sink {
    size_t (*want)(struct dfs_sink *sink, uint8_t **ret_at);
    bool (*is_bulk)(const struct dfs_sink *sink);
    bool (*got)(struct dfs_sink *sink, size_t count);
};

/* A connection. The env chooses the number, and does not use it again during the life of a machine. 0 is none. */
typedef uint64_t dfs_conn;

struct dfs_cluster_map;

/*
 * Connections. net_real uses TLS 1.3; the machine sees plain bytes.
 *
 * After connect(), EV_OPEN or EV_CLOSED follows. An incoming connection begins with EV_ACCEPT and is authenticated by
 * then. Connections may be accepted in another order than they were begun; `order` tells which is newer. Nothing is
 * read before attach(). An accepted connection is not read while DFS_REPLY_BACKLOG_BYTES of control bytes wait to be
 * sent on it, so a peer cannot ask faster than it takes the replies.
 * After the machine has called close() or received EV_CLOSED, no event for the connection follows, and every call on it
 * is ignored.
 */
struct dfs_net_ops {
    /* Opens a stream to `to`. The certificate of the other end must prove that it has `role` in this cluster and,
     * unless `node` is NULL, that it is `node`. Otherwise EV_CLOSED comes with UNREACHABLE or WRONG_CLUSTER. Every
     * event brings `user` back. */
    dfs_conn (*connect)(void *ctx, const struct dfs_addr *to, enum dfs_role role, const struct dfs_id *node,
                        void *user);

    /* Sets the sink and the user pointer of a connection, and starts reading. Allowed once, at any time after connect()
     * or EV_ACCEPT. */
    void (*attach)(void *ctx, dfs_conn conn, struct dfs_sink *sink, void *user);

    /* Asks the transport to read again, because a sink that returned 0 now has room. Harmless otherwise. */
    void (*resume)(void *ctx, dfs_conn conn);

    /* Enqueues one frame: a copy of `head` (control bytes), then `bulk_bytes` of `bulk` from `bulk_offset`. `bulk` may
     * be NULL. The env references the buffer until it is sent, and then reports EV_SENT. The machine has a reference of
     * its own and drops it itself.
     * Frames leave in order; those before EV_OPEN wait. If more than DFS_SEND_QUEUE_BYTES_MAX of control bytes wait,
     * the env closes the connection (EV_CLOSED, TOO_LARGE). */
    void (*send)(void *ctx, dfs_conn conn, const void *head, size_t head_bytes, struct dfs_buf *bulk,
                 size_t bulk_offset, size_t bulk_bytes);

    /* The control bytes that wait to be sent. May be NULL if none ever wait, or if the machine accepts no connections. */
    size_t (*backlog)(void *ctx, dfs_conn conn);

    /* Sends what is queued, then closes. The peer sees an orderly end. No events follow. */
    void (*close)(void *ctx, dfs_conn conn);

    /* Sends one datagram of at most DFS_DATAGRAM_BYTES_MAX. Datagrams may be lost, repeated and reordered. */
    void (*datagram)(void *ctx, const struct dfs_addr *to, const void *bytes, size_t count);

    /* The machine's map has changed. The host refuses the revoked identities from now on, and may store the map for the
     * next start. May be NULL. */
    void (*learned)(void *ctx, const struct dfs_cluster_map *map);
};

/* Disk ------------------------------------------------------------------------------------------------------------- */

/*
 * A disk is one flat directory. A name has at most DFS_FILE_NAME_BYTES_MAX - 1 bytes. The env asserts that it has no
 * '/' and does not begin with '.'.
 *
 * submit() enqueues an operation. Exactly one EV_DISK follows for each, in any order, unless the machine has ended.
 * Linux and the simulated disks guarantee:
 *   CREATE    makes a new empty file, or fails with EXISTS. It reserves `length` bytes if that is not 0 (NO_SPACE).
 *             The file stays open under its name for WRITE and SYNC until PUBLISH, REMOVE or FORGET. With `never_sync` it
 *             carries the flag `suspect`, which survives whenever its name does.
 *             With `reopens` it opens an existing file instead (NOT_FOUND), and syncs it. READs then show only what is
 *             on stable storage, even after an earlier sync has failed.
 *   WRITE     writes `length` bytes of `buf` from `buf_offset` to `offset` of the file. The machine keeps a reference
 * to
 *             buf until the answer. Only a SYNC submitted after this answer makes the bytes durable.
 *   SYNC      puts data and size on stable storage. After IO the content is unknown, and the file is never synced
 * again.
 *             NOT_FOUND: the data is stored, but another process has removed or replaced the file under this name.
 *             A restart will not find it.
 *   PUBLISH   renames `name` to `name2`, or fails with EXISTS. Closes the file. Only a later SYNC_DIR makes it durable.
 *   SYNC_DIR  makes durable all names that were published, created or removed before it was submitted. With
 *             `with_contents`, also the bytes of all closed files. After IO their content is unknown.
 *   READ      reads up to `length` bytes at `offset` of `name` into `buf` at `buf_offset`. `count` in the answer is
 *             shorter only at the end of the file. NOT_FOUND. `again` reads from the disk and not from a cache: to
 *             verify what is stored, or because the bytes of an earlier read were wrong.
 *   REMOVE    removes the name (NOT_FOUND). Only a later SYNC_DIR makes it durable.
 *   LIST      answers with names, sizes and flags, in ascending byte order; valid during that step only.
 *   SPACE     answers with capacity and free bytes.
 *   FORGET    closes an unpublished file without removing it (REMOVE removes an abandoned temporary file). `suspect`
 *             also sets or clears that flag of a file, open or not. A crash may undo the change.
 *
 * UNAVAILABLE: the process lacked descriptors or memory. The operation was not done and may succeed a moment later;
 * disk and file are not to blame. Any operation but SYNC and SYNC_DIR may end so.
 *
 * Operations on one name are done in the order of submission, except that READs may overtake each other. If a step
 * depends on the success of another, the machine must still wait for EV_DISK.
 */
enum dfs_disk_verb {
    DFS_DISK_CREATE,
    DFS_DISK_WRITE,
    DFS_DISK_SYNC,
    DFS_DISK_PUBLISH,
    DFS_DISK_SYNC_DIR,
    DFS_DISK_READ,
    DFS_DISK_REMOVE,
    DFS_DISK_LIST,
    DFS_DISK_SPACE,
    DFS_DISK_FORGET,
    DFS_DISK_VERB_COUNT
};

/* "create" ... "space", "forget", as scenario files write them. */
const char *dfs_disk_verb_name(enum dfs_disk_verb verb);

enum dfs_disk_flag { DFS_DISK_FLAG_KEEP, DFS_DISK_FLAG_SET, DFS_DISK_FLAG_CLEAR };

struct dfs_disk_op {
    enum dfs_disk_verb verb;
    uint64_t token;    /* comes back in the answer: slot and generation, never a pointer */
    const char *name;  /* copied by submit() */
    const char *name2; /* PUBLISH: the new name; copied */
    struct dfs_buf *buf;
    size_t buf_offset;
    uint64_t offset;
    uint64_t length;
    bool again;      /* READ */
    bool reopens;    /* CREATE */
    bool never_sync; /* CREATE: no SYNC will follow, so the disk may keep the file in memory for as long as it likes */
    /* A hint for WRITE and PUBLISH: SYNC or SYNC_DIR will follow the answer at once, so the disk may do that work now.
     * It guarantees nothing. */
    bool sync_follows;
    bool with_contents;         /* SYNC_DIR */
    enum dfs_disk_flag suspect; /* FORGET */
};

struct dfs_disk_entry {
    const char *name;
    uint64_t bytes;
    bool suspect;
};

struct dfs_disk_done {
    enum dfs_disk_verb verb;
    uint64_t token;
    enum dfs_status status; /* OK, NOT_FOUND, EXISTS, NO_SPACE, UNAVAILABLE, IO */
    uint64_t count;         /* READ: bytes read. LIST: entries */
    const struct dfs_disk_entry *entries;
    uint64_t capacity_bytes; /* SPACE */
    uint64_t free_bytes;     /* SPACE */
    uint64_t inodes;         /* SPACE; 0: the file system has no fixed number */
    uint64_t free_inodes;    /* SPACE */
};

struct dfs_disk_ops {
    void (*submit)(void *ctx, const struct dfs_disk_op *op);
};

/* The client's local file ------------------------------------------------------------------------------------------ */

/*
 * The client reads from a source and writes to a sink. The program that uses the client (command line, library,
 * simulator) numbers both.
 *
 * pull: fills up to `length` bytes of buf from `offset`. EV_SOURCE follows with the count, which is shorter only at the
 * end. A source that cannot seek is read in order, and each byte at most once, unless the request says `rereadable`.
 * push: writes `length` bytes of buf at `offset`. EV_SINK follows.
 * finish: ends the output. With `commit` the whole local file appears; without it nothing of the file stays. EV_SINK
 * with `finished` follows.
 * offload: offers CPU work on `bytes` bytes. If the host accepts, it calls work(job) once, in any thread and at any time,
 * and EV_SOURCE follows; jobs finish in any order. No job runs once the machine has ended. NULL accepts nothing.
 */
struct dfs_local_ops {
    void (*pull)(void *ctx, uint64_t source, uint64_t offset, struct dfs_buf *buf, size_t buf_offset, size_t length,
                 uint64_t token);
    void (*push)(void *ctx, uint64_t sink, uint64_t offset, struct dfs_buf *buf, size_t buf_offset, size_t length,
                 uint64_t token);
    void (*finish)(void *ctx, uint64_t sink, bool commit, uint64_t token);
    bool (*offload)(void *ctx, void (*work)(void *job), void *job, size_t bytes, uint64_t token);
    /* Answers a command (EV_COMMAND). `result` belongs to the machine and is valid during the call only. */
    void (*answer)(void *ctx, uint64_t command, const void *result);
};

/* Trace ------------------------------------------------------------------------------------------------------------ */

/*
 * What a machine reports: state changes and the events of the scenario language. A trace only records; no machine
 * behaves differently because of it. net_real writes log lines from it. net_sim hashes it and triggers faults by it.
 *
 * X(NAME, "name in scenarios")
 */
#define DFS_TRACE_MAP(X) \
    X(STATE, "state")                   /* a machine changed its state: machine, from, to, why */ \
    X(EVICTED, "evicted")               /* node, a = incarnation, b = mono of the last accepted heartbeat */ \
    X(JOINED, "joined")                 /* JOINING -> ACTIVE: node, a = incarnation */ \
    X(SUSPECTED, "suspected")           /* node, a = incarnation */ \
    X(FENCED, "fenced")                 /* node (itself), a = incarnation */ \
    X(REPAIR_STARTED, "repair_started") /* block, node = target, node2 = source */ \
    X(REPAIR_DONE, "repair_done")       /* block, node = target, node2 = source, a = bytes, status */ \
    X(BRAKE_ON, "brake_on")             /* a = nodes gone, b = nodes before */ \
    X(BRAKE_OFF, "brake_off") \
    X(BLOCK_BAD, "block_bad")         /* block, node: a copy does not verify or is missing */ \
    X(TRIMMED, "trimmed")             /* block, node: metadata ordered the removal of a surplus copy */ \
    X(SCRUB_DONE, "scrub_done")       /* node, a = blocks read, b = bad */ \
    X(TOKEN_REFUSED, "token_refused") /* status; text3: the address */ \
    X(CHECKPOINT, "checkpoint")       /* a = journal position */ \
    X(COMMITTED, "committed") /* meta made a version visible: block.file, text = path, a = size, b = version number */ \
    X(REMOVED, "removed")     /* meta removed or replaced a version: block.file, text = path */ \
    X(MOVED, "moved")         /* block.file, text = old path, text2 = new path */ \
    X(LINKED, "linked")       /* block.file, text = a path, text2 = its new one, b = new version number */ \
    X(UNLINKED, \
      "unlinked") /* a file lost the path `text` and keeps `text2`: block.file, b = its clone in the trash */ \
    X(EXCHANGED, "exchanged") /* the paths `text` and `text2` */ \
    X(PUBLISHED, "published") /* data node made a copy visible: block, a = bytes, b = change number */ \
    X(DELETED, "deleted")     /* data node removed a copy: block, b = change number */ \
    X(FRAME_BAD, "frame_bad") /* a peer sent a frame that cannot be decoded: status, text */ \
    X(NOTE, "note")           /* for people: text */ \
    X(STAY, "stay")           /* an event did not change a machine's state: texts as STATE; only with `stays` */ \
    X(MARK, "mark")           /* a = enum dfs_mark_name, text = its name */ \
    X(AUDIT, "audit") /* for people: text = what was done, text2 = user, text3 = from where, text4 = to what; status */

enum dfs_trace_kind {
#define X(name, text) DFS_TRACE_##name,
    DFS_TRACE_MAP(X)
#undef X
        DFS_TRACE_COUNT
};

/* The field b of REPAIR_STARTED and REPAIR_DONE if no replica was missing. Only the latter marks a move. */
enum { DFS_TRANSFER_MOVES = 1, DFS_TRANSFER_CONVERTS = 2 };

const char *dfs_trace_name(enum dfs_trace_kind kind);

struct dfs_block_id {
    struct dfs_id file;
    uint32_t index;
    uint32_t generation;
};

struct dfs_trace {
    enum dfs_trace_kind kind;
    enum dfs_status status;
    struct dfs_id node;
    struct dfs_id node2;
    const char *name;  /* of `node`, for people; NULL: not known. Valid during the call only */
    const char *name2; /* of `node2` */
    struct dfs_block_id block;
    uint64_t a;
    uint64_t b;
    /* STATE: machine ("put", "node", "link"), from, to, why (the event that moved it). Static strings. Others: free text,
     * valid during the call only. */
    const char *text;
    const char *text2;
    const char *text3;
    const char *text4;
};

struct dfs_trace_ops {
    void (*trace)(void *ctx, const struct dfs_trace *trace);
    bool stays; /* report STAY too, to count the paths of machines (core/base/gate.h) */
};

/* The env ---------------------------------------------------------------------------------------------------------- */

struct dfs_rng_ops {
    /* Fills `bytes` at once. net_sim keeps a random stream for each host and purpose, so that one more draw for one
     * purpose does not change the draws for others. */
    void (*random)(void *ctx, uint32_t purpose, void *bytes, size_t count);
};

/* Purposes of random numbers. */
enum dfs_rng_purpose {
    DFS_RNG_ID,     /* file ids, operation ids, boot ids */
    DFS_RNG_JITTER, /* back-off, heartbeat phase */
    DFS_RNG_KEY,    /* keys, salts, nonces */
    DFS_RNG_CHOICE, /* which replica to read */
    DFS_RNG_PURPOSE_COUNT
};

/* Each machine gets a copy at its creation. The tables and contexts outlive the machine. A role without local files, a
 * disk or a log gets NULL there. */
struct dfs_env {
    void *ctx;
    const struct dfs_net_ops *net;
    const struct dfs_disk_ops *disk;
    const struct dfs_log_ops *log; /* metadata with a replicated journal */
    const struct dfs_local_ops *local;
    const struct dfs_rng_ops *rng;
    const struct dfs_trace_ops *trace;
};

/* Events ----------------------------------------------------------------------------------------------------------- */

/* X(NAME, "name") */
#define DFS_EVENT_MAP(X) \
    X(START, "start")       /* first of all, once */ \
    X(TICK, "tick")         /* the deadline has come (or earlier: harmless) */ \
    X(ACCEPT, "accept")     /* conn, peer, addr: a new incoming connection */ \
    X(OPEN, "open")         /* conn, user, peer: a connect() succeeded */ \
    X(RECV, "recv")         /* conn, user: the sink has something complete */ \
    X(SENT, "sent")         /* conn, user, bulk: the oldest bulk frame has left */ \
    X(CLOSED, "closed")     /* conn, user, status: the connection is gone */ \
    X(DATAGRAM, "datagram") /* addr, bytes, count */ \
    X(DISK, "disk")         /* disk */ \
    X(SOURCE, "source")     /* local: an answer to pull or offload */ \
    X(SINK, "sink")         /* local: an answer to push or finish */ \
    X(COMMAND, "command")   /* command, argument: from the host (command line, signal, simulator) */ \
    X(LOG, "log")           /* log */

enum dfs_event_kind {
#define X(name, text) DFS_EV_##name,
    DFS_EVENT_MAP(X)
#undef X
        DFS_EV_COUNT
};

const char *dfs_event_name(enum dfs_event_kind kind);

struct dfs_event {
    enum dfs_event_kind kind;
    dfs_time_ns mono;
    dfs_wall_ns wall;
    union {
        struct {
            dfs_conn conn;
            void *user;                  /* as attached; NULL for ACCEPT */
            const struct dfs_peer *peer; /* ACCEPT, OPEN */
            const struct dfs_addr *addr; /* ACCEPT: where it comes from. OPEN: what a name resolved to, or NULL */
            uint64_t order;         /* ACCEPT: of two connections of one peer the one begun later has the greater */
            struct dfs_buf *bulk;   /* SENT: which buffer */
            enum dfs_status status; /* CLOSED: why: OK (orderly), UNREACHABLE, TIMEOUT, TOO_LARGE, WRONG_CLUSTER */
            const char *words;      /* CLOSED: the reason as a clause for people; NULL: the status says it */
            bool
                wrong_host; /* CLOSED: the certificate was refused. Another try finds the same until somebody mends it */
        } net;
        struct {
            const struct dfs_addr *from;
            const uint8_t *bytes;
            size_t count;
        } datagram;
        struct dfs_disk_done disk;
        struct dfs_log_done log;
        struct {
            uint64_t token;
            uint64_t count; /* SOURCE: bytes pulled */
            enum dfs_status status;
            bool finished;
        } local;
        struct {
            uint64_t id;          /* for local.answer */
            uint32_t code;        /* each machine's header names its commands */
            const void *argument; /* valid during the step only */
        } command;
    };
};

/* Stalls of the machine itself ------------------------------------------------------------------------------------- */

/* A step that is late by less than this is normal scheduling; a later one counts as a stall. For machines with short
 * intervals the tolerance is lower, see dfs_stall_init. */
#define DFS_STALL_TOLERANCE_NS (100 * DFS_MILLISECONDS)

/*
 * Counts the time during which the machine wanted to run and did not. A machine calls dfs_stall_step first in its step.
 * Its fair time is the monotonic time less total_ns. Deadlines about others are kept in fair time, so that each stall
 * moves them.
 */
struct dfs_stall {
    dfs_time_ns deadline; /* what the last step returned */
    dfs_duration_ns tolerance_ns;
    dfs_duration_ns total_ns;
};

static inline void dfs_stall_init(struct dfs_stall *stall, dfs_duration_ns interval_ns)
{
    stall->deadline = DFS_NEVER;
    stall->tolerance_ns = DFS_STALL_TOLERANCE_NS < interval_ns / 10 ? DFS_STALL_TOLERANCE_NS : interval_ns / 10;
    stall->total_ns = 0;
}

/* How late this step is, 0 when not by more than the tolerance. */
static inline dfs_duration_ns dfs_stall_step(struct dfs_stall *stall, dfs_time_ns now)
{
    if (stall->deadline == DFS_NEVER || now <= stall->deadline || now - stall->deadline <= stall->tolerance_ns)
        return 0;
    stall->total_ns += now - stall->deadline;
    return now - stall->deadline;
}

#endif
