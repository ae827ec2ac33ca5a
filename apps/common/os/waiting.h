/* waiting.h - tells the user what a command waits for while it is blocked. */
#ifndef DFS_APPS_COMMON_OS_WAITING_H
#define DFS_APPS_COMMON_OS_WAITING_H

/* No command is silent for 10 s. */
#define DFS_WAITING_FIRST_MS 5000
#define DFS_WAITING_REPEAT_MS 9000

struct dfs_waiting;

/* Until dfs_waiting_stop, a thread writes the formatted text and " (retrying)" as a line to standard error, at the
 * intervals above. Returns NULL if there is no thread for it. */
struct dfs_waiting *dfs_waiting_start(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Frees `waiting`, which may be NULL. Nothing is written after it returns. */
void dfs_waiting_stop(struct dfs_waiting *waiting);

#endif
