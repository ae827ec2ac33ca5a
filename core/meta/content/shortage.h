/*
 * shortage.h - what handlers tell the early expiry of the trash (reclaim/): writes that lack space, and commits.
 *
 * A write that garbage or the trash can make room for gets UNAVAILABLE, which every client retries. Nothing is
 * reserved for it.
 */
#ifndef DFS_CORE_META_CONTENT_SHORTAGE_H
#define DFS_CORE_META_CONTENT_SHORTAGE_H

#include "core/base/map.h"
#include "core/meta/server/server.h"
#include "core/meta/state/namespace.h"
#include "core/meta/state/uploads.h"

/* Of the disks, or of one limit of an account. All times are mono; 0: never. */
struct meta_shortage {
    dfs_time_ns asked_at;   /* a write was told to wait; cleared when a round takes it up */
    meta_total target;      /* for an account: the usage at which that write fits */
    dfs_time_ns freeing_at; /* the usage does not yet show what has expired until then */
    dfs_time_ns judged_at;  /* a round has found that the trash is not enough */
    meta_total unusable;    /* the part of the trash that it could not use */
    /* With trash_when_full=keep, only the versions that outlast trash_keep for a backup give way: */
    bool has_overdue;       /* there may be some */
    dfs_time_ns overdue_at; /* a write has claimed those that were due by then */
};

struct meta_account_shortage {
    uint64_t key; /* of the account */
    struct meta_shortage bytes;
    struct meta_shortage files;
};

struct meta_commit_note {
    struct dfs_id file;
    bool has_overwritten; /* it has edited a version in place, and left that in the trash */
};

/* Only the leader's; nothing here is journaled. */
struct meta_reclaim {
    struct meta_shortage disks;
    uint32_t block_bytes;   /* of the smallest block that waits for the disks */
    uint32_t block_servers; /* that must store it */
    uint32_t waiting_bytes; /* of the longest block that was told to wait since garbage was last collected */
    dfs_time_ns garbage_at; /* when a write was last told to wait for garbage */
    struct dfs_map accounts;
    bool is_asked;                    /* a write may be waiting */
    dfs_time_ns freed_until;          /* the map no longer has what expired before this time */
    struct meta_commit_note *commits; /* of this step */
    size_t commits_count;

    /* The rest belongs to reclaim/. */
    struct meta_round *round; /* NULL: none is running */
    uint32_t rounds;
    dfs_time_ns urgent_at;  /* the earliest round for a waiting write */
    dfs_time_ns routine_at; /* the same for other limits */
    dfs_time_ns freeing_at; /* the latest of all shortages */
    dfs_time_ns collect_at; /* the earliest collection of garbage */
    uint64_t inventories;   /* that had been completed at the last poll */
    bool is_syncing;
    bool is_settling;
    uint32_t drained;       /* data servers, by index, that have deleted the replicas of disks.freeing_at */
    dfs_time_ns drained_at; /* when the last one had */
    uint64_t expired;       /* versions, for the metrics */
};

void meta_shortages_init(struct dfs_meta *meta);
void meta_shortages_close(struct dfs_meta *meta); /* before the namespace */

struct meta_account_shortage *meta_shortage_of(struct dfs_meta *meta, const struct meta_account *account);
/* Whether a write still waits, and its client has not given up. */
bool meta_shortage_is_asked(const struct dfs_meta *meta, const struct meta_shortage *shortage);
/* Something has expired, so the shortage cannot be judged until the usage shows that. */
void meta_shortage_freeing(struct dfs_meta *meta, struct meta_shortage *shortage);
bool meta_shortage_is_freeing(const struct dfs_meta *meta, const struct meta_shortage *shortage);

/* The data servers that could take a block if they had space: not stopped, unfit or without a disk. */
uint32_t meta_shortage_servers(const struct dfs_meta *meta);

/* These return whether the write should wait. Fewer than `servers` have space for block `index`: */
bool meta_shortage_of_disks(struct dfs_meta *meta, struct meta_upload *upload, uint32_t index, uint32_t length_bytes,
                            uint32_t servers);
/* A change would exceed a limit of the account by `excess`: */
bool meta_shortage_of_quota(struct dfs_meta *meta, const struct meta_account *account, bool of_files,
                            meta_total excess);

/* A backup holds this version beyond trash_keep. Returns whether a write has claimed its space; otherwise one may. */
bool meta_shortage_takes_overdue(struct dfs_meta *meta, const struct meta_version *version);

/* The explanation for a write that waits for the trash; it may be in the scratch arena. */
const char *meta_shortage_wait_words(struct dfs_meta *meta);
/* The explanation of a failed placement, in the scratch arena. NULL: the status says it all. */
const char *meta_shortage_words(struct dfs_meta *meta, enum dfs_status status);

void meta_shortage_note_commit(struct dfs_meta *meta, struct meta_commit_note note);

/* The sizes of all listed versions. */
static inline meta_total meta_trash_listed_bytes(const struct dfs_meta *meta)
{
    return meta_folder_at(&meta->ns->folders, META_ROOT)->usage.trash_bytes;
}

struct dfs_w_trash_state meta_trash_state(const struct dfs_meta *meta);

#endif
