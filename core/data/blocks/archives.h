/*
 * archives.h - STORE_ARCHIVE: a control host stores an encrypted cluster backup, which then outlives its system disk.
 *
 * One archive arrives at a time, with one disk operation under way:
 *
 *     CREATE -> WRITE... -> SYNC -> PUBLISH -> SYNC_DIR -> the reply, and the removal of older archives
 *
 * An archive may use half of the disk's reserve, so a disk that is too full for blocks still accepts it. The server
 * cannot decrypt an archive, and never reads it; a restore verifies it.
 */
#ifndef DFS_CORE_DATA_BLOCKS_ARCHIVES_H
#define DFS_CORE_DATA_BLOCKS_ARCHIVES_H

#include "core/data/net/peer.h"
#include "core/data/store/store.h"

struct data_archives {
    struct data_server *server;
    struct data_store *store;
    struct dfs_list ios;

    /* The archive that is arriving, while `request` has a peer. */
    struct data_request request;
    struct data_archive_file file;
    uint64_t offset; /* of the next chunk */
    bool has_name;   /* PUBLISH was submitted, so the file may have either name */
    char temporary[DFS_FILE_NAME_BYTES_MAX];
};

void data_archives_init(struct data_archives *archives, struct data_server *server, struct data_store *store);
void data_archives_stop(struct data_archives *archives);

void data_on_store_archive(struct data_archives *archives, struct data_peer *peer, const struct dfs_incoming *in);

#endif
