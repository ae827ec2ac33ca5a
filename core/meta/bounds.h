/*
 * bounds.h - how much metadata does and keeps at a time, with the reasons (base/bounds.h says what a bound is).
 */
#ifndef DFS_CORE_META_BOUNDS_H
#define DFS_CORE_META_BOUNDS_H

#include "core/base/bounds.h"

/* X(name, most, least, reason) */
#define DFS_META_BOUND_MAP(X) \
    X(answers_per_peer, 64, 1, \
      "The metadata server responds to a change only after writing it to the journal. When this many responses " \
      "or 128 KiB are waiting on one connection, the server stops reading requests from that connection.") \
    X(uploads, 16384, 1, \
      "Maximum number of uploads in progress in the cluster; enough for 64 clients with 256 files each. " \
      "Beyond that, clients are asked to retry.") \
    X(upload_vain, 65536, 9, \
      "Maximum number of times that an upload may retry a failed replica write on another data server.") \
    X(uploads_ended, 64, 1, \
      "Maximum number of idle uploads and expired trash entries that the metadata server removes per event loop " \
      "iteration, so that it stays responsive when many expire at once.") \
    X(extents, 512, 1, "Maximum number of a file's blocks listed in one journal record.") \
    X(lost, 1024, 1, \
      "Maximum number of lost blocks that the metadata server asks an uploading client to resend in one response. " \
      "The default is the most that one response can hold.") \
    X(checkpoint_piece, 131072, 65, \
      "Number of bytes of a metadata checkpoint that the metadata server serializes per event loop iteration. The " \
      "default takes about 0.1 ms.") \
    X(checkpoint_writes, 2, 1, \
      "Maximum number of concurrent disk writes while a metadata checkpoint is saved. With a value of 2, the server " \
      "prepares one part of the checkpoint while it writes the previous part.") \
    X(checkpoint_extents, 2048, 1, "Maximum number of a file's blocks listed in one record of a metadata checkpoint.") \
    X(backlog_bytes, 2097152, 1, \
      "Number of bytes of the newest journal batches that a metadata server with failover keeps in memory. A standby " \
      "that is further behind gets its batches from the leader's disk.") \
    X(queue_changes, 512, 1, "Number of files that must fit the quotas for each mount that is using write-behind.") \
    X(queue_bytes, 37748736, 1, "Number of bytes that must fit the quotas and the disks for each such mount.") \
    X(page_items, 32, 8, "Maximum number of entries in one page of a file's extent tree.") \
    X(fragments, 256, 2, "A file with no more extents than this is compacted only to free space.") \
    X(kept_fragments, 500000, 2, \
      "A file with this many extents is compacted even where that duplicates data that a snapshot keeps. The default " \
      "is half of the extents that a file may have.") \
    X(list_looks, 8192, 1, \
      "Maximum number of paths that the metadata server examines for one page of a listing, including paths that " \
      "the user may not see. With the default, a page takes about 1 ms.") \
    X(names_per_recall, 8, 1, \
      "Number of names that a mount must have listed in a directory for each name that is recalled singly. " \
      "Otherwise, the mount has to drop the whole directory from its cache.") \
    X(exclusions, 128, 1, \
      "Maximum number of names in a directory that are recalled singly from one mount within a second. Beyond " \
      "that, the mount has to drop the whole directory from its cache.") \
    X(fsck_blocks, 16384, 1, \
      "Maximum number of blocks that the metadata server examines for one dfs fsck request, " \
      "which takes a few milliseconds.") \
    X(nodes_page, 256, 1, \
      "Maximum number of data servers in one response to dfs node list. Each entry takes " \
      "about 150 bytes.") \
    X(walk_slice, 4096, 1, \
      "Number of replicas or blocks that the metadata server checks per event loop iteration during a full scan. The " \
      "default takes about 1 ms.") \
    X(early_changes, 5000, 1, \
      "Maximum number of block additions and removals that the metadata server buffers while a data server is " \
      "sending its full block list. If there are more, the list must be sent again.") \
    X(strays, 1048576, 1, \
      "Maximum number of orphaned blocks (blocks that belong to no file) that the metadata server processes from " \
      "a data server's full block list. The rest wait until that server sends its list again.") \
    X(removals_per_node, 524288, 1, \
      "Maximum number of block deletions that are queued for one data server (about 75 MB of memory). If the " \
      "queue overflows, the remaining blocks are deleted after that server next sends its full block list. " \
      "Surplus and corrupt replicas are always queued.") \
    X(verifies, 256, 9, \
      "Maximum number of replicas whose checksums are verified at a time in the cluster. It must be at least the " \
      "number of replicas of a block, because all of them are verified before a surplus replica is deleted.") \
    X(verifies_per_node, 4, 1, "Maximum number of replicas that one data server is asked to verify at a time.") \
    X(doubts, 4096, 1, \
      "Maximum number of replicas that clients have reported as corrupt and that are waiting to be verified. Further " \
      "reports are ignored.") \
    X(trims, 32, 1, "Maximum number of over-replicated blocks whose surplus replicas are being deleted at a time.") \
    X(looks, 256, 1, \
      "Maximum number of under- or over-replicated blocks that the metadata server examines per event loop " \
      "iteration, and of earlier names that it saves or examines for snapshots.") \
    X(graces, 4096, 1, \
      "Maximum number of blocks that the metadata server adds to the repair queue per event loop iteration, after " \
      "the waiting time repair_grace has expired.") \
    X(conversions, 64, 1, "Maximum number of blocks that are being converted between replicas and shards.") \
    X(coded_bytes, 400000, 1, \
      "Minimum length of a block for erasure coding. The shards of a smaller one would cost too much memory, and " \
      "too many disk operations.")

struct dfs_meta_bounds {
    DFS_META_BOUND_MAP(DFS_BOUND_FIELD)
};
#define DFS_META_BOUNDS ((struct dfs_meta_bounds){DFS_META_BOUND_MAP(DFS_BOUND_FULL)})

/* For arrays: DFS_META_MOST_trims ... */
enum dfs_meta_most {
#define X(name, most, least, reason) DFS_META_MOST_##name = (most),
    DFS_META_BOUND_MAP(X)
#undef X
};

#endif
