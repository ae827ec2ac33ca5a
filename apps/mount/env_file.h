/*
 * env_file.h - the environment file of dfs-mount@.service.
 *
 * The file has the syntax of systemd's EnvironmentFile=. mount.dfs reads it itself, because systemd does not check who
 * can write it, and /etc/dfs belongs to the user dfs on a server: a line LD_PRELOAD=... would run as root.
 */
#ifndef DFS_APPS_MOUNT_ENV_FILE_H
#define DFS_APPS_MOUNT_ENV_FILE_H

#include "core/base/status.h"
#include "core/conf/text.h"

struct mount_command_line {
    int argc;
    char **argv;
    char *text; /* the words of OPTIONS, into which argv points */
};

/*
 * Sets the variables of the file in the environment; a missing file sets none. Fills ret_line with argv[0], the words
 * of the variable OPTIONS, and the rest of argv, which it borrows.
 *
 * BAD_CONFIG   the file cannot be read or has a malformed line; ret_why names it.
 */
enum dfs_status mount_env_file_read(const char *path, int argc, char **argv, struct mount_command_line *ret_line,
                                    struct dfs_why *ret_why);

/* Harmless on a zeroed one. */
void mount_command_line_close(struct mount_command_line *line);

#endif
