/*
 * history.h - every state that the tree of sim/history has had below the gateways' root and their uploads.
 *
 * That includes changes that a crash takes back before anyone sees them.
 */
#ifndef DFS_SIM_S3_HISTORY_H
#define DFS_SIM_S3_HISTORY_H

#include "core/base/arena.h"
#include "sim/model/tree.h"
#include "sim/world/state.h"

#define SIM_ETAG_BYTES 48

/* A version of a regular file. */
struct sim_s3_file {
    struct dfs_id id;
    uint64_t size;
    const uint8_t *bytes;            /* as on the disks; NULL: no intact replica was found */
    char etag[SIM_ETAG_BYTES];       /* that S3 must show, without quotes */
    char plain_etag[SIM_ETAG_BYTES]; /* what it shows instead if it cannot read the file for its MD5 */
    dfs_time_ns seen_at;             /* first, as an object */
    bool has_etag;                   /* as a property */
    uint64_t header;                 /* the number in x-amz-meta-write; 0: none */
    uint64_t tag;                    /* the number in the tag `write`, as last seen; 0: none */
    char account[DFS_USER_BYTES_MAX + 1];
};

enum sim_s3_kind { SIM_S3_ABSENT, SIM_S3_OBJECT, SIM_S3_RESERVED, SIM_S3_SPECIAL, SIM_S3_EXPLICIT, SIM_S3_IMPLIED };

struct sim_s3_name {
    const char *path; /* that of a directory ends in '/' */
    enum sim_s3_kind kind;
    uint64_t entry;
    bool is_unfinished; /* it is RESERVED, or the previous OBJECT, which may vanish with the trash */
    /* Of an object. */
    const struct sim_s3_file *file;
    uint64_t version;
    uint64_t tag;
    uint64_t arrived_s; /* the leader's time when its inode got this name; 0: unknown */
};

struct sim_s3_state {
    struct sim_s3_name *names; /* ordered by path */
    size_t count;
    dfs_time_ns at;      /* in the world */
    dfs_wall_ns wall;    /* of the leader */
    bool is_rolled_back; /* it may lack changes of the previous state */
};

/* All are called when the new state is the last one. */
struct sim_s3_watcher {
    void *arg;
    void (*created)(void *arg, const struct sim_s3_name *name); /* its file was never seen before */
    void (*tagged)(void *arg, const struct sim_s3_name *name);
    void (*removed)(void *arg, const struct sim_s3_name *name); /* an object of the previous state */
    void (*rolled_back)(void *arg);
};

struct sim_s3_history {
    struct sim_run *run;
    struct sim_s3_watcher watcher;
    bool is_unwatched;           /* the final commands and probes check their own results */
    struct sim_s3_state *states; /* the first is empty */
    size_t count;
    struct dfs_map files;
    struct sim_tree_names paths;
    struct dfs_arena arena;
};

/* Adds a listener. */
void sim_s3_history_init(struct sim_s3_history *history, struct sim_run *run, const struct sim_s3_watcher *watcher);
void sim_s3_history_close(struct sim_s3_history *history);

static inline size_t sim_s3_now(const struct sim_s3_history *history)
{
    return history->count - 1;
}

/* Never NULL: a missing path has the kind ABSENT. */
const struct sim_s3_name *sim_s3_at(const struct sim_s3_history *history, size_t state, const char *path);

/* Whether both have the same content, as far as it is known. */
bool sim_s3_file_equals(const struct sim_s3_file *file, const uint8_t *bytes, uint64_t size);

#endif
