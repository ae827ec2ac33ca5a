/*
 * uploads.h - files on their way in: what was placed, what is proved by receipts, and until when metadata waits.
 *
 * Not journaled: a restart of metadata loses them (UPLOAD_LOST). Their clients begin again, or go on with what data servers have (copies/unfinished.h).
 *
 * An upload that ends (aborted, lease ran out, committed, refused) is freed at once; later requests for it are answered from the namespace, the outcomes, or
 * by its epoch.
 */
#ifndef DFS_CORE_META_STATE_UPLOADS_H
#define DFS_CORE_META_STATE_UPLOADS_H

#include "core/base/heap.h"
#include "core/base/id.h"
#include "core/base/limits.h"
#include "core/base/list.h"
#include "core/base/map.h"
#include "core/env/env.h"
#include "core/wire/message.h"

/* Copies placed by all of them together: what bounds their memory (40 bytes each). Four files of the
 * largest size. */
#define META_UPLOADS_COPIES_MAX (12u * 1024 * 1024)

#define META_PLACED_RECEIPT 1u /* a receipt was shown, and its server has said nothing bad since */
#define META_PLACED_DURABLE 2u /* that receipt said durable */
#define META_PLACED_STORED 4u  /* its server has said that it has the block */
#define META_PLACED_CHECKED 8u /* by an event, which names the checksum too; an inventory names only the length */
#define META_PLACED_BAD 16u    /* its server has found it bad, and has not replaced it since */
#define META_PLACED_UNREAD 32u /* beside BAD: it cannot be read, but no checksum was wrong */

/*
 * What is known of one placed copy. Receipts come by way of the client and may be late; events and inventories come from the data server in order.
 * `incarnation` and `change` are those of the newest receipt or loss; older messages change nothing. Change numbers begin anew with each incarnation, so the
 * two are compared together.
 */
struct meta_placed_copy {
    uint64_t incarnation;
    uint64_t change;
    uint64_t confirmed;    /* the incarnation in which its server said last that it has the block; 0: never */
    uint32_t length_bytes; /* STORED: as the server said */
    uint32_t crc32c;       /* CHECKED */
    uint16_t node;
    uint8_t flags;
};

struct meta_placed_block {
    uint32_t generation;   /* 0: not placed yet */
    uint32_t length_bytes; /* of the receipts; 0: none yet */
    uint32_t crc32c;
    uint16_t copies_count;
    uint8_t conflict; /* 1: receipts of one generation disagree about the bytes; it has to be placed again */
    uint8_t lost;     /* 1: a commit was answered that it is lost; it has to be placed again */
};

struct meta_vain_copy {
    uint32_t index;
    uint32_t generation;
    uint16_t node;
};

struct dfs_w_patch;
struct dfs_w_source;
struct meta_account;

struct meta_upload {
    struct dfs_id file;
    struct dfs_id operation;
    struct dfs_list all; /* in order of opening */
    struct dfs_heap_item lease;
    dfs_time_ns heard_at;           /* fair: the last message of its client, or block of it */
    uint64_t peer;                  /* the meta_peer_name of that message's connection */
    dfs_duration_ns peer_paused_ns; /* its meta_peer_paused_ns() that the lease has allowed for */
    uint8_t bearer[DFS_FINGERPRINT_BYTES];
    char *path;
    uint32_t path_bytes;
    uint64_t folder;           /* the file will lie in this one, wherever that is then; 0: at `path` */
    uint64_t entry;            /* an edit of this file, wherever it is then (content/edit.h); 0: none */
    uint64_t session;          /* that makes the edit */
    uint64_t size_bytes;       /* DFS_SIZE_UNKNOWN */
    uint32_t blocks;           /* of a known size */
    uint32_t block_size_bytes; /* even cut: the longest block; unknown size: every block but the last */
    uint64_t if_version;
    uint8_t precondition;
    uint8_t ack;
    uint8_t durability;
    uint8_t copies_wanted;
    uint8_t file_copies; /* more, if a rewrite has found too few servers (content/rewrite.h) */
    bool composed; /* it has new blocks of a file, of any lengths; the commit says which blocks the file consists of */
    bool is_new_inode;    /* DFS_SEPARATES_ALL, or an object */
    bool separates_links; /* as in PUT_OPEN_2, or its client knows no hard links */
    bool fills_reservation;
    bool knows_versions;
    bool may_repair; /* a version of an object, as META_VERSIONS_REPAIR */
    bool is_object;  /* as in PUT_OPEN_2, like the next three */
    bool discards;
    struct dfs_text required; /* both point into the memory of `path` */
    struct dfs_text consumed;
    bool is_exact;      /* as in PUT_OPEN_2 */
    bool is_patch;      /* the commit says where in the file its bytes go (content/patch.h) */
    bool is_compaction; /* by its PUT_OPEN */
    bool has_old_base;  /* likewise; its commit may meet a conflict, after which the client sends another size */
    bool is_spare;      /* it has no file yet (enum dfs_spare) */
    bool is_overtaken;  /* its session has committed a later upload to the same entry */
    uint8_t replaces;   /* as in PUT_OPEN_2, like the next two */
    bool requires_sealed;
    struct dfs_w_past revives; /* tick 0: none */
    struct dfs_w_patch *patches;
    uint32_t patches_count;
    uint32_t sources_count;
    struct dfs_w_source *sources; /* of the CLONE patches, in their order */
    uint32_t secret;     /* the client seals its blocks with a key that comes from this data secret; 0: it does not */
    uint32_t key_oldest; /* no data server has signed a receipt of it with an earlier one */
    bool is_fast;        /* it was opened below the storage label fast */
    bool resumed;        /* an earlier epoch began it */
    uint32_t placed_before; /* resumed: that epoch may have placed blocks below this */
    uint32_t placed_count;  /* blocks 0..placed_count-1 may be placed */
    uint32_t placed_room;
    struct meta_placed_block *placed;
    struct meta_placed_copy *copies; /* copies_wanted for each placed block */
    struct meta_vain_copy *vain;
    uint32_t vain_count;
    uint32_t vain_room;
    dfs_time_ns full_at; /* mono: when its client last reported a full data server */
    /* The trash could not make room for the rest of the upload from this block on. */
    dfs_time_ns refused_at;
    uint32_t refused_index;

