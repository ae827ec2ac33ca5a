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
      "Maximum number of requests that a client has outstanding at the metadata server. A request that reports an " \
      "upload's stored blocks counts as twenty.") \
    X(put_window, 4, 1, \
      "Maximum number of unsent frames that an uploading client buffers per block. The setting `frame` is their size.") \
    X(excluded, 16, 1, \
      "Maximum number of failed data servers that a client remembers per block and avoids when it retries the write.") \
    X(place_unknown, 4, 1, \
      "Number of blocks that a client asks the metadata server to allocate at once when it uploads a file of unknown " \
      "size, such as a pipe.") \
    X(get_window, 2, 1, \
      "Maximum number of frames that a downloading client buffers per block. The setting `frame` is their size.") \
    X(streams, 2, 1, \
      "Maximum number of replicas of a block that a client reads at once. It tries another one if the first is slow.") \
    X(bad, 16, 9, \
      "Maximum number of corrupt replicas that a client remembers per block and avoids when it retries the read.") \
    X(waste, 1048576, 0, \
      "Maximum number of bytes that a client receives and discards after it cancels a block read. If more of the " \
      "block remains, it closes the connection instead.")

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
