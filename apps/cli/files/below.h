/* below.h - everything below a folder of the cluster. */
#ifndef DFS_APPS_CLI_BELOW_H
#define DFS_APPS_CLI_BELOW_H

#include "apps/cli/cli.h"

struct below {
    struct dfs_entry top;      /* the folder itself; kind ANY: there is none */
    struct dfs_entry *entries; /* in the order of their paths, which are whole ones; those of folders end in '/' */
    size_t count;
    enum dfs_status failure;
};

/* Reads everything below the folder whose path begins with `prefix`; if there is no such folder, that is nothing. A
 * failure is printed. Close the result in any case.
 *
 * If a directory is renamed after its name was listed and before its contents were, the listing starts again, and
 * fails if that keeps happening. One that was removed meanwhile is listed without contents. */
enum dfs_status below_read(struct cli_session *session, const char *folder, const char *prefix,
                           struct below *ret_below);

static inline enum dfs_status below_read_folder(struct cli_session *session, const char *folder,
                                                struct below *ret_below)
{
    return below_read(session, folder, "", ret_below);
}

void below_close(struct below *below);

#endif