    /* For content/quota.h. */
    const struct meta_account *account;
    uint64_t pending_bytes; /* its size, or that of its first pending_blocks */
    uint32_t pending_blocks;
};

struct meta_uploads {
    struct dfs_map by_file;
    struct dfs_map by_operation;
    struct dfs_list all;
    struct dfs_heap leases; /* fair time */
    uint64_t count;
    uint64_t resumed;      /* of them */
    uint64_t copies_count; /* room for copies of all */
};

void meta_uploads_init(struct meta_uploads *uploads);
void meta_uploads_close(struct meta_uploads *uploads);

static inline struct meta_upload *meta_uploads_find(const struct meta_uploads *uploads, const struct dfs_id *file)
{
    return dfs_map_find(&uploads->by_file, file->bytes);
}

static inline struct meta_upload *meta_uploads_find_operation(const struct meta_uploads *uploads,
                                                              const struct dfs_id *operation)
{
    return dfs_map_find(&uploads->by_operation, operation->bytes);
}

/* No more of them than `most`. */
static inline bool meta_uploads_is_full(const struct meta_uploads *uploads, uint32_t most)
{
    return uploads->count >= most || uploads->copies_count >= META_UPLOADS_COPIES_MAX;
}

/* Takes a filled upload (heap memory, `path` too); its ids are new. */
void meta_uploads_add(struct meta_uploads *uploads, struct meta_upload *upload, dfs_time_ns fair,
                      dfs_duration_ns lease_ns);
/* Takes it out and frees it. */
void meta_uploads_end(struct meta_uploads *uploads, struct meta_upload *upload);

/* An upload whose lease has run out, or NULL. Leases that were renewed are set anew. */
struct meta_upload *meta_uploads_expired(struct meta_uploads *uploads, dfs_time_ns fair, dfs_duration_ns lease_ns);
static inline dfs_time_ns meta_uploads_next(const struct meta_uploads *uploads) /* fair */
{
    return dfs_heap_next(&uploads->leases);
}

/* Room for blocks up to `index`. */
void meta_upload_grow(struct meta_uploads *uploads, struct meta_upload *upload, uint32_t index);

static inline struct meta_placed_copy *meta_upload_copies(const struct meta_upload *upload, uint32_t index)
{
    return upload->copies + (size_t)index * upload->copies_wanted;
}

/* The placed copy of a block's newest generation on a data server, or NULL. */
struct meta_placed_copy *meta_upload_copy(const struct meta_upload *upload, uint32_t index, uint32_t generation,
                                          uint16_t node);

/* A receipt that verified. One that is older than the newest loss is ignored. */
void meta_placed_receipt(struct meta_placed_copy *copy, uint64_t incarnation, uint64_t change, bool durable);
/* Its server says that the copy is removed or missing (`flags` 0), or bad (BAD, and UNREAD). Only a later receipt makes it count again. */
void meta_placed_lost(struct meta_placed_copy *copy, uint64_t incarnation, uint64_t change, uint8_t flags);
/* Its server, in this incarnation, says that it has the copy; `crc32c` is NULL when an inventory says so. `listed` is the incarnation of that
 * server's newest complete inventory before: a copy that was not in it had been missing then. */
void meta_placed_stored(struct meta_placed_copy *copy, uint64_t incarnation, uint64_t listed, uint32_t length_bytes,
                        const uint32_t *crc32c);

/* Moves the block's present copies to `vain`, before it is placed again. false: there would be more than `most`. */
bool meta_upload_supersede(struct meta_upload *upload, uint32_t index, uint32_t most);

#endif
