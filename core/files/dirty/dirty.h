/*
 * dirty.h - a file that is being written on this machine, as programs here see it.
 *
 * A byte is what the stage has for it; otherwise, below `base_bytes`, what the base version has; otherwise zero. All
 * handles of a node share its dirty file. While an upload runs, written bytes get new places in the stage, so that the
 * upload still reads the old ones.
 */
#ifndef DFS_CORE_FILES_DIRTY_DIRTY_H
#define DFS_CORE_FILES_DIRTY_DIRTY_H

#include "core/base/gate.h"
#include "core/files/dirty/edits.h"
#include "core/files/dirty/layout.h"
#include "core/files/state/request.h"

/*
 * The state machine of writeback.c:
 *
 *     IDLE        nothing is in flight
 *     PREPARING   a commit or spill waits for the session, the newest version, the layout, or parts of old blocks
 *     STREAMING   a new file is being uploaded while it is written
 *     UPLOADING   a snapshot is being uploaded and committed
 */
#define FILES_DIRTY_PHASES(X) X(IDLE) X(PREPARING) X(STREAMING) X(UPLOADING)

enum files_dirty_phase {
#define X(name) FILES_DIRTY_##name,
    FILES_DIRTY_PHASES(X)
#undef X
        FILES_DIRTY_PHASE_COUNT
};

/* Which handles made the last appends, oldest first (appends.h). */
struct files_appends {
    struct files_append {
        uint64_t handle;
        uint64_t bytes;
    } *at;
    size_t count;
};

/* How the file was created, for as long as that matters. Only origin.c assigns it. */
enum files_origin {
    FILES_ORIGIN_STORED,
    FILES_ORIGIN_EMPTY,     /* with O_TRUNC: the first write at an offset makes it a replacement */
    FILES_ORIGIN_EXCLUSIVE, /* with O_EXCL, and no host has committed content yet */
};

/* What the server has answered to the announcement of a truncation. Only origin.c assigns it. */
enum files_announcement {
    FILES_ANNOUNCEMENT_NONE,
    FILES_ANNOUNCEMENT_REVISED,  /* after a refusal: `generation` and `was_empty` are newer than the node's */
    FILES_ANNOUNCEMENT_ACCEPTED, /* the server may commit the truncation at any time */
    FILES_ANNOUNCEMENT_COUNT
};

/* A truncation to zero bytes that is not committed yet (commit/private/truncation.h). */
struct files_truncation {
    enum files_announcement announcement;
    struct files_call call;
    struct client_timer timer;
    dfs_time_ns send_at; /* for an empty file, whose announcement is delayed; 0: not scheduled */
    uint64_t turn;       /* of the last answer */
    uint64_t session;    /* in which it was last sent; 0: none */
    uint64_t epoch;      /* of the metadata server, as far as it was known then */
    uint32_t generation;
    bool was_empty;
    uint64_t recut_bytes; /* the shortest length to which the file was truncated afterward; 0: none */
};

/* An upload that runs while the file is written (commit/private/stream.h). The posix mode has none. */
struct files_stream {
    uint64_t sent_to;     /* bytes below were dropped from the stage; if the stream fails, they are lost */
    bool wants_sent;      /* a program needs some of them, so the stream must end in a spill */
    bool is_long;         /* there is no room for the whole file */
    uint64_t least_bytes; /* a size below which streaming is not worthwhile */
};

enum files_spill_state {
    FILES_SPILL_NONE,
    FILES_SPILL_MOVABLE,    /* it can be applied to another version */
    FILES_SPILL_CONFLICTED, /* it has to be */
    FILES_SPILL_FIXED,      /* it cannot, because it includes appends */
    FILES_SPILL_PARKED,     /* movable, and only a handover needed it (commit/private/unpark.h) */
    FILES_SPILL_RETURNING,  /* from there into the stage */
};

