/*
 * bounds.h - how much a client does and keeps at a time, with the reasons (base/bounds.h says what a bound is).
 */
#ifndef DFS_CORE_CLIENT_BOUNDS_H
#define DFS_CORE_CLIENT_BOUNDS_H

#include "core/base/bounds.h"

/* X(name, most, least, reason) */
#define DFS_CLIENT_BOUND_MAP(X) \
    X(nodes, 1024, 1, \
      "Maximum number of data servers for which a client keeps connection state. The default is enough for a " \
      "thousand data servers.") \
    X(session_window, 200, 20, \
      "Maximum number of requests that a client has outstanding at the metadata server. A large request counts " \
      "once more for each 2 KiB.") \
    X(put_window, 4, 1, \
      "Maximum number of frames (pieces of a block) that a client buffers for each block that it uploads. The " \
      "setting `frame` sets the frame size.") \
    X(excluded, 16, 1, \
      "When a client retries a block write, it avoids the data servers that have already failed. This is the " \
      "maximum number of such servers per block.") \
    X(place_unknown, 4, 1, \
      "Number of blocks that a client asks the metadata server to allocate at once when it uploads a file of unknown " \
      "size, such as a pipe.") \
    X(commit_page, 1024, 1, \
      "Maximum number of receipts, and of changed ranges, that a client sends in one message of a commit. The size " \
      "of the message may impose a lower limit.") \
    X(get_window, 2, 1, \
      "Maximum number of frames (pieces of a block) that a client buffers for each block that it downloads. The " \
      "setting `frame` sets the frame size.") \
    X(streams, 9, 1, \
      "Maximum number of replicas of a block that a client reads at once. The client tries another replica if all " \
      "that it has asked are late.") \
    X(bad, 16, 9, \
      "When a client retries a block read, it avoids the replicas that it found corrupt. This is the maximum " \
      "number of such replicas per block.") \
    X(waste, 1048576, 0, \
      "Maximum number of bytes that a client receives and discards after it cancels a block read. If more of the " \
      "block remains, it closes the connection instead.") \
    X(surplus, 256, 0, \
      "Maximum number of chunks (64 KiB each) that a client keeps because later extents of a download lie in them.")

struct dfs_client_bounds {
    DFS_CLIENT_BOUND_MAP(DFS_BOUND_FIELD)
};
#define DFS_CLIENT_BOUNDS ((struct dfs_client_bounds){DFS_CLIENT_BOUND_MAP(DFS_BOUND_FULL)})

/* For arrays: DFS_CLIENT_MOST_bad ... */
enum dfs_client_most {
#define X(name, most, least, reason) DFS_CLIENT_MOST_##name = (most),
    DFS_CLIENT_BOUND_MAP(X)
#undef X
};

#endif
