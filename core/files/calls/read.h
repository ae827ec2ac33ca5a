/*
 * read.h - reads of open files. What is stored comes by GETs of ranges (segments), which begin before a sequential reader needs them; what is being written
 * comes from its dirty file.
 *
 * Whoever reads on where he stopped has a window ahead of him. It doubles with each read, and ends with a jump. What was read once is dropped: programs and
 * kernels keep what they need again. Nothing is copied: an answer points to the buffers that came from the network.
 */
#ifndef DFS_CORE_FILES_CALLS_READ_H
#define DFS_CORE_FILES_CALLS_READ_H

#include "core/files/state/request.h"

/* Answers the command, now or later. */
void dfs_files_on_read(struct dfs_files *files, uint64_t id, const struct dfs_files_read *wanted);

void dfs_files_reader_free(struct files_reader *reader); /* no request may use the handle any more; NULL is fine */

#endif