/* Changes that are stored as a hidden version, which is then the base. */
struct files_spill {
    enum files_spill_state state;
    struct files_edits edits; /* of the node's version, without appends */
    uint32_t blocks;
    uint64_t change; /* no write up to this one is only in the stage */
};

/* Which blocks of the base the next upload may keep. */
enum files_reuse { FILES_REUSE_ALL, FILES_REUSE_SYNCED, FILES_REUSE_NONE };

/* Whether an append also rewrites the small blocks at the end of the file. */
enum files_tail_merge {
    FILES_TAIL_MERGE_ALLOWED,
    FILES_TAIL_MERGE_RUNNING, /* old bytes are fetched and sent only for that */
    FILES_TAIL_MERGE_SKIPPED, /* until the next commit */
};

/* A commit of libdfs. Only by_path.c assigns these. */
struct files_by_path {
    bool falls_back;          /* to the path, although the file has an entry */
    bool has_spilled_appends; /* they are all that the file has, so they must not replace another one */
    enum { FILES_PATH_UNSEEN, FILES_PATH_SAME_FILE, FILES_PATH_OTHER } seen; /* since the file was last IDLE */
    uint32_t sessions_lost;
    uint32_t hidden_conflicts; /* in a row: the name was taken, but a lookup found nothing */
};

struct files_upload;
struct files_rebase;

struct files_dirty {
    struct dfs_files *files;
    struct dfs_list link; /* files->dirty_files */
    struct dfs_list due;  /* files->due */
    struct files_node *node;
    enum files_dirty_phase phase;

    struct files_stage *stage;
    struct files_extents extents; /* what the stage has: written bytes, and fetched ones */
    struct files_edits edits;     /* since the last snapshot */
    struct dfs_id base;           /* the node's version, or a spill */
    uint64_t base_size_bytes;
    uint64_t base_bytes;
    uint64_t size_bytes;
    struct files_spill spill;
    struct files_rebase *rebase; /* applies it to the newest version (commit/rebase.h); or NULL */
    struct dfs_id rebased;       /* the result so far, which the session pins; or zeros */
    struct files_truncation truncation;
    enum files_origin origin;
    uint32_t pins; /* reads and writes of the stage that are under way */

    uint64_t change;            /* grows with each change */
    uint64_t committed;         /* the last change that other hosts can see */
    uint64_t mapped_change;     /* the last one that came through mmap */
    uint64_t dated_change;      /* the one whose time is the mtime; 0: a program has chosen another */
    uint64_t shown_change;      /* the last one whose times a program may have seen */
    uint64_t failed;            /* this change could not be committed or spilled; 0: none */
    struct files_users authors; /* of the changes since it last had none */
    dfs_time_ns unreserved_at;  /* when the server was asked and said that its reservation is gone; or 0 */

    bool has_refused_write; /* the last write found no room, so the file is incomplete and must not be committed */

    enum dfs_status refusal;   /* NO_SPACE or QUOTA_EXCEEDED, if the last upload ended with that; otherwise OK */
    bool must_yield;           /* it was refused, and other writes need its space in the stage */
    uint64_t refused_change;   /* the last change when an upload ended with one of these; 0: none */
    dfs_time_ns refuses_until; /* writes fail with `refusal` before this time */

    /* Bytes that were to be written, and are not in the stage. Until they are written again, nothing is committed. */
    uint64_t lost_from;
    uint64_t lost_to;
    enum dfs_status lost; /* OK: none */

    /* The kernel splits a cached append after its first page. A commit must not fall between the two parts. */
    uint64_t split_handle; /* 0: none is incomplete */
    struct client_timer split_timer;
    struct client_timer commit_timer;
    bool is_commit_due;
    uint64_t timed_change; /* the last one that the timer must commit, although it is no append */

