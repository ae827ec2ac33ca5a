/*
 * closes.h - what programs have closed, and what others may read after that.
 *
 * A version is what a program had in a file when it closed or synced it, or renamed it to its place. It is stored at some
 * moment between the beginning and the end of that call. So a reader who opens the file later must not see one that was
 * certainly replaced before. Lines of a log are judged one by one: each is in the file once.
 */
#ifndef DFS_SIM_MODEL_CLOSES_H
#define DFS_SIM_MODEL_CLOSES_H

#include "core/base/list.h"
#include "core/base/map.h"
#include "core/base/status.h"
#include "core/base/time.h"
#include "core/conf/text.h"
#include "sim/scenario/hosts.h"

/* A line of a log begins with the number of its operation (8 bytes) and the length of its text (4 bytes). */
#define SIM_LINE_HEAD_BYTES 12

struct sim_closed {
    struct dfs_list link;
    uint64_t number; /* of the operation */
    uint64_t hash;   /* of the bytes */
    uint64_t size_bytes;
    bool is_line;
    dfs_time_ns began_at;
    dfs_time_ns ended_at; /* DFS_NEVER until then, and when nobody knows whether it is stored */
    bool is_refused;      /* it is not there, and never will be */
    bool is_seen;         /* while a log is read */
};

struct sim_closes {
    struct dfs_list files;
    struct dfs_map by_path;
    dfs_time_ns lost_since; /* write-behind may have lost new files that were closed since then */
};

void sim_closes_init(struct sim_closes *closes);
void sim_closes_close(struct sim_closes *closes);

/* A program begins to make these bytes visible: a whole file, or a line of a log. Returns what sim_closes_end wants. */
struct sim_closed *sim_closes_begin(struct sim_closes *closes, const char *path, uint64_t number, const uint8_t *bytes,
                                    size_t count, bool is_line, dfs_time_ns now);
void sim_closes_end(struct sim_closed *closed, enum dfs_status status, dfs_time_ns now);

/* A program of this client has the file open and writes to it in place, or has closed it. Others on the same host see what it
 * writes at once. The end may be `at` a time that is still to come. */
void sim_closes_writes(struct sim_closes *closes, const char *path, uint32_t client, bool begins, dfs_time_ns at);

/* Other hosts too see what programs write to this file in place. It is judged only between such writers, and only as long
 * as no two of them have overlapped. Call it before sim_closes_writes. */
void sim_closes_share(struct sim_closes *closes, const char *path);

/* What is in the file is not known any more: a write has failed half way. */
void sim_closes_torn(struct sim_closes *closes, const char *path);

/* Somebody has read the whole file, or found none (`status`). Returns the checker whose rule
 * this breaks, and why; NULL: it is right. */
const char *sim_closes_read(struct sim_closes *closes, const char *path, uint32_t client, enum dfs_status status,
                            const uint8_t *bytes, size_t count, dfs_time_ns opened_at, struct dfs_why *ret_why);

/* Calls `each` for every path that was closed once. */
void sim_closes_each(struct sim_closes *closes, void (*each)(void *arg, const char *path), void *arg);

#endif
