/*
 * log_writer.h - writes the lines of the log to standard error, in a thread of its own.
 *
 * Whoever reads the log may stop reading it: a pager, a pipe to a hung collector, a disk that does not answer. Only this
 * thread waits then. Lines beyond the queue are dropped and counted, and the log says how many as soon as it moves again.
 */
#ifndef DFS_APPS_COMMON_LOG_WRITER_H
#define DFS_APPS_COMMON_LOG_WRITER_H

#include <stddef.h>
#include <stdint.h>

/* Room for a sentence with a path in it; a longer line is cut. */
#define DFS_LOG_LINE_BYTES 2048

/* Lines that may wait: a burst of them, and at most 8 MiB. */
#define DFS_LOG_LINES_MAX 4096

/* Makes the line which says that `dropped` lines were dropped. Returns its length. Runs in the writer's thread. */
typedef size_t (*dfs_log_notice)(uint64_t dropped, char ret_line[DFS_LOG_LINE_BYTES]);

/* Starts the thread; later calls do nothing. */
void dfs_log_writer_start(dfs_log_notice notice);

/* Any thread. Never waits for the reader. */
void dfs_log_writer_put(const char *bytes, size_t count);

/* Waits until all lines are written, but at most this long. */
void dfs_log_writer_flush(unsigned ms);

/* For a process that is about to abort: waits for the lines before this one, and then writes it from this thread. Takes
 * at most twice `ms` when nobody reads. */
void dfs_log_writer_last_words(const char *line, size_t count, unsigned ms);

/* Lines dropped since the start. */
uint64_t dfs_log_writer_dropped(void);

#endif