    /* The kernel also splits a direct append of many buffers, at places that cannot be told from its end. */
    bool may_be_gathered;             /* the last append may be such a part */
    struct client_timer gather_timer; /* a commit that no program waits for is held back until this fires */
    struct client_timer pace_timer;   /* writes stop waiting for a slow upload, and go to the cache disk */
    bool has_stored_much;             /* the last commit was large, so its bytes are not worth keeping */
    bool has_gathered;                /* it has fired */
    struct files_appends appends;

    struct dfs_list fills;   /* files_fill */
    struct dfs_list waiting; /* reads that wait for them */
    struct dfs_list idle;    /* requests that wait until no upload runs */
    struct dfs_list flushes; /* requests that wait until their change is committed */

    /* While PREPARING. */
    struct files_request *preparing; /* waits for the session or the newest version; or NULL */
    enum dfs_status fill_status;
    char fill_words[DFS_WORDS_BYTES_MAX];
    struct files_layout layout; /* of the base version, or of none */
    bool is_behind;             /* the last commit conflicted */
    enum files_tail_merge tail_merge;
    struct client_timer tail_timer; /* the merge is given up if its bytes have not arrived when this fires */
    uint32_t conflicts;             /* of uploads of the whole file, since the last commit */
    enum files_reuse reuse;
    struct files_extents unsynced; /* what the base has in unsynced blocks below `unsynced_to` */
    uint64_t unsynced_to;
    struct files_call unsynced_call;

    struct files_by_path by_path;
    struct files_upload *upload;
    struct files_stream stream;
};

/* The dirty file of the node; made now if it has none. */
struct files_dirty *dfs_files_dirty_of(struct dfs_files *files, struct files_node *node);
void dfs_files_dirty_free(struct files_dirty *dirty);
void dfs_files_dirty_due(struct files_dirty *dirty); /* it may have something to do */
void dfs_files_dirty_schedule_commit(struct files_dirty *dirty);

static inline bool dfs_files_has_changes(const struct files_node *node)
{
    return node->dirty != NULL && node->dirty->change != node->dirty->committed;
}

static inline void dfs_files_note_shown(const struct files_node *node)
{
    if (node->dirty != NULL)
        node->dirty->shown_change = node->dirty->change;
}

/* Call this before a change, so that a fence can tell whose it is. */
static inline void dfs_files_dirty_note_authors(struct files_dirty *dirty, struct files_users users)
{
    if (dirty->change == dirty->committed)
        dirty->authors.count = 0;
    dfs_files_users_add(&dirty->authors, users);
}

static inline bool dfs_files_dirty_is_spilled(const struct files_dirty *dirty)
{
    return dirty->spill.state != FILES_SPILL_NONE;
}

static inline bool dfs_files_dirty_is_parked(const struct files_dirty *dirty)
{
    return dirty->spill.state == FILES_SPILL_PARKED || dirty->spill.state == FILES_SPILL_RETURNING;
}

static inline bool dfs_files_dirty_is_announced(const struct files_dirty *dirty)
{
    return dirty->truncation.announcement == FILES_ANNOUNCEMENT_ACCEPTED;
}

/* Its commit will not depend on the newest version, or cannot be applied to another one. */
static inline bool dfs_files_dirty_overrides(const struct files_dirty *dirty)
{
    return dfs_files_edits_replace(&dirty->edits) ||
           (dfs_files_dirty_is_spilled(dirty) && !dfs_files_dirty_is_parked(dirty)) ||
           dirty->phase == FILES_DIRTY_STREAMING;
}

/* Whether a spill of its changes could be applied to another version. */
static inline bool dfs_files_dirty_may_rebase(const struct files_dirty *dirty)
{
    const struct dfs_files *files = dirty->files;

    return dfs_files_merges_edits(files) && !files->config.has_writeback_cache &&
           dirty->spill.state != FILES_SPILL_FIXED;
}

static inline bool dfs_files_dirty_is_lost(const struct files_dirty *dirty, uint64_t from, uint64_t to)
{
    return from < dirty->stream.sent_to || (dirty->lost != DFS_OK && from < dirty->lost_to && to > dirty->lost_from);
}

