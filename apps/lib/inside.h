/*
 * inside.h - what `dfs`, the command line, needs beside dfs.h: commands for operators, and local files that are descriptors or functions.
 *
 * Nothing of it is exported. The connection has `own_loop`, and these are called on its thread, outside any callback but `done`.
 */
#ifndef DFS_APPS_LIB_INSIDE_H
#define DFS_APPS_LIB_INSIDE_H

#include "apps/lib/account.h"

/* Any command of the client machine. `argument` is only used during the call. `take`, which may be NULL, gets the machine's answer during a step, so it must
 * call nothing of the library; then comes `done`. */
uint64_t lib_start_command(struct dfs *dfs, enum dfs_client_command code, const void *argument,
                           void (*take)(void *ctx, const struct dfs_client_result *result), void *take_ctx,
                           dfs_done *done, void *done_ctx);

/* The reason of the result that `done` is being called with. A copy of the result has none. */
enum dfs_reason lib_reason(const struct dfs_result *result);

/* Handles events for at most `wait_ms` (-1: until there were some), and calls `done` of what has ended. */
void lib_poll(struct dfs *dfs, int wait_ms);

/* How far a call has come that puts or gets a file. false: no such call runs. */
bool lib_progress(const struct dfs *dfs, uint64_t call, uint64_t *ret_done_bytes, uint64_t *ret_total_bytes);

/* Ends all calls, as dfs_cancel does. */
void lib_cancel_all(struct dfs *dfs);

/* Tells whether the cluster still has something to do for a call. */
bool lib_is_busy(const struct dfs *dfs);

/* Gives up a call without waiting for its end, which may never come if its local file neither takes nor gives bytes. Its `done` is not called any more. */
void lib_leave(struct dfs *dfs, uint64_t id);

/* Why calls are being retried. NULL: no call runs, or no reason is known. */
const char *lib_trouble(const struct dfs *dfs);

/* As dfs_start_put_file and dfs_start_get_file, with an open descriptor, which the caller keeps. `name`: for messages. */
uint64_t lib_start_put_descriptor(struct dfs *dfs, int descriptor, const char *name, const char *path,
                                  const struct dfs_put_options *how, dfs_done *done, void *done_ctx);
uint64_t lib_start_get_descriptor(struct dfs *dfs, const char *path, int descriptor, const char *name,
                                  const struct dfs_get_options *how, dfs_done *done, void *done_ctx);

/* What a PUT reads or a GET writes: memory, or else an open file, which a GET writes at the offsets of its range. */
struct lib_data {
    uint8_t *bytes;
    size_t count;
    int descriptor;
    bool is_upload; /* the PUT gets the file's size, holes and time. What it points to must last until `done` */
    bool grows;
    bool syncs;
};

/* As lib_start_command, but `take` gets only a success. The memory or file is in use until then, or until `done`. */
uint64_t lib_start_with_data(struct dfs *dfs, enum dfs_client_command code, const void *argument,
                             const struct lib_data *data,
                             void (*take)(void *ctx, const struct dfs_client_result *result), void *take_ctx,
                             dfs_done *done, void *done_ctx);

/* With a source or sink that can be read or written at any place (net_real/local_file.h). */
uint64_t lib_start_put_source(struct dfs *dfs, const struct dfs_local_source_ops *ops, void *ctx, uint64_t bytes,
                              const char *path, const struct dfs_put_options *how, dfs_done *done, void *done_ctx);
uint64_t lib_start_get_sink(struct dfs *dfs, const char *path, const struct dfs_local_sink_ops *ops, void *ctx,
                            const struct dfs_get_options *how, dfs_done *done, void *done_ctx);

#endif
