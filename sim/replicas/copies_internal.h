/*
 * copies_internal.h - structs and functions that the files copies*.c share.
 */
#ifndef DFS_SIM_REPLICAS_COPIES_INTERNAL_H
#define DFS_SIM_REPLICAS_COPIES_INTERNAL_H

#include "sim/replicas/copies.h"
#include "sim/replicas/forged.h"
#include "sim/world/listen.h"

/* The part of a file's record: its version and the first block that was seen. Most files have only one block. */
struct sim_copies_about {
    bool is_heard_of;
    bool has_block;
    struct sim_block block;
    struct sim_version version;
};

/* What the model knows of a data server without asking metadata. */
struct sim_member {
    dfs_time_ns
        away_since; /* the world's time since which its process is down or it is evicted; DFS_NEVER: it is a member */
    dfs_time_ns drained_since; /* since an operator drains it; DFS_NEVER: it is not drained */
    uint64_t drain_conn;       /* of the DRAIN that has no reply yet */
    uint32_t drain_request;
    bool is_stranded; /* it has not joined a new leader, which therefore never evicts it */
    struct dfs_id drain_operation;
    struct dfs_id drained_by;    /* the last drain that was confirmed; a late duplicate of it has no effect */
    dfs_time_ns crashed_at;      /* its newest crash; 0: none */
    const struct sim_disk *disk; /* the disk of its last start */
    dfs_time_ns replaced_at;     /* when it first started on that disk */
};

/* Some of the blocks that lacked copies at the last look at all: every `step`-th. */
#define SIM_MISSING_KEPT 64
struct sim_missing {
    struct {
        const struct sim_version *version;
        struct sim_block *block;
    } at[SIM_MISSING_KEPT];
    size_t count;
    uint64_t step;
};

struct sim_copies {
    struct sim_run *run;
    struct sim_files *files;
    size_t part;                 /* struct sim_copies_about */
    struct dfs_list live;        /* versions, in the order in which they became visible */
    struct dfs_map blocks_by_id; /* blocks that are not the first of their file */
    struct sim_block **blocks;   /* the blocks of that map; owned */
    size_t blocks_count;
    size_t blocks_room;
    struct dfs_list versions; /* of_all; in the records */
    bool has_compacted;
    bool has_shards;
    bool has_stale_roots; /* after a compaction, or a restart that may have undone one */
    struct sim_risks *risks;
    dfs_time_ns ready_at;       /* when the leader became ready, in the world's time; DFS_NEVER: it is not ready */
    bool are_joins_judged;      /* the servers that have not joined this leader are marked as stranded */
    dfs_time_ns wanted_at;      /* when the replication of all blocks was last read from the leader; 0: never */
    uint32_t wanted_last;       /* cluster->replicated.last at that time */
    dfs_time_ns changed_at;     /* sim_copies_changed_at */
    dfs_time_ns *active_since;  /* of each data server */
    dfs_time_ns metadata_since; /* its newest start */
    struct sim_member *members; /* the same */
    struct sim_host **hosts; /* the host with each data server's identity; a fault may have given it to another one */
    struct sim_host_set active;     /* as last seen */
    struct sim_host_set maintained; /* in MAINTENANCE: they have stopped and will come back */
    bool is_tight;                  /* at the last look, a budget of repair may have mattered (policy.h) */
    struct sim_missing missing;
    struct sim_forged forged;
    uint8_t *bytes; /* room to read a block file */
    size_t bytes_room;
};

/* In copies_records.c. `find` returns NULL for a block that was never seen; `of` adds a record. The new blocks of a
 * resized version are NULL until they are seen. */
struct sim_block *sim_block_find(const struct sim_copies *copies, const struct dfs_block_id *id);
struct sim_block *sim_block_of(struct sim_copies *copies, const struct dfs_block_id *id);
void sim_block_share(struct sim_block *block, struct sim_version *version);
void sim_block_grow_holders(struct sim_block *block);
struct sim_version *sim_version_of(struct sim_copies *copies, const struct dfs_id *file);
void sim_version_resize(struct sim_version *version, uint32_t count);
void sim_records_close(struct sim_copies *copies);

/* In copies_commits.c. Here and below, `state` points to the pointer to the model. */
void sim_commits_on_plan(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when);
void sim_commits_on_commit(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when);

/* Tell risk.h the replication of one block; of all blocks, if an operator has changed it and the leader is ready. */
void sim_commits_note_wanted(const struct sim_copies *copies, struct sim_block *block);
void sim_commits_step(struct sim_copies *copies);

/* In copies_versions.c. */
void sim_versions_on_changed(struct sim_run *run, void *state, const struct sim_change *change);
void sim_versions_on_expiring(struct sim_run *run, void *state, const struct meta_early_expiry *expiry);
void sim_versions_on_rolled_back(struct sim_run *run, void *state, const struct sim_rollback *rollback);
void sim_versions_on_answered(struct sim_run *run, void *state, const struct sim_operation *operation,
                              const struct dfs_client_result *result);
void sim_version_count(const struct sim_copies *copies, const struct sim_version *version, bool live);

/* In copies_servers.c. */
void sim_servers_step(struct sim_copies *copies); /* the leader is ready and has made a step */
void sim_servers_on_trace(struct sim_copies *copies, struct sim_host *host, const struct dfs_trace *trace);
void sim_servers_on_joined(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when);
void sim_servers_on_block_bad(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when);
void sim_servers_on_status(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when);
void sim_servers_on_renamed(struct sim_run *run, void *state, const struct sim_disk_event *event);
void sim_servers_on_drain(struct sim_run *run, void *state, const struct sim_seen *seen, unsigned when);
void sim_servers_on_fault(struct sim_run *run, void *state, size_t index, const struct sim_fault *fault,
                          struct sim_host *host, bool begins);
void sim_servers_on_host(struct sim_run *run, void *state, struct sim_host *host, enum sim_host_change change);

/* In copies_edits.c: read the blocks of a new version from the leader; those of all that a compaction has changed. */
void sim_edits_take(struct sim_copies *copies, struct sim_version *version);
void sim_edits_refresh(struct sim_copies *copies, const struct dfs_meta *meta);
/* The version that has this number on the leader, or NULL. Links and exchanges renumber versions. */
const struct sim_version *sim_edits_numbered(const struct sim_copies *copies, uint64_t number);

/* Whether the file has the block's bytes. In copies_count.c. */
bool sim_block_is_file(struct sim_copies *copies, const struct sim_block *block, const struct sim_file *file);

/* copies_left.c ---------------------------------------------------------------------------------------------------------- */

/* The file with the block's name on the disk; NULL: none. */
const struct sim_file *sim_block_file(const struct sim_disk *disk, enum sim_view view, const struct sim_block *block);

/* Notes that the data server has become a member, or is one no longer. */
void sim_member_change(struct sim_member *member, bool is_member, dfs_time_ns now);

/* Notes that the data server starts on this disk. Copies on another disk are gone. */
void sim_copies_disk_change(struct sim_copies *copies, uint32_t data, const struct sim_disk *disk);

#endif
