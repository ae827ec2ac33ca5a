/* paths.h - commands that change what is at some paths: one request for each. */
#ifndef DFS_APPS_CLI_PATHS_H
#define DFS_APPS_CLI_PATHS_H

#include "apps/cli/transfer/transfer.h"

/* Such a command, with what all its requests share. */
struct paths {
    struct cli *cli;
    const char *verb; /* "MKDIR" */
    /* Starts the call for job->file->path, with cli_job_done and &job->job. Further calls may precede that one, and
     * their `done` also gets &job->job (transfer_job_of). */
    void (*start)(struct transfer_job *job);
    void *ctx; /* becomes job->ctx */
    const struct transfer_words *words;
    bool only_folders; /* otherwise a folder's path ends in '/' if the user has typed that: a file may have the same */
    bool with_parents; /* first the folders above each path */
    bool recursive;    /* also everything below each path that is a folder */
    bool with_links;   /* including the symbolic links there */
};

/* Runs it for the operands from `first` on. With --json, prints what is at each path afterwards. */
enum dfs_status paths_run(struct paths *paths, int first);

/* Reads the new path of something. "TO/" stands for the name of `path` in that folder. A mistake is printed. */
#define PATHS_TARGET_BYTES (2 * DFS_PATH_BYTES_MAX + 2)
enum dfs_status paths_target(const struct cli *cli, const char *typed, const char *path,
                             char ret_target[PATHS_TARGET_BYTES]);

#endif
