/* exercise_internal.h - shared by the files of the exerciser only. After the first violation, nothing is sent. */
#ifndef DFS_SIM_WORKLOAD_EXERCISE_INTERNAL_H
#define DFS_SIM_WORKLOAD_EXERCISE_INTERNAL_H

#include "sim/workload/exercise.h"

#define EXERCISE_FILE_BYTES 160000u
#define EXERCISE_NAME_BYTES 32
#define EXERCISE_ENTRIES 4

struct exercise_request {
    uint64_t command; /* 0: it is answered */
    uint32_t code;
    struct dfs_files_result result; /* without what it points to */
};

struct exercise_mount {
    struct exercise *exercise;
    struct exercise_mount *other;
    uint32_t client;
    uint64_t top; /* the node of this round's directory */
    struct exercise_request last;
    struct exercise_request background;
    uint64_t *lookups; /* nodes, for FORGET */
    size_t lookups_count;

    /* Of the last answer. */
    char words[DFS_WORDS_BYTES_MAX];
    char text[EXERCISE_NAME_BYTES];
    struct dfs_files_entry entries[EXERCISE_ENTRIES];
    char names[EXERCISE_ENTRIES][EXERCISE_NAME_BYTES];
    uint8_t bytes[EXERCISE_FILE_BYTES];
    size_t bytes_count;
};

struct exercise {
    struct sim_run *run;
    struct sim_kernel *const *kernels;
    uint64_t draws;
    uint64_t queued; /* by write-behind, in bursts */
    bool is_over;
    char directory[EXERCISE_NAME_BYTES]; /* of this round */
    struct exercise_mount mounts[2];
};

/* exercise_requests.c */
uint32_t exercise_draw(struct exercise_mount *mount, uint32_t count);
void exercise_sleep(struct exercise_mount *mount, dfs_duration_ns duration);
bool exercise_take(void *arg, uint64_t command, const struct dfs_files_result *result);
void exercise_start(struct exercise_mount *mount, struct exercise_request *request, uint32_t code, const void *argument,
                    size_t bytes);
enum dfs_status exercise_wait(struct exercise_mount *mount, struct exercise_request *request);
enum dfs_status exercise_call(struct exercise_mount *mount, uint32_t code, const void *argument, size_t bytes);
void exercise_notify(struct exercise_mount *mount, uint32_t code, const void *argument, size_t bytes);
void exercise_forget(struct exercise_mount *mount);
void exercise_restart(struct exercise_mount *mount); /* its host is down */

/* Both return whether all is well so far. */
bool exercise_equal(struct exercise_mount *mount, const char *what, uint64_t found, uint64_t expected);
bool exercise_status(struct exercise_mount *mount, const char *what, enum dfs_status found, enum dfs_status expected);

#define ARGUMENT(type, ...) &(struct dfs_files_##type){__VA_ARGS__}, sizeof(struct dfs_files_##type)
#define CALL(mount, code, type, ...) exercise_call(mount, DFS_FILES_##code, ARGUMENT(type, __VA_ARGS__))
#define EXPECT(mount, status, code, type, ...) \
    exercise_status(mount, #code, CALL(mount, code, type, __VA_ARGS__), status)

/* These must succeed. Files are in the round's directory. */
uint64_t exercise_lookup(struct exercise_mount *mount, uint64_t parent, const char *name);
uint64_t exercise_create(struct exercise_mount *mount, const char *name, bool exclusive);
uint64_t exercise_open(struct exercise_mount *mount, const char *name, struct dfs_files_access access);

enum dfs_status exercise_write(struct exercise_mount *mount, struct dfs_files_write write, const void *bytes);
enum dfs_status exercise_close(struct exercise_mount *mount, uint64_t handle); /* its lock owner is the handle */
enum dfs_status exercise_sync_directory(struct exercise_mount *mount);
void exercise_check_read(struct exercise_mount *mount, struct dfs_files_read read, const void *content, size_t size);
void exercise_check_file(struct exercise_mount *mount, const char *name, const void *content, size_t size);

/* Draws a chmod, chown or utimes, and applies it to the model, in which a time of 0 is unknown. */
struct dfs_files_set exercise_draw_attributes(struct exercise_mount *mount, struct dfs_w_attributes *model);
void exercise_check_attributes(struct exercise_mount *mount, const struct dfs_files_attributes *found,
                               const struct dfs_w_attributes *model);

/* The rounds. Each begins in an empty directory, and closes what it opens. */
void exercise_burst(struct exercise_mount *mount);
void exercise_data(struct exercise_mount *mount);
void exercise_races(struct exercise_mount *library);
void exercise_names(struct exercise_mount *mount);
void exercise_errors(struct exercise_mount *mount);
void exercise_locks(struct exercise_mount *mount);
void exercise_fencing(struct exercise_mount *mount);

static inline struct sim_host *exercise_host(const struct exercise_mount *mount)
{
    return mount->exercise->run->cluster->clients[mount->client].host;
}

static inline struct exercise_mount *exercise_either(struct exercise_mount *mount)
{
    return exercise_draw(mount, 2) == 0 ? mount : mount->other;
}

#endif
