/*
 * copies.h - knows which blocks the cluster must keep, and counts their good copies on the disks.
 *
 * It learns of versions from the history, and of their blocks from commits and data servers. It counts replicas by
 * reading the simulated disks, never by asking the metadata server.
 */
#ifndef DFS_SIM_REPLICAS_COPIES_H
#define DFS_SIM_REPLICAS_COPIES_H

#include "core/base/list.h"
#include "sim/history/history.h"
#include "sim/replicas/risk.h"
#include "sim/world/state.h"
#include "core/wire/shard.h"

/* A block has room for this many holders in its own struct. That is usually more than `replication`. */
#define SIM_HOLDERS_OWN 4

/* A data server that has published the block at some time. */
struct sim_holder {
    uint32_t data;
    uint32_t listed; /* the place in the server's list while it has the block (risk.c) */
};

/* Members that change when a file comes or goes are at the end, and at the beginning of struct sim_version, which
 * follows in the record. So the rest need not be in the cache when the file is removed. */
struct sim_block {
    uint64_t sound_fingerprint; /* of a file that was read and found right, with its length and checksum; 0: none yet */
    uint32_t sound_length_bytes;
    uint32_t sound_crc32c;
    uint64_t bad_fingerprint; /* of the last file that was read and found wrong; 0: none yet */
    struct sim_holder holders_own[SIM_HOLDERS_OWN];
    bool is_async;         /* it was committed with a receipt that was not durable */
    bool is_forged;        /* a fault has forged a copy (forged.h) */
    bool is_late;          /* a copy was published when all its versions may have left the trash */
    bool has_yielded;      /* a spare replica was rightly trimmed for its space */
    bool found_bad;        /* a bad or missing copy was reported */
    dfs_time_ns gone_at;   /* when its last replica was deleted, in the world's time; 0: never */
    uint32_t length_bytes; /* 0: no receipt was seen yet */
    uint32_t crc32c;
    struct dfs_block_id id;     /* the key of its map */
    uint64_t holding;           /* the holders that have it now, bits by place in `holders` (risk.c) */
    uint64_t corrupt;           /* the same for copies that their servers have reported as bad */
    uint64_t taken;             /* the same for copies on disks that a fault has taken away */
    struct sim_holder *holders; /* points to holders_own or to an allocation; NULL: none */
    uint32_t holders_count;
    uint32_t holders_room;
    uint32_t live; /* how often live versions have it */
    /* Composed versions that have it, beside the one that it was uploaded for. NULL: none. */
    struct sim_sharer *sharers;
    struct sim_risk risk;
    struct sim_stripe *stripe; /* of a block that has had shards (shards.h); owned */
    struct sim_block *whole;   /* of a shard: its block */
};

struct sim_sharer {
    struct sim_version *version;
    struct sim_sharer *next;
};

/* A path at which a version was. */
struct sim_stay {
    const char *path;
    dfs_time_ns until; /* in the world's time */
    struct sim_stay *before;
};

/* One version of a file. */
struct sim_version {
    struct dfs_list of_live; /* while it is committed and not removed */
    /* The blocks by index, as in the newest PUT_COMMIT before it was committed. Points to block_own if there is one
     * only, otherwise to an allocation; NULL: none. */
    struct sim_block **blocks;
    uint32_t blocks_count;
    bool committed;   /* the history has it */
    bool removed;     /* was replaced or removed */
    bool is_stranded; /* only a journal that a fault has replaced has it; the other fields describe that one */
    const struct sim_change *changed_by; /* the last change of its names, or its purge */
    uint64_t number;                     /* the version number; 0: not known yet */
    struct sim_block *block_own;
    dfs_time_ns removed_at;  /* in the world's time, if `removed` */
    uint32_t snapshots;      /* its names in all snapshots */
    dfs_time_ns unpinned_at; /* when one of those last went, in the world's time; 0: never */
    struct dfs_id file;
    const char *path;       /* its last known path; "": not known yet */
    struct sim_stay *stays; /* from which paths it was moved, the newest first */
    struct dfs_list of_all;
    uint64_t size_bytes;
    dfs_time_ns committed_at; /* in the scenario's time */
    /* Composed of blocks of older versions and of these, which were uploaded for it. NULL: `blocks` are these. */
    struct sim_block **own;
    uint32_t own_count;
    const char **links; /* its names other than `path` */
    uint32_t links_count;
    uint32_t replication; /* of its newest PUT_PLAN; 0: the scenario's */
    uint64_t root;        /* of the extent tree from which `blocks` were taken, one for each slice */
    bool is_sliced;       /* it keeps `own` too, even those that no slice uses */
    bool compacts;        /* its commit changes the blocks of another version */
    bool is_edit;         /* a mount has committed it by entry */
    bool supersedes;      /* that edit need not leave the version before it in the trash */
    bool is_hidden;       /* it is removed, and only kept while a session pins it */
    bool is_purged;       /* a request has made it skip or leave the trash */
    bool is_seen;         /* a client without a session has read it, so no edit may hide it */
};

