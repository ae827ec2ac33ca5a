/*
 * options.h - the command line of `dfs mount`, also as mount(8) and fstab write it:
 *
 *     dfs mount [FOLDER] MOUNTPOINT [--read-only] [-o ro,uid=1000,...]
 *     mount.dfs FOLDER MOUNTPOINT [-sfnv] [-o OPTIONS]
 *
 * `dfs` has this table too, for its help. Only mount.dfs reads the options.
 */
#ifndef DFS_APPS_MOUNT_OPTIONS_H
#define DFS_APPS_MOUNT_OPTIONS_H

#include "core/base/limits.h"
#include "core/conf/text.h"

#include <stdint.h>

struct mount_options {
    char *profile;                       /* an absolute path */
    char folder[DFS_PATH_BYTES_MAX + 1]; /* of the cluster; "": all of it */
    char *source;                        /* what mount(8) and df show in the first column */
    const char *mountpoint;              /* as it was typed */
    const char *env_file;                /* see env_file.h; NULL: none */
    const char *cache;                   /* the folder for staged data; NULL: the usual one */
    int64_t cache_bytes;                 /* 0: the usual limit */
    int64_t uid;                         /* owner of files without one */
    int64_t gid;
    int durability; /* enum dfs_durability */
    int outage;     /* enum dfs_files_outage */
    bool read_only;
    bool foreground;
    bool mounts_first; /* --bg */
    bool replaces;
    bool has_mode; /* --posix or --no-posix; otherwise the cluster decides */
    bool is_posix;
    bool writeback; /* --kernel-batching */
    bool commits_all_by_time;
    bool writes_behind;
    bool declines_write_behind; /* it ignores the cluster's setting */
    uint32_t cached_names;      /* 0: the default */
    bool needs_xattrs;          /* --xattrs: mounting fails without them */
    bool squashes_root;
    bool has_small_inodes;
    bool needs_acls; /* the same for --acl */
    bool no_atime;
    bool remounts;
    bool only_checks;            /* mount(8) --fake */
    struct dfs_conf_text kernel; /* options for the kernel and libfuse, with commas between */
    struct dfs_conf_text given;  /* options that mean the same to any process, each followed by a NUL */
};

/* Returns -1, or the exit code: after --help and --version, which it prints, and after a mistake, which it names. */
int mount_options_read(struct mount_options *options, int argc, char **argv);
void mount_options_close(struct mount_options *options);

/* Turns --kernel-batching off, with a warning that ends with `when`. The posix mode cannot keep its guarantees with it. */
void mount_options_drop_writeback(struct mount_options *options, const char *when);

/* Adds a command line that yields these options regardless of the environment. A NUL follows each word. */
void mount_options_write(const struct mount_options *options, const char *place, struct dfs_conf_text *words);

/* Prints what `dfs mount --help` says. */
void mount_options_help(void);

#endif
