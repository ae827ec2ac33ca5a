/* search.h - finds the archive that dfs cluster restore and verify use: the one named, or the newest in directories. */
#ifndef DFS_APPS_CLI_BACKUP_SEARCH_H
#define DFS_APPS_CLI_BACKUP_SEARCH_H

#include "apps/cli/backup/archive.h"

#include <limits.h>

struct search {
    char path[PATH_MAX]; /* of the archive */
    bool has_searched;   /* the operands include a directory, or several files */
    unsigned rejected;   /* newer files that failed; each was reported as a warning */
    char identity[32];   /* the path of a key that was typed */
};

/* Whether the operands leave the choice of the archive to the search. */
bool search_is_needed(const struct backup_options *options);

/*
 * Opens, as archive_open does, the newest archive that verifies and has the CA of --fingerprint, if that is given.
 * Always call archive_close afterwards.
 */
enum dfs_status search_archive(struct search *search, struct archive *archive, const struct backup_options *options,
                               struct dfs_why *ret_why);

#endif
