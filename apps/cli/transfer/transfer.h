/* transfer.h - runs one request for each of many files: PUTs, GETs and changes, a few files at a time. */
#ifndef DFS_APPS_CLI_TRANSFER_H
#define DFS_APPS_CLI_TRANSFER_H

#include "apps/cli/cli.h"

/* Files that one command transfers at the same time. Small files then share the waiting times; large ones share
 * `parallel` anyway. */
#define TRANSFER_AT_ONCE 8

/* When this many files in a row failed because the cluster did not answer, the others are not begun: each would wait
 * for half a minute. */
#define TRANSFER_OUT_OF_REACH_MAX TRANSFER_AT_ONCE

/* Room for "PUT " and the longest path. */
#define TRANSFER_WHAT_BYTES (DFS_PATH_BYTES_MAX + 16)

/* The option --durability. The int `durability` of the struct `owner` becomes an enum dfs_durability. */
#define TRANSFER_DURABILITY(owner, help) CLI_WORD(owner, durability, "sync|async", "durability", 0, "sync|async", help)
static_assert(DFS_DURABILITY_SYNC == 1 && DFS_DURABILITY_ASYNC == 2);

struct transfer_file {
    char *local; /* "-": standard input or output */
    char *path;
    uint64_t bytes; /* DFS_SIZE_UNKNOWN: not known before it is transferred */
    bool is_nested; /* a directory that goes into the one that the user named, under its own name */
    enum { TRANSFER_PENDING, TRANSFER_DONE, TRANSFER_FAILED } state;
};

/* The command says these words when a file fails with this status, in place of the status's own. With words for IS_A_FOLDER, it also says them when the file is
 * not there, but a folder of that name is. */
struct transfer_words {
    enum dfs_status status;
    const char *words;
};

struct transfer {
    struct transfer_file *files;
    size_t count;
    size_t capacity;
    bool gone_is_done;                  /* a file that is not there any more counts as done */
    bool skips_missing;                 /* such a file is skipped silently, unless a directory has its name */
    bool is_bottom_up;                  /* a directory waits for the paths below it, which precede it */
    const struct transfer_words *words; /* the last one has none. NULL: each status has its own words */
    /* Outcomes. */
    size_t done;
    size_t failed;
    size_t changed;      /* those of the failed files that were written to while they were read */
    size_t out_of_reach; /* files in a row that failed because the cluster did not answer */
};

/* Copies both names. The result is valid until the next call. */
struct transfer_file *transfer_add(struct transfer *transfer, const char *local, const char *path, uint64_t bytes);
void transfer_close(struct transfer *transfer);

/* Refuses two files that have the same target: a path of the cluster, or with `is_local` a local one. */
enum dfs_status transfer_check_names(const struct cli *cli, const struct transfer *transfer, bool is_local);

struct transfer_job {
    struct cli_job job;
    bool is_used;
    struct transfer_file *file;
    dfs_time_ns began;
    char what[TRANSFER_WHAT_BYTES];
    /* For `start` and what follows it. */
    void *ctx;
    struct dfs *dfs;
};

/* The job to which a call belongs: `job` is what its `done` gets. */
static inline struct transfer_job *transfer_job_of(void *job)
{
    return dfs_container_of((struct cli_job *)job, struct transfer_job, job);
}

/* Starts the call of the job, with cli_job_done, and writes `what`. If it cannot, it prints why. */
typedef enum dfs_status (*transfer_start)(struct cli_session *session, struct transfer_job *job, void *ctx);
/* Prints the outcome of one file that succeeded. */
typedef void (*transfer_done)(const struct transfer_job *job, uint64_t ms, void *ctx);

/* Transfers all files and returns the worst status. `done` NULL: successes are not printed. `is_shown`: with a progress
 * bar. */
enum dfs_status transfer_run(struct cli_session *session, struct transfer *transfer, transfer_start start,
                             transfer_done done, void *ctx, bool is_shown);

/* Files that a command left out by itself, for transfer_say_missing. */
struct transfer_left_out {
    size_t count;
    const char *why; /* "unreadable" */
};

/* Prints how many of several files were not transferred: "dfs: put: 3 stored, 2 not: 1 failed, 1 not begun". If no file
 * was begun, the reason was already printed. */
void transfer_say_missing(const struct transfer *transfer, const char *command, const char *done_word,
                          const struct transfer_left_out *left_out, size_t left_out_count);

#endif