/* Whether the cluster can store the file after another change that ends here. */
bool dfs_files_dirty_fits(const struct files_dirty *dirty, uint64_t end);

/* Changes. `write->offset` is the real one. NO_SPACE: nothing has changed. The buffer is referenced until the join
 * ends. */
enum dfs_status dfs_files_dirty_write(struct files_dirty *dirty, const struct dfs_files_write *write,
                                      struct files_join *join);
void dfs_files_dirty_truncate(struct files_dirty *dirty, uint64_t size_bytes);
void dfs_files_dirty_extend(struct files_dirty *dirty, uint64_t size_bytes);      /* a longer new base stays longer */
void dfs_files_dirty_zero(struct files_dirty *dirty, uint64_t from, uint64_t to); /* within the file */
void dfs_files_dirty_touch(struct files_dirty *dirty, uint64_t end); /* as a write up to `end` that stages nothing */
void dfs_files_dirty_set(struct files_dirty *dirty, uint32_t sets, const struct dfs_w_attributes *attributes);
void dfs_files_dirty_lose(struct files_dirty *dirty, uint64_t from, uint64_t to, enum dfs_status status);

/* The last change was made through this handle. It has replaced stored bytes, or made the file longer. */
void dfs_files_dirty_note_handle(struct files_dirty *dirty, struct files_handle *handle, bool overwrites, bool extends);

/* Moves the edits so far to `edits`, for an upload; and takes back what that has not committed. */
void dfs_files_dirty_snapshot(struct files_dirty *dirty, struct files_edits *edits);
void dfs_files_dirty_restore(struct files_dirty *dirty, struct files_edits *edits);

/* A spill of `size_bytes` with these edits has succeeded. */
void dfs_files_dirty_note_spill(struct files_dirty *dirty, const struct files_edits *edits, uint64_t size_bytes);

/* The edits apply to this version from now on. `is_foreign`: it may differ from what the stage has. No fill may run. */
void dfs_files_dirty_rebase(struct files_dirty *dirty, const struct dfs_id *base, uint64_t size_bytes, bool is_foreign);
/* Forgets all changes. No fill or upload may run. */
void dfs_files_dirty_reset(struct files_dirty *dirty);

/* Removes these uncommitted appended bytes, and moves the later ones up. No upload may run. */
void dfs_files_dirty_retract(struct files_dirty *dirty, const struct files_extents *removed);
/* Frees room in the stage: what a stream has sent, or all that can be fetched again. */
void dfs_files_dirty_give(struct files_dirty *dirty, uint64_t to);
void dfs_files_dirty_evict(struct files_dirty *dirty);

void dfs_files_attributes_take(struct dfs_w_attributes *own, uint32_t sets, const struct dfs_w_attributes *from);

/* All these bytes are as in the base version. */
bool dfs_files_dirty_is_old(const struct files_dirty *dirty, uint64_t from, uint64_t to);
/* The first part of from..to that has to be fetched. false: none. */
bool dfs_files_dirty_misses(const struct files_dirty *dirty, uint64_t from, uint64_t to, uint64_t *ret_from,
                            uint64_t *ret_to);
/* Copies what `extents` know, and zeros; what is missing must have been fetched. */
void dfs_files_dirty_copy(struct files_dirty *dirty, const struct files_extents *extents, uint64_t offset,
                          struct dfs_buf *buf, size_t buf_offset, size_t bytes, struct files_join *join);

extern const struct dfs_gate dfs_files_dirty_gate;

/* The size that programs on this host see. */
static inline uint64_t dfs_files_visible_size(const struct files_node *node)
{
    return node->dirty != NULL ? node->dirty->size_bytes : node->size_bytes;
}

/* The version that has the bytes which the stage lacks. */
static inline const struct dfs_id *dfs_files_base_of(const struct files_node *node)
{
    return node->dirty != NULL ? &node->dirty->base : &node->file;
}

#endif