/* A block that the cluster has before anything runs. */
struct sim_held_block {
    struct dfs_block_id id;
    uint32_t length_bytes;
    uint32_t crc32c;
    uint16_t holders[DFS_REPLICAS_MAX]; /* data servers */
    uint32_t holders_count;
    uint32_t replication;
    bool is_coded; /* the holders are those of its shards, in order */
};

struct sim_copies *sim_copies_new(struct sim_run *run); /* adds its listener */
void sim_copies_free(struct sim_copies *copies);

/* All blocks of a file, by index. The file is there when its PUT is told. */
void sim_copies_hold(struct sim_copies *copies, const struct dfs_id *file, const struct sim_held_block *blocks,
                     uint32_t count);

/* Walks over all versions in the order in which they were first seen. `after` NULL: returns the first. Returns NULL at
 * the end. */
const struct sim_version *sim_copies_version_next(const struct sim_copies *copies, const struct sim_version *after);

/* The version of this file; NULL: none was seen. */
const struct sim_version *sim_copies_version_of(const struct sim_copies *copies, const struct dfs_id *file);

/* A snapshot gains or loses a name of this version, if that is known. */
void sim_copies_pin(struct sim_run *run, const struct dfs_id *file, bool pins);

/* How many replicas the block needs: the setting `replication` at the time of its upload. After an operator's change
 * of replication it is the leader's figure, which the checker `copies` judges, but no less than sim_copies_least. */
uint32_t sim_copies_wanted(const struct sim_run *run, const struct dfs_block_id *block);
/* The fewest that the block may ever have needed. */
uint32_t sim_copies_least(const struct sim_run *run, const struct dfs_block_id *block);

/* Whether the version is committed and not removed. */
bool sim_version_is_live(const struct sim_version *version);

bool sim_version_has_name(const struct sim_version *version, const char *path);

/* A version that has this block and for which `is_wanted`; the one that it was uploaded for comes first. NULL: none. */
const struct sim_version *sim_copies_owner(const struct sim_run *run, const struct dfs_block_id *block,
                                           bool (*is_wanted)(const struct sim_run *run,
                                                             const struct sim_version *version));

/* Calls `seen` for each block that composed versions share. */
void sim_copies_shared_each(struct sim_run *run, void (*seen)(void *arg, const struct sim_block *block), void *arg);

/* NULL: the block was never seen. */
const struct sim_block *sim_copies_block(const struct sim_copies *copies, const struct dfs_block_id *id);

/* The data servers that run, can read their disk, and are ACTIVE for metadata. While metadata is down, those that were
 * last. Returns how many. */
uint32_t sim_copies_active(struct sim_run *run, struct sim_host_set *ret_set);

/* Whether the data server was in MAINTENANCE at the last call of that. */
bool sim_copies_is_maintained(const struct sim_run *run, uint32_t data);
/* The host with this data server's identity. The fault `impersonate` may have given it to another host. */
struct sim_host *sim_copies_host(const struct sim_run *run, uint32_t data);

/* The world's time since which the data server is ACTIVE for metadata. DFS_NEVER: it is not, or its process is down. */
dfs_time_ns sim_copies_active_since(const struct sim_run *run, uint32_t data);

/* The world's time of metadata's newest start. */
dfs_time_ns sim_copies_metadata_since(const struct sim_run *run);

/* Whether a live version exists at this path. */
bool sim_copies_knows(const struct sim_run *run, const char *path);

/* Whether the file has the block's bytes and its checksums are right. */
bool sim_copies_verifies(struct sim_run *run, const struct dfs_block_id *block, const struct sim_file *file);

/* The copies of a block that are left after a data server has removed its own. */
struct sim_copies_left {
    bool was_good;      /* the removed copy was good */
    bool was_corrupt;   /* its server had reported a wrong checksum for it, rightly or not */
    uint32_t members;   /* other good copies on members */
    uint32_t just_lost; /* other copies that were lost so recently that metadata could not know */
    uint32_t anywhere;  /* other good copies on the disks of all servers, also of those that are down */
};

