/*
 * local_file.h - the client's local files: the machine pulls bytes from sources and pushes them to sinks.
 *
 * The program registers a source or sink and gives its number to the machine in a command. When the command is answered,
 * it calls dfs_local_forget. Reading and writing happen in the pool's threads.
 *
 * A file sink is written whole or not at all. Bytes go to `.NAME.part-XXXXXX` in the same directory, which is renamed at
 * finish(commit) and removed otherwise. A target that is not a regular file (a pipe, /dev/null) is written in place.
 *
 * A file source gives one state of the file or fails: each pull compares size and times with those at the registration.
 * It misses a second write within one tick of the kernel's clock, and writes through a memory mapping until the kernel
 * updates the times.
 *
 * Any thread may call these functions.
 */
#ifndef DFS_NET_REAL_LOCAL_FILE_H
#define DFS_NET_REAL_LOCAL_FILE_H

#include "core/base/status.h"

#include <stddef.h>
#include <stdint.h>
#include <time.h>

struct dfs_local;
struct dfs_sparse;

/* Functions that read a source that is not a file. Called in a pool thread. */
struct dfs_local_source_ops {
    /* Reads up to `length` bytes at `offset`; fewer only at the end. For a source that cannot seek, calls come in order
     * and one at a time. */
    enum dfs_status (*read)(void *ctx, uint64_t offset, uint8_t *bytes, size_t length, size_t *ret_count);
    void (*close)(void *ctx); /* once, at dfs_local_forget; may be NULL */
};

/* Functions that write a sink that is not a file. Called in a pool thread. */
struct dfs_local_sink_ops {
    /* Writes all `length` bytes at `offset`. For a sink that cannot seek, calls come in order and one at a time. */
    enum dfs_status (*write)(void *ctx, uint64_t offset, const uint8_t *bytes, size_t length);
    enum dfs_status (*finish)(void *ctx, bool commit); /* at most once; may be NULL */
    void (*close)(void *ctx);                          /* once, at dfs_local_forget; may be NULL */
};

struct dfs_local_info {
    /* false: it is read or written in order, one operation at a time. That includes files that report a wrong size,
     * such as those of /proc. */
    bool seekable;
    uint64_t bytes; /* size of a seekable source when it was registered */
    /* Of a regular file, as they were then. */
    bool is_file;
    uint32_t mode; /* permission bits */
    uint32_t uid;
    uint32_t gid;
    uint64_t modified_ns;
};

/*
 * DFS_OK         *ret_number names it (never 0), until dfs_local_forget.
 * DFS_NOT_FOUND  no such file, or no such directory for a sink.
 * DFS_DENIED     the system refuses it.
 * DFS_BAD_USAGE  a directory.
 * DFS_TOO_LARGE  DFS_LOCAL_FILES_MAX are registered.
 * DFS_IO         anything else. `ret_words` has a sentence whenever the status is not OK; it may be NULL.
 */
enum dfs_status dfs_local_source_file(struct dfs_local *local, const char *path, char *ret_words, uint64_t *ret_number,
                                      struct dfs_local_info *ret_info);

/* `durable`: at finish, the file is synced before it takes its name, and then the directory. */
enum dfs_status dfs_local_sink_file(struct dfs_local *local, const char *path, bool durable, char *ret_words,
                                    uint64_t *ret_number);

/* The time of a file as the cluster keeps it: an int64_t of nanoseconds since 1970, clamped to about 1678 to 2262. */
uint64_t dfs_local_time_ns(const struct timespec *time);
struct timespec dfs_local_timespec(uint64_t ns);

/* The file of a sink gets this mode and time before it takes its name. DFS_LOCAL_MODE_USUAL: the mode of the file that it replaces, or of any new one. Call
 * it before finish; for sinks that are no files it does nothing. */
#define DFS_LOCAL_MODE_USUAL UINT32_MAX
void dfs_local_sink_attributes(struct dfs_local *local, uint64_t number, uint32_t mode, uint64_t modified_ns);

/* Registers an open descriptor (standard input or output), which the caller keeps. A regular file is read from its
 * current position. */
enum dfs_status dfs_local_source_descriptor(struct dfs_local *local, int descriptor, uint64_t *ret_number,
                                            struct dfs_local_info *ret_info);
enum dfs_status dfs_local_sink_descriptor(struct dfs_local *local, int descriptor, uint64_t *ret_number);

/* Call it before the first pull, for a file that may grow while it is read, such as a log. The source then ends at the
 * size it had when it was registered. */
void dfs_local_source_grows(struct dfs_local *local, uint64_t number);

/* If the source is a sparse file, pulls skip its holes from now on. Returns its ranges (sparse.h), which the source
 * owns, or NULL if nothing has changed. Call this before the first pull. */
const struct dfs_sparse *dfs_local_source_skip_holes(struct dfs_local *local, uint64_t number, size_t most_ranges);

/* These register the caller's own functions. */
enum dfs_status dfs_local_source_custom(struct dfs_local *local, const struct dfs_local_source_ops *ops, void *ctx,
                                        bool seekable, uint64_t *ret_number);
enum dfs_status dfs_local_sink_custom(struct dfs_local *local, const struct dfs_local_sink_ops *ops, void *ctx,
                                      bool seekable, uint64_t *ret_number);

/* Closes the source or sink after its last event, or when its last operation in the pool has ended. A sink that was not
 * committed leaves no file. Unknown numbers are ignored. */
void dfs_local_forget(struct dfs_local *local, uint64_t number);

/* Beside errno: the file was written to while it was read. */
#define DFS_LOCAL_CHANGED (-1)

/* Returns the errno of the last failure of this source or sink, DFS_LOCAL_CHANGED, or 0 if there was none. It is for
 * the message to the user. */
int dfs_local_error(struct dfs_local *local, uint64_t number);

#endif
