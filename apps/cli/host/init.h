/* init.h - dfs cluster init with --disk or --start: the whole first host, and the line that joins the others. */
#ifndef DFS_APPS_CLI_HOST_INIT_H
#define DFS_APPS_CLI_HOST_INIT_H

#include "apps/cli/host/disks.h"

struct host_init {
    const struct cli *cli;
    const char *config_dir;
    const char *address; /* HOST[:PORT], as typed; NULL: this host's name or address */
    const char *life;    /* of the token; NULL: the default */
    const char *zone;
    const char *machine;
    struct host_disks *disks;
    bool starts;
    bool exists; /* an earlier command has created the cluster */
    /* Creates the cluster for this address, and prints the JSON of dfs cluster init. */
    enum dfs_status (*create)(void *ctx, const char *address);
    void *ctx;
};

enum dfs_status host_init(const struct host_init *init);

#endif
