/* local.h - the local trees of core/sync/tree.h. Failures are described as remote.h says. */
#ifndef DFS_APPS_CLI_SYNC_LOCAL_H
#define DFS_APPS_CLI_SYNC_LOCAL_H

#include "apps/cli/sync/remote.h"

#include <sys/stat.h>

/* A mirror's own files. */
#define LOCAL_STATE ".state"
#define LOCAL_STAGING ".staging"
#define LOCAL_MANIFEST ".manifest"
#define LOCAL_NAMES ".names" /* symbolic links from the hashes of shortened names to the whole ones */
/* In a cluster, a file may have the name of a directory. In a mirror, it gets this ending. */
#define LOCAL_SHADOWED ".dfs-file"
/* Begins the name of an unfinished entry, before the ID of its process. */
#define LOCAL_TEMPORARY ".dfs-part-"

struct local {
    int mirror; /* the descriptor of the mirror's directory, or -1 */
    bool is_written;
    const struct remote *remote; /* runs during a long copy */
    void (*warn)(struct local *local, const char *path, const char *words);
    int source_mirror; /* the descriptor of the mirror that contains a local source, or -1 */
    uint64_t cluster;  /* lib_account_cluster, whose mounts are not entered */

    struct local_names *listings;
    struct manifest_record *unsynced;
    size_t unsynced_count;
};

/* place.c: a name below a root, reached without following a symbolic link. Close it in any case. */
struct place {
    int parent;
    char name[DFS_TREE_PATH_BYTES];
    char full[PATH_MAX + DFS_TREE_PATH_BYTES];
};
enum dfs_status place_open(struct local *local, const char *root, const char *path, struct place *ret_place);
void place_close(const struct place *place);
/* Returns a descriptor, or -1 and *ret_status. */
int place_open_file(struct local *local, const char *root, const char *path, enum dfs_status *ret_status);
enum dfs_status place_remove(const char *directory, const char *name); /* with all that is below it, if it exists */

/* names.c: turn a name in the directory `parent` into the one that it has in a mirror, and back. Outside mirrors, they
 * change nothing. */
void names_to_local(struct local *local, int parent, char name[DFS_TREE_PATH_BYTES], bool is_directory);
void names_from_local(struct local *local, int parent, char name[DFS_TREE_PATH_BYTES], bool is_directory);
/* Returns a descriptor of the mirror that the directory is in, or -1. */
int names_find_mirror(const char *directory);

/* temporary.c: a new name that begins with LOCAL_TEMPORARY, and whether the run that made such a name has ended.
 * `directory` is empty, or ends in '/'. */
void temporary_name(const char *directory, char *ret_name, size_t bytes);
bool temporary_is_abandoned(const char *name);

/* properties.c */
#define PROPERTIES_VALUE_BYTES (DFS_PROPERTIES_BYTES_MAX + 2 * DFS_PROPERTIES_MAX + 64)
struct properties {
    char value[PROPERTIES_VALUE_BYTES];
    ssize_t value_bytes; /* -1: there is none */
    struct dfs_w_property at[DFS_PROPERTIES_MAX];
};
/* Returns the length of the value; 0: the entry needs none. */
size_t properties_encode(const struct dfs_tree_entry *entry, char ret_value[PROPERTIES_VALUE_BYTES]);
/* Adds them to an entry that has its `item`, unless they are invalid or outdated. They point into `room`. */
void properties_decode(struct properties *room, struct dfs_tree_entry *entry);

/* attributes.c. `path` is followed only with `follows`. What this user or file system cannot set is a warning. */
bool attributes_read(const char *path, bool follows, struct dfs_xattrs_text *ret_text,
                     struct properties *ret_properties, struct dfs_tree_entry *entry);
enum dfs_status attributes_write(struct local *local, int fd, const struct dfs_tree_op *op);

/* manifest.c: the origins of a mirror's files. What is added counts from the next sync on. */
struct dfs_w_origin manifest_find(const struct local *local, const struct statx *file);
void manifest_add(struct local *local, int fd, const struct dfs_w_origin *origin);
enum dfs_status manifest_sync(struct local *local);

/* local_read.c and local_write.c: both answer before they return. */
void local_read(struct local *local, struct dfs_sync *sync, uint64_t id, const struct dfs_tree_op *op);
void local_write(struct local *local, struct dfs_sync *sync, uint64_t id, const struct dfs_tree_op *op);
int local_stage_descriptor(uint64_t stage);
void local_forget(struct local *local);

#endif
