/* source.h - fetches a metadata backup from the leader, authorized by the certificate of the local metadata server. */
#ifndef DFS_APPS_CLI_BACKUP_SOURCE_H
#define DFS_APPS_CLI_BACKUP_SOURCE_H

#include "apps/common/backup/tar.h"
#include "apps/common/control/local.h"
#include "core/env/cluster_map.h"
#include "core/wire/link.h"

#define SOURCE_FILES 2 /* a checkpoint and a journal */

struct source {
    struct dfs_m_backup_end end;
    struct dfs_tar_entry files[SOURCE_FILES];
    uint8_t page[DFS_BACKUP_PAGE_BYTES];
    size_t count;

    struct dfs_real *real;
    struct dfs_env env;
    struct dfs_links links;
    struct dfs_link link;
    bool is_connected;
    struct dfs_addrs servers;
    struct dfs_addr server;
    dfs_duration_ns timeout_ns;
    uint32_t request; /* 0: it has ended with `status` */
    uint32_t reply;   /* the message that is expected */
    enum dfs_status status;
    struct dfs_why *why;
};

/* All calls report their failures in `why`. Always call source_close afterwards. */
enum dfs_status source_open(struct source *source, const struct control_local *local,
                            struct dfs_why *why) DFS_MUST_CHECK;
void source_close(struct source *source);

/* Finds the leader, and sets `files`. */
enum dfs_status source_begin(struct source *source) DFS_MUST_CHECK;
/* Sets `page` and `count`. UNAVAILABLE: begin again. */
enum dfs_status source_read(struct source *source, const struct dfs_tar_entry *file, uint64_t offset) DFS_MUST_CHECK;
/* `is_done` records it as the last backup. false: the leader has not confirmed that; `why` stays unchanged. */
bool source_end(struct source *source, bool is_done);

#endif
