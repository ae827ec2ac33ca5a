/* work.h - runs a function for each of many files, in several threads (remote.h). */
#ifndef DFS_APPS_CLI_WORK_H
#define DFS_APPS_CLI_WORK_H

#include "apps/cli/snapshot/remote.h"

struct work {
    size_t count;
    /* Sets *ret_path for the message about a failure. */
    enum dfs_status (*run)(void *ctx, size_t index, const char **ret_path);
    void *ctx;
    const char *verb;                    /* begins that message */
    const char *things;                  /* for the progress bar, such as "files"; NULL: none */
    const _Atomic uint64_t *transferred; /* bytes, also for the bar; may be NULL */
};

/* Prints each failure and continues, but stops after many consecutive ones, which suggest an outage. Returns whether
 * all succeeded. */
bool work_run(const struct work *work);

#endif
