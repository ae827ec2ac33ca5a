/*
 * archive_sender.h - a machine that stores one backup archive on one data server (STORE_ARCHIVE).
 *
 * It runs with the certificate of a control host's metadata server. It gives up only when the data server has been
 * silent, or busy with another archive, for `timeout_ns`, so a large archive may take any time.
 */
#ifndef DFS_CORE_CLIENT_ARCHIVE_SENDER_H
#define DFS_CORE_CLIENT_ARCHIVE_SENDER_H

#include "core/env/env.h"

struct dfs_archive_order {
    struct dfs_addr to;
    struct dfs_id node;
    uint64_t taken_ms;
    uint64_t size_bytes;
    bool accepts_system_disk;
    dfs_duration_ns connect_timeout_ns;
    dfs_duration_ns timeout_ns;
    /* Reads exactly these bytes of the archive. */
    bool (*read)(void *ctx, uint64_t offset, uint8_t *bytes, size_t count);
    void *ctx;
};

enum dfs_archive_fate {
    DFS_ARCHIVE_SENDING,
    DFS_ARCHIVE_STORED,
    DFS_ARCHIVE_STORED_ON_SYSTEM_DISK,
    DFS_ARCHIVE_NOT_FOR_SYSTEM_DISK, /* the order does not accept that server's disk */
    DFS_ARCHIVE_SERVER_TOO_OLD,
    DFS_ARCHIVE_FAILED
};

struct dfs_archive_outcome {
    enum dfs_archive_fate fate;
    char words[DFS_WORDS_BYTES_MAX]; /* why it is not stored */
};

struct dfs_archive_sender;

struct dfs_archive_sender *dfs_archive_sender_new(const struct dfs_archive_order *order, const struct dfs_env *env);
void dfs_archive_sender_free(struct dfs_archive_sender *sender);
dfs_time_ns dfs_archive_sender_step(struct dfs_archive_sender *sender, const struct dfs_event *event);
const struct dfs_archive_outcome *dfs_archive_sender_outcome(const struct dfs_archive_sender *sender);

#endif
