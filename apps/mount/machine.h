/* machine.h - creates and destroys a mount, with its state machine and the host that runs it. */
#ifndef DFS_APPS_MOUNT_MACHINE_H
#define DFS_APPS_MOUNT_MACHINE_H

#include "apps/mount/mount.h"

/* Borrows both arguments. */
struct mount *mount_new(const struct mount_options *options, const char *place);
void mount_free(struct mount *mount);

/* Creates the host and the request buffers, and returns the machine's configuration. `directory` is the cache, or NULL.
 * `pems` replaces the profile's certificates and key unless it is NULL. */
enum dfs_status mount_machine_prepare(struct mount *mount, const struct lib_account *account, const char *directory,
                                      char *const pems[MOUNT_PEMS], struct dfs_files_config *ret_config,
                                      struct dfs_why *ret_why);

/* Starts mount->files, and logs in. */
void mount_machine_start(struct mount *mount, const struct lib_account *account);

/* Once there is a session: starts the threads that talk to the kernel. Requests are read from the next poll on. */
enum dfs_status mount_threads_start(struct mount *mount, struct dfs_why *ret_why);

#endif
