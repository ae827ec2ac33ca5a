/*
 * store.h - one small text on the disk, always replaced as a whole.
 *
 * A family ("accounts") is kept as versions "accounts-1", "accounts-2", and so on. No file is ever overwritten. A new version is written under a temporary
 * name, synced and published, and the directory is synced. Then the older versions are removed. Each file ends in a line with length and checksum of
 * the text before it, which tells a whole version from a damaged one, and with the id of the cluster (which the first release did not write).
 *
 * The caller hands each EV_DISK with a token of this store to dfs_auth_store_step. One operation is under way at a time.
 */
#ifndef DFS_CORE_AUTH_STORE_H
#define DFS_CORE_AUTH_STORE_H

#include "core/auth/json_line.h"
#include "core/base/buf.h"
#include "core/base/gate.h"
#include "core/env/env.h"

/* 10,000 accounts with scopes of a kilobyte, which JSON escapes can double. */
#define DFS_AUTH_STORE_BYTES_MAX (32 * 1024 * 1024)

/* Versions that a load remembers, to read an older one if the newest is damaged. */
#define DFS_AUTH_STORE_VERSIONS_MAX 8

/* Files of interrupted saves that one load removes. The next load removes others. */
#define DFS_AUTH_STORE_STALE_MAX 4

#define DFS_AUTH_STORE_PHASES(X) \
    X(IDLE) X(LISTING) X(READING) X(CREATING) X(WRITING) X(SYNCING) X(PUBLISHING) X(SYNCING_DIR)

enum dfs_auth_store_phase {
#define X(name) DFS_AUTH_STORE_##name,
    DFS_AUTH_STORE_PHASES(X)
#undef X
        DFS_AUTH_STORE_PHASE_COUNT
};

enum dfs_auth_store_outcome {
    DFS_AUTH_STORE_BUSY,   /* goes on */
    DFS_AUTH_STORE_LOADED, /* `lines` holds the text */
    DFS_AUTH_STORE_NONE,   /* there is no version at all */
    DFS_AUTH_STORE_SAVED,  /* on stable storage, and published */
    DFS_AUTH_STORE_FAILED /* `status` is the reason (WRONG_CLUSTER: the files of another cluster). The version before still exists. */
};

/* Reads the current version back, to find damage before the next start does. */
struct dfs_auth_scrub {
    struct dfs_buf *buf; /* not NULL: a read is in progress */
    bool is_outdated;    /* that read began before the last load or save */
    bool found_damage;
    uint64_t bytes; /* read so far */
    uint32_t crc;   /* of those bytes */
};

struct dfs_auth_store {
    const struct dfs_env *env;
    struct dfs_buf_pool *pool;
    const char *family;
    const char *cluster;  /* whose accounts and keys these are */
    uint32_t piece_bytes; /* of one read or write */
    uint64_t token_base;  /* ORed into every token; the low 32 bits are the store's */
    uint32_t token_generation;
    enum dfs_auth_store_phase phase;
    enum dfs_status status;
    uint64_t versions[DFS_AUTH_STORE_VERSIONS_MAX]; /* on the disk, the newest first */
    size_t versions_count;
    size_t reading; /* which of them */
    char stale[DFS_AUTH_STORE_STALE_MAX][DFS_FILE_NAME_BYTES_MAX];
    size_t stale_count;
    uint64_t newest;  /* the highest number ever seen, even of a damaged version */
    uint64_t version; /* the number of the version that was read or saved last; 0: none */
    uint64_t bytes;   /* of that version's file */
    uint32_t crc;     /* of that file */
    uint64_t writing; /* the number of the version that is being saved */
    char temporary[DFS_FILE_NAME_BYTES_MAX];
    struct dfs_lines lines; /* what was read, or is being written */
    size_t written;
    struct dfs_buf *buf;
    struct dfs_auth_scrub scrub;
};

void dfs_auth_store_init(struct dfs_auth_store *store, const struct dfs_env *env, struct dfs_buf_pool *pool,
                         const char *family, const char *cluster, uint64_t token_base, uint32_t piece_bytes);
void dfs_auth_store_close(struct dfs_auth_store *store);

/* Begins to look for the newest whole version. Only when IDLE. */
void dfs_auth_store_load(struct dfs_auth_store *store);

/* Begins to write `take_lines` (its memory moves in) as the next version. Only when IDLE. */
void dfs_auth_store_save(struct dfs_auth_store *store, struct dfs_lines *take_lines);

/* An answer of the disk with this store's token. */
enum dfs_auth_store_outcome dfs_auth_store_step(struct dfs_auth_store *store, const struct dfs_disk_done *done);

/* Begins to read the next MiB of the current version, unless there is none or a piece is being read. It may overlap
 * with a load or save. The caller passes each answer with `token` to dfs_auth_store_on_scrub. */
void dfs_auth_store_scrub(struct dfs_auth_store *store, uint64_t token);
void dfs_auth_store_on_scrub(struct dfs_auth_store *store, const struct dfs_disk_done *done);

/* Whether the current version is deleted, truncated or corrupt, and this listing of the directory has no newer one. */
bool dfs_auth_store_is_lost(const struct dfs_auth_store *store, const struct dfs_disk_done *listing);

/* Appends the last line of a file. `name` is its family. */
void dfs_auth_trailer_add(struct dfs_lines *lines, const char *name, const char *cluster);
/* Whether the last line describes the text before it. Cuts that line off. *ret_ours: it names no other cluster. */
bool dfs_auth_trailer_cut(struct dfs_lines *lines, const char *name, const char *cluster, bool *ret_ours);

extern const struct dfs_gate dfs_auth_store_gate;

#endif
