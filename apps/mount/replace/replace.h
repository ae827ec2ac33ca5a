/* replace.h - the running mount's side of `dfs mount --replace`. README.md describes the steps. */
#ifndef DFS_APPS_MOUNT_REPLACE_REPLACE_H
#define DFS_APPS_MOUNT_REPLACE_REPLACE_H

#include "core/env/env.h"

#include <limits.h>

struct mount;

/* A replacement in progress. */
struct mount_attempt {
    int connection; /* of the command that waits for the outcome */
    int program;
    dfs_time_ns paused_at;             /* since when requests are not read; 0: they are */
    dfs_duration_ns longest_pause_ns;  /* before that */
    bool has_polled;                   /* since the signals were deferred */
    char refusal[DFS_WORDS_BYTES_MAX]; /* of the machine; "": none */
};

/* Ready for mount_replace_close when zeroed. */
struct mount_replace {
    char program[PATH_MAX]; /* the path from which the first process of this mount was started */
    bool hides_program;
    int listener;
    struct dfs_real_watch *watch; /* NULL: there is no listener */
    struct mount_attempt *attempt;
};

/* At the start, before an upgrade can remove the file. */
void mount_replace_find_program(struct mount *mount);

/* Once it is mounted. A failure is only logged. */
void mount_replace_listen(struct mount *mount);

/* After each poll. Does not return if the process is replaced. */
void mount_replace_tend(struct mount *mount);

void mount_replace_close(struct mount *mount);

#endif