/* Counts what is left. Call it when the disk has removed the file and its server does not know yet. Returns false if
 * the server never reported that it has the block. */
bool sim_copies_removed(struct sim_run *run, uint32_t data, const struct sim_disk *disk, const struct sim_block *block,
                        struct sim_copies_left *ret_left);

/* The same figures for all copies of a block or shard. Only `members`, `just_lost` and `anywhere` are set. Those two
 * kinds of holder are added to `holders`, by index. */
struct sim_copies_left sim_copies_standing(struct sim_run *run, const struct sim_block *block,
                                           struct sim_host_set *holders);

/* Whether the disk has the block as a file that is still being written. Then the old file was removed to make room for
 * the new one. Reads all names of the disk. */
bool sim_copies_is_replaced(struct sim_run *run, const struct sim_disk *disk, const struct sim_block *block);

/* Whether the copies of this version must be kept now. That is so if it was certainly committed, and was not removed or
 * is still in the trash, or if a snapshot has it. */
bool sim_copies_are_kept(const struct sim_run *run, const struct sim_version *version);

/* Whether faults have destroyed a copy that would otherwise be good: it rotted, its disk was taken away, or its host
 * crashed and it was not synced. */
bool sim_copies_was_taken(struct sim_run *run, const struct sim_block *block);

/* Whether any data server has ever published a shard. */
bool sim_copies_has_shards(const struct sim_run *run);

/* Whether a fault has forged any copy (forged.h). */
bool sim_copies_has_forged(const struct sim_run *run);

/* Whether this data server's disk has the block now, with the right bytes. */
bool sim_copies_has(struct sim_run *run, uint32_t data, const struct sim_block *block);

/* How long blocks had too few copies, up to now. */
struct sim_risk_figures sim_copies_risk(const struct sim_copies *copies);

struct sim_copies_count {
    uint64_t blocks; /* of live versions */
    uint64_t whole;  /* with min(replication, active) good copies on active servers */
    uint64_t under;
    uint64_t lost;    /* of `under`: no running server has a good copy */
    uint64_t waiting; /* of `under`: whole as soon as servers are back, or the disks are emptier */
    uint64_t
        unread; /* of `under`: only rotten copies are missing, which no one has read and no scrub finds within `settle` */
    uint64_t missing; /* of `under`: all others, which repair should be copying */
    uint32_t active;
    uint32_t shards_short;     /* the most shards that a `whole` block lacks, because too few servers are active */
    struct dfs_block_id first; /* the first block that is `missing`, or else the first that is `under` */
    const struct sim_version *first_of;
    uint32_t first_copies;
};

/* Counts the copies of all blocks, or only of those at `path` if it is not NULL. */
void sim_copies_look(struct sim_run *run, const char *path, struct sim_copies_count *ret_count);

/* The same with `servers` in place of the active servers. A block needs one replica even if that set is empty. */
void sim_copies_look_on(struct sim_run *run, const char *path, const struct sim_host_set *servers,
                        struct sim_copies_count *ret_count);

/* Fills in, for each data server, the length of the largest live block that it has stored; 0: none. */
void sim_copies_largest(const struct sim_run *run, uint32_t *ret_bytes);

/* Returns when a file, a copy or a server last changed, as far as anybody said so, in the scenario's time. A disk may
 * change without a word. */
dfs_time_ns sim_copies_changed_at(const struct sim_run *run);

/*
 * Does a block still lack copies that lacked them when all were looked at last? Such a look is dear where there are many blocks. true: the next one would find
 * `missing` above 0. false: that is not known.
 */
bool sim_copies_still_miss(struct sim_run *run);

/* The number of holders of a block that a set of copies can name. */
#define SIM_COPIES_PLACES_MAX 64

/* The present copies of one block of a live version. */
struct sim_block_copies {
    uint32_t good;       /* copies on active servers */
    uint32_t maintained; /* on servers in MAINTENANCE */
    uint32_t anywhere;   /* on disks of any running server */
    uint32_t shards;     /* different ones on active servers */
    uint64_t places;     /* the good copies, bits by place in `holders` */
};

/* As sim_copies_look for all files, and for the blocks that only the trash and snapshots keep. */
void sim_copies_look_kept(struct sim_run *run, struct sim_copies_count *ret_count);

/* Calls `seen` for all blocks, in the order in which their versions became visible. Returns the number of active
 * servers. */
uint32_t sim_copies_each(struct sim_run *run,
                         void (*seen)(void *arg, const struct sim_version *version, const struct sim_block *block,
                                      const struct sim_block_copies *copies),
                         void *arg);

#endif
