/*
 * resume.h - continues from the state that another mount process has saved (save.h).
 *
 * The check and the real start run the same code, so that nothing new can fail after the exec.
 */
#ifndef DFS_APPS_MOUNT_REPLACE_RESUME_H
#define DFS_APPS_MOUNT_REPLACE_RESUME_H

/* Prints the verdict (successor.h), and changes nothing outside this process. */
[[noreturn]] void mount_handover_check(int fd);

/* Serves the inherited mount until its end, and returns the exit code. */
int mount_handover_resume(int take_fd);

#endif
