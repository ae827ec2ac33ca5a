/*
 * data_internal.h - the machine of a data server: its parts, each with a header of its own. Only data.c and tests need all of them.
 *
 *   server/  clocks, timers, the disk, memory, counters: what all others use
 *   store/   what is on the disk
 *   net/     connections, and blocks on their way over them
 *   member/  how the server belongs to the cluster: join, lease, keys, inventory
 *   shards/  erasure coding
 *   blocks/  requests and orders about blocks: write, read, copy, remove, verify, scrub
 *
 * A part includes and calls only those above it.
 */
#ifndef DFS_CORE_DATA_DATA_INTERNAL_H
#define DFS_CORE_DATA_DATA_INTERNAL_H

#include "core/data/blocks/archives.h"
#include "core/data/blocks/block_read.h"
#include "core/data/blocks/condition.h"
#include "core/data/blocks/copy.h"
#include "core/data/blocks/remove_block.h"
#include "core/data/blocks/scrub.h"
#include "core/data/blocks/unsynced.h"
#include "core/data/blocks/verify.h"
#include "core/data/blocks/write.h"
#include "core/data/member/leave.h"
#include "core/data/member/reach.h"

struct dfs_data {
    struct data_server server;
    struct data_store store;
    struct data_peers peers;
    struct data_control control;
    struct data_leave leave;
    struct data_decoders decoders;
    struct data_doubts doubts;
    struct data_writes writes;
    struct data_reads reads;
    struct data_copies copies;
    struct data_removals removals;
    struct data_verifies verifies;
    struct data_scrub scrub;
    struct data_unsynced unsynced;
    struct data_condition condition;
    struct data_archives archives;
    struct data_rehearsal *rehearsal;
};

#endif
