/*
 * stage.h - where written data waits until it is stored: in memory, and on env.disk what is too much for that.
 *
 * A stage is a row of positions, one for each byte. dfs_files_stage_take gives some to the caller, who remembers which byte of the file stands where (extents.h).
 *
 * The row is cut into chunks. Each is in memory or on the disk. When a file has too many in memory, the first ones leave for the disk. If the disk does not take
 * them, they stay in memory, and nothing is lost. When the caller has given back a whole chunk, its positions are given once more.
 *
 * A failing disk counts as a cache of size 0: a chunk that it cannot update returns to memory, and writers may stage
 * only what fits there. Each new stage tries the disk again.
 *
 * Reads and writes see each other in the order in which they were asked for.
 *
 *     MEMORY    there is no file
 *     MAKING    a file is being made, and what needs it waits
 *     DISK      there is one
 */
#ifndef DFS_CORE_FILES_STATE_STAGE_H
#define DFS_CORE_FILES_STATE_STAGE_H

#include "core/base/buf.h"
#include "core/base/gate.h"
#include "core/base/map.h"
#include "core/base/minmax.h"
#include "core/env/env.h"

#define FILES_STAGE_PLACES(X) X(MEMORY) X(MAKING) X(DISK)

enum files_stage_place {
#define X(name) FILES_STAGE_##name,
    FILES_STAGE_PLACES(X)
#undef X
        FILES_STAGE_PLACE_COUNT
};

/* Several reads and writes that somebody waits for together. Begin with `open` 1, and end with dfs_files_joined: so `done` is called once, when all have ended. */
struct files_join {
    uint32_t open;
    enum dfs_status status; /* the first failure */
    void (*done)(struct files_join *join);
};
void dfs_files_joined(struct files_join *join, enum dfs_status status);

/* What all stages share. */
struct files_stages {
    const struct dfs_env *env;
    struct dfs_buf_pool pool; /* for what is staged in memory, and for what is read of it */
    uint64_t bytes_max;
    uint64_t memory_max;
    uint64_t memory_file; /* more of one file goes to the disk */
    uint64_t chunk_bytes;
    uint64_t bytes;        /* positions that are given */
    uint64_t memory;       /* bytes of buffers */
    struct dfs_map ios;    /* that the disk has */
    struct dfs_list asked; /* all that have not ended */
    uint64_t io_last;
    uint64_t life;          /* in the names of files, so that those of an earlier life are known */
    uint64_t file_last;     /* the number of the newest file */
    const char *disk_name;  /* for the log; or NULL */
    uint32_t stuck;         /* stages for which the disk has failed */
    enum dfs_status logged; /* the last failure; OK once a stage has used the disk without one */
    bool is_ending;
};

/* How many positions writers may take now. More may be given already. */
static inline uint64_t dfs_files_stages_limit(const struct files_stages *stages)
{
    return stages->stuck > 0 && stages->memory_max < stages->bytes_max ? stages->memory_max : stages->bytes_max;
}

struct files_chunk {
    struct dfs_buf *buf; /* in memory */
    size_t offset;       /* in it */
    size_t count;        /* bytes there, or on the disk */
    bool is_given;       /* the buffer is that of a write, and is only read */
    bool is_on_disk;     /* then not in memory */
    bool is_leaving;     /* the disk gets it */
    bool is_changed;     /* since it got it */
    bool is_returning;   /* from the disk, after a failed write; its reads and writes wait */
    uint32_t used;       /* positions that are given */
    uint32_t next_empty; /* stage->empty when this one became empty */
};

struct files_stage {
    struct files_stages *stages;
    enum files_stage_place place;
    uint64_t end;  /* positions below are given, or were */
    uint64_t held; /* those that are */
    uint64_t next; /* the next position of a chunk that is used once more, and where that ends */
    uint64_t next_end;
    uint32_t empty; /* a chunk whose positions may be given once more, counted from 1; the others follow it. 0: none */
    struct files_chunk *chunks;
    uint32_t chunks_count;
    uint32_t chunks_room;
    uint32_t first;   /* those before it cannot leave the memory */
    uint64_t staying; /* bytes of buffers that are not leaving */
    char name[DFS_FILE_NAME_BYTES_MAX];
    bool is_stuck;           /* the disk has refused something, so the rest stays in memory */
    bool is_unwanted;        /* freed; it goes when the disk has answered */
    uint32_t running;        /* operations of the disk */
    struct dfs_list waiting; /* while MAKING */
};

void dfs_files_stages_init(struct files_stages *stages, const struct dfs_env *env, uint64_t bytes_max,
                           uint64_t memory_max, uint64_t memory_file);
void dfs_files_stages_abort(struct files_stages *stages); /* all that is under way ends: the disk answers no more */
void dfs_files_stages_close(struct files_stages *stages);
void dfs_files_stages_start(struct files_stages *stages); /* removes what an earlier life has left */
void dfs_files_stages_on_disk(struct files_stages *stages, const struct dfs_disk_done *done);

struct files_stage *dfs_files_stage_new(struct files_stages *stages);
void dfs_files_stage_free(struct files_stage *stage); /* nobody may wait for a read or write */

/* Gives `bytes` positions. false: there is no room. */
bool dfs_files_stage_take(struct files_stage *stage, uint64_t bytes, uint64_t *ret_position);

/* Nobody will read what stands there. */
void dfs_files_stage_give(struct files_stage *stage, uint64_t position, uint64_t bytes);

/* The buffer is referenced until it is done. */
void dfs_files_stage_write(struct files_stage *stage, uint64_t position, struct dfs_buf *buf, size_t buf_offset,
                           size_t bytes, struct files_join *join);
void dfs_files_stage_read(struct files_stage *stage, uint64_t position, struct dfs_buf *buf, size_t buf_offset,
                          size_t bytes, struct files_join *join);

/* Whether another chunk would push this file's data out of the memory. */
static inline bool dfs_files_stage_fills_memory(const struct files_stage *stage)
{
    const struct files_stages *stages = stage->stages;
    /* A write may begin two of them. */
    const uint64_t more = dfs_min(2 * stages->chunk_bytes, stages->memory_max / 4);

    return stage->staying + more > stages->memory_file || stages->memory + more > stages->memory_max;
}

/* Nobody writes just now: others may have the memory. */
void dfs_files_stage_rest(struct files_stage *stage);

/* The buffer in which `position` stands, and how many bytes follow there. NULL: it is not in memory. Valid until the next write. */
struct dfs_buf *dfs_files_stage_peek(const struct files_stage *stage, uint64_t position, size_t *ret_offset,
                                     size_t *ret_bytes);

extern const struct dfs_gate dfs_files_stage_gate;

#endif
