/*
 * log.h - a journal that several metadata servers share: one of them appends, the others read.
 *
 * A log has three things, and each server can tell something about itself:
 *
 *   term     who may append: a record that the newest successful CLAIM wrote
 *   beat     the newest sign of life of that server
 *   batches  numbered without gaps. Only the oldest are ever removed
 *
 * The env knows no format: records and batches are bytes. It is a replicated engine that people trust (etcd), or its model in the simulator. Both guarantee:
 *
 *   - Each operation happens at one moment, as if there was one copy of the log. A READ shows everything that was answered OK before the READ was submitted.
 *   - What was answered OK survives the loss of any minority of the engine's members.
 *   - BEAT, APPEND and TRIM do nothing when the log has another term than the one that they name. So a server that another one has replaced changes nothing more.
 *
 * submit() enqueues an operation. Exactly one EV_LOG follows for each, unless the machine has ended. Several may be under way, and may happen in any order.
 *
 *   READ    shows term, beat, and the numbers of the oldest and newest batch. With `buf` also the batches from `number` on: as many whole ones as there is
 *           room for, one after another. There are none when `number` lies before the oldest or behind the newest.
 *   CLAIM   writes a new term and its first beat, if term and beat are still those that were seen. EXISTS: they are not, and nothing has changed.
 *           A log that never had a term begins with an empty batch `number`, so that its first APPEND is `number` + 1.
 *           With `replaces` any log does: its batches, which must all be before `number`, are removed.
 *   BEAT    writes the beat. SUPERSEDED: the term is another one. Without `news` it only checks the term and writes
 *           nothing, so it also works while the engine is full.
 *   APPEND  adds batch `number`. SUPERSEDED: the term is another one. EXISTS: there is a batch with this number. NOT_FOUND: there is none before it.
 *   TRIM    removes all batches before `number`, but never the newest. SUPERSEDED: the term is another one.
 *   TELL    writes what `server` tells about itself, and shows what all servers have told. Without `news` the log forgets what it had told.
 *           It also shows the engine's revision, and, whatever its status, the state of the engine.
 *   COMPACT discards the history before revision `number`. OK: it is gone, by this call or another. DENIED: it is still
 *           there, and this server may not discard it. NOT_FOUND: the engine has not reached that revision.
 *
 * Every write makes a new revision. What it replaces or removes becomes history: no operation can read that, but it
 * counts against the engine's quota until it is compacted.
 *
 * NO_SPACE, from any operation: the engine has reached its quota. It may have done the operation all the same.
 *
 * When several of these refusals are true, SUPERSEDED is the answer.
 *
 * UNAVAILABLE, from any of them: the outcome is not known. The operation was not done, was done, or will be done later, as long as its conditions hold. The
 * same APPEND may be sent again. EXISTS then has to be compared with what lies there.
 */
#ifndef DFS_CORE_ENV_LOG_H
#define DFS_CORE_ENV_LOG_H

#include "core/base/buf.h"
#include "core/base/id.h"
#include "core/base/status.h"

#include <stddef.h>
#include <stdint.h>

enum dfs_log_verb {
    DFS_LOG_READ,
    DFS_LOG_CLAIM,
    DFS_LOG_BEAT,
    DFS_LOG_APPEND,
    DFS_LOG_TRIM,
    DFS_LOG_TELL,
    DFS_LOG_COMPACT,
    DFS_LOG_VERB_COUNT
};

/* "read" ... "compact", as scenario files write them. */
const char *dfs_log_verb_name(enum dfs_log_verb verb);

/* The largest term, beat, or thing told. A term has an address, an id and some numbers. */
#define DFS_LOG_RECORD_BYTES_MAX 512

/* The largest batch: 512 KiB, and a tag. etcd takes 1.5 MiB in one request. */
#define DFS_LOG_BATCH_BYTES_MAX ((size_t)512 * 1024 + 16)

/* Bytes that the machine writes and reads; none: there is no such record. */
struct dfs_log_record {
    const uint8_t *at;
    size_t count;
};

static inline bool dfs_log_record_equal(struct dfs_log_record a, struct dfs_log_record b)
{
    return a.count == b.count && (a.count == 0 || __builtin_memcmp(a.at, b.at, a.count) == 0);
}

struct dfs_log_op {
    enum dfs_log_verb verb;
    uint64_t token; /* comes back in the answer */
    /* The log copies all records. CLAIM: the term as it was seen. BEAT, APPEND, TRIM: as this server has claimed it. */
    struct dfs_log_record term;
    struct dfs_log_record beat;  /* CLAIM: as it was seen */
    struct dfs_log_record claim; /* CLAIM: the new term */
    struct dfs_log_record news;  /* CLAIM, BEAT: the new beat. TELL: what `server` tells */
    bool replaces;               /* CLAIM */
    struct dfs_id server;        /* TELL */
    uint64_t number;             /* READ, CLAIM, APPEND, TRIM: of a batch. COMPACT: a revision */
    /* READ: where batches go, from its beginning on; NULL: none are wanted. APPEND: the batch. The machine keeps a reference until the answer. */
    struct dfs_buf *buf;
    size_t length; /* READ: room in buf. APPEND: bytes of the batch */
};

/* The newest thing that a metadata server has told about itself. */
struct dfs_log_told {
    struct dfs_id server;
    struct dfs_log_record record;
};

/* The state of the engine. 0: not known. */
struct dfs_log_engine_state {
    uint32_t members;
    uint32_t members_present; /* that vote and are in contact with a majority */
    uint64_t bytes;           /* what the largest member has stored, history included */
    uint64_t quota_bytes;     /* the smallest of any member */
};

struct dfs_log_member {
    const char *name;
    bool is_leader;
    const char *failure;        /* why it is not present; NULL: it is */
    const char *flawed_release; /* its version, if that has known consistency bugs; else NULL */
};

/* All pointers are valid during the step only. */
struct dfs_log_done {
    enum dfs_log_verb verb;
    uint64_t token;
    enum dfs_status status;
    const char *words;      /* not OK: why, as a clause for people; NULL: the status says it */
    uint64_t certificate_s; /* when this server's certificate for the engine expires (wall time); 0: it has none */

    /* READ */
    struct dfs_log_record term;
    struct dfs_log_record beat;
    uint64_t first; /* the oldest batch; 0: the log has none */
    uint64_t last;  /* the newest */
    uint64_t count; /* bytes of batches in buf */

    /* TELL */
    const struct dfs_log_told *told; /* by id */
    size_t told_count;
    struct dfs_log_record replaced;       /* what was stored for `server` before */
    const struct dfs_log_member *members; /* engine.members of them, or NULL */
    uint64_t revision;
    struct dfs_log_engine_state engine;
    const char *absent_words; /* which member is not present, and why; NULL: all are */
};

struct dfs_log_ops {
    void (*submit)(void *ctx, const struct dfs_log_op *op);
};

#endif
