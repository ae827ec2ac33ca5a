/* change.h - random changes of a tree, as its users would make them. */
#ifndef DFS_SIM_SYNC_CHANGE_H
#define DFS_SIM_SYNC_CHANGE_H

#include "sim/sync/client.h"

struct trees_editor {
    struct trees_client client;
    uint64_t size_bytes; /* of the largest files */
    uint32_t shunned;    /* bits for the kinds of change that it leaves out, so that the others meet more often */
    bool makes_acls;
    bool makes_long_paths;  /* which do not fit below a longer root */
    bool makes_twins;       /* a file and a directory with the same name */
    const char *vacated;    /* the last path that it has removed or renamed; NULL: none */
    enum dfs_status status; /* of the last request */
};

/* Which changes are likely. */
enum trees_season { TREES_AGING, TREES_GROWING, TREES_MOVING, TREES_SEASONS };

/* Makes a change of a local tree, or sends one to the cluster. `image` is the tree's present state. A change may fail,
 * because the judges read the result. */
void trees_change(struct trees_editor *editor, const struct dfs_sync_tree *tree, const struct trees_image *image,
                  enum trees_season season);

#endif
