/* take.h - takes a metadata backup into a file, for `dfs meta backup` and `dfs cluster backup`. */
#ifndef DFS_APPS_CLI_BACKUP_TAKE_H
#define DFS_APPS_CLI_BACKUP_TAKE_H

#include "apps/cli/backup/age.h"
#include "apps/cli/cli.h"

/* The functions may be NULL. They are called one at a time, in another thread, and anew for each attempt. */
struct backup_target {
    const char *path;          /* NULL: standard output */
    const struct age_key *key; /* NULL: no encryption */
    void *ctx;
    /* Writes tar entries that precede the metadata. The server has already taken its snapshot. */
    enum dfs_status (*write_preface)(void *ctx, int fd, uint64_t taken_s, struct dfs_why *ret_why);
    void (*on_records)(void *ctx, const uint8_t *records, size_t count);
    /* Has seen all records. A failure discards the file. */
    enum dfs_status (*approve)(void *ctx, struct dfs_why *ret_why);
    /* The file is complete, synced and open. This may copy it, and returns what the server records. */
    enum dfs_backup_place (*place)(void *ctx, int file, uint64_t taken_ms);
};

struct backup_taken {
    bool is_written; /* the file is complete. After a failure, the server has only not recorded that */
    uint64_t bytes;  /* of the metadata */
    uint64_t taken_ms;
    uint64_t position;
    struct dfs_fault fault;
};

/*
 * Verifies the backup as it arrives. The file has mode 0600, and replaces an older one only once it is complete and
 * synced. If the server restarts or fails over, a backup to a file starts over. Closes the session.
 */
enum dfs_status backup_take(struct cli_session *session, const struct backup_target *target,
                            struct backup_taken *ret_taken);

#endif
