/* disks.h - the disks of dfs cluster init and dfs join: what each holds, and its data server. */
#ifndef DFS_APPS_CLI_HOST_DISKS_H
#define DFS_APPS_CLI_HOST_DISKS_H

#include "apps/cli/setup/node_join.h"

#define HOST_DISKS_MAX 128
#define HOST_DISK_NAME_BYTES 32

enum host_disk_kind {
    HOST_DISK_NEW,
    HOST_DISK_UNFINISHED, /* it has its store, but a command was interrupted before the configuration was complete */
    HOST_DISK_CONFIGURED,
    HOST_DISK_ADOPTED, /* it has a store, which is not configured on this host, or whose server was removed */
    HOST_DISK_EMPTY    /* a data server exists for it, but it has no store */
};

struct host_disk {
    const char *typed;
    bool is_fast;
    char *path;                      /* absolute */
    char name[HOST_DISK_NAME_BYTES]; /* of its configuration and its unit */
    enum host_disk_kind kind;
    struct dfs_id cluster; /* of its store; zero: it has none */
    struct dfs_id node;    /* for ADOPTED and EMPTY */
    bool is_successor;     /* EMPTY, and its server is known only to the cluster, as on a reinstalled host */
};

struct host_disks {
    int count;
    struct host_disk at[HOST_DISKS_MAX];
    bool is_fresh;    /* this host has no data server yet */
    const char *zone; /* as given; NULL: it was not */
    const char *machine;
};

/* The options of a command whose struct has `disks`. `help` is that of --disk. */
#define HOST_DISK_OPTIONS(owner, help) \
    CLI_READ(owner, disks, struct host_disks, host_option_disk, "disk", 0, "DIR", help), \
        CLI_READ(owner, disks, struct host_disks, host_option_fast_disk, "fast-disk", 0, "DIR", \
                 "the same for a disk, usually an SSD, that is kept for the storage label fast")
#define HOST_START_OPTION(owner, field) \
    CLI_FLAG(owner, field, "start", 0, "enable and start the servers with systemd, and wait until they work")
cli_reader host_option_disk, host_option_fast_disk;

void host_disks_close(struct host_disks *disks);

/* Finds out what each disk holds, and names it. It changes nothing. */
enum dfs_status host_disks_examine(struct host_disks *disks, const char *config_dir, struct dfs_why *ret_why);

static inline bool host_disk_needs_certificate(const struct host_disk *disk)
{
    return disk->kind != HOST_DISK_CONFIGURED && disk->kind != HOST_DISK_UNFINISHED;
}

/* This host has the configuration of the disk's server, but the disk has no store. */
static inline bool host_disk_has_lost_store(const struct host_disk *disk)
{
    return disk->kind == HOST_DISK_EMPTY && !disk->is_successor;
}

struct host_server_name {
    char text[DFS_SERVER_NAME_BYTES_MAX + 1];
};

/* The name that the data server of a NEW disk will get. A host's first one has the host's name. */
struct host_server_name host_disk_server_name(const struct host_disk *disk, const char *host_name, bool is_first);

/* Configures the disk's data server in a child process. `options` lacks what `disks` has. */
enum dfs_status host_disk_configure(const struct cli *cli, const struct host_disks *disks, int index,
                                    const char *host_name, struct node_join_options options);

/* For the command's result. A new reference. */
json_t *host_disks_json(const struct host_disks *disks);
void host_disks_print(const struct host_disks *disks);

#endif
