/* save.h - writes the state of a mount process, from which resume.h continues in another program. */
#ifndef DFS_APPS_MOUNT_REPLACE_SAVE_H
#define DFS_APPS_MOUNT_REPLACE_SAVE_H

/* Raise it if an older program would go wrong by ignoring a new field. */
#define MOUNT_STATE_FORMAT 1

struct mount;

/* The mount must be suspended. Returns 0 or an error number. */
int mount_save(struct mount *mount, int fd);

#endif
