/*
 * control.h - the socket through which `dfs mount --replace` reaches a running mount.
 *
 * It is an abstract Unix socket, so it needs no directory and works while the file system is blocked. Its name contains
 * the mount's device number and a random part, so nobody can occupy it in advance. Each side accepts only its own user.
 * The client sends "replace", and receives "+" or "-" followed by a message. Other releases rely on all this.
 */
#ifndef DFS_APPS_MOUNT_REPLACE_CONTROL_H
#define DFS_APPS_MOUNT_REPLACE_CONTROL_H

/* Returns a nonblocking listener, or -1 with errno. */
int mount_control_listen(const char *device);

/* Returns the connection of a valid request, or -1. */
int mount_control_accept(int listener);

/* Whether the command has exited. */
bool mount_control_is_closed(int connection);

void mount_control_reply(int take_connection, bool is_done, const char *message);

/* The command. Prints the outcome, and returns the exit code. */
int mount_control_replace(const char *place);

#endif
