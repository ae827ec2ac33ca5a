/*
 * bounds.h - how much the machine for open files does and keeps at a time, with the reasons (base/bounds.h says what a bound is).
 */
#ifndef DFS_CORE_FILES_BOUNDS_H
#define DFS_CORE_FILES_BOUNDS_H

#include "core/base/bounds.h"

/* X(name, most, least, reason) */
#define DFS_FILES_BOUND_MAP(X) \
    X(handles, 65536, 1, "Maximum number of open files and directories on a mount (half a kilobyte each).") \
    X(nodes, 4194304, 2, \
      "Maximum number of inodes that a mount tracks at a time. Four million inodes use a gigabyte of memory.") \
    X(memory_file, 50331648, 0, \
      "Maximum number of written bytes that a mount buffers in memory per file. The rest is buffered on disk.") \
    X(stream, 16777216, 1, \
      "When a file that is being written sequentially reaches this size in bytes, the mount starts to upload it " \
      "without waiting for the file to be closed.") \
    X(whole, 1048576, 0, \
      "If a modified file is no larger than a 32nd of this many bytes, the mount uploads the whole file. For " \
      "larger files, it uploads only the changed ranges. A whole file of at most this size is not spread over " \
      "several blocks.") \
    X(patches, 8192, 4, \
      "Maximum number of separate ranges in one commit. At half as many, a mount uploads them early.") \
    X(compact, 4194304, 1000, "Maximum number of bytes that a mount rewrites at a time when it compacts a file.") \
    X(clone, 4194304, 1, \
      "A mount shares blocks for a `copy_file_range` of at least this many bytes. The kernel copies shorter ranges.") \
    X(read_whole, 131072, 1, \
      "Files up to this size are downloaded whole when a mount reads any part of them. The default is the kernel's " \
      "read size.") \
    X(read_ahead, 67108864, 0, \
      "Bytes that a mount reads ahead for each sequential reader. The default is large enough to read from many " \
      "data servers in parallel.") \
    X(ahead_files, 64, 0, \
      "Number of files that a mount reads ahead of a program that reads a directory or a tree in order.") \
    X(plans, 16384, 0, "Maximum number of blocks whose locations a mount caches for reading (under a kilobyte each).") \
    X(fill, 1048576, 1, \
      "Minimum number of bytes that a mount downloads when it needs an uncached part of a file that it is modifying.") \
    X(behind, 512, 1, "Maximum number of changes that a mount with write-behind has acknowledged but not yet stored.") \
    X(burst, 16, 1, \
      "Write-behind queues changes from this one on, counted since the last `fsync` or pause of a second.") \
    X(repeat_pins, 64, 1, \
      "With at least this many open files, a mount lists them for the metadata server only when the list has changed.") \
    X(folder_page, 1000, 1, \
      "Number of directory entries that a mount requests from the metadata server at a time. The default is the " \
      "most that one response can hold.")

struct dfs_files_bounds {
    DFS_FILES_BOUND_MAP(DFS_BOUND_FIELD)
};
#define DFS_FILES_BOUNDS ((struct dfs_files_bounds){DFS_FILES_BOUND_MAP(DFS_BOUND_FULL)})

#endif
