/*
 * handover.h - saves the state of a mount process, and continues from it in another program.
 *
 * The check and the real start run the same code, so that nothing new can fail after the exec.
 */
#ifndef DFS_APPS_MOUNT_HANDOVER_H
#define DFS_APPS_MOUNT_HANDOVER_H

struct mount;

/* Writes the state of a suspended mount. Returns 0 or an error number. */
int mount_handover_save(struct mount *mount, int fd);

/* Prints the verdict (successor.h), and changes nothing outside this process. */
_Noreturn void mount_handover_check(int fd);

/* Serves the inherited mount until its end, and returns the exit code. */
int mount_handover_resume(int take_fd);

#endif
