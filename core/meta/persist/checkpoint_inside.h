/*
 * checkpoint_inside.h - what checkpoint.c (its phases and files) and checkpoint_state.c (its records) share.
 */
#ifndef DFS_CORE_META_PERSIST_CHECKPOINT_INSIDE_H
#define DFS_CORE_META_PERSIST_CHECKPOINT_INSIDE_H

#include "core/meta/persist/checkpoint.h"
#include "core/meta/persist/snapshots.h"

#define CHECKPOINT_PHASE_MAP(X) \
    X(IDLE) \
    X(ROTATING) /* the journal's next segment is made */ \
    X(CREATING) /* the temporary file */ \
    X(WALKING) \
    X(SETTLING) /* all pieces written; until all that was seen is synced in the journal */ \
    X(SYNCING) \
    X(PUBLISHING) \
    X(NAMING)    /* the directory */ \
    X(CLEANING)  /* files that are no longer needed are removed */ \
    X(GIVING_UP) /* the temporary file is removed */
enum checkpoint_phase {
#define X(name) CHECKPOINT_##name,
    CHECKPOINT_PHASE_MAP(X)
#undef X
        CHECKPOINT_PHASE_COUNT
};

/* What is written next. */
enum checkpoint_stage {
    STAGE_HEAD,
    STAGE_EPOCHS,
    STAGE_NODES,
    STAGE_KEY,
    STAGE_BUCKETS,
    STAGE_QUOTAS,
    STAGE_SERVICES,
    STAGE_FOLDERS,
    STAGE_PAGES,
    STAGE_VERSIONS,
    STAGE_SNAPSHOTS,
    STAGE_SCHEDULES,
    STAGE_ROWS,
    STAGE_SESSIONS,
    STAGE_OUTCOMES,
    STAGE_END,
    STAGE_DONE
};

struct numbers {
    uint64_t *at;
    size_t count;
    size_t room;
};

struct meta_checkpoint {
    enum checkpoint_phase phase;
    uint64_t interval_min_bytes; /* while checkpoint_every is 0 */
    bool asked;
    dfs_time_ns repair_at; /* a broken mirror starts no checkpoint before this */
    bool ended;            /* for meta_checkpoint_take_end */
    enum dfs_status ended_status;
    uint64_t tokens;  /* names the operations of this attempt; older answers match nothing */
    uint32_t waiting; /* answers of this phase */
    bool broken;      /* one of them was bad */

    uint64_t number;
    uint64_t batch;
    uint64_t segment;
    uint64_t seen; /* batch that must be synced before publishing */
    uint64_t records;
    uint64_t chunk;
    uint64_t offset;

    enum checkpoint_stage stage;
    uint64_t epoch; /* as it was at the beginning; another server may take over while the state is written */
    uint64_t mark;  /* the same: it is in the tag of the first batch behind the checkpoint */
    const struct meta_account *account; /* the next one to write */
    uint64_t service;                   /* the key of the last one that was written */
    size_t epoch_cursor;
    uint32_t node_cursor;
    uint64_t bucket;              /* the folder of the last one */
    meta_folder_no folder;        /* the last one that was written */
    uint64_t page;                /* the same */
    uint64_t page_last;           /* the newest when the checkpoint began */
    meta_version_no version;      /* the next one to write */
    meta_version_no version_last; /* numbers that were in use when the checkpoint began */
    uint64_t serial_last;         /* the newest version then */
    uint32_t block;               /* of the version: next to write */
    bool nameless;      /* the version has expired, and `block` counts the blocks that other versions have of it */
    struct dfs_id file; /* of the version of which something was written last */
    uint32_t run;       /* of its layout: next to write */

    uint64_t tick;            /* of the last snapshot that was written */
    uint64_t schedule_folder; /* of the last schedule */
    char schedule_name[DFS_SCHEDULE_NAME_BYTES_MAX + 1];
    struct meta_row_cursor row;
    uint64_t session; /* the last one that was written */
    uint64_t hold;    /* the entry of its last hold that was written */
    uint8_t *piece;   /* under construction; header room included */
    size_t piece_count;
    uint32_t piece_records;
    struct dfs_buf *writes[DFS_META_MOST_checkpoint_writes]; /* on their way; NULL: free */

    struct numbers segments;    /* on the disk, ascending */
    struct numbers checkpoints; /* on the disk, ascending */
    uint64_t older;             /* the newest valid one published before this one; 0: none */
    uint64_t older_segment;
    uint64_t older_batch;
    uint64_t newest;
    uint64_t newest_bytes;
    uint64_t newest_segment;
    uint64_t newest_batch; /* the first one of the journal that is not in it */
    uint64_t pinned;       /* a backup reads this checkpoint; 0: none */
    uint64_t pinned_segment;
};

/* checkpoint_state.c ------------------------------------------------------------------------------------- */

void meta_checkpoint_temporary_name(const struct meta_checkpoint *checkpoint, char ret_name[DFS_FILE_NAME_BYTES_MAX]);

/* A token names the attempt and, for a write, its slot. */
uint64_t meta_checkpoint_token(const struct meta_checkpoint *checkpoint, size_t slot);
/* Submits an operation whose answer this phase awaits. */
void meta_checkpoint_submit(struct dfs_meta *meta, size_t slot, struct dfs_disk_op op);
/* The write of this slot has ended. */
void meta_checkpoint_write_drop(struct meta_checkpoint *checkpoint, size_t slot);

/* The state is written from its beginning. */
void meta_checkpoint_state_begin(struct dfs_meta *meta);
/* Writes the next piece; a slot is free, and the stage is not DONE. */
void meta_checkpoint_write_piece(struct dfs_meta *meta);

#endif
