/* local_place.h - names below a local directory, reached without following a symbolic link, and their attributes. */
#ifndef DFS_APPS_CLI_LOCAL_PLACE_H
#define DFS_APPS_CLI_LOCAL_PLACE_H

#include "apps/cli/snapshot/tree.h"

/* In a cluster, a file may have the name of a directory. Locally, it gets this ending. */
#define PLACE_SHADOWED ".dfs-file"

struct place {
    int parent; /* -1: closed */
    char name[TREE_PATH_BYTES];
};

/* `path` is as in tree.h. Its parent must exist. Close the place in any case. */
enum dfs_status place_open(int root, const char *path, struct place *ret_place);
void place_close(struct place *place);

/* Sets the owner, extended attributes, mode and time. What this user or file system cannot set causes one warning. */
enum dfs_status place_set_attributes(int parent, const char *name, const struct tree_item *item,
                                     struct dfs_text xattrs);
/* Whether it has the item's owner and mode, and some extended attribute if the item has any. */
bool place_has_attributes(int parent, const char *name, const struct tree_item *item);

/* Makes a private directory that passes no ACL on, or takes the one that is there. */
enum dfs_status place_make_directory(int parent, const char *name);

/* Removes a file or a whole directory, if it exists. */
enum dfs_status place_remove(int parent, const char *name);

#endif
