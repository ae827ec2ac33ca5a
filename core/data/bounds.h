/*
 * bounds.h - how much a data server does at a time, with the reasons (base/bounds.h says what a bound is).
 */
#ifndef DFS_CORE_DATA_BOUNDS_H
#define DFS_CORE_DATA_BOUNDS_H

#include "core/base/bounds.h"

/* X(name, most, least, reason) */
#define DFS_DATA_BOUND_MAP(X) \
    X(writes, 256, 4, \
      "Maximum concurrent block writes on a data server, each of which needs an open file. A value below four can " \
      "stall servers that forward replicas to each other.") \
    X(writes_per_peer, 64, 1, \
      "Maximum concurrent block writes per client on a data server, so that one client cannot starve others.") \
    X(reads, 512, 1, "Maximum concurrent block reads on a data server.") \
    X(reads_per_peer, 64, 1, \
      "Maximum concurrent block reads per connection on a data server, so that one client cannot starve others.") \
    X(read_window, 4, 1, \
      "Maximum number of frames (pieces of a block) that a data server reads ahead from disk while it sends the " \
      "block. The setting `frame` sets the frame size.") \
    X(pass_window, 64, 1, \
      "Maximum number of frames (pieces of a block) that a data server keeps in memory while it forwards a block " \
      "to the next data server. Frames beyond this limit are reread from disk. The setting `frame` sets the frame " \
      "size.") \
    X(copies, 64, 1, \
      "Maximum concurrent re-replication transfers on a data server. Additional transfers are rejected, and the " \
      "metadata server retries them later.") \
    X(verifies, 8, 1, \
      "Maximum concurrent checksum verifications on a data server. Additional requests are rejected, and the " \
      "metadata server retries them later.") \
    X(removals, 16, 1, "Maximum concurrent requests to delete blocks on a data server, each for at most 256 blocks.") \
    X(changes_kept, 65536, 1, \
      "Maximum number of block additions and removals that a data server queues until the metadata server " \
      "acknowledges them. If the queue (up to 3 MB) overflows, the data server sends its full block list instead.") \
    X(inventory_window, 8, 1, \
      "Maximum number of unacknowledged messages (28 KB each) while a data server sends its full block list to the " \
      "metadata server.") \
    X(log_bytes, 8388608, 16384, \
      "Maximum size of each of a data server's two logs for small blocks, and of the packs that it merges. It is " \
      "rounded down to a power of two.") \
    X(peers_out, 256, 1, "Maximum number of connections that a data server opens to other data servers.")

struct dfs_data_bounds {
    DFS_DATA_BOUND_MAP(DFS_BOUND_FIELD)
};
#define DFS_DATA_BOUNDS ((struct dfs_data_bounds){DFS_DATA_BOUND_MAP(DFS_BOUND_FULL)})

#endif
