/* program.h - finds and starts the other programs of dfs. */
#ifndef DFS_APPS_COMMON_PROGRAM_H
#define DFS_APPS_COMMON_PROGRAM_H

/* Returns the path of a program of dfs, which is in the directory of this one. To be freed with dfs_free. */
char *dfs_program_path(const char *name);

/* Returns `name` beside the path by which this process was started, if that is the same file as dfs_program_path(name),
 * and otherwise the latter. An upgrade may redirect the links in it. Call it before chdir; free it with dfs_free. */
char *dfs_program_installed_path(const char *name);

/* Runs in a child process: becomes the program, with no input and with the file `log` as output (NULL: that of this
 * process). Never returns. */
[[noreturn]] void dfs_program_become(const char *program, const char *log, char *const argv[]);

/* A core dump of a program that holds keys is a copy of them. So there is none, unless the environment has
 * DFS_CORE_DUMPS=1. Under systemd, other processes of the user cannot inspect it either. jansson wipes what it
 * frees from now on, because accounts, keys and profiles are JSON.
 * The second call of every main, after dfs_output_begin. */
void dfs_program_hide_memory(void);

#endif
