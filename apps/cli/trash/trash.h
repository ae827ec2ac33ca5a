/* trash.h - reads the trash, and restores or deletes versions in it. */
#ifndef DFS_APPS_CLI_TRASH_H
#define DFS_APPS_CLI_TRASH_H

#include "apps/cli/cli.h"

/* A version or directory in the trash. */
struct removed {
    char *path;
    uint64_t version;
    uint64_t bytes;
    uint64_t removed_ms;
    uint64_t due_ms;
    bool replaced; /* the path has a current version */
    /* As in the part DELETION; zeros if the server does not tell. */
    uint64_t parent_modified_ns;
    struct dfs_id file;
    struct dfs_id original;
    char *linked;
    uint64_t linked_version; /* once it is a hard link again */
    /* Of a directory, from trash_survey. */
    uint64_t modified_ns; /* before its entries were removed; 0: unknown */
    bool is_empty;        /* nothing else would bring it back */
};

struct trash {
    struct removed *versions; /* by path; of one path the newest first */
    size_t count;
    struct removed *folders; /* by path */
    size_t folders_count;
};

/* Which versions to read: those whose path begins with `prefix`, and for which `matches(path, that path)` holds. */
struct trash_query {
    const char *prefix;
    const char *path;
    bool (*matches)(const char *path, const char *removed_path);
};

/* "a" and "a/b" are in "a", and "ab" is not. Everything is in "". */
bool trash_is_in(const char *path, const char *removed_path);

/* A failure is printed. Close the result in any case. */
enum dfs_status trash_read(struct cli_session *session, const struct trash_query *query, struct trash *ret_trash);
void trash_close(struct trash *trash);

/* Keeps those of a trash's versions or folders for which `keep` is set; NULL keeps none. */
void trash_keep(struct removed *all, size_t *count, const bool *keep);

/* Sends DFS_CLIENT_RESTORE or DFS_CLIENT_PURGE for each version, and prints failures and warnings, with --json also
 * the successes. Returns the worst status. */
enum dfs_status trash_change(struct cli *cli, enum dfs_client_command code, const struct trash *trash,
                             size_t *ret_done);

#endif
