/*
 * successor.h - runs the installed mount.dfs: first to check a state, and then in place of this program.
 *
 * Both use one descriptor of the program, so a concurrent installation cannot come between them. Other releases rely on
 * the names below.
 */
#ifndef DFS_APPS_MOUNT_REPLACE_SUCCESSOR_H
#define DFS_APPS_MOUNT_REPLACE_SUCCESSOR_H

#include "core/conf/text.h"

/* With this argument, mount.dfs checks the state on its standard input. It prints MOUNT_STATE_ACCEPTED or a reason. */
#define MOUNT_CHECK_STATE "--check-state"
#define MOUNT_STATE_ACCEPTED "state accepted\n"

/* If this variable has the descriptor of a state, mount.dfs continues from it and ignores its arguments. */
#define MOUNT_STATE_VARIABLE "DFS_MOUNT_STATE"

/* Blocks until the program has answered, or for some seconds. */
bool mount_successor_check(int program, int state, struct dfs_why *ret_why);

/* Returns only on failure, with everything as before. The successor inherits `state` and the descriptors in `kept`. */
void mount_successor_exec(int program, int state, const int *kept, size_t kept_count, struct dfs_why *ret_why);

/* Returns an argv that points to these NUL-terminated words. Free it with dfs_free. */
char **mount_split_words(char *words, size_t bytes, int *ret_count);

#endif
