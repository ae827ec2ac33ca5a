/*
 * service.h - the user that runs the daemons of this host.
 *
 * The packages make the user "dfs". When root sets a server up, its files must belong to this user, so the command becomes
 * it after it has given it the directories. Without such a user, or when somebody else calls, nothing changes.
 */
#ifndef DFS_APPS_COMMON_SETUP_SERVICE_H
#define DFS_APPS_COMMON_SETUP_SERVICE_H

#include "core/base/status.h"
#include "core/conf/text.h"

/* Where packages and units expect the configurations and the directories of auth and metadata. */
#define SERVICE_CONFIG_DIR "/etc/dfs"
#define SERVICE_DATA_DIR "/var/lib/dfs"

/* Makes the directories (the list ends with NULL), gives them to the user, and becomes it. The process cannot go back. */
enum dfs_status service_become(const char *const directories[], struct dfs_why *ret_why);
/* The same for the user of another service. */
enum dfs_status service_become_user(const char *name, const char *const directories[], struct dfs_why *ret_why);

/* Gives the files in `directory` to the services' user, whose number may have been another on the disk's previous host.
 * Call it before service_become. Does nothing where that does not change the user. */
enum dfs_status service_adopt(const char *directory, struct dfs_why *ret_why);

#endif
