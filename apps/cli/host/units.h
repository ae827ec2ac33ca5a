/* units.h - starts the servers of this host with systemd, or prints how to start them. */
#ifndef DFS_APPS_CLI_HOST_UNITS_H
#define DFS_APPS_CLI_HOST_UNITS_H

#include "apps/cli/host/disks.h"

/* What a command has set up on this host. */
struct host_roles {
    const char *config_dir;
    bool is_control; /* it runs an auth server, a metadata server and an agent */
    bool is_gateway;
    const struct host_disks *disks;
};

/* Whether systemd runs, and its units would use this directory. */
bool host_units_apply(const char *config_dir);

/* Runs systemctl with a verb, which may be followed by options, and units. The list ends with NULL. Returns the exit
 * code, after printing a failure. */
enum dfs_status host_systemctl(const char *const words[]);

/* Stops the disk's data server. */
enum dfs_status host_units_stop_disk(const struct host_disk *disk);
/* How the user does that, as a clause. */
struct dfs_why host_units_stop_advice(const char *config_dir, const struct host_disk *disk);

/* Enables and starts the units. */
enum dfs_status host_units_start(const struct host_roles *roles);

/* The commands that start those of the servers that are not running. A new reference to an array of texts. */
json_t *host_units_missing(const struct host_roles *roles);

#endif
