/* replay.h - starts a metadata server, without disk or network, from the stream of a metadata backup. */
#ifndef DFS_APPS_CLI_BACKUP_REPLAY_H
#define DFS_APPS_CLI_BACKUP_REPLAY_H

#include "apps/cli/backup/bundle.h"
#include "core/meta/journal/check.h"
#include "core/wire/tar.h"

struct replay {
    struct dfs_meta *meta;
    struct dfs_id cluster;
    uint64_t taken_ms;

    int from;
    struct dfs_tar_entry entry;
    struct dfs_journal_check check;
    uint8_t *window; /* the server's reads overlap, but never go back */
    uint64_t offset; /* of the window in the entry */
    size_t count;
    struct dfs_disk_op op;
    bool has_op;
    bool wants_journal;
};

/* Checks the bundle, and creates an empty server with its secrets and settings. */
enum dfs_status replay_open(struct replay *replay, struct bundle *bundle, struct dfs_why *ret_why);
/* Calls replay_open with the backup's cluster, and replays all of it. */
enum dfs_status replay_run(struct replay *replay, int from, struct bundle *bundle, struct dfs_why *ret_why);
void replay_close(struct replay *replay);

#endif
