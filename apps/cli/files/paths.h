/* paths.h - commands that change what is at some paths: one request for each. */
#ifndef DFS_APPS_CLI_PATHS_H
#define DFS_APPS_CLI_PATHS_H

#include "apps/cli/transfer/transfer.h"

/* Such a command, with what all its requests share. Put it first in a struct of your own. */
struct paths {
    struct cli cli;
    const char *verb; /* "MKDIR" */
    /* Starts the call for job->file->path, with cli_job_done and &job->job. It may have further calls before that one: their `done` gets &job->job too
     * (transfer_job_of). */
    void (*start)(struct cli_session *session, struct paths *paths, struct transfer_job *job);
    const struct transfer_words *words;
    bool only_folders; /* otherwise a folder's path ends in '/' if the user has typed that: a file may have the same */
    bool with_parents; /* first the folders above each path */
    bool recursive;    /* also everything below each path that is a folder */
    bool with_links;   /* including the symbolic links there */
};

/* Runs it for the arguments from `first` on. With --json prints what is at each path then. Returns the exit code. */
enum dfs_status paths_run(struct paths *paths, int first);

/* Reads the new path of something. "TO/" stands for the name of `path` in that folder. Returns -1, or the exit code after a message. */
#define PATHS_TARGET_BYTES (2 * DFS_PATH_BYTES_MAX + 2)
enum dfs_status paths_target(const struct cli *cli, const char *typed, const char *path,
                             char ret_target[PATHS_TARGET_BYTES]);

#endif
